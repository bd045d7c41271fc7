// The end of a run with `until`. It has come when the bound is reached, every record below it is done,
// and the group has stored that. The run asks the bound again after each step, because a rebalance or
// a seek can undo any of them.

import { abortedError, underSignal } from "@millrace/client-core";
import type { AbortSignalLike } from "@millrace/runtime";
import { stopReasons } from "../attempts/stop-reasons.js";
import type { Agenda } from "./agenda.js";
import type { GroupJournal } from "./group-journal.js";

export interface RunEndingOptions {
  readonly agenda: Agenda;
  readonly journal: GroupJournal | undefined;
  /** Aborts when the run ends. */
  readonly stop: AbortSignalLike;
  /** Resolves when a task has ended, or the partitions have changed. */
  nextChange(): Promise<void>;
}

export class RunEnding {
  readonly #options: RunEndingOptions;
  #isComplete = false;

  constructor(options: RunEndingOptions) {
    this.#options = options;
  }

  /**
   * Call it when all records below the bound are scheduled. Resolves to whether the run is complete.
   * @throws MillraceError why the positions can never be committed; `ABORTED`
   */
  async step(): Promise<boolean> {
    const { journal, agenda, stop } = this.#options;
    const isOpen = [...agenda.unfinished()].some(({ isLeaving }) => !isLeaving);
    if (isOpen || agenda.busyCount > 0) {
      await this.#options.nextChange();
    } else if (journal?.isBehind === true) {
      await underSignal(journal.catchUp(), stop);
    } else {
      this.#isComplete = true;
    }
    return this.#isComplete;
  }

  /** Returns the error of a run that was stopped before its end. @param signal the caller's */
  errorOf(signal: AbortSignalLike | undefined): Error | undefined {
    if (this.#isComplete) {
      return undefined;
    }
    return signal?.aborted === true ? abortedError(signal) : stopReasons.unfinished();
  }
}
