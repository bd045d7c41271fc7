// The decisions that may still be rolled back, in their order. Each step knows where the log ended
// after it: it stands when the log has committed everything up to there.

import type { Offset } from "@millrace/protocol";
import { type Undo, undoAll } from "./store.js";
import type { Task } from "./task.js";

export interface Step {
  readonly task: Task;
  /** Where the log ended after the step, its records included. */
  readonly endOffset: Offset;
  readonly hasRecords: boolean;
  readonly undos: readonly Undo[];
  /** Lets the response go, if the step has one: it may have ended in a wait. */
  readonly release: () => void;
}

export class Steps {
  #steps: Step[] = [];

  get isEmpty(): boolean {
    return this.#steps.length === 0;
  }

  add(step: Step): void {
    this.#steps.push(step);
  }

  /** Removes the steps that stand, oldest first. */
  takeCommitted(committedOffset: Offset): readonly Step[] {
    const first = this.#steps.findIndex(({ endOffset }) => endOffset > committedOffset);
    return this.#steps.splice(0, first < 0 ? this.#steps.length : first);
  }

  takeAll(): readonly Step[] {
    return this.#steps.splice(0);
  }

  /**
   * Undoes and removes the steps that saw or wrote anything behind `endOffset`, and returns them,
   * oldest first.
   */
  undoTo(endOffset: Offset): readonly Step[] {
    const first = this.#steps.findIndex((step) => step.endOffset > endOffset);
    const undone = first < 0 ? [] : this.#steps.splice(first);
    undoAll(undone.flatMap(({ undos }) => undos));
    return undone;
  }
}
