// A key's log for the command line and the dashboard, which have connections but no `Millrace`.

import type { ClusterClient } from "@millrace/client-core";
import { PendingWork } from "../pending-work.js";
import { ClientKeys } from "./client-keys.js";
import { plainCodec } from "./key-codec.js";
import { KeyLog } from "./key-log.js";

export function keyOn(cluster: ClusterClient, topic: string, key: string | Uint8Array): KeyLog {
  const pending = new PendingWork(cluster.runtime.clock);
  const keys = new ClientKeys({ cluster: () => cluster, pending, aroundSend: undefined });
  return new KeyLog(keys, plainCodec(topic, key));
}
