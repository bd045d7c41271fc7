// All partitions' queues: takes records, decides which batches go into the next request to each
// leader, and when to ask again. Pure: time, leaders and failures are told to it.

import {
  MAX_MESSAGE_BYTES_DEFAULT,
  type MillraceError,
  type RecordInput,
} from "@millrace/protocol";
import { YoungMap, YoungSet } from "@millrace/runtime";
import type { BatchAcknowledgement } from "../producer-record.js";
import type { BatchBuffers } from "./batch-buffers.js";
import { expiryError } from "./batch-expiry.js";
import { type AppendLimits, type AttemptFailure, PartitionQueue } from "./partition-queue.js";
import type { ProducerBatch } from "./producer-batch.js";
import type { BatchRemedy, ProducerIdentity } from "./sequence.js";

export interface AccumulatorOptions {
  readonly batchBytes: number;
  readonly lingerMs: number;
  readonly maxInFlight: number;
  readonly deliveryTimeoutMs: number;
  readonly isIdempotent: boolean;
  readonly buffers: BatchBuffers;
  /** The first record is in it. */
  onOpened(batch: ProducerBatch): void;
  /**
   * Called when the batch takes no more records, because it is full or in flight. A full batch is
   * reported twice.
   */
  onClosed(batch: ProducerBatch): void;
  /** The batch has left the accumulator: its memory is free. */
  onDone(batch: ProducerBatch): void;
}

/** The cluster information that the accumulator needs while it drains. */
export interface Leaders {
  /** undefined: none, or not known. */
  leaderOf(topic: string, partition: number): number | undefined;
  /** Requests out to the node. */
  requestsInFlight(nodeId: number): number;
  /** Bytes of batches that fit into one request to the node. */
  maxRequestBytes(nodeId: number): number;
}

/** The values that the records of one call share on their way into the batches of a topic. */
export interface Destination extends AppendLimits {
  readonly topic: string;
  readonly queues: (PartitionQueue | undefined)[];
}

/** The next request to one node. */
export interface NodeRequest {
  readonly nodeId: number;
  readonly batches: readonly ProducerBatch[];
  /** The size of the batches before compression. */
  readonly sizeBytes: number;
}

interface OpenRequest extends NodeRequest {
  readonly requestsOut: number;
  /**
   * No batch lingers, because the node is idle, or one batch has lingered long enough. A request
   * costs the brokers a group commit, whatever it holds.
   */
  takesAll: boolean;
  readonly batches: ProducerBatch[];
  sizeBytes: number;
  /** Known from the second batch on. */
  maxBytes: number | undefined;
  /** A batch did not fit. It begins the next request. */
  isFull: boolean;
}

const nothing: readonly NodeRequest[] = [];

export class Accumulator {
  /** Given to partitions that have none (or have used theirs up). */
  identity: ProducerIdentity | undefined;
  /** True while batches must not linger: a flush is waiting, or the buffer is full. */
  isUrgent = false;
  readonly #options: AccumulatorOptions;
  readonly #queues = new YoungMap<string, (PartitionQueue | undefined)[]>();
  /** Queues that hold batches. */
  readonly #active = new YoungSet<PartitionQueue>();
  /** Queues with a batch that waits for its turn, in the order of service. */
  readonly #unsent = new YoungSet<PartitionQueue>();
  /** No batch's time is over before: thousands of them are not looked at each time. */
  #nothingExpiresBeforeMs = Number.POSITIVE_INFINITY;

  constructor(options: AccumulatorOptions) {
    this.#options = options;
  }

  get isEmpty(): boolean {
    return this.#active.size === 0;
  }

  /** Some partition cannot go on before a (new) producer id is there. */
  get needsIdentity(): boolean {
    return this.#options.isIdempotent && this.identity === undefined && !this.isEmpty;
  }

  *batches(): Iterable<ProducerBatch> {
    for (const queue of this.#active) {
      yield* queue.batches();
    }
  }

  /** Counts a partition's buffer space up to `enough`. A negative partition means the whole topic. */
  heldBytes(topic: string, partition: number, enough: number): number {
    const queues = this.#queues.get(topic) ?? [];
    let bytes = 0;
    for (const queue of partition < 0 ? queues : [queues[partition]]) {
      for (const batch of queue?.batches() ?? []) {
        bytes += batch.reservedBytes;
        if (bytes >= enough) {
          return bytes;
        }
      }
    }
    return bytes;
  }

  /** @param maxMessageBytes the topic's `max.message.bytes`; 0 when unknown */
  destination(topic: string, maxMessageBytes: number, nowMs: number): Destination {
    const { buffers, onClosed } = this.#options;
    const limit = maxMessageBytes || MAX_MESSAGE_BYTES_DEFAULT;
    const batchBytes = Math.min(this.#options.batchBytes, limit);
    return { topic, queues: this.#queuesOf(topic), nowMs, batchBytes, buffers, onClosed };
  }

  /**
   * Encodes the record into its partition's batch, as that batch's last record so far.
   * @throws MillraceError `INVALID_ARGUMENT` as the batch builder; nothing is kept then.
   */
  append(
    destination: Destination,
    partition: number,
    record: RecordInput,
    estimatedBytes: number,
  ): ProducerBatch {
    const queue = destination.queues[partition] ?? this.#queue(destination.topic, partition);
    try {
      const batch = queue.append(record, estimatedBytes, destination);
      if (batch.recordCount === 1) {
        this.#active.add(queue);
        this.#unsent.add(queue);
        this.#options.onOpened(batch);
        const expiryMs = batch.createdMs + this.#options.deliveryTimeoutMs;
        this.#nothingExpiresBeforeMs = Math.min(this.#nothingExpiresBeforeMs, expiryMs);
      }
      return batch;
    } catch (error) {
      queue.dropIfEmpty();
      throw error;
    }
  }

  /**
   * The next request to each node that may get one; each partition at most once in it. Call again
   * until empty.
   */
  drain(nowMs: number, leaders: Leaders): readonly NodeRequest[] {
    if (this.#unsent.size === 0) {
      return nothing;
    }
    const requests: OpenRequest[] = [];
    const served: PartitionQueue[] = [];
    for (const queue of this.#unsent) {
      const nodeId = leaders.leaderOf(queue.topic, queue.partition);
      if (nodeId === undefined) {
        continue;
      }
      const request = requestTo(nodeId, requests, leaders);
      const { batches, requestsOut } = request;
      if (request.isFull || requestsOut >= this.#options.maxInFlight) {
        continue;
      }
      if (!hasRoom(request, queue, leaders)) {
        request.isFull = true;
        continue;
      }
      const batch = this.#take(queue, nodeId, { nowMs, takesAll: request.takesAll });
      if (batch !== undefined) {
        request.takesAll ||= nowMs >= batch.createdMs + this.#options.lingerMs;
        batches.push(batch);
        request.sizeBytes += batch.sizeBytes;
        served.push(queue);
      }
    }
    for (const queue of served) {
      // A queue with further batches goes to the end of the line.
      this.#unsent.delete(queue);
      this.#track(queue);
    }
    return requests.filter(hasBatches);
  }

  /** Updates the sets of queues after a batch has left, failed or ended. */
  #track(queue: PartitionQueue): void {
    if (queue.hasUnsent) {
      this.#unsent.add(queue);
    } else {
      this.#unsent.delete(queue);
    }
    if (queue.isEmpty) {
      this.#active.delete(queue);
    }
  }

  acknowledged(batch: ProducerBatch, acknowledgement: BatchAcknowledgement): void {
    const queue = this.#queue(batch.topic, batch.partition);
    queue.acknowledged(batch);
    this.#done(queue, batch);
    batch.acknowledge(acknowledgement);
  }

  /** `error` is what the batch fails with if this was its last attempt. */
  attemptFailed(
    batch: ProducerBatch,
    failure: AttemptFailure,
    error: (definite: boolean) => MillraceError,
  ): BatchRemedy {
    const queue = this.#queue(batch.topic, batch.partition);
    const remedy = queue.attemptFailed(batch, failure);
    this.#track(queue);
    if (remedy === "fail") {
      this.#done(queue, batch);
      batch.fail(error(!batch.hasUncertainAttempt));
    } else if (remedy !== "split" && batch.isUnwanted && !batch.hasUncertainAttempt) {
      this.#giveUp(queue, batch, error(true));
      return "fail";
    }
    return remedy;
  }

  /**
   * Reports records whose delivery timeout is over; `cause` returns why they got no further.
   * @param startOf returns the time from which a record's timeout counts
   */
  expire(
    nowMs: number,
    cause: unknown,
    startOf = (sentMs: number, _queue: PartitionQueue): number => sentMs,
  ): void {
    if (nowMs < this.#nothingExpiresBeforeMs) {
      return;
    }
    const { deliveryTimeoutMs } = this.#options;
    let earliestMs = Number.POSITIVE_INFINITY;
    for (const queue of [...this.#active]) {
      const endOf = (sentMs: number): number => startOf(sentMs, queue) + deliveryTimeoutMs;
      const isLate = (sentMs: number): boolean => nowMs >= endOf(sentMs);
      for (const batch of [...queue.batches()]) {
        if (batch.isSettled) {
          continue;
        }
        const goesOn = !isLate(batch.sendTimes.latestMs);
        if (goesOn && isLate(batch.sendTimes.oldestMs)) {
          batch.failLate(isLate, expiryError(batch, { deliveryTimeoutMs, cause, goesOn }));
        }
        if (!goesOn || batch.isUnwanted) {
          const error = expiryError(batch, { deliveryTimeoutMs, cause, goesOn: false });
          this.#giveUp(queue, batch, error);
          continue;
        }
        earliestMs = Math.min(earliestMs, endOf(batch.sendTimes.oldestMs));
      }
    }
    this.#nothingExpiresBeforeMs = earliestMs;
  }

  /**
   * Takes a record out of its batch. Returns whether it is certain that the record will not be
   * stored: its batch has not left, or no attempt reached a broker and the senders of all its other
   * records gave up, too. When they all did while a request is out, and that attempt surely stored
   * nothing, the batch is not sent again. `error` is what a batch that is given up fails with.
   */
  withdraw(batch: ProducerBatch, delta: number, error: () => MillraceError): boolean {
    if (batch.isSettled || batch.state === "done" || batch.hasUncertainAttempt) {
      return false;
    }
    batch.withdraw(delta);
    if (batch.state === "sent") {
      return batch.isUnwanted && batch.takeBack();
    }
    if (batch.isUnwanted) {
      this.#giveUp(this.#queue(batch.topic, batch.partition), batch, error());
      return true;
    }
    return batch.attempts === 0;
  }

  /**
   * Gives up all batches of a topic, or all there are. Batches whose request is out are reported,
   * too.
   */
  failAll(error: (batch: ProducerBatch) => MillraceError, topic?: string): void {
    for (const queue of [...this.#active]) {
      if (topic === undefined || queue.topic === topic) {
        for (const batch of [...queue.batches()]) {
          this.#giveUp(queue, batch, error(batch));
        }
      }
    }
  }

  /** Gives up the batches of partitions that the topic has lost by being created again. */
  failBeyond(
    topic: string,
    partitionCount: number,
    error: (batch: ProducerBatch) => MillraceError,
  ): void {
    for (const batch of [...this.batches()]) {
      if (batch.topic === topic && batch.partition >= partitionCount) {
        this.#giveUp(this.#queue(topic, batch.partition), batch, error(batch));
      }
    }
  }

  /** When to drain or expire again, if nothing else happens. */
  nextWakeMs(nowMs: number): number {
    const { lingerMs } = this.#options;
    let earliestMs = this.isEmpty ? Number.POSITIVE_INFINITY : this.#nothingExpiresBeforeMs;
    for (const queue of this.#unsent) {
      earliestMs = Math.min(earliestMs, queue.nextWakeMs(nowMs, lingerMs));
    }
    return earliestMs;
  }

  /** Topics with batches. */
  activeTopics(): Set<string> {
    const topics = new Set<string>();
    for (const queue of this.#active) {
      topics.add(queue.topic);
    }
    return topics;
  }

  #take(
    queue: PartitionQueue,
    leaderId: number,
    { nowMs, takesAll }: { readonly nowMs: number; readonly takesAll: boolean },
  ): ProducerBatch | undefined {
    const { lingerMs, maxInFlight, isIdempotent } = this.#options;
    if (isIdempotent && queue.sequence.identity === undefined) {
      if (this.identity === undefined) {
        return undefined;
      }
      if (!queue.sequence.adopt(this.identity)) {
        this.identity = undefined;
        return undefined;
      }
    }
    const batch = queue.take({
      leaderId,
      nowMs,
      lingerMs,
      maxInFlight,
      isIdempotent,
      isUrgent: takesAll || this.isUrgent,
    });
    if (batch !== undefined && batch.attempts === 1) {
      this.#options.onClosed(batch);
    }
    return batch;
  }

  #giveUp(queue: PartitionQueue, batch: ProducerBatch, error: MillraceError): void {
    if (queue.expire(batch)) {
      this.#done(queue, batch);
    }
    batch.fail(error);
  }

  #done(queue: PartitionQueue, batch: ProducerBatch): void {
    this.#track(queue);
    this.#options.onDone(batch);
  }

  #queuesOf(topic: string): Destination["queues"] {
    let queues = this.#queues.get(topic);
    if (queues === undefined) {
      queues = [];
      this.#queues.set(topic, queues);
    }
    return queues;
  }

  #queue(topic: string, partition: number): PartitionQueue {
    const queues = this.#queuesOf(topic);
    let queue = queues[partition];
    if (queue === undefined) {
      queue = new PartitionQueue(topic, partition, this.#options.isIdempotent);
      queue.onSplit = (halves) => halves.forEach(this.#options.onOpened);
      queues[partition] = queue;
    }
    return queue;
  }
}

const hasBatches = ({ batches }: NodeRequest): boolean => batches.length > 0;

/** Returns the node's request, which it adds to the list if that has none. */
function requestTo(nodeId: number, requests: OpenRequest[], leaders: Leaders): OpenRequest {
  const known = requests.find((request) => request.nodeId === nodeId);
  if (known !== undefined) {
    return known;
  }
  const requestsOut = leaders.requestsInFlight(nodeId);
  const request = {
    nodeId,
    requestsOut,
    takesAll: requestsOut === 0,
    batches: [],
    sizeBytes: 0,
    maxBytes: undefined,
    isFull: false,
  };
  requests.push(request);
  return request;
}

/** The first batch always goes. */
function hasRoom(request: OpenRequest, queue: PartitionQueue, leaders: Leaders): boolean {
  if (request.batches.length === 0) {
    return true;
  }
  request.maxBytes ??= leaders.maxRequestBytes(request.nodeId);
  return request.sizeBytes + queue.nextBytes <= request.maxBytes;
}
