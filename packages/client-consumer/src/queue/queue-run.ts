// `run` in queue mode: calls the handler for each job, and settles the job by the result. A failed
// job is released with its backoff, so any worker makes the next attempt.

import type { Duration } from "@millrace/client-core";
import { AbortSource, type Backoff, onAbort, refusal } from "@millrace/client-core";
import { warnerOf } from "@millrace/client-core/internal";
import { queueActions, SUSPECT_INTERRUPTIONS } from "@millrace/protocol/internal";
import type { EventListeners } from "../event-listeners.js";
import { type Expiry, expiredError } from "../expiry.js";
import { FetchHealth } from "../partitions/contact.js";
import { DeadLetterWriter } from "../processing/dead-letter-writer.js";
import { deadLetterHeaders, noOutlet } from "../processing/dead-letters.js";
import { attemptBackoff, isFinalFailure, reportFailure } from "../processing/failures.js";
import {
  Attempt,
  callHandler,
  handlerOption,
  type RecordContext,
  type RecordHandler,
} from "../processing/record-handler.js";
import { type RunConfig, type RunOptions, readRunOptions } from "../processing/run-options.js";
import type { JobSink, QueueFetcher } from "./queue-fetcher.js";
import type { QueueLink } from "./queue-link.js";
import type { Job, QueueRecord } from "./queue-record.js";

/**
 * Called for each record of a queue. The record is accepted when it returns, unless it is settled.
 */
export type QueueHandler = (record: QueueRecord, context: RecordContext) => unknown;

export interface QueueContext {
  readonly link: QueueLink;
  readonly fetcher: QueueFetcher;
  readonly events: EventListeners;
  /** Undefined: expired records are delivered. */
  readonly expiry: Expiry | undefined;
}

const REST_MS = 1_000;
const REST_MAX_MS = 600_000;

/**
 * Returns how long a job waits after it has ended a run. It would otherwise be the first job of each
 * restarted worker, and no other would ever run.
 */
const restMs = (earlierEnds: number): number =>
  Math.min(REST_MS * 2 ** Math.max(0, earlierEnds), REST_MAX_MS);

/** Logs a job's failure, and emits `failed`. */
export function reportJob(
  { events, link }: QueueContext,
  { record }: Job,
  error: unknown,
  isFinal: boolean,
): void {
  const failure = { record, attempts: record.attempt, isFinal, error };
  events.tell("failed", reportFailure(link.client.runtime.logger, failure));
}

export class QueueRun implements JobSink {
  readonly #context: QueueContext;
  readonly #handler: RecordHandler;
  readonly #config: RunConfig;
  readonly #backoff: Backoff;
  readonly #deadLetters: DeadLetterWriter;
  readonly #letterHealth = new FetchHealth();
  readonly #stop = new AbortSource();
  #busyCount = 0;
  #failure: { readonly error: unknown } | undefined;
  #onIdle: (() => void) | undefined;

  /** @throws MillraceError `INVALID_CONFIG_VALUE` */
  constructor(context: QueueContext, handler: QueueHandler, options: RunOptions<Duration>) {
    const { client, config } = context.link;
    const { runtime } = client;
    this.#context = context;
    this.#config = readRunOptions(options, warnerOf(runtime.logger));
    this.#handler = handlerOption(handler, "handler");
    if (options.orderBy !== undefined || this.#config.transactional) {
      throw refusal(
        'orderBy, transactional: a queue has neither; leave out mode: "queue" for them',
      );
    }
    if (config.topics.includes(this.#config.deadLetter ?? "")) {
      throw refusal("deadLetter: expected another topic than those that are read");
    }
    this.#backoff = attemptBackoff(this.#config.retry, runtime.random);
    this.#deadLetters = new DeadLetterWriter({
      runtime,
      outlet: config.outlet ?? noOutlet,
      groupId: config.groupId,
      backoff: this.#backoff,
      signal: this.#stop.signal,
    });
  }

  get free(): number {
    return this.#stop.signal.aborted ? 0 : this.#config.concurrency - this.#busyCount;
  }

  /** Resolves when the run was ended and its handlers have returned. @throws a final failure */
  async execute(): Promise<void> {
    const { fetcher, link } = this.#context;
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
      await new Promise<void>((resolve) => {
        this.#onIdle = resolve;
      });
    }
    if (this.#failure !== undefined) {
      throw this.#failure.error;
    }
  }

  begin(job: Job): void {
    this.#busyCount += 1;
    void this.#handleRecord(job);
  }

  fail(error: unknown): void {
    this.#failure ??= { error };
    this.end();
  }

  /** No handler starts any more. */
  end(): void {
    this.#stop.abort("the run has ended");
  }

  /** Ends the wait for the running handlers. */
  abandon(): void {
    this.#busyCount = 0;
    this.#onIdle?.();
  }

  /** Never rejects. `stackOf` knows the name. */
  async #handleRecord(job: Job): Promise<void> {
    const { expiry, fetcher, link } = this.#context;
    const { deadLetter, deadLetterExpired, timeoutMs } = this.#config;
    const { record } = job;
    const attempt = new Attempt(job, record.attempt);
    job.startedAtMs = link.nowMs;
    try {
      if (record.topic === deadLetter) {
        // A pattern may match the run's own dead-letter topic.
        job.settle(queueActions.accept);
      } else if (expiry?.hasExpired(record) === true) {
        expiry.report(record);
        await this.#reject(job, deadLetterExpired ? expiredError(record) : undefined);
      } else if (deadLetter !== undefined && this.#isExhausted(job)) {
        const error = new Error(
          `no worker finished the record in ${record.attempt - 1} deliveries`,
        );
        reportJob(this.#context, job, error, true);
        await this.#reject(job, error);
      } else {
        job.report = (error) => reportJob(this.#context, job, error, true);
        if (deadLetter !== undefined) {
          job.bury = (cause) =>
            this.#bury(job, cause ?? new Error("the handler rejected the record"));
        }
        const { aroundAttempt: around, groupId: group } = link.config;
        const { clock } = link.client.runtime;
        await callHandler(job, attempt, {
          handler: this.#handler,
          group,
          clock,
          timeoutMs,
          around,
        });
        job.settle(queueActions.accept);
      }
    } catch (error) {
      await this.#failed(job, error);
    }
    Attempt.end(attempt);
    this.#busyCount -= 1;
    fetcher.wake();
    if (this.#busyCount === 0) {
      this.#onIdle?.();
    }
  }

  #isExhausted({ chargedAttempts, interruptions, record }: Job): boolean {
    const hasCrashedAlone = interruptions > SUSPECT_INTERRUPTIONS;
    const deliveries = hasCrashedAlone ? record.attempt : chargedAttempts;
    return (
      chargedAttempts > this.#config.retry.attempts && deliveries > this.#context.link.deliveryLimit
    );
  }

  async #failed(job: Job, error: unknown): Promise<void> {
    const { deadLetter, retry } = this.#config;
    const attempt = job.chargedAttempts;
    if (job.isLost) {
      // The handler may have stopped because of its signal, which is no failure.
      job.settle(queueActions.release);
      return;
    }
    const isFinal = !job.isSettled && isFinalFailure(retry, attempt, error);
    reportJob(this.#context, job, error, isFinal);
    if (!isFinal) {
      job.settle(queueActions.release, Math.ceil(this.#backoff.delayMs(attempt - 1)));
    } else if (deadLetter === undefined) {
      job.settle(queueActions.release, restMs(attempt - retry.attempts));
      this.fail(error);
    } else {
      await this.#reject(job, error ?? new Error(String(error)));
    }
  }

  /** Rejects the job once its dead letter is durable. Without a cause there is no dead letter. */
  async #reject(job: Job, cause: unknown): Promise<void> {
    const isSafe = cause === undefined || (await this.#bury(job, cause));
    job.settle(isSafe ? queueActions.reject : queueActions.release);
  }

  /** Resolves to false if the run ended, or the lock was lost, before the letter was written. */
  async #bury(job: Job, cause: unknown): Promise<boolean> {
    const { record } = job;
    const isNamed = this.#context.link.config.topics.includes(record.topic);
    if (!isNamed && record.header(deadLetterHeaders.topic) !== null) {
      // Queues whose patterns match each other's dead letters would pass them around without end.
      return true;
    }
    const place = {
      deadLetters: this.#letterHealth,
      get isLeaving() {
        return job.isLost;
      },
    };
    const task = { record, attempts: record.attempt, place };
    return (
      (await this.#deadLetters.bury(this.#config.deadLetter as string, task, cause)) !== undefined
    );
  }
}
