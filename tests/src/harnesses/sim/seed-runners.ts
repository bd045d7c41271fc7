// Runs seeds on several cores: each seed is a world of its own, so that it does not matter which thread runs it, or what
// runs beside it.

import { once } from "node:events";
import { Worker } from "node:worker_threads";
import type { SeedResult, Suite } from "./suite.js";

/** A seed takes seconds. One that takes this long loops without letting virtual time pass. */
const SEED_TIMEOUT_MS = 300_000;

/** Runs one seed; asked for the next one only when it is done. */
export type RunSeed = (suite: Suite, seed: number) => Promise<SeedResult>;

/** Runs a seed where a profiler and a debugger see it. */
export const inThisThread: RunSeed = (suite, seed) => suite.run({ seed });

/** Calls `work` once for each of `jobs` threads. A seed that ends or blocks its thread has failed. */
export async function onThreads(
  jobs: number,
  work: (run: RunSeed) => Promise<void>,
): Promise<void> {
  await Promise.all(Array.from({ length: jobs }, () => onThread(work)));
}

async function onThread(work: (run: RunSeed) => Promise<void>): Promise<void> {
  const start = (): Worker => new Worker(new URL("seed-worker.js", import.meta.url));
  let worker = start();
  const run: RunSeed = async ({ name }, seed) => {
    worker.postMessage({ name, seed });
    const signal = AbortSignal.timeout(SEED_TIMEOUT_MS);
    try {
      const [result] = (await once(worker, "message", { signal })) as [SeedResult];
      return result;
    } catch (error) {
      await worker.terminate();
      worker = start();
      return failed(seed, signal.aborted ? "it did not end" : `it threw ${String(error)}`);
    }
  };
  await work(run).finally(() => worker.terminate());
}

const failed = (seed: number, problem: string): SeedResult => ({
  seed,
  problem,
  counts: false,
  virtualMs: 0,
  eventCount: 0,
  traceHash: "",
  faults: new Map(),
  acknowledged: 0,
  read: 0,
});
