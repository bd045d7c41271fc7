// The shared checks on groups and dead letters, connected to a command's client.

import { Admin } from "@millrace/client-admin";
import { brokerFactsOf, WorkWatch } from "@millrace/client-admin/internal";
import { recordProbeOf } from "@millrace/client-consumer/internal";
import type { ClusterClient } from "@millrace/client-core";

export const workWatchOf = (client: ClusterClient): WorkWatch =>
  new WorkWatch({
    admin: new Admin({ client }),
    brokers: brokerFactsOf(client),
    probe: recordProbeOf(client),
    clock: client.runtime.clock,
  });
