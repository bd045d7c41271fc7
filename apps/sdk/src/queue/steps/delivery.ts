// One delivery of a job with steps (ADR 73). The handler runs from its start, and its calls are answered
// from the history: one outcome in each turn of the event loop, in the stored order, so a race keeps its winner.
//
// The job leaves when it waits, no step runs, and a turn has passed without a new call. The promises of its
// waits then stay pending, so no `catch` or `finally` of the handler sees that.

import { isMillraceError, type MillraceError, queueActions, reasonOf } from "@millrace/protocol";
import { type Clock, jobClock, type Timer } from "@millrace/runtime";
import { type Call, type CallHost, Wait } from "./calls.js";
import type { Outcome, Stored } from "./history.js";
import { failure, type RunReader, Superseded } from "./run-log.js";
import type { JobWait } from "./step-types.js";
import { storedError, thrownError } from "./values.js";

/** A longer wait takes several deliveries. That also bounds the delay of a wake-up that was never sent. */
export const POSTPONEMENT_MS_MAX = 86_400_000;
/** While steps run beside a wait, the delivery looks for notes this often. */
const NOTES_POLL_MS = 1_000;
const PATIENCE_MS = { min: 100, max: 60_000 };
/** The job comes again after this time if its steps could not be read or stored. */
const OUTAGE_MS = 1_000;

export interface DeliveryHost extends Pick<CallHost, "job" | "log" | "nowMs" | "place"> {
  readonly clock: Clock;
  /** The step from which this retry of the job goes on. */
  readonly from: string | undefined;
  readRun(): Promise<RunReader>;
  /** Aborts the signals of the steps that still run. */
  abortSteps(): void;
  wake(): Promise<unknown>;
  warn(message: string, error?: unknown): void;
  /** The handler has made a new call, and has not asked for a stored one. */
  warnOfUnasked(stored: string, added: string): void;
}

interface Pending {
  readonly call: Call;
  resolve(value: unknown): void;
  reject(error: unknown): void;
}

type End = { readonly value: unknown } | { readonly error: unknown };

/** The errors that end with a failover, a restart of the worker, or a new creation of the queue. */
const outages: readonly MillraceError["code"][] = [
  "CLOSED",
  "UNKNOWN_TOPIC_OR_PARTITION",
  "VERSION_LOST",
];

/** A further attempt would meet these again. */
const isHopeless = (error: unknown): boolean =>
  isMillraceError(error) &&
  ["HISTORY_TOO_LARGE", "INVALID_ARGUMENT", "INVALID_RECORD", "STEPS_LOST"].includes(error.code);

/**
 * Orders the due calls by their stored times, as a worker that was never late would have met them. It cuts
 * off the waits from the first deadline behind an answer on. The handler must get that answer first, because
 * its next wait may have been answered before that deadline too.
 */
function firstCalls(due: readonly { readonly pending: Pending; readonly atMs: number }[]): {
  readonly first: readonly Pending[];
  readonly isCut: boolean;
} {
  const isAnswered = ({ call }: Pending): boolean => call.answeredAtMs !== undefined;
  const calls = due
    // An answer at the very time of a deadline is in time.
    .map(({ atMs, pending }) => ({ pending, atMs: pending.call.answeredAtMs ?? atMs + 0.5 }))
    .sort((one, other) => one.atMs - other.atMs)
    .map(({ pending }) => pending);
  const answerAt = calls.findIndex(isAnswered);
  const cutAt = calls.findIndex(
    (it, at) => answerAt >= 0 && at > answerAt && it.call instanceof Wait && !isAnswered(it),
  );
  const first = calls.filter(({ call }, at) => cutAt < 0 || at < cutAt || call.kind === "step");
  return { first, isCut: cutAt >= 0 };
}

function waitOf(call: Call): JobWait {
  const untilMs = call.dueAtMs();
  return { name: call.name, kind: call.kind, untilMs: Number.isFinite(untilMs) ? untilMs : null };
}

export class Delivery {
  readonly #host: DeliveryHost;
  readonly #names = new Set<string>();
  /** The calls without an outcome, and without work under way. */
  readonly #idle = new Set<Pending>();
  /** The calls with a stored outcome, the earliest last. */
  #answered: (Pending & { readonly outcome: Outcome })[] = [];
  #isSorted = true;
  #busyCount = 0;
  /** The errors of last tries, and the steps whose error the handler may be about to catch. */
  readonly #failures = new WeakMap<object, Outcome>();
  readonly #uncaught: string[] = [];
  /** The first call that the history lacked. */
  #added: string | undefined;
  /** No call starts until a record is stored. */
  #isHeld = false;
  #isLate = false;
  #isTurnDue = false;
  #timer: Timer | undefined;
  #quietSinceMs: number | undefined;
  #leftAtMs: number | undefined;
  #end: End | undefined;
  #finish: (end: End) => void = () => {};

  constructor(host: DeliveryHost) {
    this.#host = host;
  }

  /** Settles as the handler does, or resolves when the job has left. It waits for the steps that run. */
  async run(handler: () => unknown): Promise<unknown> {
    const finished = new Promise<End>((resolve) => {
      this.#finish = resolve;
    });
    this.#do(async () => {
      const { history } = this.#host.log.startFrom(await this.#host.readRun());
      if (history.hasGap) {
        throw failure(
          "STEPS_LOST",
          "some of the job's stored steps have been deleted or lost, so it could repeat them; to accept that, add the job again, or retry it with startAfresh if its letter was open for too long",
        );
      }
      await this.#forget();
      if (!this.#mustStop()) {
        new Promise((resolve) => resolve(handler())).then(
          (value) => this.#handlerEnded({ value }),
          (error: unknown) => this.#handlerEnded({ error }),
        );
      }
    });
    const end = await finished;
    if ("error" in end) {
      throw end.error;
    }
    return end.value;
  }

  /** Takes a name for a call. It returns false if that fails the job. */
  claim({ kind, name }: Pick<Call, "kind" | "name">): boolean {
    const stored = this.#host.log.history.calls.get(name)?.kind ?? kind;
    const quoted = JSON.stringify(name);
    if (this.#names.has(name)) {
      this.fail(
        failure(
          "INVALID_ARGUMENT",
          `the job has used the name ${quoted} already; in a loop, put the index or an id into each name`,
        ),
      );
    } else if (stored !== kind) {
      this.fail(
        failure(
          "INVALID_ARGUMENT",
          `the job has stored ${quoted} as a call of ${stored}, and now uses it for ${kind}; choose a new name`,
        ),
      );
    }
    this.#names.add(name);
    this.#added ??= this.#host.log.history.calls.has(name) ? undefined : name;
    return this.#end === undefined || this.#leftAtMs !== undefined;
  }

  begin(call: Call): Promise<unknown> {
    this.#noteLateness();
    return new Promise((resolve, reject) => {
      this.#place({ call, resolve, reject });
      this.#nextTurn();
    });
  }

  /** Ends the delivery for an error that the handler must not catch. */
  fail(error: unknown): void {
    const { job, warn } = this.#host;
    const isOutage = isMillraceError(error) && (error.retriable || outages.includes(error.code));
    if (this.#end !== undefined && "error" in this.#end) {
      return;
    }
    if (error instanceof Superseded || isOutage) {
      if (isOutage) {
        warn("a job's steps could not be read or stored, so the job comes again", error);
      }
      this.#giveBack(OUTAGE_MS);
    } else if (this.#leftAtMs === undefined) {
      job.hasFailedFinally = isHopeless(error);
      this.#end = { error };
    }
    this.#nextTurn();
  }

  /** A retry forgets its steps once, before its handler starts. */
  async #forget(): Promise<void> {
    const { from, log, place } = this.#host;
    const isStored = (it: Stored): boolean => it.type === "forget" && it.place === place;
    if (from === undefined || log.history.records.some(isStored)) {
      return;
    }
    const refusal = log.history.refusalFrom(from);
    if (refusal !== undefined) {
      throw failure(
        "INVALID_ARGUMENT",
        `the job cannot be retried from that step, because ${refusal}`,
      );
    }
    await log.append(() => ({ type: "forget", name: from }));
  }

  /** Call it when the handler has come as far as it can. */
  #checkUnasked(): void {
    const { log, warnOfUnasked } = this.#host;
    const stored = this.#added && [...log.history.calls.keys()].find((it) => !this.#names.has(it));
    if (stored) {
      warnOfUnasked(stored, this.#added as string);
    }
  }

  /** Tells a retried job's operator that its error is an old one. The handler must see the same error each time. */
  #explained(error: unknown): unknown {
    const { log, place } = this.#host;
    const failed = this.#failures.get(Object(error)) ?? this.#failures.get(Object(error).cause);
    if (failed === undefined || failed.place === place) {
      return error;
    }
    const step = JSON.stringify(failed.name);
    const refusal = log.history.refusalFrom(failed.name);
    const remedy = refusal
      ? `a retry with from is refused, because ${refusal}`
      : `to run it again, retry the job with from: ${step}`;
    const message = `${reasonOf(error)} (this is the stored error of ${step}, which did not run again, because the handler had gone on after it; ${remedy})`;
    return thrownError({ ...storedError(error), message });
  }

  /** The job is settled when its steps have ended, so that its next delivery does not run beside them. */
  #giveBack(delayMs: number): void {
    const finish = this.#finish;
    this.#end = { value: undefined };
    this.#finish = (end) => {
      const { job } = this.#host;
      job.settle(
        job.isLost ? queueActions.release : queueActions.postpone,
        job.isLost ? 0 : delayMs,
      );
      finish(end);
    };
  }

  #handlerEnded(end: End): void {
    this.#noteLateness();
    if (this.#end === undefined) {
      this.#end = end;
      if ("error" in end) {
        this.#host.job.hasFailedFinally = this.#failures.has(Object(end.error));
        this.#end = { error: this.#explained(end.error) };
      } else {
        this.#checkUnasked();
        this.#host.abortSteps();
      }
      this.#nextTurn();
    }
  }

  #place(pending: Pending): void {
    const { log, place } = this.#host;
    const outcome = log.history.outcomeOf(pending.call.name, place);
    if (outcome === undefined) {
      this.#idle.add(pending);
    } else {
      this.#answered.push({ ...pending, outcome });
      this.#isSorted = false;
    }
  }

  #do(work: () => Promise<unknown>): void {
    this.#busyCount += 1;
    void work()
      .catch((error: unknown) => this.fail(error))
      .then(() => {
        this.#busyCount -= 1;
        this.#nextTurn();
      });
  }

  #nextTurn(): void {
    this.#quietSinceMs = undefined;
    if (!this.#isTurnDue) {
      this.#isTurnDue = true;
      this.#host.clock.defer(() => {
        this.#isTurnDue = false;
        this.#turn();
      });
    }
  }

  #turn(): void {
    this.#timer?.cancel();
    if (this.#end === undefined && this.#answered.length > 0) {
      this.#answer();
    } else if (
      this.#end === undefined &&
      this.#idle.size > 0 &&
      !this.#isHeld &&
      !this.#mustStop()
    ) {
      this.#goOn();
    } else if (this.#end !== undefined && this.#busyCount === 0) {
      this.#finish(this.#end);
    }
  }

  /** An outcome by hand, a lost lock, a timeout and a closing worker all end the delivery before its next step. */
  #mustStop(): boolean {
    const { job } = this.#host;
    const timeout = job.attempt?.timeout;
    if (timeout !== undefined) {
      this.#end = { error: timeout };
    } else if (job.held !== undefined) {
      this.#end = { value: undefined };
      this.#do(() => this.#suspendWaits());
    } else if (job.isAccepted) {
      this.#end = { value: undefined };
    } else if (
      job.isLost ||
      job.isSettled ||
      job.lockedUntilMs <= jobClock(this.#host.clock).monotonicMs() ||
      job.runEnd?.aborted === true
    ) {
      this.#giveBack(0);
    }
    return this.#end !== undefined;
  }

  #answer(): void {
    if (!this.#isSorted) {
      this.#answered.sort((one, other) => other.outcome.number - one.outcome.number);
      this.#isSorted = true;
    }
    const { call, outcome, reject, resolve } = this.#answered.pop() as Pending & {
      outcome: Outcome;
    };
    this.#nextTurn();
    if (outcome.type === "try") {
      const error = thrownError(outcome.error, call.thrown);
      this.#failures.set(error, outcome);
      this.#uncaught.push(call.name);
      reject(error);
      return;
    }
    try {
      resolve(call.valueOf(outcome));
    } catch (error) {
      this.fail(error);
    }
  }

  #goOn(): void {
    const { clock, job, log, nowMs } = this.#host;
    const caught = this.#uncaught
      .splice(0)
      .filter((name) => !log.history.calls.get(name)?.isCaught);
    if (caught.length > 0) {
      // A compensation must not run before it is certain that the step will not be tried again.
      this.#hold(() =>
        Promise.all(caught.map((name) => log.append(() => ({ type: "caught", name })))),
      );
      return;
    }
    const all = Array.from(this.#idle, (pending) => ({ pending, atMs: pending.call.dueAtMs() }));
    const { first, isCut } = firstCalls(all.filter(({ atMs }) => atMs <= nowMs()));
    const start = (pending: Pending): Promise<void> => {
      this.#idle.delete(pending);
      return pending.call.act().then(() => this.#place(pending));
    };
    const leading = isCut ? first.filter(({ call }) => call.kind !== "step") : [];
    for (const pending of first.filter(({ call }) => !isCut || call.kind === "step")) {
      // A step may accept the job before the next one starts. Any other outcome is held until both have ended.
      if (!job.isAccepted) {
        this.#do(() => start(pending));
      }
    }
    if (isCut) {
      this.#hold(() => Promise.all(leading.map(start)));
      return;
    }
    if (this.#idle.size === 0) {
      return;
    }
    const nextMs = all.reduce(
      (least, { atMs, pending }) => (this.#idle.has(pending) ? Math.min(least, atMs) : least),
      Number.POSITIVE_INFINITY,
    );
    this.#quietSinceMs ??= clock.monotonicMs();
    const patienceMs = log.history.patienceMs - (clock.monotonicMs() - this.#quietSinceMs);
    if (this.#busyCount > 0) {
      const awaitsNotes = [...this.#idle].some(
        ({ call }) => call.kind === "waitFor" || call.kind === "children",
      );
      const delayMs = Math.min(nextMs - nowMs(), NOTES_POLL_MS);
      this.#timer = clock.setTimer(delayMs, () =>
        awaitsNotes ? this.#do(() => log.refresh()) : this.#nextTurn(),
      );
    } else if (patienceMs > 0) {
      this.#timer = clock.setTimer(Math.min(patienceMs, nextMs - nowMs()), () => this.#turn());
    } else {
      this.#do(() => this.#leave());
    }
  }

  /** Keeps the idle calls from starting until the work is done. */
  #hold(work: () => Promise<unknown>): void {
    this.#isHeld = true;
    this.#do(() =>
      work().then(() => {
        this.#isHeld = false;
      }),
    );
  }

  /** Stores the waits before the job is postponed, so a note either causes a conflict, or finds them. */
  async #leave(): Promise<void> {
    const { clock, log, nowMs, place } = this.#host;
    const current = (): JobWait[] => Array.from(this.#idle, ({ call }) => waitOf(call));
    const isDue = (waits: readonly JobWait[]): boolean =>
      waits.some(({ untilMs }) => untilMs !== null && untilMs <= nowMs());
    const isStored = (waits: readonly JobWait[]): boolean =>
      log.history.last?.place === place &&
      JSON.stringify(log.history.waits) === JSON.stringify(waits);
    await log.append(() => {
      const waits = current();
      return isDue(waits) || isStored(waits) || waits.length === 0
        ? undefined
        : { type: "wait", waits };
    });
    const waits = current();
    const isQuiet = this.#end === undefined && this.#busyCount === 1 && this.#answered.length === 0;
    if (isQuiet && waits.length > 0 && isStored(waits) && !isDue(waits)) {
      const untilMs = waits.reduce(
        (least, it) => Math.min(least, it.untilMs ?? least),
        nowMs() + POSTPONEMENT_MS_MAX,
      );
      this.#leftAtMs = clock.monotonicMs();
      this.#checkUnasked();
      this.#giveBack(Math.ceil(untilMs - nowMs()));
    }
  }

  /**
   * Stores the deadlines of new waits, which would otherwise begin again in each delivery. The run is left
   * without waits, so that no note ends the delay of its outcome by hand.
   */
  async #suspendWaits(): Promise<void> {
    const { log } = this.#host;
    const waits = [...this.#idle]
      .filter(({ call }) => call instanceof Wait && !log.history.calls.get(call.name)?.begun)
      .map(({ call }) => waitOf(call));
    if (waits.length > 0 || log.history.waits.length > 0) {
      await Promise.all([
        log.append(() => (waits.length > 0 ? { type: "wait", waits } : undefined)),
        log.append(() => ({ type: "wait", waits: [] })),
      ]);
    }
  }

  /** The handler was not waiting after all: it did other I/O beside a wait, or behind a race that a wait has lost. */
  #noteLateness(): void {
    const { clock, log, wake, warn } = this.#host;
    if (this.#leftAtMs === undefined || this.#isLate) {
      return;
    }
    this.#isLate = true;
    const lateMs = log.history.patienceMs + clock.monotonicMs() - this.#leftAtMs;
    const patienceMs = Math.ceil(Math.min(Math.max(2 * lateMs, PATIENCE_MS.min), PATIENCE_MS.max));
    warn(
      "a handler did I/O outside a step while a wait was open, so that part runs again; put it into job.step",
    );
    if (patienceMs > log.history.patienceMs) {
      // Otherwise the job comes at the end of its postponement.
      log
        .append(() => ({ type: "late", patienceMs }))
        .then(wake)
        .catch(() => undefined);
    }
  }
}
