// The part of a cluster client that the admin uses. `ClusterClient` provides it; tests use a
// double.

import type { ClusterClient, MetadataCache } from "@millrace/client-core";

export interface ClusterPort
  extends Pick<
    ClusterClient,
    "request" | "retry" | "requestTimeoutMs" | "hasIdleTimeout" | "runtime" | "close"
  > {
  readonly metadata: Pick<MetadataCache, "topic" | "invalidate" | "refresh">;
}
