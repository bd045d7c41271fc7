// Decides when a run starts its next handler, so that the run keeps within its slice of time.
//
// Measuring a handler's call is not enough. An async handler returns at its first `await`, and may
// compute in a later microtask. Twenty handlers that start together would then compute in one turn.
// So only the successor of the latest handler starts at once. Any other handler starts in a task of
// its own, when the microtasks of the others have run.

import type { Clock } from "@millrace/runtime";
import type { Turns } from "./turns.js";

/** The additional handlers that start in one turn of the event loop. */
const DEFERRED_STARTS_MAX = 256;

export interface PacedRun {
  /** Returns how many handlers could start now, or more. */
  countStartable(): number;
  /** Starts one handler, and returns its task or job. Returns undefined if none can start. */
  startNext(nowMs: number): object | undefined;
  /** Called after a start that had to wait. */
  onCaughtUp?(): void;
}

export class Pacer {
  readonly #clock: Pick<Clock, "defer" | "monotonicMs">;
  readonly #turns: Turns;
  readonly #run: PacedRun;
  #deferredCount = 0;
  #latest: object | undefined;

  constructor(clock: Pick<Clock, "defer" | "monotonicMs">, turns: Turns, run: PacedRun) {
    this.#clock = clock;
    this.#turns = turns;
    this.#run = run;
  }

  /** Whether handlers are about to start. */
  get isPending(): boolean {
    return this.#deferredCount > 0;
  }

  /** Starts one handler at once, and the others soon. Call it when no handler runs. */
  startNow(): void {
    if (this.#run.countStartable() === 0) {
      return;
    }
    const nowMs = this.#clock.monotonicMs();
    if (!this.#turns.isSpentAt(nowMs)) {
      const started = this.#run.startNext(nowMs);
      if (started === undefined) {
        return;
      }
      this.#latest = started;
    }
    // The deferred starts come after the end of this slice.
    this.startSoon();
  }

  /** Starts a successor for a task or job that has ended. One response can end many at once. */
  replace(ended: object): void {
    if (ended === this.#latest) {
      this.#latest = undefined;
      this.startNow();
    } else {
      this.startSoon();
    }
  }

  /** Starts handlers beside those that run. */
  startSoon(): void {
    const count = Math.min(this.#run.countStartable(), DEFERRED_STARTS_MAX);
    for (; this.#deferredCount < count; this.#deferredCount += 1) {
      this.#clock.defer(this.#startDeferred);
    }
  }

  /** Resolves in a task of its own with time left. Await it if a started handler had to wait first. */
  async ownTurn(): Promise<void> {
    do {
      await new Promise<void>((resolve) => this.#clock.defer(resolve));
    } while (this.#turns.isSpentNow());
  }

  readonly #startDeferred = (): void => {
    this.#deferredCount -= 1;
    this.startNow();
    this.#run.onCaughtUp?.();
  };
}
