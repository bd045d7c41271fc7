// Counts the handlers that still run after their time limit. Nothing can end them, but the user must
// know of them.

import { atMostEvery, type ClientRuntime, type IsDue } from "@millrace/runtime";
import type { ConsumerRecord } from "../consumer-record.js";

/** A handler that heeds its signal has ended after this time. */
const WIND_DOWN_MS = 100;
const WARNING_INTERVAL_MS = 60_000;

const STILL_RUNS =
  "a handler still runs after its timeoutMs; pass its signal to the calls that can hang";

export class OverdueHandlers {
  readonly #runtime: Pick<ClientRuntime, "clock" | "logger">;
  #count = 0;
  readonly #isWarningDue: IsDue;

  constructor(runtime: Pick<ClientRuntime, "clock" | "logger">) {
    this.#runtime = runtime;
    this.#isWarningDue = atMostEvery(runtime.clock, WARNING_INTERVAL_MS);
  }

  get count(): number {
    return this.#count;
  }

  /** @param ended resolves when the handler has returned or thrown */
  add({ offset, partition, topic }: ConsumerRecord, ended: Promise<void>): void {
    const { clock, logger } = this.#runtime;
    this.#count += 1;
    const warning = clock.setTimer(WIND_DOWN_MS, () => {
      if (this.#isWarningDue()) {
        const fields = { topic, partition, offset, overdueHandlers: this.#count };
        logger.warn(fields, STILL_RUNS);
      }
    });
    void ended.then(() => {
      warning.cancel();
      this.#count -= 1;
    });
  }
}
