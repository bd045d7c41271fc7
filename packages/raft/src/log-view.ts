// Queries on a log: its epochs at offsets, its voters, and how two logs compare.

import type { LeaderEpoch, Offset } from "@millrace/protocol";
import type { LogEnd, LogState, Voter, VotersEntry } from "./types.js";

/**
 * The epoch of the batch that ends at an offset; -1 at offset 0. Undefined: the log does not know,
 * or ends before it.
 */
export function epochBefore(log: LogState, offset: Offset): LeaderEpoch | undefined {
  if (offset === 0) {
    return -1;
  }
  return offset > log.endOffset
    ? undefined
    : log.epochs.findLast(({ startOffset }) => startOffset < offset)?.epoch;
}

export function placeAt(log: LogState, endOffset: Offset): LogEnd {
  return { endOffset, epoch: epochBefore(log, endOffset) ?? -1 };
}

/** Whether a log has all that another may have committed (Raft, section 5.4.1). */
export function isUpToDate(log: LogEnd, other: LogEnd): boolean {
  return log.epoch === other.epoch ? log.endOffset >= other.endOffset : log.epoch > other.epoch;
}

/**
 * The last place of this log at which it may equal another one, which has `end` and leaves this log
 * before it or there. Both sides take turns, and each turn leaves out an epoch: there are at most
 * as many turns as epochs.
 */
export function lastCommonPlace(log: LogState, end: LogEnd): LogEnd {
  let { endOffset } = log;
  for (const { epoch, startOffset } of log.epochs.toReversed()) {
    if (epoch <= end.epoch && startOffset < end.endOffset) {
      return { endOffset: Math.min(endOffset, end.endOffset), epoch };
    }
    endOffset = startOffset;
  }
  return { endOffset: 0, epoch: -1 };
}

/** The newest voters in the log count, committed or not. */
export function votersOf(log: LogState): readonly Voter[] {
  return log.voters.at(-1)?.voters ?? [];
}

/**
 * Whether a node may stand for election. One that the newest entry removes still may while that
 * entry can be lost: of two voters, only the one that is leaving may have it (Ongaro's thesis,
 * section 4.2.2).
 */
export function mayStand(log: LogState, self: Voter, committedOffset: Offset): boolean {
  const last = log.voters.at(-1);
  const before = (last?.offset ?? 0) >= committedOffset ? log.voters.at(-2) : undefined;
  return [last, before].some((entry) => entry !== undefined && includesVoter(entry.voters, self));
}

export function isSameVoter(one: Voter, other: Voter): boolean {
  return one.nodeId === other.nodeId && one.directoryId === other.directoryId;
}

export function includesVoter(voters: readonly Voter[], voter: Voter): boolean {
  return voters.some((one) => isSameVoter(one, voter));
}

/** Returns the newest voters if a power cut can still take their entry. */
export function unflushedVoters(log: LogState): VotersEntry | undefined {
  const newest = log.voters.at(-1);
  return newest !== undefined && newest.offset >= log.flushedOffset ? newest : undefined;
}
