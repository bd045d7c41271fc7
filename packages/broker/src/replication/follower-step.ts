// Where a follower's log leaves its leader's, and what the follower does with each response of its
// leader. Leader epochs decide what is cut, never a high watermark (KIP-101, KIP-595). Pure.

import { errorCode, type LeaderEpoch, type Offset } from "@millrace/protocol";
import type { EpochEnd, Log } from "@millrace/storage";

const outOfRange = errorCode("OFFSET_OUT_OF_RANGE");

/** The part of a leader's log that is compared with a follower's. */
export interface ComparedLog {
  readonly logEndOffset: Offset;
  /** -1: nothing was written in any epoch. */
  readonly latestEpoch: LeaderEpoch;
  endOffsetForEpoch(epoch: LeaderEpoch): EpochEnd;
}

/**
 * How far a follower's log goes, and in which epoch its last record was written (-1: it has none).
 */
export interface FollowerEnd {
  readonly fetchOffset: Offset;
  readonly lastFetchedEpoch: LeaderEpoch;
}

/**
 * Where the follower's latest epoch ends in the leader's log, when the follower's log is not the
 * beginning of the leader's.
 */
export function divergence(leader: ComparedLog, follower: FollowerEnd): EpochEnd | undefined {
  const { fetchOffset, lastFetchedEpoch } = follower;
  const { latestEpoch, logEndOffset } = leader;
  if (lastFetchedEpoch < 0 || latestEpoch < 0) {
    return undefined;
  }
  const end =
    lastFetchedEpoch >= latestEpoch
      ? { epoch: latestEpoch, endOffset: logEndOffset }
      : leader.endOffsetForEpoch(lastFetchedEpoch);
  return end.epoch < lastFetchedEpoch || end.endOffset < fetchOffset ? end : undefined;
}

/**
 * Whether the follower's records end exactly at the leader's log start, in an epoch that the leader
 * no longer knows. `divergence` cannot tell whether they were ever committed.
 * @param isVerified the leader has other proof that they were (`Leadership.isVerified`)
 */
export function mustStartAgain(
  leader: Pick<Log, "leaderEpochs" | "logStartOffset">,
  follower: FollowerEnd & { readonly logStartOffset: Offset },
  isVerified: boolean,
): boolean {
  const { fetchOffset, lastFetchedEpoch, logStartOffset } = follower;
  const hasRecords = logStartOffset < fetchOffset && lastFetchedEpoch >= 0;
  return (
    !isVerified &&
    hasRecords &&
    fetchOffset === leader.logStartOffset &&
    leader.leaderEpochs.every(({ epoch }) => epoch > lastFetchedEpoch)
  );
}

/** A leader's response for one partition. */
export interface LeaderAnswer {
  readonly errorCode: number;
  readonly logStartOffset: Offset;
  readonly recordsLength: number;
  readonly divergingEpoch: LeaderEpoch;
  /** -1: the logs do not diverge. */
  readonly divergingEndOffset: Offset;
}

export type FollowerStep =
  /** The response is from another leader, or for an outdated log end. */
  | { readonly kind: "ignore" }
  /**
   * The leader cannot say yet, or leads no more: ask again after a while, or when the metadata has
   * changed.
   */
  | { readonly kind: "wait" }
  | { readonly kind: "truncate"; readonly leaderEnd: EpochEnd }
  /**
   * The leader has deleted the follower's next records: drop the log, and continue at the leader's
   * log start.
   */
  | { readonly kind: "start again"; readonly offset: Offset }
  | { readonly kind: "append" }
  /** The logs are equal as far as the leader's goes. */
  | { readonly kind: "go on" };

interface FollowerPlace {
  readonly leaderEpoch: LeaderEpoch;
  readonly endOffset: Offset;
}

/**
 * @param asked how things stood when the follower asked
 * @param now how they stand
 */
export function followerStep(
  answer: LeaderAnswer,
  { asked, now }: { readonly asked: FollowerPlace; readonly now: FollowerPlace },
): FollowerStep {
  if (asked.leaderEpoch !== now.leaderEpoch || asked.endOffset !== now.endOffset) {
    return { kind: "ignore" };
  }
  if (answer.divergingEndOffset >= 0) {
    const { divergingEpoch: epoch, divergingEndOffset: endOffset } = answer;
    return { kind: "truncate", leaderEnd: { epoch, endOffset } };
  }
  if (answer.errorCode === outOfRange && answer.logStartOffset >= 0) {
    return { kind: "start again", offset: answer.logStartOffset };
  }
  if (answer.errorCode !== 0) {
    return { kind: "wait" };
  }
  return { kind: answer.recordsLength > 0 ? "append" : "go on" };
}
