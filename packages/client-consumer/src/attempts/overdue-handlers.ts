// Counts the handlers that still run after their time limit. Nothing can end them, but the user must
// know: they run beside later records, beyond `concurrency` and out of order.

import type { ClientRuntime } from "@millrace/runtime";
import type { ConsumerRecord } from "../consumer-record.js";

/** A handler that heeds its signal has ended after this time. */
const WIND_DOWN_MS = 100;
const WARNING_INTERVAL_MS = 60_000;

const RUNS_BESIDE =
  "a handler still runs after its timeoutMs, beside later records and beyond concurrency; pass its signal on, or set holdAfterTimeout: true to keep the order";
const HOLDS_UP =
  "a handler still runs after its timeoutMs, and keeps its slot until it returns because of holdAfterTimeout; pass its signal on";

export class OverdueHandlers {
  readonly #runtime: Pick<ClientRuntime, "clock" | "logger">;
  #count = 0;
  #warnedAtMs = Number.NEGATIVE_INFINITY;

  constructor(runtime: Pick<ClientRuntime, "clock" | "logger">) {
    this.#runtime = runtime;
  }

  get count(): number {
    return this.#count;
  }

  /** @param ended resolves when the handler has returned or thrown */
  add(
    { offset, partition, topic }: ConsumerRecord,
    ended: Promise<void>,
    { isHeld }: { readonly isHeld: boolean },
  ): void {
    const { clock, logger } = this.#runtime;
    this.#count += 1;
    const warning = clock.setTimer(WIND_DOWN_MS, () => {
      if (clock.monotonicMs() - this.#warnedAtMs >= WARNING_INTERVAL_MS) {
        this.#warnedAtMs = clock.monotonicMs();
        const fields = { topic, partition, offset, overdueHandlers: this.#count };
        logger.warn(fields, isHeld ? HOLDS_UP : RUNS_BESIDE);
      }
    });
    void ended.then(() => {
      warning.cancel();
      this.#count -= 1;
    });
  }
}
