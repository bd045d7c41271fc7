// A node's report of the quorum's status.

import type { QuorumStatus } from "../cluster-metadata.js";
import { metadataVersion } from "../image/metadata-version.js";
import type { MetadataStore } from "../log/metadata-store.js";
import type { Quorum } from "./quorum.js";

export function quorumStatus(
  { isLeading, progress, term }: Pick<Quorum, "isLeading" | "progress" | "term">,
  { end, log, nodes, view: { image } }: MetadataStore,
  { controllerId, nodeId, nowMs }: Record<"controllerId" | "nodeId" | "nowMs", number>,
): QuorumStatus {
  const own = { nodeId, matchedOffset: log.flushedOffset, lastHeardMs: nowMs };
  return {
    controllerId,
    term,
    // New voters count when the change is committed: until then the former ones may still be
    // needed.
    voters: image.voters.length === 0 ? nodes.voters : image.voters,
    metadataVersion: metadataVersion(image),
    endOffset: isLeading ? end.endOffset : -1,
    progress: isLeading ? [own, ...progress] : [],
    ownLogEnd: end,
  };
}
