// Users that each repeat one step until the harness stops them.

import { setTimeout as sleep } from "node:timers/promises";

/** Gets the number of its earlier calls. */
type Step = (count: number) => Promise<unknown>;

export class Loops {
  readonly #pauseMs: number;
  readonly #running: Promise<void>[] = [];
  #isStopped = false;

  /** `pauseMs` is the pause after each step. */
  constructor({ pauseMs = 0 }: { readonly pauseMs?: number } = {}) {
    this.#pauseMs = pauseMs;
  }

  /** A step that fails ends the process with its error. */
  repeat(step: Step): void {
    this.#running.push(this.#run(step));
  }

  /** Goes on after a step that fails, for a judge who only looks at the successes. */
  keepTrying(step: Step, onSuccess?: () => void): void {
    this.repeat((count) => step(count).then(onSuccess, () => {}));
  }

  /** Resolves when the steps under way have ended. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#running);
  }

  async #run(step: Step): Promise<void> {
    for (let count = 0; !this.#isStopped; count++) {
      await step(count);
      if (this.#pauseMs > 0) {
        await sleep(this.#pauseMs);
      }
    }
  }
}
