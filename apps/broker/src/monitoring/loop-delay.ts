// Samples the delay of the event loop. Each sample wakes the process, which would be most of an idle
// broker's CPU time. A loop with little work is therefore sampled less often.

import { type ELDHistogram, monitorEventLoopDelay } from "node:perf_hooks";

/** The utilization from which a loop counts as busy. */
const BUSY_FROM = 0.1;

interface Sampler {
  readonly intervalMs: number;
  readonly histogram: ELDHistogram;
}

const samplerOf = (intervalMs: number): Sampler => ({
  intervalMs,
  histogram: monitorEventLoopDelay({ resolution: intervalMs }),
});

export class LoopDelay {
  readonly #busy = samplerOf(20);
  readonly #idle = samplerOf(200);
  #current = this.#busy;

  constructor() {
    this.#current.histogram.enable();
  }

  /** Returns the p99 since the last call. The utilization in that time decides the next interval. */
  takeP99Ms(utilization: number): number {
    const { histogram, intervalMs } = this.#current;
    // Node counts the interval as part of the delay.
    const delayMs = histogram.count === 0 ? 0 : histogram.percentile(99) / 1e6 - intervalMs;
    histogram.reset();
    const next = utilization < BUSY_FROM ? this.#idle : this.#busy;
    if (next !== this.#current) {
      histogram.disable();
      next.histogram.enable();
      this.#current = next;
    }
    return Math.max(0, delayMs);
  }

  stop(): void {
    this.#current.histogram.disable();
  }
}
