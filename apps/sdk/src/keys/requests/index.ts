// The requests behind `client.key`.

import type { ClusterClient } from "@millrace/client-core";
import type { SendTracer } from "../../send-tracer.js";
import { KeyAppends } from "./key-appends.js";
import { KeyReads } from "./key-reads.js";
import { KeyWatches } from "./key-watches.js";

export interface KeyRequests {
  readonly reads: KeyReads;
  readonly appends: KeyAppends;
  readonly watches: KeyWatches;
}

export function createKeyRequests(
  cluster: ClusterClient,
  aroundSend: SendTracer | undefined,
): KeyRequests {
  const reads = new KeyReads(cluster);
  return {
    reads,
    appends: new KeyAppends(cluster, aroundSend),
    watches: new KeyWatches(cluster, reads),
  };
}
