// The votes for this node, and the question that asks for them.

import type { LeaderEpoch } from "@millrace/protocol";
import { isSameVoter, placeAt, votersOf } from "./log-view.js";
import { type Response, Tally } from "./tally.js";
import type { LogState, Message, Outgoing, Voter } from "./types.js";

export type VoteRequest = Extract<Message, { kind: "vote" }>;

export class Candidacy {
  readonly #self: Voter;
  /**
   * In this node's term: they count as long as the term lasts, however late they come. Undefined:
   * this process has not asked for any. Votes for an earlier candidacy applied to the log of that
   * time.
   */
  #votes: Tally | undefined;
  /** Promises for the next term. */
  #promises = new Tally();

  constructor(self: Voter) {
    this.#self = self;
  }

  /** This node does not stand in this term any more. */
  clear(): void {
    this.#votes = undefined;
    this.#promises = new Tally();
  }

  vote(from: Voter, response: Response): void {
    this.#votes?.add(from, response);
  }

  promise(from: Voter, response: Response): void {
    this.#promises.add(from, response);
  }

  isElected(log: LogState): boolean {
    return this.#votes?.isWon(log) === true;
  }

  wouldBeElected(log: LogState): boolean {
    return this.#promises.isWon(log);
  }

  /**
   * Asks whether a majority would vote for this node. Without a new term, a node that the others do
   * not need disturbs none.
   */
  askAround(log: LogState, term: LeaderEpoch): Outgoing[] {
    this.#promises = new Tally();
    this.promise(this.#self, { isGranted: true, isSetBack: false, mayBeAhead: false });
    return this.#ask(log, { term: term + 1, isPreVote: true, isTransfer: false });
  }

  askForVotes(log: LogState, term: LeaderEpoch, isTransfer: boolean): Outgoing[] {
    this.#votes = new Tally();
    this.#promises = new Tally();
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
