// The responses to one request for votes. A voter on an old copy of its disk has forgotten entries
// that it confirmed, so it would also elect a candidate that lacks them. Its vote counts only when
// every voter has responded, and none has a newer log than the candidate.

import { includesVoter, votersOf } from "./log-view.js";
import type { LogState, Voter } from "./types.js";

export interface Response {
  readonly isGranted: boolean;
  /** The candidate's log says that the voter's log was longer once. */
  readonly isSetBack: boolean;
  /** The voter's log is newer than the candidate's, or it did not say. */
  readonly mayBeAhead: boolean;
}

export class Tally {
  #granted: readonly Voter[] = [];
  #sound: readonly Voter[] = [];
  #notAhead: readonly Voter[] = [];

  add(from: Voter, { isGranted, isSetBack, mayBeAhead }: Response): void {
    if (isGranted) {
      this.#granted = [...this.#granted, from];
    }
    if (isGranted && !isSetBack) {
      this.#sound = [...this.#sound, from];
    }
    if (isGranted || !mayBeAhead) {
      this.#notAhead = [...this.#notAhead, from];
    }
  }

  isWon(log: LogState): boolean {
    const voters = votersOf(log);
    const count = (some: readonly Voter[]): number =>
      voters.filter((voter) => includesVoter(some, voter)).length;
    const isLongest = count(this.#notAhead) === voters.length;
    return count(isLongest ? this.#granted : this.#sound) * 2 > voters.length;
  }
}
