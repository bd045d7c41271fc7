// Background work that a node retries without end reports its failures here. A failure that lasts
// is logged with its cause and appears in the node's health until the work succeeds.

import type { Clock } from "../clock.js";
import type { Logger } from "../logger.js";

/** Shorter failures are normal while leaders change. */
const GRACE_MS = 3_000;
/** A retry loop that reports nothing for this long has ended. Loops retry every few seconds. */
const EXPIRY_MS = 15_000;
const LOG_INTERVAL_MS = 60_000;
const SUBJECTS_MAX = 3;
const CAUSE_LENGTH_MAX = 500;

/** A piece of background work. */
export interface Work {
  /** The activity as a noun phrase, such as "replication from broker 2". */
  readonly operation: string;
  /** The object of the operation, such as the partition `orders-0`. */
  readonly subject?: string;
}

/** Health reports this stall as a notice, because the broker works until its certificate expires. */
export const CERTIFICATE_RENEWAL: Work = { operation: "finding a renewed TLS certificate" };

/** An operation that keeps failing, for one or more subjects. */
export interface Stall {
  readonly operation: string;
  /** The subjects that have failed longest; at most three. */
  readonly subjects: readonly string[];
  /** The number of all failing subjects. */
  readonly count: number;
  /** The latest error of the subject that has failed longest. */
  readonly cause: string;
  readonly durationMs: number;
}

interface Failure {
  readonly sinceMs: number;
  cause: string;
  isLasting: boolean;
  expiresMs: number;
}

interface FailingOperation {
  /** By subject, oldest failure first. */
  readonly failures: Map<string, Failure>;
  loggedMs: number | undefined;
}

/** Collects the lasting failures of one node. It sets no timers. */
export class StallMonitor {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #logger: Logger;
  readonly #operations = new Map<string, FailingOperation>();

  constructor({ clock, logger }: { clock: Pick<Clock, "monotonicMs">; logger: Logger }) {
    this.#clock = clock;
    this.#logger = logger;
  }

  /** Reports a failed attempt of a loop that retries within seconds. */
  retrying(work: Work, error: unknown): void {
    const nowMs = this.#clock.monotonicMs();
    const { failing, failure } = this.#record(work, error, nowMs + EXPIRY_MS);
    failure.isLasting = nowMs - failure.sinceMs >= GRACE_MS;
    const isLogDue = failing.loggedMs === undefined || nowMs - failing.loggedMs >= LOG_INTERVAL_MS;
    if (failure.isLasting && isLogDue) {
      failing.loggedMs = nowMs;
      const { operation, ...details } = this.#summarize(work.operation, failing) as Stall;
      this.#logger.warn(details, `${operation} keeps failing; retrying`);
    }
  }

  /**
   * Reports a failure that is retried rarely or never. It counts as a stall immediately, until
   * `resolved` is called. The caller logs it.
   */
  blocked(work: Work, error: unknown): void {
    this.#record(work, error, Number.POSITIVE_INFINITY).failure.isLasting = true;
  }

  /** Reports that the work succeeded or became unnecessary. */
  resolved({ operation, subject = "" }: Work): void {
    const failing = this.#operations.get(operation);
    if (failing?.failures.delete(subject) === true && failing.failures.size === 0) {
      this.#operations.delete(operation);
      if (failing.loggedMs !== undefined) {
        this.#logger.info({}, `${operation} has stopped failing`);
      }
    }
  }

  /** Returns the current stalls, one for each operation. */
  list(): Stall[] {
    return [...this.#operations].flatMap(
      ([operation, failing]) => this.#summarize(operation, failing) ?? [],
    );
  }

  #record(
    { operation, subject = "" }: Work,
    error: unknown,
    expiresMs: number,
  ): { readonly failing: FailingOperation; readonly failure: Failure } {
    const nowMs = this.#clock.monotonicMs();
    const failing = this.#operations.get(operation) ?? { failures: new Map(), loggedMs: undefined };
    this.#operations.set(operation, failing);
    let failure = failing.failures.get(subject);
    if (failure === undefined || failure.expiresMs <= nowMs) {
      failure = { sinceMs: nowMs, cause: "", isLasting: false, expiresMs };
      failing.failures.delete(subject);
      failing.failures.set(subject, failure);
    }
    failure.cause = causeOf(error);
    failure.expiresMs = expiresMs;
    return { failing, failure };
  }

  /** Drops expired failures, and describes the lasting ones. */
  #summarize(operation: string, { failures }: FailingOperation): Stall | undefined {
    const nowMs = this.#clock.monotonicMs();
    for (const [subject, { expiresMs }] of failures) {
      if (expiresMs <= nowMs) {
        this.resolved({ operation, subject });
      }
    }
    const lasting = [...failures].filter(([, { isLasting }]) => isLasting);
    const oldest = lasting[0]?.[1];
    return (
      oldest && {
        operation,
        subjects: lasting
          .slice(0, SUBJECTS_MAX)
          .map(([subject]) => subject)
          .filter((subject) => subject !== ""),
        count: lasting.length,
        cause: oldest.cause,
        durationMs: Math.round(nowMs - oldest.sinceMs),
      }
    );
  }
}

function causeOf(error: unknown): string {
  const message = (error as { message?: unknown } | undefined)?.message ?? error;
  return String(message).slice(0, CAUSE_LENGTH_MAX);
}

/** Returns the runtime with a monitor. All parts of a node share the one that is there. */
export function withStallMonitor<
  Runtime extends { clock: Clock; logger: Logger; stalls?: StallMonitor | undefined },
>(runtime: Runtime): Runtime & { readonly stalls: StallMonitor } {
  return { ...runtime, stalls: runtime.stalls ?? new StallMonitor(runtime) };
}
