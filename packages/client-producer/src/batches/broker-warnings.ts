// The warnings that brokers attach to stored batches, such as that of an expired timestamp.

import type { Logger } from "@millrace/runtime";

const WARNINGS_MAX = 1_000;

interface Outcome {
  readonly errorCode: number;
  readonly errorMessage: string | null;
}

export class BrokerWarnings {
  readonly #logged = new Set<string>();

  log(logger: Logger, outcomes: readonly Outcome[]): void {
    for (const { errorCode, errorMessage } of outcomes) {
      if (errorCode === 0 && errorMessage !== null) {
        this.warn(logger, errorMessage);
      }
    }
  }

  /** Logs each warning once. */
  warn(logger: Logger, warning: string): void {
    if (!this.#logged.has(warning) && this.#logged.size < WARNINGS_MAX) {
      this.#logged.add(warning);
      logger.warn({ source: "broker" }, warning);
    }
  }
}
