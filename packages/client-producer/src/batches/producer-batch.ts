// One batch of the producer: its encoded records, their waiters, and the state of its delivery.
// Pure: callers tell it what happened.

import {
  decodeRecords,
  type MillraceError,
  RecordBatchBuilder,
  type RecordInput,
  readBatchHeader,
} from "@millrace/protocol";
import type { BatchAcknowledgement, RecordMetadata } from "../producer-record.js";
import type { BatchBuffers } from "./batch-buffers.js";
import { withDuplicate } from "./duplicate-metadata.js";
import { SendTimes } from "./send-times.js";
import type { BatchSequence } from "./sequence.js";

/**
 * - `open`: takes records. `closed`: waits for its turn.
 * - `sent`: a request with it is out. `retry`: to be sent again as it is. `renumber`: waits for the
 *   next epoch.
 * - `done`: acknowledged or given up.
 */
export type BatchState = "open" | "closed" | "sent" | "retry" | "renumber" | "done";

/** Records of one call that stand side by side in a batch. */
export interface RecordRun {
  /** The first record's index in the batch. */
  readonly firstDelta: number;
  readonly count: number;
  /** The first record's index in the call's list. */
  readonly firstIndex: number;
  /**
   * The indexes of all records, when they are not consecutive in the call's list because others
   * went to other partitions.
   */
  readonly indexes: readonly number[] | undefined;
}

/** The waiter for a list of records that were sent with one call. */
export interface BulkReceiver {
  settle(records: RecordRun, batch: ProducerBatch): void;
  /** `count` records have failed, whatever becomes of their batch. */
  refuse(count: number, error: MillraceError): void;
}

interface SingleWaiter {
  /** Changes when records before it are taken out. */
  delta: number;
  readonly timestamp: number;
  readonly resolve: (metadata: RecordMetadata) => void;
  readonly reject: (error: MillraceError) => void;
}

/** A class for the same reason as `SettledRun`. */
class BulkRun implements RecordRun {
  readonly receiver: BulkReceiver;
  readonly firstIndex: number;
  firstDelta: number;
  count = 1;
  indexes: number[] | undefined;

  constructor(receiver: BulkReceiver, firstIndex: number, firstDelta: number) {
    this.receiver = receiver;
    this.firstIndex = firstIndex;
    this.firstDelta = firstDelta;
  }
}

export class ProducerBatch {
  readonly topic: string;
  readonly partition: number;
  /** Monotonic time at which its first record was sent: lingering counts from here. */
  readonly createdMs: number;
  /** The delivery timeout counts from here. */
  readonly sendTimes = new SendTimes();
  builder: RecordBatchBuilder;
  /**
   * The first records, which are still in the batch, but those who sent them have been told that
   * they are late.
   */
  lateCount = 0;
  /** Late and withdrawn records that were taken out. */
  droppedCount = 0;
  /** Whether a record has an id, which the broker must support. */
  hasRecordIds = false;
  state: BatchState = "open";
  sequence: BatchSequence | undefined;
  /** Order of leaving, within the partition. */
  ordinal = -1;
  /** The encoded batch, which is kept between attempts. */
  bytes: Uint8Array | undefined;
  /** The sequence that `bytes` carries. */
  builtFor: BatchSequence | undefined;
  attempts = 0;
  /** Where the last attempt went. */
  leaderId = -1;
  /** An attempt had no response, or one that leaves open whether the batch was appended. */
  hasUncertainAttempt = false;
  /** Takes the last attempt back while it waits for a connection; false: it has left. */
  recall: (() => boolean) | undefined;
  /**
   * When the last attempt left, a batch before this one was undecided: the broker may have met a
   * gap.
   */
  leftBehindUnresolved = false;
  /** Those who wait have been told; the delivery itself may still be open. */
  isSettled = false;
  acknowledgement: BatchAcknowledgement | undefined;
  error: MillraceError | undefined;
  /** The buffer space that this batch has reserved. */
  reservedBytes = 0;
  /** Encoded size of the record appended last. */
  lastRecordBytes = 0;
  /** Called when the batch itself is acknowledged or given up; not when it is split. */
  report: ((batch: ProducerBatch) => void) | undefined;
  /** The offset deltas of records whose senders gave up. Few batches have any. */
  #withdrawn: Set<number> | undefined;
  readonly #pool: BatchBuffers | undefined;
  #compressedBuffer: Uint8Array | undefined;
  #singles: SingleWaiter[] = [];
  readonly #runs: BulkRun[] = [];
  readonly #listeners: (() => void)[] = [];

  constructor(
    { partition, topic }: { readonly topic: string; readonly partition: number },
    createdMs: number,
    buffer: Uint8Array,
    pool?: BatchBuffers,
  ) {
    this.topic = topic;
    this.partition = partition;
    this.createdMs = createdMs;
    this.#pool = pool;
    this.builder = new RecordBatchBuilder({ buffer, pool });
  }

  get recordCount(): number {
    return this.builder.recordCount;
  }

  /** Before compression, until the batch is built. */
  get sizeBytes(): number {
    return this.bytes?.length ?? this.builder.sizeBytes;
  }

  append(record: RecordInput, sentMs = this.createdMs): void {
    const before = this.builder.sizeBytes;
    this.sendTimes.add(this.builder.append(record), sentMs);
    this.lastRecordBytes = this.builder.sizeBytes - before;
    this.reservedBytes += this.lastRecordBytes;
  }

  /** Returns the memory for the compressed batch, from the pool if the batch has one. */
  allocateCompressed(sizeBytes: number): Uint8Array {
    this.#compressedBuffer = this.#pool?.take(sizeBytes) ?? new Uint8Array(sizeBytes);
    return this.#compressedBuffer.subarray(0, sizeBytes);
  }

  /**
   * Gives the memory of an acknowledged batch to `pool`. It does nothing when another attempt's
   * bytes may still be in a socket, or when no response confirmed that they left.
   */
  releaseBuffers(pool: Pick<BatchBuffers, "give">): void {
    const hasLeft = (this.acknowledgement?.replicas ?? 0) > 0 && this.attempts === 1;
    if (!hasLeft) {
      return;
    }
    this.bytes = undefined;
    pool.give(this.builder.takeBuffer());
    if (this.#compressedBuffer !== undefined) {
      pool.give(this.#compressedBuffer);
      this.#compressedBuffer = undefined;
    }
  }

  addSingle(waiter: SingleWaiter): void {
    this.#singles.push(waiter);
  }

  /**
   * Neighbouring records of one receiver are kept as one run, whatever lies between them in its
   * list.
   */
  addBulk(receiver: BulkReceiver, index: number, delta: number): void {
    const last = this.#runs.at(-1);
    if (
      last !== undefined &&
      last.receiver === receiver &&
      last.firstDelta + last.count === delta
    ) {
      const { firstIndex, count } = last;
      if (last.indexes === undefined && firstIndex + count !== index) {
        last.indexes = [];
        for (let at = 0; at < count; at++) {
          last.indexes.push(firstIndex + at);
        }
      }
      last.indexes?.push(index);
      last.count++;
      return;
    }
    this.#runs.push(new BulkRun(receiver, index, delta));
  }

  /**
   * Two batches with the records of this one, which the topic has refused, and with those who
   * wait for them; undefined when it cannot be split. This batch is over: it settles when both
   * have.
   */
  split(): readonly [ProducerBatch, ProducerBatch] | undefined {
    const { bytes, recordCount } = this;
    if (bytes === undefined || recordCount < 2 || this.isSettled) {
      return undefined;
    }
    const middle = recordCount >> 1;
    const first = new ProducerBatch(this, this.createdMs, new Uint8Array(0));
    const second = new ProducerBatch(this, this.createdMs, new Uint8Array(0));
    let index = 0;
    for (const record of recordsOf(bytes, this.builder)) {
      const half = index < middle ? first : second;
      half.append(record, this.sendTimes.of(index++));
    }
    first.hasRecordIds = this.hasRecordIds;
    second.hasRecordIds = this.hasRecordIds;
    first.lateCount = Math.min(this.lateCount, middle);
    first.droppedCount = this.droppedCount;
    second.lateCount = this.lateCount - first.lateCount;
    // The buffer counts what it counted before, however the halves are encoded.
    first.reservedBytes = this.reservedBytes >> 1;
    second.reservedBytes = this.reservedBytes - first.reservedBytes;
    this.#moveWaiters(first, second, middle);
    this.state = "done";
    return [first, second];
  }

  /** Fails the records whose time is late; the batch goes on for the others, and takes no more. */
  failLate(isLate: (sentMs: number) => boolean, error: MillraceError): void {
    const lateBefore = this.lateCount;
    this.lateCount = Math.max(lateBefore, this.sendTimes.passLate(isLate));
    for (let delta = lateBefore; delta < this.lateCount && this.#withdrawnCount > 0; delta++) {
      this.#withdrawn?.delete(delta);
    }
    if (this.state === "open") {
      this.state = "closed";
    }
    const firstOnTime = this.#singles.findIndex(({ delta }) => delta >= this.lateCount);
    const lateSingles = firstOnTime < 0 ? this.#singles.length : firstOnTime;
    for (const { reject } of this.#singles.splice(0, lateSingles)) {
      reject(error);
    }
    for (const run of this.#runs.splice(0)) {
      const late = Math.max(0, Math.min(run.count, this.lateCount - run.firstDelta));
      if (late < run.count) {
        this.#runs.push(late === 0 ? run : partOf(run, late, run.count));
      }
      if (late > 0) {
        run.receiver.refuse(late, error);
      }
    }
  }

  /**
   * Returns whether the batch is not stored, and will not be by the current attempt. An attempt
   * that waits for a connection is cancelled, and fails soon.
   */
  takeBack(): boolean {
    return !this.hasUncertainAttempt && (this.state !== "sent" || this.recall?.() === true);
  }

  /** The sender of the record at `delta` gave up. Not for records of a list. */
  withdraw(delta: number): void {
    if (delta >= this.lateCount) {
      this.#withdrawn ??= new Set();
      this.#withdrawn.add(delta);
    }
  }

  get #withdrawnCount(): number {
    return this.#withdrawn?.size ?? 0;
  }

  /** All of its records are late or withdrawn. */
  get isUnwanted(): boolean {
    return this.lateCount + this.#withdrawnCount === this.recordCount;
  }

  /**
   * Takes late and withdrawn records out of a batch that never left: they were reported as not
   * stored.
   */
  dropUnwanted(): void {
    const { attempts, builder, lateCount } = this;
    if (attempts > 0 || lateCount + this.#withdrawnCount === 0 || this.isUnwanted) {
      return;
    }
    const isUnwanted = (delta: number): boolean =>
      delta < lateCount || this.#withdrawn?.has(delta) === true;
    const newDeltas: number[] = [];
    let count = 0;
    for (let delta = 0; delta < builder.recordCount; delta++) {
      newDeltas.push(count);
      count += isUnwanted(delta) ? 0 : 1;
    }
    this.builder = new RecordBatchBuilder({ initialBytes: builder.sizeBytes });
    // Only the header of these bytes is read, so that they need no CRC.
    const bytes = builder.build({ compute: { crc32c: () => 0 } });
    let index = 0;
    for (const record of recordsOf(bytes, builder)) {
      if (!isUnwanted(index++)) {
        this.builder.append(record);
      }
    }
    const newDeltaOf = (delta: number): number => newDeltas[delta] ?? count;
    this.sendTimes.move(newDeltaOf);
    this.#singles = this.#singles.filter(({ delta }) => !isUnwanted(delta));
    for (const waiter of this.#singles) {
      waiter.delta = newDeltaOf(waiter.delta);
    }
    for (const run of this.#runs) {
      run.firstDelta = newDeltaOf(run.firstDelta);
    }
    this.droppedCount += builder.recordCount - count;
    this.lateCount = 0;
    this.#withdrawn = undefined;
  }

  #moveWaiters(first: ProducerBatch, second: ProducerBatch, middle: number): void {
    for (const waiter of this.#singles.splice(0)) {
      if (waiter.delta < middle) {
        first.#singles.push(waiter);
      } else {
        waiter.delta -= middle;
        second.#singles.push(waiter);
      }
    }
    for (const run of this.#runs.splice(0)) {
      const before = Math.max(0, Math.min(run.count, middle - run.firstDelta));
      if (before > 0) {
        first.#runs.push(partOf(run, 0, before));
      }
      if (before < run.count) {
        const rest = partOf(run, before, run.count);
        second.#runs.push({ ...rest, firstDelta: rest.firstDelta - middle });
      }
    }
    let open = 2;
    const halfSettled = (): void => {
      if (--open === 0) {
        this.isSettled = true;
        this.#tellTheRest();
      }
    };
    first.onSettled(halfSettled);
    second.onSettled(halfSettled);
  }

  /** Calls `listener` once those who wait have been told, also of what it was split into. */
  onSettled(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** Tells everybody; the second call does nothing. */
  acknowledge(acknowledgement: BatchAcknowledgement): void {
    if (this.isSettled) {
      return;
    }
    this.isSettled = true;
    this.acknowledgement = acknowledgement;
    const { baseOffset, logAppendTime, replicas, fsynced } = acknowledgement;
    const { topic, partition } = this;
    for (const { delta, timestamp, resolve } of this.#singles) {
      const metadata = {
        topic,
        partition,
        offset: baseOffset < 0 ? -1 : baseOffset + delta,
        timestamp: logAppendTime < 0 ? timestamp : logAppendTime,
        replicas,
        fsynced,
      };
      resolve(withDuplicate(metadata, acknowledgement, delta));
    }
    this.report?.(this);
    this.#tellTheRest();
  }

  /** Tells everybody; the second call does nothing. */
  fail(error: MillraceError): void {
    if (this.isSettled) {
      return;
    }
    this.isSettled = true;
    this.error = error;
    for (const { reject } of this.#singles) {
      reject(error);
    }
    this.report?.(this);
    this.#tellTheRest();
  }

  #tellTheRest(): void {
    for (const run of this.#runs) {
      run.receiver.settle(run, this);
    }
    for (const listener of this.#listeners) {
      listener();
    }
    // An array in the old generation would keep its elements alive after the batch has gone.
    empty(this.#singles);
    empty(this.#runs);
    empty(this.#listeners);
  }
}

/** Setting the length would be a call into V8's runtime, even for an empty array. */
function empty(list: unknown[]): void {
  while (list.length > 0) {
    list.pop();
  }
}

/** Decodes the records of a built batch, so that they can be encoded again. */
export function* recordsOf(
  bytes: Uint8Array,
  { recordBytes }: RecordBatchBuilder,
): Iterable<RecordInput> {
  for (const record of decodeRecords(readBatchHeader(bytes), recordBytes)) {
    const { key, value, headers, timestamp } = record;
    yield { key, value, headers, timestamp };
  }
}

function partOf(run: BulkRun, from: number, to: number): BulkRun {
  const { receiver, firstDelta, firstIndex, indexes } = run;
  return {
    receiver,
    firstDelta: firstDelta + from,
    count: to - from,
    firstIndex: indexes?.[from] ?? firstIndex + from,
    indexes: indexes?.slice(from, to),
  };
}
