// The public producer: `send`, `flush`, `close`, `metrics`. Wires the pure parts to a cluster
// client.

import {
  AbortSource,
  abortSignal,
  Closing,
  demandGuarantees,
  type OptionHints,
  type OptionTable,
  onAbort,
  optional,
  readOptions,
  type TopicMetadata,
  type Warn,
  warnerOf,
} from "@millrace/client-core";
import { reasonOf } from "@millrace/protocol";
import type { AbortSignalLike, DiagnosticsChannel } from "@millrace/runtime";
import { Accumulator } from "./batches/accumulator.js";
import { BatchBuffers } from "./batches/batch-buffers.js";
import {
  abortedError,
  argumentError,
  closedError,
  deliveryError,
} from "./batches/delivery-errors.js";
import { Freezes } from "./batches/freezes.js";
import type { ProducerBatch } from "./batches/producer-batch.js";
import type { CloseOptions } from "./close-options.js";
import type { ClusterPort } from "./cluster-port.js";
import { BufferSpace } from "./intake/buffer-space.js";
import { DelayedSends } from "./intake/delayed-sends.js";
import { Envelopes } from "./intake/envelopes.js";
import { createPartitioner, type Partitioner } from "./intake/partitioner.js";
import { jobHints, optionalFields } from "./intake/record-fields.js";
import { RecordIntake } from "./intake/record-intake.js";
import {
  DelayedCall,
  listCalls,
  refuseAll,
  type SendCall,
  SingleCall,
} from "./intake/send-calls.js";
import { BulkSend, type SentRecords } from "./intake/sent-records.js";
import { takeRecord } from "./intake/taken-record.js";
import { UniqueSends } from "./intake/unique-sends.js";
import {
  type ProducerConfig,
  type ProducerConstructorOptions,
  readProducerOptions,
} from "./producer-config.js";
import { MetricsRecorder, type ProducerMetrics } from "./producer-metrics.js";
import type { ProducerRecord, RecordMetadata } from "./producer-record.js";
import { mayCompress } from "./sending/batch-compression.js";
import type { ProducerHealth } from "./sending/delivery-health.js";
import { Sender } from "./sending/sender.js";

/** For one call of `send`. */
export interface SendOptions {
  /**
   * Ends the wait. A record that has not been sent is cancelled: the promise rejects with `ABORTED`
   * and `details.definite: true`, and the record is not stored. One whose request is out cannot be
   * recalled, nor can those of a list: `details.definite` is false, and the record may be stored.
   */
  readonly signal?: AbortSignalLike | undefined;
}

/** This part of `bufferBytes` may be held, beside it, as memory for the next batches. */
const KEPT_BUFFERS_SHARE = 0.25;

// These overloads give a wrong call one error, at the wrong field: of four or more, TypeScript reports
// only the one that it tried last. It tries an earlier declaration's last, and still takes
// `Parameters` and `ReturnType` from the class.
export interface Producer {
  /** @hidden */
  send(
    input: ProducerRecord | ProducerRecord[],
    options?: SendOptions,
  ): Promise<RecordMetadata | SentRecords>;
  /** @hidden */
  send(
    input: ProducerRecord | readonly ProducerRecord[],
    options?: SendOptions,
  ): Promise<RecordMetadata | SentRecords>;
}

/**
 * Sends records. A partition stores them in the order of the `send` calls, and by default exactly
 * once, regardless of retries. Calls may be concurrent.
 */
// biome-ignore lint/suspicious/noUnsafeDeclarationMerging: the interface only adds overloads.
export class Producer implements AsyncDisposable {
  readonly #client: ClusterPort;
  readonly #ownsClient: boolean;
  readonly #config: ProducerConfig;
  readonly #accumulator: Accumulator;
  readonly #space: BufferSpace;
  readonly #buffers: BatchBuffers;
  readonly #partitioner: Partitioner;
  readonly #intake: RecordIntake;
  readonly #sender: Sender;
  readonly #metrics = new MetricsRecorder();
  readonly #channel: DiagnosticsChannel;
  readonly #warn: Warn;
  /** Created for the first delayed record. */
  #delayed: DelayedSends | undefined;
  /** Ends the look-ups of delayed records. */
  readonly #closed = new AbortSource();
  #flushes = 0;
  #deadline: Closing | undefined;
  #closing: Promise<void> | undefined;

  /** @throws MillraceError `INVALID_CONFIG_VALUE` */
  constructor(options: ProducerConstructorOptions) {
    const { client, ownsClient, config } = readProducerOptions(options);
    this.#client = client;
    this.#ownsClient = ownsClient;
    this.#config = config;
    const { runtime } = client;
    this.#warn = warnerOf(runtime.logger);
    this.#channel = runtime.diagnostics.channel("millrace:producer:batch");
    this.#partitioner = createPartitioner(this.#config.partitioner, runtime.random);
    this.#space = new BufferSpace(this.#config.bufferBytes, (topic, partition, enough) =>
      this.#accumulator.heldBytes(topic, partition, enough),
    );
    this.#buffers = new BatchBuffers(this.#config.bufferBytes * KEPT_BUFFERS_SHARE);
    const report = (batch: ProducerBatch): void => this.#batchSettled(batch);
    this.#accumulator = new Accumulator({
      isIdempotent: this.#config.idempotent,
      buffers: this.#buffers,
      onOpened: (batch) => {
        batch.report = report;
      },
      onClosed: (batch) => this.#batchClosed(batch),
      onDone: (batch) => this.#space.release(batch.reservedBytes),
      ...this.#config,
    });
    const freezes = new Freezes();
    this.#sender = new Sender({
      freezes,
      client: this.#client,
      config: this.#config,
      accumulator: this.#accumulator,
      metrics: this.#metrics,
      isUrgent: () => this.#flushes > 0 || this.#space.waiterCount > 0,
    });
    this.#intake = new RecordIntake({
      clock: runtime.clock,
      brokerClock: this.#client.brokerClock,
      accumulator: this.#accumulator,
      space: this.#space,
      partitioner: this.#partitioner,
      contexts: typeof config.partitioner === "string" ? undefined : runtime.contexts,
      maxWaitMs: Math.min(this.#config.maxBlockMs, this.#config.deliveryTimeoutMs),
      freezes: config.isIdleTimeout?.block ? freezes : undefined,
      cachedTopic: (name) => this.#client.metadata.cachedTopic(name),
      mayCompress: mayCompress(config),
      findTopic: (name, { signal, onFailure }) => this.#findTopic(name, signal, onFailure),
      lastError: () => this.#sender.lastError,
      onBuffered: () => {
        this.#metrics.recordBuffered();
        this.#sender.wake();
      },
      onFull: () => this.#sender.wake(),
    });
  }

  /**
   * Sends a list of records, which is cheaper than separate calls. If any record fails, the promise
   * rejects after all have settled, with `details.failed` and `details.acknowledged`.
   */
  send(records: readonly ProducerRecord[], options?: SendOptions): Promise<SentRecords>;
  /**
   * Sends one record, and resolves with its partition and offset when the brokers have stored it,
   * as `acks` asks. The producer retries by itself, without storing the record twice. While its
   * buffer is full, the call waits for at most `maxBlockMs`.
   *
   * If the call fails, `isDefinite(error)` is true when the record was certainly not stored.
   * Otherwise it may have been stored, so give it a `recordId` if you want to send it again.
   * @throws MillraceError `RECORD_TOO_LARGE`, `INVALID_ARGUMENT`, `UNKNOWN_TOPIC_OR_PARTITION`,
   *   `BUFFER_FULL`, `DELIVERY_TIMEOUT`, `ABORTED`, `CLOSED`, or the broker's error
   * @example
   * ```ts
   * const { partition, offset } = await producer.send({
   *   topic: "orders",
   *   key: "customer-7",
   *   value: JSON.stringify(order),
   * });
   * ```
   */
  send(record: ProducerRecord, options?: SendOptions): Promise<RecordMetadata>;
  send(
    input: ProducerRecord | readonly ProducerRecord[],
    options?: SendOptions,
  ): Promise<RecordMetadata | SentRecords> {
    try {
      const signal = options === undefined ? undefined : signalOf(options, this.#warn);
      return signal === undefined ? this.#start(input) : this.#startUnder(input, signal);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /**
   * Sends buffered records immediately, and resolves when all earlier `send` calls have settled.
   */
  async flush(): Promise<void> {
    this.#flushes++;
    try {
      this.#sender.wake();
      if (this.#delayed?.isIdle === false) {
        await this.#delayed.whenEnclosed();
      }
      await this.#intake.whenDecided();
      await Promise.all(
        [...this.#accumulator.batches()].map(
          (batch) =>
            new Promise<void>((resolve) => {
              if (batch.isSettled) {
                resolve();
              } else {
                batch.onSettled(resolve);
              }
            }),
        ),
      );
      if (this.#delayed !== undefined) {
        await this.#delayed.whenConfirmed();
      }
    } finally {
      this.#flushes--;
    }
  }

  /** Returns the producer's counters and gauges. */
  metrics(): ProducerMetrics {
    return this.#metrics.read({
      bufferUsedBytes: this.#space.usedBytes,
      bufferCapacityBytes: this.#space.capacityBytes,
      waitingSends: this.#intake.waitingCount,
      requestsInFlight: this.#sender.requestsInFlight,
    });
  }

  /**
   * Reports whether records get through, and the cause if not. The call sends no request. Alert on
   * `stalledMs > 30_000`.
   */
  health(): ProducerHealth {
    return this.#sender.health(this.#intake.awaitedTopics);
  }

  /**
   * Refuses new records, and sends the buffered ones. Records that are not stored after `timeoutMs`
   * (default 30,000) fail with `CLOSED`. Calling it again is harmless.
   */
  async close(options: CloseOptions = {}): Promise<void> {
    this.#deadline ??= new Closing(this.#client.runtime.clock, "writer", this.#warn);
    this.#deadline.begin(options);
    this.#closing ??= this.#close(this.#deadline);
    await this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(deadline: Closing): Promise<void> {
    await deadline.wait(this.flush());
    this.#delayed?.close((topic) => closedError(topic));
    this.#closed.abort("the producer is closed");
    this.#intake.close((topic) => closedError(topic));
    this.#accumulator.failAll((batch) =>
      deliveryError({
        code: "CLOSED",
        message: "the producer was closed first",
        definite: batch.takeBack(),
        topic: batch.topic,
        partition: batch.partition,
      }),
    );
    this.#sender.stop();
    if (this.#ownsClient) {
      await this.#client.close();
    }
  }

  async #findTopic(
    name: string,
    signal: AbortSignalLike,
    onFailure: (error: unknown) => void,
  ): Promise<TopicMetadata> {
    const { brokerClock, metadata } = this.#client;
    if (metadata.cachedTopic(name) !== undefined) {
      // A record exceeds the cached limits. They decide only if the cluster cannot be asked.
      await metadata.refresh([name], { signal }).catch(() => undefined);
    }
    const attempt = (): Promise<TopicMetadata> =>
      metadata.topic(name, { signal }).catch((error: unknown) => {
        onFailure(error);
        this.#sender.lookupFailed(name, error);
        throw error;
      });
    const topic =
      metadata.cachedTopic(name) ??
      (await this.#client.retry(attempt, { signal, operation: `looking up topic ${name}` }));
    if (brokerClock?.isStale === true) {
      await brokerClock.whenFresh(signal);
    }
    this.#sender.lookupSucceeded(name);
    return topic;
  }

  #start(
    input: ProducerRecord | readonly ProducerRecord[],
    submit = (call: SendCall): void => this.#submit(call),
  ): Promise<RecordMetadata | SentRecords> {
    return new Promise((resolve, reject) => {
      const nowMs = this.#client.runtime.clock.nowMs();
      if (!isList(input)) {
        const record = takeRecord(input, nowMs, this.#warn);
        const Call = record.schedule === undefined ? SingleCall : DelayedCall;
        submit(new Call(record, resolve, reject));
        return;
      }
      const bulk = new BulkSend(input.length);
      for (const call of listCalls(input, nowMs, bulk, this.#warn)) {
        submit(call);
      }
      resolve(bulk.promise);
    });
  }

  #startUnder(
    input: ProducerRecord | readonly ProducerRecord[],
    signal: AbortSignalLike,
  ): Promise<RecordMetadata | SentRecords> {
    const calls: SendCall[] = [];
    const stopListening = onAbort(signal, () => this.#giveUp(calls, signal));
    const result = this.#start(input, (call) => {
      calls.push(call);
      if (signal.aborted) {
        refuseAll(call, abortedError(call.topic, true, signal));
      } else {
        this.#submit(call);
      }
    });
    result.then(stopListening, stopListening);
    return result;
  }

  #giveUp(calls: readonly SendCall[], signal: AbortSignalLike): void {
    for (const call of calls) {
      if (
        call instanceof DelayedCall ? this.#delayed?.withdraw(call) : this.#intake.withdraw(call)
      ) {
        refuseAll(call, abortedError(call.topic, true, signal));
      }
    }
    for (const call of calls) {
      const error = (definite: boolean) => abortedError(call.topic, definite, signal);
      call.giveUp(error, (batch, delta) =>
        this.#accumulator.withdraw(batch, delta, () => error(true)),
      );
    }
  }

  #submit(call: SendCall): void {
    if (this.#closing !== undefined) {
      refuseAll(call, closedError(call.topic));
    } else if (call instanceof DelayedCall) {
      this.#delayed ??= this.#createDelayedSends();
      this.#delayed.submit(call);
    } else {
      this.#intake.submit(call);
    }
  }

  #createDelayedSends(): DelayedSends {
    const { acks, deliveryTimeoutMs, maxBlockMs } = this.#config;
    const envelopes = new Envelopes({
      client: this.#client,
      partitioner: this.#partitioner,
      timeoutMs: Math.min(maxBlockMs, deliveryTimeoutMs),
      isIdleTimeout: this.#config.isIdleTimeout?.block,
      signal: this.#closed.signal,
    });
    const unique = new UniqueSends({
      client: this.#client,
      timeoutMs: deliveryTimeoutMs,
      isIdleTimeout: this.#config.isIdleTimeout?.delivery,
      signal: this.#closed.signal,
    });
    return new DelayedSends(envelopes, this.#intake, unique, acks === "all");
  }

  #batchClosed(batch: ProducerBatch): void {
    const count = this.#client.metadata.cachedTopic(batch.topic)?.partitions.length ?? 1;
    try {
      this.#partitioner.onNewBatch?.(batch.topic, count, batch.partition);
    } catch (error) {
      // It may be the caller's own. The batch goes its way all the same.
      this.#client.runtime.logger.error({ error }, "the partitioner's onNewBatch failed");
    }
  }

  #batchSettled(batch: ProducerBatch): void {
    const ageMs = this.#client.runtime.clock.monotonicMs() - batch.createdMs;
    if (batch.error === undefined) {
      this.#metrics.batchAcknowledged(batch, ageMs);
    } else {
      this.#metrics.batchFailed(batch);
    }
    if (this.#channel.hasSubscribers) {
      this.#channel.publish({
        topic: batch.topic,
        partition: batch.partition,
        records: batch.recordCount,
        bytes: batch.sizeBytes,
        attempts: batch.attempts,
        ageMs,
        baseOffset: batch.acknowledgement?.baseOffset,
        error: batch.error?.code,
      });
    }
    batch.releaseBuffers(this.#buffers);
  }
}

const sendOptions = { signal: optional(abortSignal) } satisfies OptionTable<SendOptions>;

const ofRecord = (field: string): string =>
  `that is a field of the record: send({ topic, value, ${field} })`;

const sendHints: OptionHints = {
  ...jobHints,
  ...Object.fromEntries(optionalFields.map((field) => [field, ofRecord(field)])),
  delay: ofRecord("delayMs"),
  ttl: ofRecord("ttlMs"),
  acks: "that is for producer({ ... })",
  compression: "that is for producer({ ... })",
};

function signalOf(options: SendOptions, warn: Warn): AbortSignalLike | undefined {
  try {
    demandGuarantees(options);
    return readOptions(options, sendOptions, sendHints, warn).signal;
  } catch (error) {
    throw argumentError(reasonOf(error), error);
  }
}

function isList(
  input: ProducerRecord | readonly ProducerRecord[],
): input is readonly ProducerRecord[] {
  return Array.isArray(input);
}
