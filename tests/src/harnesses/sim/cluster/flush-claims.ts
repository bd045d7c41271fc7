// Compares what a follower tells its leader with what its log has synced. A false claim loses records
// only if the power fails at that moment, which few seeds bring about.

import type { RequestOf } from "@millrace/protocol";
import type { FlushClaim } from "../../../support/rules/replica-rules.js";
import { asking, type Planted } from "./planted-bugs.js";

/** Makes every broker report the flushed offsets that it sends, after a planted bug has changed them. */
export function reportingFlushClaims(
  planted: Planted,
  onClaim: (claim: FlushClaim) => void,
): Planted {
  return {
    ...planted,
    changeBroker(parts) {
      const { controller, logs } = parts;
      const report = <Body extends RequestOf<"fetch" | "replicaProgress">>(body: Body): Body => {
        for (const { flushedOffset: claimedOffset, partition, topicId } of body.partitions) {
          const topic = controller.image.topicsById.get(topicId)?.name ?? "";
          const log = logs.getLog(topic, partition);
          if (log?.topicId === topicId) {
            const { flushedOffset } = log;
            onClaim({ nodeId: logs.nodeId, topic, partition, flushedOffset, claimedOffset });
          }
        }
        return body;
      };
      const watched = asking("fetch", report)(asking("replicaProgress", report)(parts));
      return planted.changeBroker?.(watched) ?? watched;
    },
  };
}
