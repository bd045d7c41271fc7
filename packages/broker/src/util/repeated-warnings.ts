// Rate-limits warnings that clients can cause: the first of each reason is written
// immediately, and then one line a minute counts the rest.

import type { Clock, LogFields, Logger } from "@millrace/runtime";

const INTERVAL_MS = 60_000;
/** A reason may contain text from the client, so reasons beyond this number count as one. */
const REASONS_MAX = 20;

interface Warning {
  readonly reason: string;
  readonly [field: string]: unknown;
}

interface Repeated {
  count: number;
  /** The newest. */
  write: (more: { readonly count: number }) => void;
}

export class RepeatedWarnings {
  readonly #clock: Pick<Clock, "setTimer">;
  readonly #byReason = new Map<string, Repeated>();

  constructor(clock: Pick<Clock, "setTimer">) {
    this.#clock = clock;
  }

  warn(logger: Pick<Logger, "warn">, fields: Warning, message: string): void {
    const isKnown = this.#byReason.has(fields.reason) || this.#byReason.size < REASONS_MAX;
    const key = isKnown ? fields.reason : "";
    const repeated = this.#byReason.get(key);
    if (repeated === undefined) {
      logger.warn(fields, message);
      this.#byReason.set(key, { count: 0, write: () => {} });
      this.#awaitMore(key);
    } else {
      repeated.count += 1;
      repeated.write = (more) => logger.warn({ ...fields, ...more }, message);
    }
  }

  #awaitMore(key: string): void {
    this.#clock.setTimer(INTERVAL_MS, () => {
      const repeated = this.#byReason.get(key);
      if (repeated === undefined || repeated.count === 0) {
        this.#byReason.delete(key);
        return;
      }
      repeated.write({ count: repeated.count });
      repeated.count = 0;
      this.#awaitMore(key);
    });
  }
}

/** The logger of a connection: its warnings are rate-limited while `isUnauthenticated` returns true. */
export class UnauthenticatedLogger implements Logger {
  readonly #logger: Logger;
  readonly #warnings: RepeatedWarnings;
  readonly #isUnauthenticated: () => boolean;

  constructor(logger: Logger, warnings: RepeatedWarnings, isUnauthenticated: () => boolean) {
    this.#logger = logger;
    this.#warnings = warnings;
    this.#isUnauthenticated = isUnauthenticated;
  }

  trace(fields: LogFields, message: string): void {
    this.#logger.trace(fields, message);
  }

  debug(fields: LogFields, message: string): void {
    this.#logger.debug(fields, message);
  }

  info(fields: LogFields, message: string): void {
    this.#logger.info(fields, message);
  }

  warn(fields: LogFields, message: string): void {
    if (this.#isUnauthenticated()) {
      this.#warnings.warn(this.#logger, { reason: "", ...fields }, message);
    } else {
      this.#logger.warn(fields, message);
    }
  }

  error(fields: LogFields, message: string): void {
    this.#logger.error(fields, message);
  }

  fatal(fields: LogFields, message: string): void {
    this.#logger.fatal(fields, message);
  }

  child(fields: LogFields): Logger {
    return new UnauthenticatedLogger(
      this.#logger.child(fields),
      this.#warnings,
      this.#isUnauthenticated,
    );
  }
}
