// The part of a cluster client that the producer uses. `ClusterClient` provides it; tests use a
// double.

import type { ClusterClient, MetadataCache } from "@millrace/client-core";

export interface ClusterPort
  extends Pick<
    ClusterClient,
    "runtime" | "request" | "retry" | "maxFrameBytes" | "brokerClock" | "close"
  > {
  readonly metadata: Pick<MetadataCache, "topic" | "cachedTopic" | "refresh" | "learnLeader">;
}
