// The four kinds of calls. Each tells its delivery what to do next, by the history alone, until an outcome is stored.

import type { HeldJob } from "@millrace/client-consumer";
import { type AbortControllerLike, createAbortController } from "@millrace/runtime";
import type { Outcome } from "./history.js";
import type { RunLog } from "./run-log.js";
import type { StepContext, StepKind } from "./step-types.js";
import { decodeValue, encodeValue, storedError } from "./values.js";

/** The parts of a delivery that its calls use. */
export interface CallHost {
  readonly runId: string;
  /** The generated id of the job's record. */
  readonly place: string;
  readonly log: RunLog;
  readonly job: HeldJob;
  /** A user has ended the job's wait, which also ends the backoffs of its steps. */
  readonly isHurried: boolean;
  nowMs(): number;
  /** Aborts the controller when the handler's signal aborts, or the handler returns. */
  watch(controller: AbortControllerLike): void;
  trace<T>(name: string, attempt: number, work: () => T | PromiseLike<T>): T | PromiseLike<T>;
}

export interface Call {
  readonly name: string;
  readonly kind: StepKind;
  /** The error of a step's last try, in the delivery in which it was thrown. */
  readonly thrown?: unknown;
  /** Returns when `act` is due: in the past if it is now, and Infinity if only a note can end the wait. */
  dueAtMs(): number;
  /** Stores the call's outcome, or a record that changes its due time. */
  act(): Promise<void>;
  valueOf(done: Outcome): unknown;
}

/** A note ends a wait before any deadline does, and notes take effect in their order. */
export const answeredAtMs = (atMs: number): number => atMs - Number.MAX_SAFE_INTEGER;

export class Step implements Call {
  readonly name: string;
  readonly kind = "step";
  thrown: unknown;
  readonly #host: CallHost;
  readonly #work: (context: StepContext) => unknown;
  #hasTried = false;

  constructor(host: CallHost, name: string, work: (context: StepContext) => unknown) {
    this.#host = host;
    this.name = name;
    this.#work = work;
  }

  dueAtMs(): number {
    const { isHurried, log, place } = this.#host;
    return isHurried && !this.#hasTried
      ? 0
      : (log.history.triesOf(this.name, place).at(-1)?.untilMs ?? 0);
  }

  async act(): Promise<void> {
    const host = this.#host;
    const { job, log, place, runId } = host;
    const { kind, name } = this;
    const [attempt, startedAt] = [log.history.triesOf(name, place).length + 1, host.nowMs()];
    let controller: AbortControllerLike | undefined;
    const context = {
      id: `${runId}/${name}`,
      attempt,
      get signal() {
        if (controller === undefined) {
          controller = createAbortController();
          host.watch(controller);
        }
        return controller.signal as StepContext["signal"];
      },
    };
    this.#hasTried = true;
    let result: unknown;
    try {
      result = await host.trace(name, attempt, () => this.#work(context));
    } catch (error) {
      // The job has been taken away, which is no fault of the step.
      if (
        controller?.signal.aborted !== true &&
        job.attempt?.isCutShort !== true &&
        !job.hasFailedFinally
      ) {
        const delayMs = job.run?.retryDelayMs(job, error, attempt);
        const retry = delayMs !== undefined && { untilMs: host.nowMs() + Math.ceil(delayMs) };
        this.thrown = error;
        await log.append(() => ({
          type: "try",
          name,
          kind,
          error: storedError(error),
          startedAt,
          ...retry,
        }));
      }
      return;
    }
    // A function whose signal has aborted may have done half of its work.
    if (controller?.signal.aborted !== true && job.attempt?.isCutShort !== true) {
      const value = encodeValue(result, `the value of step ${JSON.stringify(name)}`);
      await log.append(() => ({ type: "done", name, kind, startedAt, value }));
    }
  }

  valueOf({ value }: Outcome): unknown {
    return decodeValue(value);
  }
}

/** A `sleep` or a `waitFor`. Its time counts from its first delivery. */
export class Wait implements Call {
  readonly name: string;
  readonly kind: "sleep" | "waitFor";
  readonly #host: CallHost;
  readonly #untilMs: number;

  constructor(host: CallHost, { kind, name }: Pick<Wait, "kind" | "name">, durationMs: number) {
    this.#host = host;
    this.name = name;
    this.kind = kind;
    const { begun } = host.log.history.calls.get(name) ?? {};
    this.#untilMs = begun ? (begun.untilMs ?? Number.POSITIVE_INFINITY) : host.nowMs() + durationMs;
  }

  dueAtMs(): number {
    const note = this.kind === "waitFor" ? this.#host.log.history.notes.get(this.name) : undefined;
    return note === undefined ? this.#untilMs : answeredAtMs(note.atMs);
  }

  act(): Promise<void> {
    const { log } = this.#host;
    const { kind, name } = this;
    return log.append(() => {
      const isTimeout = kind === "waitFor" && !log.history.notes.has(name);
      return { type: "done", name, kind, ...(isTimeout && { isTimeout }) };
    });
  }

  valueOf(done: Outcome): unknown {
    const isAnswered = this.kind === "waitFor" && !("isTimeout" in done);
    return isAnswered
      ? decodeValue(this.#host.log.history.notes.get(this.name)?.value ?? null)
      : undefined;
  }
}
