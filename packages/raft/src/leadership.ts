// A leader's term: who follows, what a majority has, and when it is over.

import type { LeaderEpoch, Offset } from "@millrace/protocol";
import type { AppendResponse } from "./following.js";
import { epochBefore, isSameVoter, unflushedVoters, votersOf } from "./log-view.js";
import { type Moment, Progress, sendableEnd } from "./progress.js";
import type { LogState, Outgoing, Voter } from "./types.js";

export class Leadership {
  readonly #term: LeaderEpoch;
  readonly #self: Voter;
  #followers: readonly Progress[] = [];
  #resignsAtMs = Number.POSITIVE_INFINITY;
  /** Until then a successor must also have the entries that wait for this node's disk. */
  #awaitsDiskUntilMs = Number.POSITIVE_INFINITY;

  constructor(term: LeaderEpoch, self: Voter) {
    this.#term = term;
    this.#self = self;
  }

  get followers(): readonly Progress[] {
    return this.#followers;
  }

  /** The log has changed, and the voters with it. */
  follow(log: LogState, nowMs: number): void {
    this.#followers = votersOf(log)
      .filter((voter) => !isSameVoter(voter, this.#self))
      .map((voter) => this.#find(voter) ?? new Progress(voter, this.#term, { log, nowMs }));
  }

  answered(from: Voter, answer: AppendResponse, log: LogState): void {
    this.#find(from)?.answered(answer, log);
  }

  /**
   * Returns the offset that a majority of the newest voters has flushed, or 0 if that commits nothing.
   * Only an entry of the leader's own term is committed by counting, and with it all before (Raft,
   * section 5.4.2).
   *
   * The voter without a `Progress` is the leader. It counts like any other, so followers can make
   * the majority before its own sync has ended. A leader that has removed itself does not count.
   *
   * While the newest voters are not flushed, only flushed entries are committed. After a power cut
   * this node could be the only voter again, and lead without what the others had.
   */
  committedOffset(log: LogState): Offset {
    const counted = reachedByMajority(
      votersOf(log).map((voter) => this.#find(voter)?.matchedOffset ?? log.flushedOffset),
    );
    const mayForgetVoters = unflushedVoters(log) !== undefined;
    const reached = mayForgetVoters ? Math.min(counted, log.flushedOffset) : counted;
    return epochBefore(log, reached) === this.#term ? Math.min(reached, log.writtenOffset) : 0;
  }

  get resignsAtMs(): number {
    return this.#resignsAtMs;
  }

  get isResigning(): boolean {
    return this.#resignsAtMs < Number.POSITIVE_INFINITY;
  }

  /** Looks for a successor, and steps down after `withinMs` even without one. */
  resign(nowMs: number, withinMs: number): void {
    this.#resignsAtMs = this.#followers.length === 0 ? 0 : nowMs + withinMs;
    this.#awaitsDiskUntilMs = nowMs + withinMs / 3;
  }

  /** In words, when this node must not go on leading. */
  whyOver(log: LogState, nowMs: number, quorumTimeoutMs: number): string | undefined {
    if (nowMs >= this.#resignsAtMs) {
      return "this node has resigned";
    }
    const heardMs = reachedByMajority(
      votersOf(log).map((voter) => this.#find(voter)?.lastHeardMs ?? nowMs),
    );
    const silenceMs = Math.round(nowMs - heardMs);
    return silenceMs < quorumTimeoutMs
      ? undefined
      : `no majority has responded for ${silenceMs} ms`;
  }

  messages(moment: Moment): Outgoing[] {
    const isAsking = moment.isHeartbeatDue && this.isResigning;
    const successor = isAsking ? this.#successor(moment) : undefined;
    return this.#followers.flatMap((follower) => {
      const message =
        follower === successor
          ? ({ kind: "timeoutNow", term: this.#term } as const)
          : follower.next(moment);
      return message === undefined ? [] : [{ to: follower.voter, message }];
    });
  }

  /**
   * Returns the follower with the whole log that responded most recently. Entries that a hanging
   * disk does not write are never sent, so after a moment the successor does not need them.
   */
  #successor({ log, nowMs }: Moment): Progress | undefined {
    const endOffset = nowMs < this.#awaitsDiskUntilMs ? log.endOffset : sendableEnd(log);
    return this.#followers
      .filter(({ matchedOffset }) => matchedOffset >= endOffset)
      .toSorted((one, other) => other.lastHeardMs - one.lastHeardMs)[0];
  }

  #find(voter: Voter): Progress | undefined {
    return this.#followers.find((follower) => isSameVoter(follower.voter, voter));
  }
}

/** The highest value that a majority has reached. */
function reachedByMajority(values: readonly number[]): number {
  return values.toSorted((left, right) => right - left)[Math.floor(values.length / 2)] ?? 0;
}
