// The four kinds of calls. Each tells its delivery what to do next, by the history alone, until an outcome is stored.

import type { HeldJob, Section, WriteScope } from "@millrace/client-consumer";
import { stepIdPrefixOf } from "@millrace/protocol";
import { type AbortControllerLike, createAbortController } from "@millrace/runtime";
import type { Outcome } from "./history.js";
import type { Decision, RunLog } from "./run-log.js";
import type { StepContext, StepKind } from "./step-types.js";
import { decodeValue, encodeValue, storedError } from "./values.js";

/** The parts of a delivery that its calls use. */
export interface CallHost {
  readonly runId: string;
  /** The job's origin, which a restore and a resend leave as it is. */
  readonly origin: string;
  /** The generated id of the job's record. */
  readonly place: string;
  readonly log: RunLog;
  readonly job: HeldJob;
  /** The backoffs up to this time are over, because the job has come for them, or a user has ended its wait. */
  readonly hurriedUntilMs: number;
  nowMs(): number;
  /** Aborts the controller when the handler's signal aborts, or the handler returns. */
  watch(controller: AbortControllerLike): void;
  scopeOf(step: string | null): WriteScope;
  trace<T>(name: string, attempt: number, work: () => T | PromiseLike<T>): T | PromiseLike<T>;
}

export interface Call {
  readonly name: string;
  readonly kind: StepKind;
  /** The error of a step's last try, in the delivery in which it was thrown. */
  readonly thrown?: unknown;
  /** When the note was stored that ends this wait. It decides a race, however late the worker is. */
  readonly answeredAtMs?: number | undefined;
  /** Returns when `act` is due: in the past if it is now, and Infinity if only a note can end the wait. */
  dueAtMs(): number;
  /** Stores the call's outcome, or a record that changes its due time. */
  act(): Promise<void>;
  valueOf(done: Outcome): unknown;
}

/** Stores the end of a wait, unless notes come first. The delivery then orders its waits again. */
export function endWait(log: RunLog, decision: Decision): Promise<void> {
  const { noteCount } = log.history;
  return log.append(() => (log.history.noteCount === noteCount ? decision() : undefined));
}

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
    const { hurriedUntilMs, log, place } = this.#host;
    const untilMs = log.history.triesOf(this.name, place).at(-1)?.untilMs ?? 0;
    return !this.#hasTried && untilMs <= hurriedUntilMs ? 0 : untilMs;
  }

  act(): Promise<void> {
    const scope = this.#host.scopeOf(this.name);
    return this.#host.job.sections.open({ kind: "step", parent: undefined, scope }, (section) =>
      this.#try(section),
    );
  }

  async #try(section: Section): Promise<void> {
    const host = this.#host;
    const { job, log, origin, place, runId } = host;
    const { kind, name } = this;
    const [attempt, startedAt] = [log.history.triesOf(name, place).length + 1, host.nowMs()];
    const after = log.history.nextNumber;
    let controller: AbortControllerLike | undefined;
    const context = {
      id: `${stepIdPrefixOf(origin, runId)}/${name}`,
      attempt,
      get signal() {
        if (controller === undefined) {
          controller = createAbortController();
          host.watch(controller);
        }
        return controller.signal as StepContext["signal"];
      },
    };
    // A function whose signal has aborted may have done half of its work. Neither that nor the job's
    // postponement is a fault of the step.
    const hasEnded = (): boolean =>
      !section.isGivenUp && controller?.signal.aborted !== true && job.attempt?.isCutShort !== true;
    this.#hasTried = true;
    let result: unknown;
    try {
      result = await section.run(() => host.trace(name, attempt, () => this.#work(context)));
    } catch (error) {
      if (hasEnded() && !job.hasFailedFinally) {
        const delayMs = job.run?.retryDelayMs(job, error, attempt);
        const retry = delayMs !== undefined && { untilMs: host.nowMs() + Math.ceil(delayMs) };
        this.thrown = error;
        await log.append(() => ({
          type: "try",
          name,
          kind,
          error: storedError(error),
          startedAt,
          after,
          ...retry,
        }));
      }
      return;
    }
    if (hasEnded()) {
      const subject = `step ${JSON.stringify(name)} has run, and a retry of the job repeats it, because its value`;
      const value = encodeValue(result, subject);
      await log.append(() => ({ type: "done", name, kind, startedAt, after, value }));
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

  /** A notification that was stored before this wait wins, whatever the clocks say. */
  get answeredAtMs(): number | undefined {
    const note = this.kind === "waitFor" ? this.#host.log.history.noteFor(this.name) : undefined;
    return note && Math.min(note.atMs, this.#untilMs);
  }

  dueAtMs(): number {
    return this.answeredAtMs === undefined ? this.#untilMs : 0;
  }

  act(): Promise<void> {
    const { kind, name } = this;
    const isTimeout = kind === "waitFor" && this.answeredAtMs === undefined;
    return endWait(this.#host.log, () => ({
      type: "done",
      name,
      kind,
      ...(isTimeout && { isTimeout }),
    }));
  }

  valueOf(): unknown {
    const note = this.kind === "waitFor" ? this.#host.log.history.noteFor(this.name) : undefined;
    return decodeValue(note?.value ?? null);
  }
}
