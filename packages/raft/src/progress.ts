// A leader's state of one follower, and the next message for it. The follower is in one of three states:
//
//   probing    The leader does not know where their logs match. It sends appends without entries, and
//              each rejection brings a hint that moves `#nextOffset` back.
//   ready      The logs match up to `#nextOffset`. New entries are sent at once.
//   in flight  Entries were sent at `#pushedAtMs`. No more follow until the follower has taken them, or
//              has responded to a later message without them.
//
// In any state, a follower that needs deleted entries is told to fetch a snapshot.
// Only `#matchedOffset` counts towards a commit, and it never falls.

import type { LeaderEpoch, Offset } from "@millrace/protocol";
import type { AppendResponse } from "./following.js";
import { epochBefore, lastCommonPlace, unflushedVoters } from "./log-view.js";
import type { LogState, Message, Voter } from "./types.js";

export interface Moment {
  readonly log: LogState;
  readonly committedOffset: Offset;
  readonly nowMs: number;
  readonly isHeartbeatDue: boolean;
}

export class Progress {
  readonly voter: Voter;
  readonly #term: LeaderEpoch;
  /** The first offset of the next append. It is a guess while probing. */
  #nextOffset: Offset;
  #matchedOffset: Offset = 0;
  #lastHeardMs: number;
  /** The match offset is not known yet, so entries would be refused. */
  #isProbing = true;
  /** The follower has rejected an append and sent a hint, so the next probe need not wait. */
  #isProbeDue = true;
  /** The time since which entries have been in flight. */
  #pushedAtMs: number | undefined;
  #toldCommitted: Offset = 0;

  constructor(voter: Voter, term: LeaderEpoch, { log, nowMs }: Pick<Moment, "log" | "nowMs">) {
    this.voter = voter;
    this.#term = term;
    this.#nextOffset = sendableEnd(log);
    this.#lastHeardMs = nowMs;
  }

  /** Everything before it is on the follower's disk, and equals the leader's log. */
  get matchedOffset(): Offset {
    return this.#matchedOffset;
  }

  /** The time at which the leader sent the latest message that the follower has responded to. */
  get lastHeardMs(): number {
    return this.#lastHeardMs;
  }

  answered(
    { isMatching, log: place, flushedOffset, sentAtMs }: AppendResponse,
    log: LogState,
  ): void {
    this.#lastHeardMs = Math.max(this.#lastHeardMs, sentAtMs);
    this.#matchedOffset = Math.max(this.#matchedOffset, flushedOffset);
    // A later message has arrived, and the entries have not.
    const isLost = this.#pushedAtMs !== undefined && sentAtMs > this.#pushedAtMs;
    if (!isMatching || place.endOffset !== this.#nextOffset || isLost) {
      this.#pushedAtMs = undefined;
    }
    const next = isMatching ? place : lastCommonPlace(log, place);
    this.#nextOffset = next.endOffset;
    // Logs that have the same epoch at an offset are equal until there.
    this.#isProbing = next.endOffset !== place.endOffset || next.epoch !== place.epoch;
    this.#isProbeDue = this.#isProbing;
  }

  /** Returns the message that is due to the follower, if any. */
  next(moment: Moment): Message | undefined {
    const { log, committedOffset, nowMs: sentAtMs, isHeartbeatDue } = moment;
    const fromOffset = this.#nextOffset;
    const isReady = !this.#isProbing && this.#pushedAtMs === undefined;
    const toOffset = isReady ? Math.max(fromOffset, sendableEnd(log)) : fromOffset;
    const hasNews = !this.#isProbing && this.#toldCommitted < committedOffset;
    if (!isHeartbeatDue && !this.#isProbeDue && !hasNews && toOffset === fromOffset) {
      return undefined;
    }
    this.#isProbeDue = false;
    const term = this.#term;
    const previousEpoch = epochBefore(log, fromOffset);
    if (fromOffset < log.startOffset || previousEpoch === undefined) {
      // Once for each heartbeat is enough.
      return isHeartbeatDue ? { kind: "snapshot", term, sentAtMs } : undefined;
    }
    this.#toldCommitted = committedOffset;
    if (toOffset > fromOffset) {
      this.#pushedAtMs = sentAtMs;
    }
    const acknowledgedOffset = this.#matchedOffset;
    return {
      kind: "append",
      term,
      fromOffset,
      previousEpoch,
      toOffset,
      committedOffset,
      acknowledgedOffset,
      sentAtMs,
    };
  }
}

/**
 * Followers get only what no full disk takes back. New voters count from the moment that another
 * node has them, so this node must not forget them: that entry waits until it is flushed.
 */
export function sendableEnd(log: LogState): Offset {
  return Math.min(log.writtenOffset, unflushedVoters(log)?.offset ?? log.writtenOffset);
}
