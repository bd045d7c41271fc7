// When the voters may change. One at a time, so that any majority before and any majority after
// share a voter.

import type { LeaderEpoch, Offset } from "@millrace/protocol";
import { epochBefore, includesVoter, votersOf } from "./log-view.js";
import type { LogState, Voter } from "./types.js";

interface Moment {
  readonly log: LogState;
  /** The term of this node, which leads. */
  readonly term: LeaderEpoch;
  readonly committedOffset: Offset;
}

/** In words; undefined: they may. */
export function whyNotVoters(
  next: readonly Voter[],
  { log, term, committedOffset }: Moment,
): string | undefined {
  // Without this rule two leaders could each change what the other one does not know of (Ongaro,
  // raft-dev, July 2015).
  if (epochBefore(log, committedOffset) !== term) {
    return "this leader has not committed an entry of its term yet";
  }
  if ((log.voters.at(-1)?.offset ?? 0) >= committedOffset) {
    return "the last change of the voters is not committed yet";
  }
  const now = votersOf(log);
  const added = next.filter((voter) => !includesVoter(now, voter)).length;
  const removed = now.filter((voter) => !includesVoter(next, voter)).length;
  if (next.length === 0) {
    return "there must be a voter";
  }
  // A node alone may be joined by several: no majority among them does without its log.
  const isJoined = now.length === 1 && removed === 0;
  return added + removed > 1 && !isJoined ? "voters are added and removed one by one" : undefined;
}
