// The votes for this node, and the question that asks for them.

import type { LeaderEpoch } from "@millrace/protocol";
import { includesVoter, isSameVoter, placeAt, votersOf } from "./log-view.js";
import type { LogState, Message, Outgoing, Voter } from "./types.js";

export type VoteRequest = Extract<Message, { kind: "vote" }>;

export class Candidacy {
  readonly #self: Voter;
  /**
   * In this node's term: they count as long as the term lasts, however late they come. Undefined:
   * this process has not asked for any. Votes for an earlier candidacy applied to the log of that
   * time.
   */
  #votes: readonly Voter[] | undefined;
  /** Promises for the next term. */
  #promises: readonly Voter[] = [];

  constructor(self: Voter) {
    this.#self = self;
  }

  /** This node does not stand in this term any more. */
  clear(): void {
    this.#votes = undefined;
    this.#promises = [];
  }

  vote(from: Voter): void {
    this.#votes = this.#votes && [...this.#votes, from];
  }

  promise(from: Voter): void {
    this.#promises = [...this.#promises, from];
  }

  isElected(log: LogState): boolean {
    return this.#votes !== undefined && isMajority(log, this.#votes);
  }

  wouldBeElected(log: LogState): boolean {
    return isMajority(log, this.#promises);
  }

  /**
   * Asks whether a majority would vote for this node. Without a new term, a node that the others do
   * not need disturbs none.
   */
  askAround(log: LogState, term: LeaderEpoch): Outgoing[] {
    this.#promises = [this.#self];
    return this.#ask(log, { term: term + 1, isPreVote: true, isTransfer: false });
  }

  askForVotes(log: LogState, term: LeaderEpoch, isTransfer: boolean): Outgoing[] {
    this.#votes = [];
    this.#promises = [];
    return this.#ask(log, { term, isPreVote: false, isTransfer });
  }

  #ask(
    log: LogState,
    question: Pick<VoteRequest, "term" | "isPreVote" | "isTransfer">,
  ): Outgoing[] {
    // A full disk may still take back what is not written.
    const end = placeAt(log, log.writtenOffset);
    return votersOf(log)
      .filter((voter) => !isSameVoter(voter, this.#self))
      .map((to) => ({ to, message: { kind: "vote", ...question, log: end } }));
  }
}

function isMajority(log: LogState, votes: readonly Voter[]): boolean {
  const voters = votersOf(log);
  return voters.filter((voter) => includesVoter(votes, voter)).length * 2 > voters.length;
}
