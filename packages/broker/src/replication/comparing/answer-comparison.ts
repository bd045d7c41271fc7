// The leader's side of `compareLogs`.

import { MillraceError } from "@millrace/protocol";
import type { IsrMember } from "../leadership.js";
import type { ReplicaLeader } from "../replica-leader.js";
import { comparePrints, printBefore } from "./batch-prints.js";
import type { ComparisonResult, Question } from "./comparisons.js";

export interface AskingFollower extends IsrMember {
  /** Whether the metadata allows it into the ISR now. */
  readonly mayJoin: boolean;
}

/** @throws MillraceError if the follower must keep its log, and ask again */
export async function answerComparison(
  leader: ReplicaLeader,
  follower: AskingFollower,
  question: Question,
): Promise<ComparisonResult> {
  const { endOffset, hasMore } = question;
  const comparison = await compare(leader, question);
  if (leader.isOver) {
    throw new MillraceError("NOT_LEADER_OR_FOLLOWER");
  }
  // Without a batch in common, only a log that has never had a record is known to be contained.
  const isContained =
    comparison === "equal" && (endOffset > leader.log.logStartOffset || endOffset === 0);
  if (!hasMore || !isContained || !leader.mayHandOverAt(endOffset)) {
    return comparison;
  }
  if (!follower.mayJoin) {
    const message = `broker ${follower.nodeId} has records that the leader lacks, and may not lead yet`;
    throw new MillraceError("INELIGIBLE_REPLICA", message);
  }
  leader.handOverTo(follower);
  return "handsOver";
}

async function compare(
  { log }: ReplicaLeader,
  { endOffset, lastBatch }: Question,
): Promise<ComparisonResult> {
  if (log.damage !== undefined) {
    throw new MillraceError("PARTITION_QUARANTINED", `the leader's log is damaged: ${log.damage}`);
  }
  if (endOffset <= log.logStartOffset) {
    return "equal";
  }
  const own = endOffset <= log.writtenOffset ? await printBefore(log, endOffset) : null;
  return own === null || lastBatch === null ? "unknown" : comparePrints(own, lastBatch);
}
