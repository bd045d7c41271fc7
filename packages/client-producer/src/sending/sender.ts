// Moves batches: drains the accumulator into produce requests to the leaders, and passes it the
// responses. Keeps the metadata of its topics and the producer id fresh. Everything that happens -
// a new record, a response, new metadata, time - ends in `wake`, and one drain serves all that came
// up meanwhile.

import { Backoff, logRetry, type TopicMetadata } from "@millrace/client-core";
import { isMillraceError, MillraceError, reasonOf } from "@millrace/protocol";
import type { Timer } from "@millrace/runtime";
import { Budget, contextsOf, YoungSet } from "@millrace/runtime";
import type { Accumulator, Leaders } from "../batches/accumulator.js";
import { deliveryError } from "../batches/delivery-errors.js";
import type { Freezes } from "../batches/freezes.js";
import type { PartitionQueue } from "../batches/partition-queue.js";
import type { ProducerBatch } from "../batches/producer-batch.js";
import type { ClusterPort } from "../cluster-port.js";
import type { ProducerConfig } from "../producer-config.js";
import type { MetricsRecorder } from "../producer-metrics.js";
import { DeliveryHealth, type ProducerHealth } from "./delivery-health.js";
import { type BatchOutcome, ProduceRequester } from "./produce-requester.js";
import { SerialSends } from "./serial-sends.js";

/** After requests of this size, sockets and timers get a turn. */
const TURN_BYTES = new Budget("producer.turn.bytes", 512 * 1024);

export interface SenderOptions {
  readonly client: ClusterPort;
  readonly config: ProducerConfig;
  readonly accumulator: Accumulator;
  readonly metrics: MetricsRecorder;
  readonly freezes: Freezes;
  /** There is a reason not to linger. */
  isUrgent(): boolean;
}

/**
 * The timer is not cancelled when its batch is delivered, which would cost each send a timer. It
 * references the producer, so it must be short, or a dropped producer stays in memory with it.
 */
const TIMER_MS_MAX = 1_000;
const resolved = Promise.resolve();

export class Sender {
  readonly #options: SenderOptions;
  readonly #backoff: Backoff;
  readonly #requester: ProduceRequester;
  readonly #leaders: Leaders;
  /** Topics whose leaders were not found during the current drain. */
  readonly #leaderless = new YoungSet<string>();
  readonly #refreshing = new Set<string>();
  #isObtainingIdentity = false;
  #isDrainPlanned = false;
  #isStopped = false;
  #timer: Timer | undefined;
  #timerAtMs = Number.POSITIVE_INFINITY;
  readonly #health = new DeliveryHealth();
  readonly #serialSends = new SerialSends();
  /** Why records do not get through: the cause when their time is over. undefined: they do. */
  #lastError: unknown;

  constructor(options: SenderOptions) {
    this.#options = options;
    const { client, config } = options;
    this.#backoff = new Backoff({
      initialMs: config.retryBackoffMs,
      maxMs: config.retryBackoffMaxMs,
      random: client.runtime.random,
    });
    this.#requester = new ProduceRequester({
      client,
      config,
      metrics: options.metrics,
      onOutcomes: (outcomes) => this.#apply(outcomes),
    });
    this.#leaders = {
      leaderOf: (topic, partition) => this.#leaderOf(topic, partition),
      requestsInFlight: (nodeId) => this.#requester.requestsInFlight(nodeId),
      maxRequestBytes: (nodeId) => this.#requester.maxRequestBytes(nodeId),
    };
  }

  get requestsInFlight(): number {
    return this.#requester.totalInFlight;
  }

  get lastError(): unknown {
    return this.#lastError;
  }

  /** `awaitedTopics` are those whose records wait for metadata. */
  health(awaitedTopics: Iterable<string>): ProducerHealth {
    const { accumulator, client } = this.#options;
    const waiting = new Set([...accumulator.activeTopics(), ...awaitedTopics]);
    const nowMs = client.runtime.clock.monotonicMs();
    const advice = this.#serialSends.advice(nowMs);
    return { ...this.#health.read(waiting, nowMs), ...(advice !== undefined && { advice }) };
  }

  /** Records wait for the metadata of a topic. The retry loop of the lookup logs the cause. */
  lookupFailed(topic: string, error: unknown): void {
    if (isRetriable(error)) {
      const nowMs = this.#options.client.runtime.clock.monotonicMs();
      this.#health.failed(topic, null, { error, nowMs });
    }
  }

  lookupSucceeded(topic: string): void {
    this.#health.forget(topic, null);
  }

  /**
   * Looks after the batches soon: after the code that runs now, so that what it sends travels
   * together.
   */
  wake(): void {
    if (!this.#isDrainPlanned) {
      this.#isDrainPlanned = true;
      contextsOf(this.#options.client.runtime).detached(this.#planDrain);
    }
  }

  /** A request carries the records of many callers, so it runs in the async context of none. */
  readonly #planDrain = (): void => {
    void resolved.then(this.#drain);
  };

  /** Sends nothing more. */
  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  readonly #drain = (): void => {
    this.#isDrainPlanned = false;
    if (this.#isStopped) {
      return;
    }
    const { accumulator, client } = this.#options;
    const nowMs = client.runtime.clock.monotonicMs();
    accumulator.isUrgent = this.#options.isUrgent();
    this.#leaderless.clear();
    this.#sendReady(nowMs);
    if (accumulator.needsIdentity) {
      this.#start(this.#obtainIdentity());
    }
    for (const topic of this.#leaderless) {
      this.#start(this.#refreshTopic(topic));
    }
    this.#armTimer(accumulator.nextWakeMs(nowMs), nowMs);
  };

  /**
   * Sends requests until nothing is ready, or a turn's bytes have left. The broker then works on
   * those while the next ones are compressed, and responses are read in between.
   */
  #sendReady(nowMs: number): void {
    const { accumulator, client } = this.#options;
    for (let sentBytes = 0; sentBytes < TURN_BYTES.limit;) {
      const requests = accumulator.drain(nowMs, this.#leaders);
      if (requests.length === 0) {
        return;
      }
      for (const { batches, nodeId, sizeBytes } of requests) {
        sentBytes += sizeBytes;
        this.#requester.send(nodeId, batches);
      }
    }
    client.runtime.clock.defer(() => this.wake());
  }

  #leaderOf(topic: string, partition: number): number | undefined {
    const leaderId =
      this.#options.client.metadata.cachedTopic(topic)?.partitions[partition]?.leaderId;
    if (leaderId === undefined || leaderId < 0) {
      this.#leaderless.add(topic);
      return undefined;
    }
    return leaderId;
  }

  #armTimer(dueAtMs: number, nowMs: number): void {
    const atMs = Math.min(dueAtMs, nowMs + TIMER_MS_MAX);
    if (atMs >= this.#timerAtMs || dueAtMs === Number.POSITIVE_INFINITY) {
      return;
    }
    this.#timer?.cancel();
    this.#timerAtMs = atMs;
    const { accumulator, client } = this.#options;
    const { clock } = client.runtime;
    const onTime = (): void => {
      this.#timerAtMs = Number.POSITIVE_INFINITY;
      this.#options.freezes.noteTimer(Math.max(atMs, nowMs), clock.monotonicMs());
      accumulator.expire(clock.monotonicMs(), this.#lastError, (sentMs, queue) =>
        this.#timeoutStartMs(sentMs, queue),
      );
      this.wake();
    };
    // The timer keeps the process alive between attempts, when no connection may be open.
    this.#timer = clock.setTimer(Math.max(0, atMs - nowMs), onTime, { keepsAlive: true });
  }

  /** The default delivery timeout starts again while the upload to the partition's leader advances. */
  #timeoutStartMs(sentMs: number, { keepsFailing, partition, topic }: PartitionQueue): number {
    const { config, freezes } = this.#options;
    if (!config.isIdleTimeout?.delivery) {
      return sentMs;
    }
    // To upload a refused batch again and again is no progress.
    const leaderId = keepsFailing ? undefined : this.#leaderOf(topic, partition);
    const progressAtMs = leaderId === undefined ? sentMs : this.#requester.progressAtMs(leaderId);
    return freezes.shift(Math.max(sentMs, progressAtMs));
  }

  #apply(outcomes: readonly BatchOutcome[]): void {
    const { accumulator, client } = this.#options;
    const nowMs = client.runtime.clock.monotonicMs();
    for (const outcome of outcomes) {
      if (outcome.acknowledgement !== undefined) {
        this.#serialSends.acknowledged(outcome.batch, nowMs);
        accumulator.acknowledged(outcome.batch, outcome.acknowledgement);
        this.#lastError = undefined;
        this.#health.delivered(outcome.batch.topic, outcome.batch.partition);
        continue;
      }
      const { batch, error } = outcome;
      const failure = {
        code: error.code,
        isRetriable: error.retriable,
        nowMs,
        retryDelayMs: (failures: number) => this.#backoff.delayMs(failures - 1),
      };
      const remedy = accumulator.attemptFailed(batch, failure, (definite) =>
        failed(batch, error, definite),
      );
      if (remedy === "fail" && !error.retriable) {
        this.#lastError = error;
        this.#health.forget(batch.topic, batch.partition);
      } else {
        this.#retrying(batch.topic, batch.partition, error);
      }
      if (error.refreshMetadata || metadataMayHelp.has(error.code)) {
        this.#start(this.#refreshTopic(batch.topic));
      }
    }
    if (!accumulator.isEmpty) {
      this.wake();
    }
  }

  /** Records a failed attempt for `health()`, for the log and for the delivery timeout. */
  #retrying(topic: string, partition: number | null, error: unknown): void {
    const { runtime } = this.#options.client;
    this.#lastError = error;
    const nowMs = runtime.clock.monotonicMs();
    const forMs = this.#health.failed(topic, partition, { error, nowMs });
    logRetry(runtime, { operation: "sending", topic, partition }, { error, forMs });
  }

  /** Fails the batches of partitions that are gone, and reports those that lack a leader. */
  #judgeWaiting({ name, partitions }: TopicMetadata): void {
    const { accumulator } = this.#options;
    accumulator.failBeyond(name, partitions.length, (batch) => {
      const message = `the topic was created again with partitions 0 to ${partitions.length - 1}; send the record again`;
      const error = new MillraceError("UNKNOWN_TOPIC_OR_PARTITION", message);
      this.#health.forget(name, batch.partition);
      return failed(batch, error, batch.takeBack());
    });
    const waiting = [...accumulator.batches()].filter(({ topic }) => topic === name);
    for (const partition of new Set(waiting.map((batch) => batch.partition))) {
      if (partitions[partition]?.leaderId === -1) {
        this.#retrying(name, partition, new MillraceError("LEADER_NOT_AVAILABLE"));
      }
    }
  }

  /**
   * Until the topic's metadata is there, or nothing of the topic waits any more. One at a time per
   * topic.
   */
  async #refreshTopic(topic: string): Promise<void> {
    if (this.#refreshing.has(topic)) {
      return;
    }
    this.#refreshing.add(topic);
    const { client, accumulator } = this.#options;
    for (let attempt = 0; this.#isWanted(topic); attempt++) {
      try {
        await client.metadata.refresh([topic]);
        const metadata = await client.metadata.topic(topic);
        this.#judgeWaiting(metadata);
        if (metadata.partitions.every((partition) => partition.leaderId >= 0)) {
          break;
        }
      } catch (error) {
        this.#retrying(topic, null, error);
        if (!isRetriable(error)) {
          accumulator.failAll((batch) => failed(batch, error, batch.takeBack()), topic);
          break;
        }
      }
      await client.runtime.clock.sleep(this.#backoff.delayMs(attempt));
      this.wake();
    }
    this.#refreshing.delete(topic);
    this.wake();
  }

  #isWanted(topic: string): boolean {
    return !this.#isStopped && this.#options.accumulator.activeTopics().has(topic);
  }

  async #obtainIdentity(): Promise<void> {
    if (this.#isObtainingIdentity) {
      return;
    }
    this.#isObtainingIdentity = true;
    const { client, accumulator } = this.#options;
    for (let attempt = 0; accumulator.needsIdentity && !this.#isStopped; attempt++) {
      try {
        const request = {
          transactionalId: null,
          producerId: -1,
          producerEpoch: -1,
          transactionTimeoutMs: 0,
          groupId: null,
        };
        const { body } = await client.request("any", "initProducerId", request);
        accumulator.identity = body;
      } catch (error) {
        this.#lastError = error;
        for (const topic of accumulator.activeTopics()) {
          this.#retrying(topic, null, error);
        }
        if (isRetriable(error)) {
          await client.runtime.clock.sleep(this.#backoff.delayMs(attempt));
        } else {
          accumulator.failAll((batch) => failed(batch, error, batch.takeBack()));
        }
      }
    }
    this.#isObtainingIdentity = false;
    this.wake();
  }

  /** Runs a task that handles its failures itself; what still escapes is a defect, and is told. */
  #start(task: Promise<void>): void {
    task.catch((error: unknown) => {
      this.#options.client.runtime.logger.error({ error }, "the producer's sender failed");
      this.#options.accumulator.failAll((batch) => failed(batch, error, batch.takeBack()));
    });
  }
}

/** The broker knows another topic than we do, or cannot be reached where we think it is. */
const metadataMayHelp: ReadonlySet<string> = new Set([
  "UNKNOWN_TOPIC_OR_PARTITION",
  "UNKNOWN_TOPIC_ID",
  "CONNECTION_FAILED",
  // The topic's limit has changed since we read it.
  "MESSAGE_TOO_LARGE",
]);

function isRetriable(error: unknown): boolean {
  return isMillraceError(error) && error.retriable;
}

function failed(batch: ProducerBatch, error: unknown, definite: boolean): MillraceError {
  const { topic, partition } = batch;
  const code = isMillraceError(error) ? error.code : "UNKNOWN_SERVER_ERROR";
  return deliveryError({
    code,
    message: reasonOf(error),
    cause: error,
    definite,
    topic,
    partition,
  });
}
