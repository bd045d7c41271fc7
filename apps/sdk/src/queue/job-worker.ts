// A worker of a defined queue.

import type { JobQuery } from "@millrace/client-admin";
import type { ReaderCloseOptions } from "@millrace/client-consumer";
import {
  type ConsumerEvents,
  type ConsumerHealth,
  type HeldJob,
  Listeners,
  QueueConsumer,
  QueueRecord,
  type QueueRunOptions,
  type RecordContext,
} from "@millrace/client-consumer";
import {
  AbortSource,
  abortSignal,
  linkSignals,
  optional,
  readArgument,
  readOptions,
  retryLog,
  rule,
  underSignal,
} from "@millrace/client-core";
import { isMillraceError, priorityIn } from "@millrace/protocol";
import type { AbortSignalLike, ClientRuntime } from "@millrace/runtime";
import { retry } from "@millrace/runtime";
import type { Decoding } from "../typed/typed-consumer.js";
import { readQueueRecord, type TypedQueueRecord } from "../typed/typed-queue.js";
import { EncodedResult, setResultSerde } from "./encoded-result.js";
import { type JobCompletion, type JobFailure, JobFailures } from "./job-events.js";
import { checkedJobId } from "./job-id.js";
import type { LocalWorkers } from "./local-workers.js";
import { passed, type QueueDefinition, refuseUnknown } from "./queue-definition.js";
import type { ResultWriter } from "./result-writer.js";
import type { WorkerSteps } from "./steps/defined-steps.js";
import { noSteps, runWithSteps } from "./steps/job-steps.js";
import type { JobSteps } from "./steps/step-types.js";

declare const isSettled: unique symbol;

/** A job's `accept`, `release`, `postpone` and `reject` resolve to this. A handler may return it in place of a result. */
// biome-ignore lint/suspicious/noConfusingVoidType: it must serve wherever these calls' `void` did.
export type Settled = void & { readonly [isSettled]: true };

type Settling<Result> = Promise<unknown extends Result ? void : Settled>;
type ByHand = "postpone" | "reject" | "release";

/** A job with this type of data, and this type of result. */
export interface JobOf<Data, Result = unknown>
  extends Omit<TypedQueueRecord<Uint8Array | null, Data>, "accept" | ByHand>,
    JobSteps {
  /** The checked data of its `add`. */
  readonly data: Data;
  /** The `id` of its `add`. After `queue.retry`, a generated `jobId` can stand in for it. */
  readonly id: string | undefined;
  /** The id that its `add` has returned. It is the same in every attempt. */
  readonly jobId: string;
  /** The earlier attempts that count against `attempts`, from 0. Unlike `attempt`, it leaves out a job's first two crashes. */
  readonly failedAttempts: number;
  /** Whether `retry` and `retryFor` leave no further attempt. `isRetriable` can end a job earlier. */
  readonly isLastAttempt: boolean;
  /** The `priority` of its `add`, or 0. It is absent unless the queue is defined with `prioritized`. */
  readonly priority?: number;
  /** Finishes the job before the handler returns. In a queue with results, it takes the result. */
  accept(
    ...result: unknown extends Result ? [result?: unknown] : [result: Result]
  ): Settling<Result>;
  /** Gives the job back, for any worker to take after `delayMs`. This uses an attempt. */
  release(options?: Parameters<QueueRecord["release"]>[0]): Settling<Result>;
  /** Gives the job back, for any worker to take after `delayMs`. This uses no attempt. */
  postpone(options: Parameters<QueueRecord["postpone"]>[0]): Settling<Result>;
  /** Makes the job a dead letter at once. */
  reject(error?: unknown): Settling<Result>;
}

/** A job of a queue: `Job<typeof emails>`. */
export type Job<Definition> =
  Definition extends QueueDefinition<infer _In, infer Out, infer Result, infer _ResultOut>
    ? JobOf<Out, Result>
    : never;

/** The function that does a job, and returns its result. A job fails when it throws. */
export type JobHandler<Data, Result = unknown> = (
  job: JobOf<Data, Result>,
  context: RecordContext,
) => Result | Settled | PromiseLike<Result | Settled>;

/** The options of a worker. The queue's definition has the retries. */
export type WorkOptions = Omit<QueueRunOptions, "deadLetter" | "retry">;

const workOptions = {
  concurrency: passed,
  deadLetterExpired: passed,
  holdAfterTimeout: passed,
  signal: optional(abortSignal),
  timeoutMs: passed,
};
const WAKE_JOBS_AT_ONCE = 64;

const inDefinition = "that is for defineQueue(name, { retry, limit })";
const hints = {
  maxRunning: "that is for defineQueue(name, { maxRunning })",
  attempts: inDefinition,
  limiter: inDefinition,
  retry: inDefinition,
  retryFor: "that is for defineQueue(name, { retryFor })",
};
const aFunction = rule<unknown>("a function", (value) => typeof value === "function");

export interface WorkerParts<Data, Result> {
  readonly definition: Pick<
    QueueDefinition,
    "deadLetter" | "keepFailed" | "prioritized" | "retry" | "retryFor"
  >;
  readonly consumer: QueueConsumer;
  readonly decoding: Decoding<Uint8Array | null, Data>;
  readonly runtime: ClientRuntime;
  readonly client: { readonly isClosed: boolean };
  /** Undefined for a queue without results. */
  readonly results: ResultWriter<Result> | undefined;
  readonly workers: LocalWorkers;
  readonly query: JobQuery;
  /** Undefined for a queue without steps. */
  readonly steps: WorkerSteps | undefined;
  prepare(): Promise<void>;
}

/** A worker that can be watched and closed by itself. */
export class JobWorker<Data, Result = unknown> {
  readonly #parts: WorkerParts<Data, Result>;
  readonly #closed = new AbortSource();
  readonly #failures: JobFailures<Data>;
  readonly #completed: Listeners<JobCompletion<Data, Result>>;

  /** @internal */
  constructor(parts: WorkerParts<Data, Result>) {
    this.#parts = parts;
    this.#failures = new JobFailures(parts.decoding.serdes, parts.workers);
    this.#completed = new Listeners(parts.runtime, "completed");
    const { retryFor } = parts.definition;
    if (retryFor !== undefined) {
      QueueConsumer.chooseRetries(parts.consumer, (record) => {
        const job = this.#failures.jobToRetry(record);
        return job && retryFor(job);
      });
    }
    if (parts.definition.keepFailed === false) {
      QueueConsumer.dropFailed(parts.consumer);
    }
    if (parts.results !== undefined) {
      QueueConsumer.keepResults(parts.consumer, parts.results);
    }
  }

  /**
   * Calls `handler` for each job, until the worker or its client closes, or `options.signal` aborts.
   * A job that fails in its last attempt, or whose data does not fit, becomes a dead letter.
   */
  async run(handler: JobHandler<Data, Result>, options: WorkOptions = {}): Promise<void> {
    readArgument(handler, "handler", aFunction);
    readOptions(options, workOptions, hints, refuseUnknown);
    const { consumer, decoding, definition, query, steps, workers } = this.#parts;
    const work = async (record: QueueRecord, context: RecordContext): Promise<unknown> => {
      const typed = await readQueueRecord(record, decoding);
      if (typed === undefined) {
        return undefined;
      }
      const id = typed.recordId;
      const checked = checkedJobId(query, record, id);
      const jobId =
        typeof checked === "string" ? checked : this.#failures.noteCheckedId(record, await checked);
      const held = QueueRecord.jobOf(record);
      const failedAttempts = held.chargedAttempts - 1;
      const job = Object.assign(typed, { data: typed.value, id, jobId, failedAttempts });
      if (definition.retryFor === undefined) {
        Object.assign(job, { isLastAttempt: held.run?.isLastAttempt(held) });
      } else {
        // A job that succeeds causes no call of `retryFor`, unless its handler asks.
        Object.defineProperty(job, "isLastAttempt", { get: () => held.run?.isLastAttempt(held) });
      }
      if (definition.prioritized === true) {
        Object.assign(job, { priority: priorityIn(record.headers) ?? 0 });
      }
      if (this.#parts.results !== undefined) {
        setResultSerde(job, this.#parts.results.serde);
      }
      const typedJob = job as unknown as JobOf<Data, Result>;
      const noteResult = this.#watch(held, typedJob);
      if (steps === undefined) {
        return noteResult(await handler(Object.assign(typedJob, noSteps), context));
      }
      return noteResult(
        await runWithSteps(steps, { held, job, context }, () => handler(typedJob, context)),
      );
    };
    await this.#prepare(options.signal);
    const running = consumer.run(work, {
      ...options,
      retry: definition.retry,
      deadLetter: definition.deadLetter,
    });
    await this.#withWakeJobs(workers.track(consumer, running));
  }

  /** Reports whether each partition is fetching or stalled, and why. The call sends no request. */
  health(): ConsumerHealth {
    return this.#parts.consumer.health();
  }

  /** Subscribes to each failed attempt. Returns the unsubscribe function. */
  on(name: "failed", listener: (event: JobFailure<Data>) => void): () => void;
  /** Subscribes to another event, such as `stalled`. Returns the unsubscribe function. */
  on<Name extends Exclude<keyof ConsumerEvents, "gap">>(
    name: Name,
    listener: (event: ConsumerEvents[Name]) => void,
  ): () => void;
  on(name: Exclude<keyof ConsumerEvents, "gap">, listener: (event: never) => void): () => void {
    const { consumer } = this.#parts;
    const given = listener as (event: unknown) => void;
    return name === "failed" && typeof given === "function"
      ? consumer.on(name, this.#failures.adapt(given))
      : consumer.on(name, given);
  }

  /**
   * Subscribes to each job that this worker has done, once the broker has stored that. A crash in
   * between loses the call, so work that must follow a job belongs in its handler. Returns the
   * unsubscribe function.
   */
  onCompleted(listener: (event: JobCompletion<Data, Result>) => unknown): () => void {
    readArgument(listener, "listener", aFunction);
    return this.#completed.add(listener);
  }

  /** Starts no more jobs until `resume`. Running jobs finish, and other workers get the rest. */
  pause(): void {
    this.#parts.consumer.pause();
  }

  /** Ends this worker's pause. A pause of the whole queue stays. */
  resume(): void {
    this.#parts.consumer.resume();
  }

  /**
   * Takes no more jobs, waits for the running ones, and stores their outcomes. After `timeoutMs`
   * (default: no limit) it aborts their signals, and gives them to other workers.
   */
  async close(options: ReaderCloseOptions = {}): Promise<void> {
    this.#closed.abort("the worker is closed");
    const { consumer, steps } = this.#parts;
    await Promise.all([consumer.close(options), steps?.wakeConsumer.close(options)]);
  }

  /** Serves the wake jobs until the run ends. A worker that cannot ends too, because its jobs would oversleep. */
  async #withWakeJobs(running: Promise<void>): Promise<void> {
    const { consumer, steps } = this.#parts;
    if (steps === undefined || this.#closed.signal.aborted || this.#parts.client.isClosed) {
      return await running;
    }
    const ended = new AbortSource();
    const waking = steps.wakeConsumer.run(steps.wakes.handle, {
      concurrency: WAKE_JOBS_AT_ONCE,
      signal: ended.signal,
    });
    waking.catch(() => consumer.close()).catch(() => undefined);
    try {
      await running;
    } finally {
      ended.abort("the run has ended");
    }
    await waking;
  }

  /** Gives the job its `accept`, and reports its completion. The first result that is noted counts. */
  #watch(held: HeldJob, job: JobOf<Data, Result>): (value: unknown) => Result {
    const { results } = this.#parts;
    const { data, jobId } = job;
    let completion: JobCompletion<Data, Result> | undefined;
    const noteResult = (value: unknown): Result => {
      const result =
        value instanceof EncodedResult ? results?.serde.deserialize(value.bytes) : value;
      completion ??= { jobId, data, result: result as Result };
      return value as Result;
    };
    // V8 would allocate a function that is assigned straight to a property as an old object.
    const accept = (value: unknown): unknown => {
      held.beginAccept();
      const result = noteResult(value);
      return results === undefined ? held.record.accept() : results.accept(held, result);
    };
    job.accept = accept as typeof job.accept;
    held.onSettled((isAccepted) => {
      if (isAccepted && this.#completed.size > 0) {
        this.#completed.tell(completion ?? { jobId, data, result: undefined as Result });
      }
    });
    return noteResult;
  }

  /** Waits for a broker that is down, as the consumer would, but not beyond the worker's end. */
  async #prepare(outer: AbortSignalLike | undefined): Promise<void> {
    const { client, prepare, runtime } = this.#parts;
    const { signal, unlink } = linkSignals([outer, this.#closed.signal]);
    const isOver = (): boolean => signal.aborted || client.isClosed;
    const prepared = retry(
      {
        clock: runtime.clock,
        report: retryLog(runtime, { operation: "creating a queue" }),
        isRetriable: (error) => isMillraceError(error) && error.retriable && !error.fatal,
        isOver,
      },
      prepare,
    );
    try {
      await underSignal(prepared, signal);
    } catch (error) {
      if (!isOver()) {
        throw error;
      }
    } finally {
      unlink();
    }
  }
}
