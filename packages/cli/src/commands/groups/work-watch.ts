// The shared checks on groups and dead letters, connected to a command's client.

import { Admin, brokerFactsOf, WorkWatch } from "@millrace/client-admin";
import { recordProbeOf } from "@millrace/client-consumer";
import type { ClusterClient } from "@millrace/client-core";

export const workWatchOf = (client: ClusterClient): WorkWatch =>
  new WorkWatch({
    admin: new Admin({ client }),
    brokers: brokerFactsOf(client),
    probe: recordProbeOf(client),
    clock: client.runtime.clock,
  });
