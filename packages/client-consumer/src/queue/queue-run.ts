// `run` in queue mode: calls the handler for each job, and carries out the fate that `fateOf` gives
// it. A job that is retried goes back to the broker with its delay, so any worker makes the next
// attempt. A dead job is rejected only after its dead letter is durable.

import {
  AbortSource,
  describeError,
  handledJob,
  onAbort,
  refusal,
  underSignal,
  warnerOf,
} from "@millrace/client-core";
import { MillraceError, queueActions, SUSPECT_INTERRUPTIONS } from "@millrace/protocol";
import type { Logger } from "@millrace/runtime";
import { AttemptStopped, HandlerCalls } from "../attempts/handler-calls.js";
import { Pacer } from "../attempts/pacer.js";
import { handlerOption, type RecordContext } from "../attempts/record-handler.js";
import type { Supervisor } from "../attempts/supervisor.js";
import type { EventListeners } from "../event-listeners.js";
import { type Expiry, expiredError } from "../expiry.js";
import { FetchHealth } from "../partitions/contact.js";
import { DeadLetterWriter } from "../processing/dead-letter-writer.js";
import { deadLetterHeaders, noOutlet } from "../processing/dead-letters.js";
import type { FailureLog } from "../processing/failure-log.js";
import {
  type Fate,
  fateOf,
  isLastAttempt,
  isUnfit,
  type RetryPolicy,
  retryPolicy,
} from "../processing/fate.js";
import { type RunConfig, type RunOptions, readRunOptions } from "../processing/run-options.js";
import { failedRecords } from "./failed-records.js";
import type { FailureByHand } from "./held-outcomes.js";
import { jobIdOf } from "./job-names.js";
import { errorNote } from "./job-notes.js";
import { type RetryChooser, retryOfJob } from "./job-retry.js";
import type { JobSink, QueueFetcher } from "./queue-fetcher.js";
import type { QueueLink } from "./queue-link.js";
import type { QueueLocks } from "./queue-locks.js";
import type { Job, QueueRecord } from "./queue-record.js";

/**
 * Called for each record of a queue. The record is accepted when it returns, unless it is settled.
 */
export type QueueHandler = (record: QueueRecord, context: RecordContext) => unknown;

/** The steps that a queue with results adds to a run. */
export interface ResultKeeper {
  /** Resolves to true if an earlier delivery has stored the job's result. Never rejects. */
  has(job: Job): Promise<boolean>;
  /** Stores the handler's return value, and settles the job. Never rejects. */
  finish(job: Job, value: unknown): Promise<void>;
  /** Hears of a job that becomes a dead letter. */
  noteFailure(job: Job): void;
}

export interface QueueContext {
  readonly link: QueueLink;
  readonly supervisor: Supervisor;
  readonly fetcher: QueueFetcher;
  readonly locks: QueueLocks;
  readonly events: EventListeners;
  readonly failures: FailureLog;
  /** Undefined: expired records are delivered. */
  readonly expiry: Expiry | undefined;
  results?: ResultKeeper | undefined;
  retryFor?: RetryChooser | undefined;
  /** A handler's failure gets no dead letter. Unfit data and a job that crashes its workers still do. */
  dropsFailed?: boolean;
}

const NOT_BURIED =
  "the run ended before the record's dead letter could be written, so the record is delivered again";

const REST_MS = 1_000;
const REST_MAX_MS = 600_000;

/**
 * Returns how long a job waits after it has ended a run. It would otherwise be the first job of each
 * restarted worker, and no other would ever run.
 */
const restMs = (earlierEnds: number): number =>
  Math.min(REST_MS * 2 ** Math.max(0, earlierEnds), REST_MAX_MS);

/** Lets a producer tell the successor of a job. Only a job with an id can have one. */
function inJobContext<Handler extends (record: QueueRecord, context: never) => unknown>(
  handler: Handler,
): Handler {
  // Do not rename: `stackOf` cuts stack traces at this function.
  return function callHandler(record: QueueRecord, context: never): unknown {
    return record.recordId === undefined
      ? handler(record, context)
      : handledJob.run({ record }, handler, record, context);
  } as Handler;
}

/** Logs a job's failure, and emits `failed`. */
export function reportJob(
  { events, failures, results }: QueueContext,
  job: Job,
  error: unknown,
  fate: Fate,
  attempts = job.record.attempt,
): void {
  const { record } = job;
  job.errorText = errorNote(error);
  if (fate.kind === "dead") {
    results?.noteFailure(job);
  }
  const failure = failures.report({ record, attempts, error, fate, problem: job.retryProblem });
  failedRecords.set(failure, record);
  events.tell("failed", failure);
}

export class QueueRun implements JobSink {
  readonly #context: QueueContext;
  readonly #calls: HandlerCalls;
  readonly #pacer: Pacer;
  /** The jobs that hold a slot and a lock, and wait for their turn to start. */
  readonly #waiting: Job[] = [];
  readonly #config: RunConfig;
  readonly #policy: RetryPolicy;
  readonly #deadLetters: DeadLetterWriter;
  readonly #letterHealth = new FetchHealth();
  readonly #stop = new AbortSource();
  #busyCount = 0;
  #failure: { readonly error: unknown } | undefined;
  #onIdle: (() => void) | undefined;

  /** @throws MillraceError `INVALID_CONFIG_VALUE` */
  constructor(context: QueueContext, handler: QueueHandler, options: RunOptions) {
    const { client, config } = context.link;
    const { runtime } = client;
    this.#context = context;
    this.#config = readRunOptions(options, warnerOf(runtime.logger));
    const { aroundAttempt } = config;
    this.#calls = new HandlerCalls(context.supervisor, {
      ...this.#config,
      handler: inJobContext(handlerOption(handler, "handler")),
      group: config.groupId,
      around:
        aroundAttempt &&
        ((attempt, work) => aroundAttempt({ ...attempt, jobId: jobIdOf(attempt.record) }, work)),
    });
    this.#pacer = new Pacer(runtime.clock, context.supervisor.slicer, {
      countStartable: () => this.#waiting.length,
      startNext: () => this.#startNext(),
    });
    if (options.orderBy !== undefined || this.#config.transactional) {
      throw refusal(
        'orderBy, transactional: a queue has neither; leave out mode: "queue" for them',
      );
    }
    if (config.topics.includes(this.#config.deadLetter ?? "")) {
      throw refusal("deadLetter: expected another topic than those that are read");
    }
    this.#policy = retryPolicy(this.#config.retry, runtime.random);
    this.#deadLetters = new DeadLetterWriter({
      runtime,
      outlet: config.outlet ?? noOutlet,
      groupId: config.groupId,
      backoff: this.#policy.backoff,
      signal: this.#stop.signal,
    });
  }

  get logger(): Logger {
    return this.#context.link.client.runtime.logger;
  }

  get free(): number {
    return this.#stop.signal.aborted ? 0 : this.#config.concurrency - this.#busyCount;
  }

  /** Resolves when the run was ended and its handlers have returned. @throws a final failure */
  async execute(): Promise<void> {
    const { fetcher, link, supervisor } = this.#context;
    const { deadLetter, signal } = this.#config;
    if (signal?.aborted === true) {
      return;
    }
    const stopListening = onAbort(signal, () => this.end());
    const ended = new Promise<void>((resolve) => onAbort(this.#stop.signal, resolve));
    try {
      if (deadLetter !== undefined) {
        await this.#deadLetters.prepare(deadLetter, link.config.topics);
      }
      fetcher.start(this);
      await ended;
    } finally {
      stopListening();
      await fetcher.stop();
    }
    if (this.#busyCount > 0) {
      const idle = new Promise<void>((resolve) => {
        this.#onIdle = resolve;
      });
      await underSignal(idle, supervisor.abandoned).catch(() => undefined);
    }
    if (this.#failure !== undefined) {
      throw this.#failure.error;
    }
  }

  begin(job: Job): void {
    job.keepsPlace =
      this.#config.holdAfterTimeout !== false && this.#config.timeoutMs !== undefined;
    this.#busyCount += 1;
    this.#waiting.push(job);
    if (this.#busyCount === 1) {
      this.#pacer.startNow();
    } else {
      this.#pacer.startSoon();
    }
  }

  fail(error: unknown): void {
    this.#failure ??= { error };
    this.end();
  }

  isLastAttempt(job: Job): boolean {
    return isLastAttempt(job.chargedAttempts, this.#policyOf(job));
  }

  /** Returns the backoff of a step that has failed, and reports that failure; undefined after its last try. */
  retryDelayMs(job: Job, error: unknown, tries: number): number | undefined {
    const outcome = { kind: "threw", error, isUnfit: false } as const;
    const fate = this.#calls.inContext(() => fateOf(outcome, tries, this.#policyOf(job)));
    if (fate.kind !== "retry") {
      return undefined;
    }
    reportJob(this.#context, job, error, fate, tries);
    return fate.delayMs;
  }

  /** No handler starts any more. */
  end(): void {
    this.#stop.abort("the run has ended");
    for (const job of this.#waiting.splice(0)) {
      this.#return(job);
    }
  }

  #startNext(): Job | undefined {
    for (let job = this.#waiting.shift(); job !== undefined; job = this.#waiting.shift()) {
      if (!job.isLost && !this.#context.fetcher.isPaused) {
        void this.#handleRecord(job);
        return job;
      }
      this.#return(job);
    }
    return undefined;
  }

  /** Gives back a job that no handler has begun. */
  #return(job: Job): void {
    job.settle(queueActions.return);
    this.#freeSlot();
  }

  #freeSlot(): void {
    this.#busyCount -= 1;
    this.#context.fetcher.wake();
    if (this.#busyCount === 0) {
      this.#onIdle?.();
    }
  }

  /** Never rejects. Do not rename: `stackOf` cuts stack traces at this function. */
  async #handleRecord(job: Job): Promise<void> {
    const { expiry, link, results, supervisor } = this.#context;
    const { deadLetter, deadLetterExpired } = this.#config;
    const { record } = job;
    job.startedAtMs = link.nowMs;
    try {
      if (expiry?.isInDoubt(record) === true) {
        await expiry.whenTimeIsKnown(this.#stop.signal);
        await this.#pacer.ownTurn();
        if (this.#stop.signal.aborted) {
          throw new AttemptStopped();
        }
      }
      const fate = this.#fateOnArrival(job);
      if (record.topic === deadLetter) {
        // A pattern may match the run's own dead-letter topic.
        job.settle(queueActions.accept);
      } else if (
        results !== undefined &&
        job.interruptions > 0 &&
        (await this.#hasResult(results, job))
      ) {
        // Its last worker died between the result and the acknowledgement.
        job.settle(queueActions.accept);
      } else if (expiry?.hasExpired(record) === true) {
        expiry.report(record);
        await this.#reject(job, deadLetterExpired ? expiredError(record) : undefined);
      } else if (fate?.kind === "dead") {
        // No handler has seen this delivery, so it is no attempt.
        reportJob(this.#context, job, fate.cause, fate, record.attempt - 1);
        await this.#reject(job, fate.cause, record.attempt - 1);
      } else {
        job.run = this;
        job.runEnd = this.#stop.signal;
        job.judge = this.#judge.bind(this, job);
        job.turns = supervisor.slicer;
        job.attempt = this.#calls.prepare({ record, number: record.attempt, lease: job.signal });
        const value = await this.#calls.call(job.attempt);
        if (results !== undefined) {
          await this.#calls.inContext(() => results.finish(job, value));
        }
        job.settle(queueActions.accept);
      }
    } catch (error) {
      await this.#failed(job, error);
    }
    job.sendHeld();
    if (job.burial !== undefined) {
      // The handler need not have awaited it, and the run must not end before it.
      await job.burial;
    }
    this.#freeSlot();
    this.#pacer.replace(job);
  }

  async #hasResult(results: ResultKeeper, job: Job): Promise<boolean> {
    const hasResult = await results.has(job);
    await this.#pacer.ownTurn();
    return hasResult;
  }

  /**
   * A job that crashes its workers never reports a failure, so its fate is decided when it comes
   * again. Its first two interruptions use no attempts, because another job may have caused them.
   * Once it has crashed a worker alone, they count towards the broker's delivery limit.
   */
  #fateOnArrival(job: Job): Fate | undefined {
    const { chargedAttempts, interruptions, record } = job;
    if (record.attempt === 1 || this.#config.deadLetter === undefined) {
      return undefined;
    }
    const hasCrashedAlone = interruptions > SUSPECT_INTERRUPTIONS;
    const deliveries = (hasCrashedAlone ? record.attempt : chargedAttempts) - 1;
    const { deliveryLimit } = this.#context.link;
    return fateOf(
      { kind: "interrupted", deliveries, deliveryLimit },
      chargedAttempts - 1,
      this.#policyOf(job),
    );
  }

  #policyOf(job: Job): RetryPolicy {
    const { link, retryFor } = this.#context;
    if (retryFor === undefined) {
      return this.#policy;
    }
    const { logger, random } = link.client.runtime;
    try {
      const chosen = this.#calls.inContext(() => retryFor(job.record));
      return retryPolicy(retryOfJob(this.#config.retry, chosen, warnerOf(logger)), random);
    } catch (error) {
      job.retryProblem = `retryFor failed, so the queue's retry applies: ${describeError(error)}`;
      return this.#policy;
    }
  }

  async #failed(job: Job, error: unknown): Promise<void> {
    const { deadLetter, retry } = this.#config;
    const { chargedAttempts, held, record } = job;
    if (error instanceof AttemptStopped || job.isExcused(error)) {
      job.giveBack();
      return;
    }
    const outcome = { kind: "threw", error, isUnfit: isUnfit(error, record) } as const;
    // A handler that has settled its job by hand has chosen its fate. A step speaks only for itself.
    const joinsHeld = held !== undefined && (job.hasFailedFinally || !held.coversErrors);
    const fate: Fate =
      job.isSettled && !joinsHeld
        ? { kind: "done" }
        : this.#calls.inContext(() =>
            fateOf(
              job.hasFailedFinally ? { kind: "rejected", error } : outcome,
              chargedAttempts,
              this.#policyOf(job),
            ),
          );
    if (joinsHeld) {
      const delayMs = fate.kind === "retry" ? Math.ceil(fate.delayMs) : 0;
      held.add(
        delayMs,
        fate.kind === "retry" ? { kind: "released", delayMs, error } : { kind: "rejected", error },
      );
      return;
    }
    reportJob(this.#context, job, error, fate);
    if (fate.kind === "retry") {
      job.settle(queueActions.release, Math.ceil(fate.delayMs));
    } else if (fate.kind === "dead" && deadLetter === undefined) {
      job.settle(queueActions.release, restMs(chargedAttempts - (retry?.attempts ?? 1)));
      this.fail(error);
    } else if (fate.kind === "dead") {
      const isDropped = this.#context.dropsFailed === true && !outcome.isUnfit;
      await this.#reject(job, isDropped ? undefined : (error ?? new Error(String(error))));
    }
  }

  /** Returns the action for a job that its handler has released or rejected. See `Job.judge`. */
  #judge(job: Job, failures: readonly FailureByHand[]): number | Promise<number> {
    const hasDeadLetters = this.#config.deadLetter !== undefined;
    const isRelease = failures.every(({ kind }) => kind === "released");
    if (isRelease && (job.isLost || !hasDeadLetters)) {
      return queueActions.release;
    }
    const policy = this.#policyOf(job);
    const { failure, fate } = failures
      .map((failure) => ({ failure, fate: fateOf(failure, job.chargedAttempts, policy) }))
      .reduce((first, it) => (first.fate.kind !== "dead" && it.fate.kind === "dead" ? it : first));
    const { dropsFailed = false } = this.#context;
    // Without a letter, the report is the only trace of a rejection.
    const error = (isRelease || dropsFailed) && fate.kind === "dead" ? fate.cause : failure.error;
    if (error !== undefined) {
      reportJob(this.#context, job, error, fate);
    }
    if (fate.kind !== "dead") {
      return queueActions.release;
    }
    if (!hasDeadLetters || dropsFailed) {
      return queueActions.reject;
    }
    return this.#bury(job, fate.cause, job.record.attempt).then((isBuried) => {
      if (isBuried) {
        return queueActions.reject;
      }
      throw job.isLost ? job.lossReason : new MillraceError("CLOSED", NOT_BURIED, { fatal: false });
    });
  }

  /** Rejects the job once its dead letter is durable. Without a cause there is no dead letter. */
  async #reject(job: Job, cause: unknown, attempts = job.record.attempt): Promise<void> {
    const isSafe = cause === undefined || (await this.#bury(job, cause, attempts));
    job.settle(isSafe ? queueActions.reject : queueActions.release);
  }

  /** Resolves to false if the lock was lost, or the ending run gave up, before the letter was written. */
  async #bury(job: Job, cause: unknown, attempts: number): Promise<boolean> {
    const { record } = job;
    const isNamed = this.#context.link.config.topics.includes(record.topic);
    if (!isNamed && record.header(deadLetterHeaders.topic) !== null) {
      // Queues whose patterns match each other's dead letters would pass them around without end.
      return true;
    }
    // A run that is ending asks once, and then writes the letter anyway.
    for (let isOver = false; !isOver && !job.isLost;) {
      isOver = (await this.#context.locks.announceLetter(job)) || this.#stop.signal.aborted;
    }
    const partitionState = {
      deadLetters: this.#letterHealth,
      get isLeaving() {
        return job.isLost;
      },
    };
    const task = { record, attempts, partitionState };
    return (
      (await this.#deadLetters.bury(this.#config.deadLetter as string, task, cause)) !== undefined
    );
  }
}
