// The part of a cluster client that the consumer uses. `ClusterClient` provides it; tests use a
// double.

import type { ClusterClient, MetadataCache } from "@millrace/client-core";

export interface ClusterPort
  extends Pick<ClusterClient, "runtime" | "request" | "close" | "idlePolls" | "brokerClock"> {
  readonly metadata: Pick<MetadataCache, "topic" | "cachedTopic" | "refresh">;
}
