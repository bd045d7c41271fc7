// Jobs whose data is a drawn program of steps, and the ledger of all that their handlers have seen.

import type { Simulation } from "@millrace/simulation";
import { defineQueue, type Job, json, type RecordContext } from "millrace";

export type Part = "step" | "flaky" | "broken" | "all" | "race" | "sleep" | "approval" | "children";

const retry = { attempts: 8, backoffMs: 200, backoffMaxMs: 1_000 };

export const agents = defineQueue("agents", {
  data: json<readonly Part[]>(),
  result: json<readonly unknown[]>(),
  steps: true,
  keepMs: 1_000,
  lockMs: 3_000,
  retry,
});
export const pages = defineQueue("pages", { data: json<number>(), result: json<number>(), retry });

export class Agents {
  /** The first broken promise. */
  problem: string | undefined;
  /** Until then, the part `broken` makes its job a dead letter. */
  isMended = false;
  /** By job and name: the value that a handler has got first. */
  seen = new Map<string, string>();
  readonly results = new Map<string, readonly unknown[]>();
  /** By job: the version of its last handler. */
  readonly #versions = new Map<string, number>();
  readonly #simulation: Simulation;
  readonly #count: (fault: string) => void;
  #tries = 0;

  constructor(simulation: Simulation, count: (fault: string) => void) {
    this.#count = count;
    this.#simulation = simulation;
  }

  /**
   * @param version a later one has a step more, and one less
   * @param sleep waits on the worker's own clock, which stops with its process
   */
  handler(version: number, sleep: (ms: number) => Promise<unknown>) {
    return async (job: Job<typeof agents>, { signal }: RecordContext): Promise<unknown[]> => {
      if ((this.#versions.get(job.jobId) ?? version) !== version) {
        this.#count("a run meets other steps");
      }
      this.#versions.set(job.jobId, version);
      signal.addEventListener("abort", () => this.#count("a lock is lost"));
      const see = <T>(name: string, value: T): T => {
        const [key, text] = [`${job.jobId} ${name}`, JSON.stringify(value)];
        if ((this.seen.get(key) ?? text) !== text) {
          this.problem ??= `${key} was ${this.seen.get(key)}, and is now ${text}`;
        }
        this.seen.set(key, text);
        return value;
      };
      const step = async (
        name: string,
        fails: (attempt: number) => boolean = () => false,
      ): Promise<number> =>
        see(
          name,
          await job.step(name, async ({ attempt }) => {
            const number = ++this.#tries;
            await sleep(this.#simulation.random.below(4) ** 2 * 100);
            return fails(attempt) ? Promise.reject(new Error("503")) : number;
          }),
        );
      const parts: Record<Part, (name: string) => Promise<unknown>> = {
        step,
        flaky: (name) => step(name, (attempt) => attempt < 3),
        broken: (name) => step(name, () => !this.isMended),
        all: (name) =>
          Promise.all([
            step(`${name}a`),
            job.sleep(`${name}b`, 500).then(() => null),
            step(`${name}c`),
          ]),
        race: (name) => Promise.race([step(`${name}a`), step(`${name}b`)]),
        sleep: (name) => job.sleep(name, 20_000).then(() => null),
        approval: (name) => job.waitFor(name),
        children: (name) => job.children(name, pages, [1, 2, 3]),
      };
      const values = [];
      await step(`deploy-${version}`);
      for (const [index, part] of job.data.entries()) {
        values.push(see(`part ${index}`, await parts[part](String(index))));
      }
      this.results.set(job.jobId, values);
      return values;
    };
  }
}
