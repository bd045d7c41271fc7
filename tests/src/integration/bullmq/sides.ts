// The shared parts of a scenario's two halves. They note the jobs that run, and can hold them.

import { setTimeout } from "node:timers/promises";

const POLL_MS = 20;
const PATIENCE_MS = 60_000;
/** The time in which a job would start that must not. A slow machine cannot fail a test by it. */
const QUIET_MS = 400;

export class Side {
  /** The data of each run, in the order of their starts. */
  readonly runs: unknown[] = [];
  /** Lets the handlers go on that wait in `hold`. */
  release!: () => void;
  readonly #released = new Promise<void>((resolve) => {
    this.release = resolve;
  });

  readonly hold = (): Promise<void> => this.#released;

  noting<Job extends { readonly data: unknown }, Rest extends unknown[]>(
    handler: (job: Job, ...rest: Rest) => unknown = () => null,
  ): (job: Job, ...rest: Rest) => Promise<unknown> {
    return async (job, ...rest) => {
      this.runs.push(job.data);
      return await handler(job, ...rest);
    };
  }

  /** Resolves to the first truthy value of the condition. */
  async until<T>(condition: () => T | Promise<T>): Promise<T> {
    for (let waitedMs = 0; waitedMs < PATIENCE_MS; waitedMs += POLL_MS) {
      const value = await condition();
      if (value) {
        return value;
      }
      await setTimeout(POLL_MS);
    }
    throw new Error(`still false, after the runs ${JSON.stringify(this.runs)}: ${condition}`);
  }

  /** Resolves to the runs, a while after there are this many. */
  async started(count: number): Promise<unknown[]> {
    await this.until(() => this.runs.length >= count);
    await setTimeout(QUIET_MS);
    return [...this.runs];
  }
}
