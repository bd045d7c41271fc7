// The outcomes by hand that wait for the end of a job's steps. They combine into one, whatever their order:
// `reject` beats `release`, `release` beats `postpone`, and the longest delay applies.

import { queueActions } from "@millrace/protocol";
import type { Outcome } from "../processing/fate.js";

/** The outcomes that a handler can choose by hand, and that may end in a dead letter. */
export type FailureByHand = Extract<Outcome, { kind: "rejected" | "released" }>;

export interface OutcomeByHand {
  /** One of `queueActions`. */
  readonly action: number;
  readonly delayMs: number;
  /** The gravest comes first. A postponement has none. */
  readonly failures: readonly FailureByHand[];
}

const gravityOf = ({ error, kind }: FailureByHand): number =>
  2 * Number(kind === "rejected") + Number(error !== undefined);

export class HeldOutcomes {
  /** One of them speaks for the whole delivery, so an error or a timeout of that does not count. */
  coversErrors = false;
  readonly #failures: FailureByHand[] = [];
  #delayMs = 0;

  add(delayMs: number, failure: FailureByHand | undefined): void {
    this.#delayMs = Math.max(this.#delayMs, delayMs);
    if (failure !== undefined) {
      this.#failures.push(failure);
    }
  }

  get combined(): OutcomeByHand {
    const failures = this.#failures.toSorted((one, other) => gravityOf(other) - gravityOf(one));
    if (failures[0]?.kind === "rejected") {
      return { action: queueActions.reject, delayMs: 0, failures };
    }
    const action = failures.length > 0 ? queueActions.release : queueActions.postpone;
    return { action, delayMs: this.#delayMs, failures };
  }
}
