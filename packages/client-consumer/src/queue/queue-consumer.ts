// The public API of a consumer in queue mode.

import type { Duration } from "@millrace/client-core";
import { millisecondsOf, warnerOf, warnOfUnknown } from "@millrace/client-core/internal";
import type { ConsumerEvents } from "../consumer-events.js";
import type { ConsumerHealth } from "../partitions/consumer-health.js";
import type { IterationOptions } from "../reading/delivery.js";
import type { QueueConsumerConstructorOptions, QueueRunOptions } from "./queue-options.js";
import type { QueueRecord } from "./queue-record.js";
import type { QueueHandler } from "./queue-run.js";
import { QueueWorker } from "./queue-worker.js";

/**
 * A worker of a queue. Any number of workers share a partition; each record goes to one of them at
 * a time, at least once and in no order. The worker renews a record's lock until the record is
 * settled.
 */
export class QueueConsumer implements AsyncIterable<QueueRecord>, AsyncDisposable {
  readonly #worker: QueueWorker;

  /** @throws MillraceError `INVALID_CONFIG_VALUE` */
  constructor(options: QueueConsumerConstructorOptions<Duration>) {
    this.#worker = new QueueWorker(options, this);
  }

  /** The number of records that this consumer found expired. */
  get expiredCount(): number {
    return this.#worker.context.expiry?.count ?? 0;
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<QueueRecord> {
    return this.records();
  }

  /**
   * Iterates over records, one at a time. A record that is not settled by hand is accepted when the
   * next one is requested, and released when the loop is left.
   */
  records(options: IterationOptions = {}): AsyncIterableIterator<QueueRecord> {
    return this.#worker.records(options);
  }

  /**
   * Calls `handler` for each record, up to `concurrency` at a time. The record is accepted when the
   * handler returns, and released with the backoff of `retry` when it throws. After the last
   * attempt it becomes a dead letter; without `deadLetter` it stays in the queue, and the promise
   * rejects. The promise resolves when `options.signal` aborts or the consumer closes.
   * @throws MillraceError `INVALID_CONFIG_VALUE`, `INVALID_ARGUMENT` while a loop is under way,
   *   `UNKNOWN_TOPIC_OR_PARTITION` and other fatal errors
   */
  run(handler: QueueHandler, options: QueueRunOptions<Duration> = {}): Promise<void> {
    return this.#worker.run(handler, options);
  }

  /**
   * Resolves when the worker has joined, and the queue's start in every partition is stored.
   * @throws MillraceError `UNKNOWN_TOPIC_OR_PARTITION` and other fatal errors; `CLOSED`
   */
  ready(): Promise<void> {
    return this.#worker.ready();
  }

  /** Takes no more records until `resume`. Running handlers finish, and other workers get the rest. */
  pause(): void {
    this.#worker.context.fetcher.isPaused = true;
  }

  /** Takes records again. */
  resume(): void {
    const { fetcher } = this.#worker.context;
    fetcher.isPaused = false;
    fetcher.wake();
  }

  /** Reports whether each partition is fetching or stalled, and why. The call sends no request. */
  health(): ConsumerHealth {
    return this.#worker.health();
  }

  /** Subscribes to one of `ConsumerEvents` but `gap`. Returns the unsubscribe function. */
  on<Name extends Exclude<keyof ConsumerEvents, "gap">>(
    name: Name,
    listener: (event: ConsumerEvents[Name]) => void,
  ): () => void {
    return this.#worker.context.events.add(name, listener);
  }

  /**
   * Waits for running handlers and their acknowledgements, up to `timeoutMs` (default: no limit),
   * and releases what is left. A silent broker can add two seconds. Idempotent.
   */
  close(options: { readonly timeoutMs?: Duration | undefined } = {}): Promise<void> {
    const { logger } = this.#worker.context.link.client.runtime;
    warnOfUnknown(options, ["timeoutMs"], warnerOf(logger));
    return this.#worker.close(millisecondsOf(options.timeoutMs, "timeoutMs"));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
