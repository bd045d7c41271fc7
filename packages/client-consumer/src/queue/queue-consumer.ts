// A consumer in queue mode. It connects the membership, the fetcher and the locks with a run or a
// loop, and closes them in order.

import { readOptions, refusal, warnerOf } from "@millrace/client-core";
import { MillraceError } from "@millrace/protocol";
import { contextsOf, settlesWithin } from "@millrace/runtime";
import type { ReaderCloseOptions } from "../attempts/close-options.js";
import { stopReasons } from "../attempts/stop-reasons.js";
import { refuseStream } from "../attempts/stream-check.js";
import { Supervisor } from "../attempts/supervisor.js";
import type { ConsumerEvents } from "../consumer-events.js";
import { EventListeners } from "../event-listeners.js";
import { Expiry } from "../expiry.js";
import {
  type ConsumerHealth,
  fetching,
  type PartitionActivity,
  paused,
  stalled,
  summarize,
} from "../partitions/consumer-health.js";
import type { FetchHealth } from "../partitions/contact.js";
import { MissingTopics } from "../partitions/missing-topics.js";
import { FailureLog } from "../processing/failure-log.js";
import { Readiness } from "../readiness.js";
import { type IterationOptions, signalOption } from "../reading/delivery.js";
import { jobIdOf } from "./job-names.js";
import type { RetryChooser } from "./job-retry.js";
import { QueueFetcher } from "./queue-fetcher.js";
import { QueueLink } from "./queue-link.js";
import { QueueLocks } from "./queue-locks.js";
import { QueueLoop } from "./queue-loop.js";
import { QueueMember } from "./queue-member.js";
import {
  type QueueConsumerConstructorOptions,
  type QueueRunOptions,
  readQueueOptions,
} from "./queue-options.js";
import type { QueueRecord } from "./queue-record.js";
import { type QueueContext, type QueueHandler, QueueRun, type ResultKeeper } from "./queue-run.js";

/** The time that a closing worker waits for the leaders to take its stopped jobs back. */
const GIVE_BACK_MS = 1_000;

const loopHints = { until: "a queue has no position, so its loop ends by a signal only" };

/**
 * A worker of a queue. Any number of workers share a partition; each record goes to one of them at
 * a time, at least once and in no order. The worker renews a record's lock until the record is
 * settled.
 */
export class QueueConsumer implements AsyncIterable<QueueRecord>, AsyncDisposable {
  readonly #context: QueueContext;
  readonly #locks: QueueLocks;
  readonly #member: QueueMember;
  readonly #missing: MissingTopics;
  readonly #joined: Readiness;
  #reader: QueueRun | QueueLoop | undefined;
  #running: Promise<void> | undefined;
  #buriesExpired = false;
  #hasStarted = false;
  #hasJoined = false;
  #fatal: MillraceError | undefined;
  #closing: Promise<void> | undefined;

  /** @throws MillraceError `INVALID_CONFIG_VALUE` */
  constructor(options: QueueConsumerConstructorOptions) {
    const config = readQueueOptions(options);
    const link = new QueueLink(options.client, config);
    const { runtime } = link.client;
    this.#locks = new QueueLocks(link);
    const fetcher = new QueueFetcher(link, this.#locks);
    const events = new EventListeners(runtime, () => this.health());
    const expiry = new Expiry(link.client, (record) => events.tell("expired", record));
    this.#context = {
      link,
      supervisor: new Supervisor(runtime, {
        reader: this,
        isMember: true,
        onSlowClose: config.onSlowClose,
      }),
      fetcher,
      locks: this.#locks,
      events,
      failures: new FailureLog(runtime, jobIdOf),
      expiry: config.onExpired === "skip" ? expiry : undefined,
    };
    this.#joined = new Readiness({ clock: runtime.clock, isReady: () => this.#hasJoined });
    this.#missing = new MissingTopics(link.client, config.groupId, (error) =>
      events.tell("topicDeleted", error),
    );
    this.#member = new QueueMember(link, {
      isPaused: () => fetcher.isPaused,
      keepsExpired: () => config.onExpired !== "skip" || this.#buriesExpired,
      onAssigned: (assignedPartitions) => {
        this.#hasJoined = true;
        this.#missing.update(
          config.topics,
          assignedPartitions.map(({ topic }) => topic),
        );
        fetcher.assignedPartitions = assignedPartitions;
        fetcher.wake();
        this.#joined.settle();
      },
      onFatal: (error) => {
        this.#fatal = error;
        this.#joined.fail(error);
        this.#reader?.fail(error);
      },
    });
  }

  /** @internal */
  static keepResults(consumer: QueueConsumer, results: ResultKeeper): void {
    consumer.#context.results = results;
  }

  /** @internal */
  static chooseRetries(consumer: QueueConsumer, retryFor: RetryChooser): void {
    consumer.#context.retryFor = retryFor;
  }

  /** @internal */
  static dropFailed(consumer: QueueConsumer): void {
    consumer.#context.dropsFailed = true;
  }

  /** @internal */
  static memberIdOf(consumer: QueueConsumer): string {
    return consumer.#context.link.name.memberId;
  }

  /** @internal Returns the records that a closing worker still works on; undefined while it is open. */
  static lastRecordsOf(consumer: QueueConsumer): QueueRecord[] | undefined {
    return consumer.#context.supervisor.isClosing
      ? Array.from(consumer.#locks.held, ({ record }) => record)
      : undefined;
  }

  /** The number of records that this consumer found expired. */
  get expiredCount(): number {
    return this.#context.expiry?.count ?? 0;
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<QueueRecord> {
    return this.records();
  }

  /** @internal It tells a program without types why there is no such method. */
  runBatches(): Promise<never> {
    const message =
      "mode: runBatches needs a group, because a queue's jobs succeed or fail one by one; use run()";
    return Promise.reject(refusal(message));
  }

  /**
   * Calls `handler` for each record, up to `concurrency` at a time. The record is accepted when the
   * handler returns, and released with the backoff of `retry` when it throws. After the last
   * attempt it becomes a dead letter; without `deadLetter` it stays in the queue, and the promise
   * rejects. The promise resolves when `options.signal` aborts or the consumer closes.
   * @throws MillraceError `INVALID_CONFIG_VALUE`, `INVALID_ARGUMENT` while a loop is under way,
   *   `UNKNOWN_TOPIC_OR_PARTITION` and other fatal errors
   */
  async run(handler: QueueHandler, options: QueueRunOptions = {}): Promise<void> {
    const run = new QueueRun(this.#context, handler, options);
    this.#buriesExpired ||= options.deadLetterExpired === true;
    if (this.#begin(run)) {
      this.#running = run.execute().finally(() => this.#end());
      await this.#running;
      if (Number.isFinite(this.#context.supervisor.work.since)) {
        // `close` has given up on handlers, and their jobs must go back before the program exits.
        await this.#closing;
      }
    }
    if (options.signal?.aborted !== true) {
      await this.#context.supervisor.work.confirmEnd({ isBounded: false });
    }
  }

  /**
   * Iterates over records, one at a time. A record that is not settled by hand is accepted when the
   * next one is requested, and released when the loop is left.
   */
  async *records(options: IterationOptions = {}): AsyncIterableIterator<QueueRecord> {
    const { client } = this.#context.link;
    const warn = warnerOf(client.runtime.logger);
    const { signal } = readOptions(options, { signal: signalOption }, loopHints, warn);
    refuseStream();
    const loop = new QueueLoop(this.#context);
    if (this.#begin(loop)) {
      try {
        yield* loop.records(signal);
      } finally {
        await this.#end();
      }
    }
    if (signal?.aborted !== true) {
      await this.#context.supervisor.work.confirmEnd({ isBounded: false });
    }
  }

  /**
   * Resolves when the worker has joined, and the queue's start in every partition is stored.
   * @throws MillraceError `UNKNOWN_TOPIC_OR_PARTITION` and other fatal errors; `CLOSED`
   */
  async ready(): Promise<void> {
    const { fetcher, link } = this.#context;
    this.#start();
    await this.#joined.wait();
    await link.client.retry(
      () => (this.#closing ? Promise.reject(new MillraceError("CLOSED")) : fetcher.open()),
      { operation: "opening a queue" },
    );
  }

  /** Takes no more records until `resume`. Running handlers finish, and other workers get the rest. */
  pause(): void {
    this.#context.fetcher.isPaused = true;
  }

  /** Takes records again. */
  resume(): void {
    const { fetcher } = this.#context;
    fetcher.isPaused = false;
    fetcher.wake();
  }

  /** Reports whether each partition is fetching or stalled, and why. The call sends no request. */
  health(): ConsumerHealth {
    const { fetcher, link } = this.#context;
    const { nowMs } = link;
    const activityOf = (health: FetchHealth | undefined): PartitionActivity => {
      const trouble = this.#fatal ? { error: this.#fatal, forMs: 0 } : health?.trouble(nowMs);
      if (this.#closing !== undefined) {
        return paused("closed");
      }
      if (fetcher.isPaused && this.#fatal === undefined) {
        return paused("user");
      }
      if (trouble !== undefined) {
        return stalled(trouble);
      }
      if (this.#reader === undefined) {
        return paused("no-loop");
      }
      return this.#hasJoined ? fetching : paused("joining");
    };
    if (!this.#hasJoined) {
      const activity = activityOf(this.#member.health);
      return summarize(
        link.config.topics.map((topic) => ({ topic, partition: null, ...activity })),
      );
    }
    const jobs = Map.groupBy(this.#locks.held, ({ assignedPartition }) => assignedPartition);
    const partitions = fetcher.assignedPartitions.map((assignedPartition) => {
      // The jobs are in the order in which they began.
      const sinceMs = jobs.get(assignedPartition)?.[0]?.startedAtMs;
      return {
        topic: assignedPartition.topic,
        partition: assignedPartition.partition,
        ...activityOf(fetcher.troubles.get(assignedPartition)?.health),
        ...(sinceMs !== undefined && { busyMs: Math.round(nowMs - sinceMs) }),
      };
    });
    return summarize(
      this.#closing === undefined ? this.#missing.addTo(partitions) : partitions,
      this.#context.supervisor.overdue?.count,
    );
  }

  /** Subscribes to one of `ConsumerEvents` but `gap`. Returns the unsubscribe function. */
  on<Name extends Exclude<keyof ConsumerEvents, "gap">>(
    name: Name,
    listener: (event: ConsumerEvents[Name]) => void,
  ): () => void {
    return this.#context.events.add(name, listener);
  }

  /**
   * Waits for running handlers and their acknowledgements, up to `timeoutMs` (default: no limit),
   * or for a loop's body, up to `loopTimeoutMs`. It then releases what is left.
   * A silent broker can add two seconds. Idempotent.
   */
  close(options: ReaderCloseOptions = {}): Promise<void> {
    this.#context.supervisor.closing.begin(options);
    this.#closing ??= this.#close();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    const { events, link, supervisor } = this.#context;
    const reader = this.#reader;
    this.#joined.close();
    events.close();
    reader?.end();
    if (reader instanceof QueueLoop) {
      await supervisor.awaitLoop(reader.bodyEnded);
    }
    await supervisor.awaitHandlers(
      this.#running ?? this.#locks.whenSent(),
      stopReasons.workerClosed,
    );
    await supervisor.awaitLastRequests(this.#leave());
    link.close();
  }

  /** A leader takes the jobs of a leaving worker for interrupted, so the stopped ones go back first. */
  async #leave(): Promise<void> {
    const { expiry, fetcher, link } = this.#context;
    for (const job of this.#locks.held) {
      if (job.attempt?.isCutShort === true && job.attempt.timeout === undefined) {
        job.giveBack();
      }
    }
    await settlesWithin(this.#locks.whenSent(), link.client.runtime.clock, GIVE_BACK_MS);
    this.#locks.close();
    const leaders = new Set([...fetcher.nodeIds, ...this.#locks.nodeIds]);
    const left = [...leaders].map((nodeId) => this.#locks.tell(nodeId, { isLeaving: true }));
    await Promise.all([...left, this.#member.leave(), expiry?.reports.flush()]);
  }

  #start(): void {
    if (!this.#hasStarted && this.#closing === undefined) {
      this.#hasStarted = true;
      void contextsOf(this.#context.link.client.runtime).detached(() => this.#member.run());
    }
  }

  /** Returns false if the consumer is closed. */
  #begin(reader: QueueRun | QueueLoop): boolean {
    if (this.#fatal !== undefined) {
      throw this.#fatal;
    }
    if (this.#reader !== undefined) {
      const message =
        "the consumer has a run or a loop already; end it, or create another consumer";
      throw new MillraceError("INVALID_ARGUMENT", message, { fatal: false });
    }
    this.#start();
    this.#reader = this.#closing === undefined ? reader : undefined;
    this.#context.supervisor.work.beginReading(reader instanceof QueueRun ? "run" : "loop");
    return this.#reader !== undefined;
  }

  async #end(): Promise<void> {
    this.#context.supervisor.work.endReading();
    await this.#locks.whenSent();
    this.#context.failures.flush();
    this.#reader = undefined;
    this.#running = undefined;
  }
}
