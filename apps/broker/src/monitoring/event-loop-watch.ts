// Notices when the event loop was held up: then no client got a response. A timer that fires late
// reveals the block and its length. The watch only reports the block; a profiler finds its cause.

import type { Clock, Logger, Timer } from "@millrace/runtime";

/**
 * How often the loop is looked at: a stall is noticed when it outlasts the bound by this much at
 * the latest.
 */
const INTERVAL_MS = 250;
/** Shorter ones are a busy machine's daily life. */
const STALL_MS = 500;

export class EventLoopWatch {
  readonly #clock: Clock;
  readonly #logger: Logger;
  #timer: Timer | undefined;
  /** How often the loop was held up since the start. */
  stalls = 0;

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  start(): void {
    const dueMs = this.#clock.monotonicMs() + INTERVAL_MS;
    this.#timer = this.#clock.setTimer(INTERVAL_MS, () => {
      const lateMs = Math.round(this.#clock.monotonicMs() - dueMs);
      if (lateMs > STALL_MS) {
        this.stalls += 1;
        this.#logger.warn(
          { lateMs },
          "the event loop was blocked and served no requests (a busy or paused machine, or too long a task)",
        );
      }
      this.start();
    });
  }

  stop(): void {
    this.#timer?.cancel();
  }
}
