// Logs the failures of a consumer's records. An outage can fail thousands of records a second, so
// only the first ones of each minute are warnings, and one more warning counts the others.

import type { ClientRuntime, Timer } from "@millrace/runtime";
import type { RecordFailure } from "../consumer-events.js";
import type { ConsumerRecord } from "../consumer-record.js";
import { stackOf } from "./dead-letters.js";
import type { Fate } from "./fate.js";

const PERIOD_MS = 60_000;
const WARNINGS_PER_PERIOD = 20;
const RETRIED_RECORDS_MAX = 1_000;

export interface Failure {
  readonly record: ConsumerRecord;
  readonly attempts: number;
  readonly error: unknown;
  readonly fate: Fate;
  /** The problems that occurred before the fate was decided. */
  readonly problem?: string | undefined;
}

export class FailureLog {
  readonly #runtime: Pick<ClientRuntime, "clock" | "logger">;
  readonly #jobIdOf: ((record: ConsumerRecord) => string) | undefined;
  /** Runs while a period lasts. */
  #timer: Timer | undefined;
  #warnings = 0;
  #omitted = 0;
  #omittedFinal = 0;
  /** When each retried record was last worth a warning, in that order. */
  readonly #notedAtMs = new Map<string, number>();

  constructor(
    runtime: Pick<ClientRuntime, "clock" | "logger">,
    jobIdOf?: (record: ConsumerRecord) => string,
  ) {
    this.#jobIdOf = jobIdOf;
    this.#runtime = runtime;
  }

  /** Logs a failure, and returns it as an event. */
  report({ attempts, error, fate, problem: earlier, record }: Failure): RecordFailure {
    const { offset, partition, topic } = record;
    const isFinal = fate.kind === "dead";
    const problem = earlier ?? (fate.kind === "retry" ? fate.problem : undefined);
    const failure = { topic, partition, offset, attempts, isFinal };
    // Retries are routine: the first failure and the last are warnings, and one a minute between them.
    const isDue = this.#isReminderDue(`${topic}-${partition}@${offset}`, isFinal);
    const isNews = attempts === 1 || isFinal || problem !== undefined || isDue;
    const level = isNews && this.#mayWarn(isFinal) ? "warn" : "debug";
    const message = problem === undefined ? "a record failed" : `a record failed, and ${problem}`;
    const job = this.#jobIdOf && { jobId: this.#jobIdOf(record) };
    this.#runtime.logger[level]({ ...failure, ...job, error: stackOf(error) }, message);
    return { ...failure, error };
  }

  /** Ends the period, and logs how many of its warnings were left out. */
  flush(): void {
    if (this.#omitted > 0) {
      this.#runtime.logger.warn(
        { failures: this.#omitted, finalFailures: this.#omittedFinal },
        'more records failed than are logged as warnings; the level debug and the event "failed" have each one',
      );
    }
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#warnings = 0;
    this.#omitted = 0;
    this.#omittedFinal = 0;
  }

  #isReminderDue(place: string, isFinal: boolean): boolean {
    const noted = this.#notedAtMs;
    const nowMs = this.#runtime.clock.monotonicMs();
    const isDue = nowMs - (noted.get(place) ?? nowMs) >= PERIOD_MS;
    if (isDue || isFinal) {
      noted.delete(place);
    }
    if (!isFinal && !noted.has(place)) {
      noted.set(place, nowMs);
    }
    if (noted.size > RETRIED_RECORDS_MAX) {
      noted.delete(noted.keys().next().value ?? place);
    }
    return isDue;
  }

  #mayWarn(isFinal: boolean): boolean {
    this.#timer ??= this.#runtime.clock.setTimer(PERIOD_MS, () => this.flush());
    if (this.#warnings < WARNINGS_PER_PERIOD) {
      this.#warnings += 1;
      return true;
    }
    this.#omitted += 1;
    this.#omittedFinal += Number(isFinal);
    return false;
  }
}
