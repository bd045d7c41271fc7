// The term of this node and its vote in it. Both are on the disk before any message leaves that
// depends on them.

import type { LeaderEpoch } from "@millrace/protocol";
import { assertInvariant } from "@millrace/runtime";
import { isSameVoter } from "./log-view.js";
import type { Outgoing, TermAndVote, Voter } from "./types.js";

export class Ballot {
  #now: TermAndVote;
  #stored: TermAndVote;
  /** The caller has been asked to store the present term and vote. */
  #isHandedOut = true;
  /** The messages that wait for that write. A newer one replaces one of the same receiver and kind. */
  readonly #held = new Map<string, Outgoing>();

  constructor(stored: TermAndVote) {
    this.#now = stored;
    this.#stored = stored;
  }

  get term(): LeaderEpoch {
    return this.#now.term;
  }

  /** Whether this node has lost its log, and so must not vote until it has caught up. */
  get hasLostLog(): boolean {
    return this.#now.hasLostLog === true;
  }

  /** Whether the disk has term and vote as they are now. */
  get isStored(): boolean {
    return isSameBallot(this.#now, this.#stored);
  }

  begin(term: LeaderEpoch, votedFor: Voter | null): void {
    assertInvariant(term > this.term, "a new term is higher than the last", {
      term,
      last: this.term,
    });
    this.#now = { ...this.#now, term, votedFor };
    this.#isHandedOut = false;
    this.#held.clear();
  }

  /** The log has again what it had. */
  regainLog(): void {
    const { term, votedFor } = this.#now;
    this.#now = { term, votedFor };
    this.#isHandedOut = false;
  }

  mayVoteFor(candidate: Voter): boolean {
    return this.#now.votedFor === null || isSameVoter(this.#now.votedFor, candidate);
  }

  vote(candidate: Voter): void {
    assertInvariant(this.mayVoteFor(candidate), "a node votes once in a term", {
      candidate,
      ...this.#now,
    });
    if (this.#now.votedFor === null) {
      this.#now = { ...this.#now, votedFor: candidate };
      this.#isHandedOut = false;
    }
  }

  /** Returns the term and vote that must be stored, once. */
  takeUnstored(): TermAndVote | undefined {
    const unstored = this.#isHandedOut ? undefined : this.#now;
    this.#isHandedOut = true;
    return unstored;
  }

  stored(ballot: TermAndVote): void {
    this.#stored = ballot;
  }

  /** The messages that may leave now. The others wait for the disk. */
  release(messages: readonly Outgoing[]): readonly Outgoing[] {
    if (this.isStored && this.#held.size === 0) {
      return messages;
    }
    for (const outgoing of messages) {
      const { to, message } = outgoing;
      this.#held.set(`${message.kind} ${to.nodeId} ${to.directoryId}`, outgoing);
    }
    const released = this.isStored ? [...this.#held.values()] : [];
    if (this.isStored) {
      this.#held.clear();
    }
    return released;
  }
}

function isSameBallot(one: TermAndVote, other: TermAndVote): boolean {
  const [mine, theirs] = [one.votedFor, other.votedFor];
  const isSameVote = mine === null || theirs === null ? mine === theirs : isSameVoter(mine, theirs);
  const isSameLog = (one.hasLostLog ?? false) === (other.hasLostLog ?? false);
  return one.term === other.term && isSameVote && isSameLog;
}
