// One partition of `__millrace_scheduled`, as its leader reads and writes it. The topic is
// compacted, and has four kinds of records:
// - an envelope, which a producer or the leader wrote;
// - its tombstone, once the record is delivered or cancelled, with the envelope's offset as a
//   header;
// - the last delivery to each target partition, which is written before it is sent;
// - the pages of the last checkpoint.

import { textBytes } from "@millrace/client-core";
import {
  array,
  batchHeaders,
  checkedItem,
  type DecodedRecord,
  decodeEnvelope,
  dueTimeOf,
  ENVELOPE_KEY_BYTES,
  type EnvelopeLabel,
  encodeCbor,
  encodeRecordValue,
  type Infer,
  integer,
  MillraceError,
  map,
  type Offset,
  openRecordValue,
  RECORD_BATCH_HEADER_BYTES,
  RecordBatchBuilder,
  RecordWalker,
  readBatch,
  readJobToken,
  readRecordHeaders,
  readRecordId,
  tuple,
  uuid,
} from "@millrace/protocol";
import {
  Budget,
  type Compute,
  createTextDecoder,
  retry,
  type ServerRuntime,
  stallReport,
  timeSlices,
} from "@millrace/runtime";
import { DECOMPRESSED_BYTES_MAX } from "../../../partitions/appending/compressed-contents.js";
import { BatchCursor, covers, type OpenBatch } from "../../../partitions/batch-cursor.js";
import { COMMITTED, type Partition } from "../../../partitions/partition.js";
import { InternalProducer } from "../../../partitions/producers/internal-producer.js";
import type { PartitionName } from "../../../util/partition-map.js";
import type { EntryHead, NewRecord } from "../waiting/entry.js";
import { type CheckpointPage, checkpointKind, pageIn, storedForm } from "./checkpoint.js";
import type { LiveRecords } from "./live-records.js";

/** A batch for a target. Repeating it under the same producer id and sequence stores it once. */
const deliveryKind = {
  type: 1,
  version: 0,
  body: map({ producerId: integer(0), baseSequence: integer(0), offsets: array(integer(0)) }),
};
export type Delivery = Infer<typeof deliveryKind.body>;

/** Longer than an envelope's key. */
const deliveryKey = tuple({ topicId: uuid, partition: integer(0) });
/** Shorter than an envelope's key. */
const CHECKPOINT_KEY = "checkpoint";

export interface ScheduledEnvelope {
  readonly offset: Offset;
  /** A view of the batch. */
  readonly key: Uint8Array;
  readonly appendedAtMs: number;
  readonly dueAtMs: number;
  readonly sizeBytes: number;
  readonly label: EnvelopeLabel | undefined;
  /** A view of the header `__job.token`. */
  readonly jobToken: Uint8Array | undefined;
  /** It is a unique schedule, or a run of one. */
  readonly isUnique: boolean;
}

export const TOMBSTONE_RETENTION_MS = 86_400_000;

export type RecordPlace = Pick<DecodedRecord, "offset" | "timestamp">;

export interface DelayListener {
  scheduled?(target: PartitionName, record: ScheduledEnvelope): void;
  finished?(offset: Offset, tombstoneOffset: Offset): void;
  /** The call has cancelled or rescheduled an envelope. */
  changedBy?(callId: string, tombstone: RecordPlace): void;
  delivering?(target: PartitionName, delivery: Delivery, offset: Offset): void;
  /** The target was deleted, and its last delivery has ended. */
  forgotten?(target: PartitionName): void;
  checkpointed?(page: CheckpointPage): void;
}

const OFFSET_HEADER = "offset";
const CALL_HEADER = "call";
const DROPPED_HEADER = "dropped";
const WRITE_BYTES = new Budget("delay.write.bytes", 512 * 1024);
export const LOOKUP_BYTES = new Budget("delay.lookup.bytes", 16 * 1024);
const SLICE_MS = 5;

const decoder = createTextDecoder();

const bytesOf = (records: readonly NewRecord[]): number =>
  records.reduce(
    (sum, record) => sum + RecordBatchBuilder.estimateBytes({ timestamp: 0, ...record }),
    0,
  );

function* batchesOf(groups: readonly (readonly NewRecord[])[]): Generator<NewRecord[]> {
  let batch: NewRecord[] = [];
  let batchBytes = 0;
  for (const group of groups) {
    const bytes = bytesOf(group);
    if (batchBytes + bytes > WRITE_BYTES.limit) {
      yield batch;
      [batch, batchBytes] = [[], 0];
    }
    batch.push(...group);
    batchBytes += bytes;
  }
  yield batch;
}

export class DelayLog {
  readonly partition: Partition;
  readonly #runtime: ServerRuntime;
  readonly #leaderEpoch: number;
  #isClosed = false;
  /** Requests about many records mostly name neighbours. */
  #lastRead: OpenBatch | undefined;

  constructor(partition: Partition, runtime: ServerRuntime) {
    this.partition = partition;
    this.#runtime = runtime;
    this.#leaderEpoch = partition.leaderEpoch;
  }

  /** False once the leadership under which it was opened has ended. */
  get isLed(): boolean {
    const { isLeading, isRemoved, leaderEpoch } = this.partition;
    return !this.#isClosed && isLeading && !isRemoved && leaderEpoch === this.#leaderEpoch;
  }

  /** Repeats work until it succeeds, and tells health meanwhile. Resolves to undefined if the leadership ends first. */
  retryWhileLed<T>(operation: string, attempt: () => Promise<T>): Promise<T | undefined> {
    const { clock, stalls } = this.#runtime;
    const report = stallReport(stalls, { operation, subject: String(this.partition.partition) });
    return retry({ clock, report, isOver: () => !this.isLed }, attempt);
  }

  close(): void {
    this.#isClosed = true;
  }

  /**
   * Reads envelopes, and passes each to `use`. One is missing only if compaction has replaced it by
   * a copy that its producer sent twice.
   */
  async read<T>(
    offsets: readonly Offset[],
    use: (envelope: DecodedRecord) => T,
  ): Promise<Map<Offset, T>> {
    const readBytes = offsets.length === 1 ? "one batch" : LOOKUP_BYTES.limit;
    const cursor = new BatchCursor(this.partition, this.#runtime.compute, readBytes);
    const found = new Map<Offset, T>();
    const nextSlice = timeSlices(this.#runtime.clock, SLICE_MS);
    for (const offset of offsets.toSorted((a, b) => a - b)) {
      let batch = this.#lastRead;
      if (batch === undefined || !covers(batch, offset)) {
        await nextSlice();
        batch = await cursor.get(offset, COMMITTED);
        this.#lastRead = batch;
      }
      const record = batch.record(offset);
      if (record !== undefined) {
        found.set(offset, use(record));
      }
    }
    return found;
  }

  /** Stores a target's next delivery; null forgets the target. */
  announce({ partition, topicId }: PartitionName, delivery: Delivery | null): Promise<void> {
    const key = encodeCbor({ topicId, partition }, deliveryKey);
    return this.write([{ key, value: delivery && encodeRecordValue(deliveryKind, delivery) }]);
  }

  checkpoint(page: CheckpointPage): Promise<void> {
    const key = page.number === 0 ? CHECKPOINT_KEY : `page ${page.number}`;
    return this.write([{ key, value: encodeRecordValue(checkpointKind, storedForm(page)) }]);
  }

  /** Whether `write` takes these records. */
  fits(records: readonly NewRecord[]): boolean {
    return (
      RECORD_BATCH_HEADER_BYTES + bytesOf(records) <= this.partition.log.config.maxMessageBytes
    );
  }

  /** Stores any number of records, in as many batches as they need. A crash keeps a prefix of them. */
  async writeAll(records: readonly NewRecord[]): Promise<void> {
    for (const batch of batchesOf(records.map((record) => [record]))) {
      await this.write(batch);
    }
  }

  /**
   * As `writeAll`. The records of one group share a batch, so a crash keeps all of them or none. All
   * writes begin in this turn, while the caller's checks still hold.
   */
  async writeGroups(groups: readonly (readonly NewRecord[])[]): Promise<void> {
    await Promise.all(Array.from(batchesOf(groups), (batch) => this.write(batch)));
  }

  /**
   * Stores all of the records or none, and resolves when they are replicated. A write that the log
   * has refused or rolled back is repeated.
   * @throws MillraceError `NOT_LEADER_OR_FOLLOWER`
   */
  async write(records: readonly NewRecord[]): Promise<void> {
    const { clock, compute } = this.#runtime;
    if (records.length === 0) {
      return;
    }
    const isWritten = await this.retryWhileLed("writing the delay log", async () => {
      const builder = new RecordBatchBuilder({
        initialBytes: RECORD_BATCH_HEADER_BYTES + bytesOf(records),
      });
      const timestamp = clock.nowMs();
      for (const record of records) {
        builder.append({ timestamp, ...record });
      }
      await InternalProducer.write(this.partition, builder.build({ compute }));
      return true;
    });
    if (isWritten === undefined) {
      throw new MillraceError("NOT_LEADER_OR_FOLLOWER");
    }
  }
}

/** Returns the record that finishes an envelope. */
export const tombstone = (offset: Offset, key: Uint8Array): NewRecord => ({
  key,
  value: null,
  headers: [{ key: OFFSET_HEADER, value: String(offset) }],
});

export const tombstoneOf = ({ envelopeKey, offset }: EntryHead): NewRecord =>
  tombstone(offset, envelopeKey);

/** The offset stays the first header, which is the only one that earlier releases read. */
export function tombstoneWith(
  entry: EntryHead,
  key: string,
  value: Uint8Array | string,
): NewRecord {
  const { headers = [], ...record } = tombstoneOf(entry);
  return { ...record, headers: [...headers, { key, value }] };
}

/** @param callId empty if the caller has given none */
export const tombstoneOfCall = (entry: EntryHead, callId: string): NewRecord =>
  callId === "" ? tombstoneOf(entry) : tombstoneWith(entry, CALL_HEADER, callId);

/** Returns the tombstone of an entry whose topic was deleted. */
export const tombstoneOfDropped = (entry: EntryHead): NewRecord =>
  tombstoneWith(entry, DROPPED_HEADER, "");

export const isTombstoneOfDropped = ({ headers }: Pick<DecodedRecord, "headers">): boolean =>
  headers[1]?.key === DROPPED_HEADER;

/** Returns the offset of the envelope that a tombstone ends. */
export const finishedOffsetOf = ({ headers }: Pick<DecodedRecord, "headers">): Offset =>
  Number(decoder.decode(headers[0]?.value ?? new Uint8Array(0)));

/** Passes the records of whole batches to the listener. */
export async function replayBatches(
  chunks: readonly Uint8Array[],
  listener: DelayListener,
  compute: Compute,
  live?: LiveRecords,
): Promise<void> {
  const options = { compute, maxDecompressedBytes: DECOMPRESSED_BYTES_MAX };
  for (const chunk of chunks) {
    for (const { header: batch, position } of batchHeaders(chunk)) {
      if (live !== undefined && live.nextFrom(batch.baseOffset) > batch.lastOffset) {
        continue;
      }
      const read = readBatch(chunk, position, options);
      const { header, payload } = read instanceof Promise ? await read : read;
      for (const record = new RecordWalker(header, payload); record.next();) {
        if (live === undefined || live.nextFrom(record.offset) === record.offset) {
          replayRecord(record, listener);
        }
      }
    }
  }
}

function replayRecord(record: RecordWalker, listener: DelayListener): void {
  const { bytes, end, keyLength, keyStart, offset, valueLength, valueStart } = record;
  const value = valueLength < 0 ? null : bytes.subarray(valueStart, valueStart + valueLength);
  const key = bytes.subarray(keyStart, keyStart + keyLength);
  if (keyLength !== ENVELOPE_KEY_BYTES) {
    if (value !== null) {
      replayOwnRecord(offset, key, value, listener);
    } else if (keyLength > ENVELOPE_KEY_BYTES) {
      listener.forgotten?.(checkedItem(key).as(deliveryKey, "target"));
    }
  } else if (value === null && hasOnlyOffsetHeader(record)) {
    listener.finished?.(decimalAt(bytes, valueStart + OFFSET_HEADER_START.length + 1, end), offset);
  } else if (value === null) {
    const headers = readRecordHeaders({ bytes, start: valueStart, end, offset });
    listener.finished?.(finishedOffsetOf({ headers }), offset);
    const callId = headers.find((header) => header.key === CALL_HEADER)?.value;
    if (callId) {
      listener.changedBy?.(decoder.decode(callId), { offset, timestamp: record.timestamp });
    }
  } else {
    const envelope = decodeEnvelope(value);
    const dueAtMs = dueTimeOf(envelope, record.timestamp);
    const headersAt = record.valueStart + record.valueLength;
    const kind = envelope.label?.kind;
    listener.scheduled?.(envelope, {
      offset,
      key,
      appendedAtMs: record.timestamp,
      dueAtMs,
      sizeBytes: end - record.start,
      label: envelope.label,
      jobToken: readJobToken(record.bytes, headersAt, end),
      isUnique:
        (kind === "schedule" || kind === "run") &&
        readRecordId(record.bytes, headersAt, end) !== undefined,
    });
  }
}

/** The count of one header, and that header's key with its length. Both numbers are zigzag varints. */
const OFFSET_HEADER_START = [2, 2 * OFFSET_HEADER.length, ...textBytes(OFFSET_HEADER)];
const DIGIT_ZERO = 0x30;

/** Without a checkpoint, a new leader replays a day of such tombstones, so their header is read without making objects. */
function hasOnlyOffsetHeader({ bytes, valueStart }: RecordWalker): boolean {
  for (let index = 0; index < OFFSET_HEADER_START.length; index++) {
    if (bytes[valueStart + index] !== OFFSET_HEADER_START[index]) {
      return false;
    }
  }
  return true;
}

function decimalAt(bytes: Uint8Array, start: number, end: number): number {
  let number = 0;
  for (let at = start; at < end; at++) {
    number = 10 * number + ((bytes[at] as number) - DIGIT_ZERO);
  }
  return number;
}

/** Passes on a record that a leader wrote: a delivery or a checkpoint. */
function replayOwnRecord(
  offset: Offset,
  key: Uint8Array,
  value: Uint8Array,
  listener: DelayListener,
): void {
  const { body, type, version } = openRecordValue(value);
  if (type === deliveryKind.type && version <= deliveryKind.version) {
    const target = checkedItem(key).as(deliveryKey, "target");
    listener.delivering?.(target, body.as(deliveryKind.body, "delivery"), offset);
  } else if (type === checkpointKind.type && version <= checkpointKind.version) {
    listener.checkpointed?.(pageIn(body.as(checkpointKind.body, "checkpoint")));
  } else {
    throw new MillraceError("UNSUPPORTED_VERSION", "a newer release wrote the delay log");
  }
}
