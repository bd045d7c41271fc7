// The warnings that brokers attach to stored batches, such as that of an expired timestamp.

import type { Logger } from "@millrace/runtime";

const WARNINGS_MAX = 1_000;

interface Outcome {
  readonly errorCode: number;
  readonly errorMessage: string | null;
}

export class BrokerWarnings {
  readonly #logged = new Set<string>();

  /** Logs each warning once. */
  log(logger: Logger, outcomes: readonly Outcome[]): void {
    for (const { errorCode, errorMessage: warning } of outcomes) {
      const isNew = errorCode === 0 && warning !== null && !this.#logged.has(warning);
      if (isNew && this.#logged.size < WARNINGS_MAX) {
        this.#logged.add(warning);
        logger.warn({ source: "broker" }, warning);
      }
    }
  }
}
