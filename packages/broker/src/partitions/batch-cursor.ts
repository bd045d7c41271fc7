// Reads single records of a partition by offset. The cursor keeps the batches of its last read, and
// the last one of them unpacked, so that many small requests read and decompress a batch once.

import {
  type BatchHeader,
  batchHeaders,
  type DecodedRecord,
  decodeRecords,
  MillraceError,
  type Offset,
  type RecordBatch,
  RecordWalker,
  readBatch,
} from "@millrace/protocol";
import type { Compute } from "@millrace/runtime";
import { firstIndexWhere } from "@millrace/runtime";
import { DECOMPRESSED_BYTES_MAX } from "./appending/compressed-contents.js";
import { type Isolation, type Partition, UNCOMMITTED } from "./partition.js";

interface StoredBatch {
  readonly header: BatchHeader;
  readonly bytes: Uint8Array;
}

/** A batch with the places of its records. */
export class OpenBatch implements StoredBatch {
  readonly header: BatchHeader;
  /** The batch as the log stores it. */
  readonly bytes: Uint8Array;
  /** The offsets of its records. Compaction may have left gaps. */
  readonly offsets: Offset[] = [];
  readonly #payload: Uint8Array;
  /** The start of each record in the payload. */
  readonly #starts: number[] = [];

  constructor(bytes: Uint8Array, { header, payload }: Pick<RecordBatch, "header" | "payload">) {
    this.header = header;
    this.bytes = bytes;
    this.#payload = payload;
    for (const walker = new RecordWalker(header, payload); walker.next();) {
      this.offsets.push(walker.offset);
      this.#starts.push(walker.start);
    }
  }

  /** Returns the index of the first record at or behind the offset. */
  indexOf(offset: Offset): number {
    return firstIndexWhere(this.offsets.length, (at) => (this.offsets[at] as Offset) >= offset);
  }

  /** Returns the encoded records from index `from` up to, and without, index `to`. */
  cut(from: number, to: number): Uint8Array {
    return this.#payload.subarray(this.#starts[from], this.#starts[to]);
  }

  /** Decodes the record at this offset; undefined if the batch has none there. */
  record(offset: Offset): DecodedRecord | undefined {
    const index = this.indexOf(offset);
    if (this.offsets[index] !== offset) {
      return undefined;
    }
    const [record] = decodeRecords({ ...this.header, recordCount: 1 }, this.cut(index, index + 1));
    return record;
  }
}

/** The batches that the cursors of a broker opened last, newest first. A job and its retry lie in two. */
const lastOpened = new WeakMap<Compute, { readonly name: string; readonly batch: OpenBatch }[]>();
const SHARED_BATCHES_MAX = 4;
const SHARED_BYTES_MAX = 2 * 1024 * 1024;

export class BatchCursor {
  readonly #partition: Partition;
  readonly #compute: Compute;
  readonly #readBytes: number | "one batch";
  #isolation: Isolation | undefined;
  #batches: readonly StoredBatch[] = [];
  #open: OpenBatch | undefined;
  #loading: Promise<void> | undefined;

  constructor(partition: Partition, compute: Compute, readBytes: number | "one batch") {
    this.#partition = partition;
    this.#compute = compute;
    this.#readBytes = readBytes;
  }

  /**
   * Returns the batch that covers a readable offset, or a promise after which to ask again.
   * @throws MillraceError (also as a rejection) if the log or the batch cannot be read
   */
  at(offset: Offset, isolation: Isolation): OpenBatch | Promise<void> {
    if (this.#loading !== undefined) {
      return this.#loading;
    }
    if (isolation !== this.#isolation) {
      this.#isolation = isolation;
      this.dropBefore(Number.POSITIVE_INFINITY);
    }
    if (this.#open !== undefined && covers(this.#open, offset)) {
      return this.#open;
    }
    const stored = this.#find(offset);
    if (stored === undefined) {
      return this.#load(this.#read(offset, isolation));
    }
    const shared = this.#shared(stored.header);
    if (shared !== undefined) {
      this.#open = shared;
      return shared;
    }
    const options = { compute: this.#compute, maxDecompressedBytes: DECOMPRESSED_BYTES_MAX };
    const batch = readBatch(stored.bytes, 0, options);
    const open = (unpacked: RecordBatch): OpenBatch => {
      this.#open = new OpenBatch(stored.bytes, unpacked);
      if (unpacked.payload.length <= SHARED_BYTES_MAX) {
        const earlier = lastOpened.get(this.#compute)?.slice(0, SHARED_BATCHES_MAX - 1) ?? [];
        const name = nameOf(this.#partition, stored.header);
        lastOpened.set(this.#compute, [{ name, batch: this.#open }, ...earlier]);
      }
      return this.#open;
    };
    return batch instanceof Promise ? this.#load(batch.then(open)) : open(batch);
  }

  /** Like `at`, and waits until the batch is there. */
  async get(offset: Offset, isolation: Isolation): Promise<OpenBatch> {
    for (;;) {
      const batch = this.at(offset, isolation);
      if (!(batch instanceof Promise)) {
        return batch;
      }
      await batch;
    }
  }

  /** Like `get`, and also reads behind an open transaction. Returns undefined for an offset outside the log. */
  getIfStored(offset: Offset, isolation: Isolation): Promise<OpenBatch> | undefined {
    const partition = this.#partition;
    return offset < partition.logStartOffset || offset >= partition.highWatermark
      ? undefined
      : this.get(offset, offset < partition.readableEnd(isolation) ? isolation : UNCOMMITTED);
  }

  /** Like `get`, and also reads behind an open transaction. A batch of an open or aborted one comes without records. */
  async getAcknowledged(offset: Offset, isolation: Isolation): Promise<OpenBatch> {
    if (offset < this.#partition.readableEnd(isolation)) {
      return await this.get(offset, isolation);
    }
    const batch = await this.get(offset, UNCOMMITTED);
    const header = { ...batch.header, recordCount: 0 };
    return isAcknowledged(this.#partition, header)
      ? batch
      : new OpenBatch(batch.bytes, { header, payload: new Uint8Array() });
  }

  /** Counts the offsets without a record, from `offset` up to `to`: `end`, or the end of one read. */
  async countGaps(
    offset: Offset,
    end: Offset,
    isolation: Isolation,
  ): Promise<{ gaps: number; to: Offset }> {
    const first = await this.get(offset, isolation);
    let countedTo = Math.min(first.header.lastOffset + 1, end);
    let records = first.indexOf(countedTo) - first.indexOf(offset);
    for (const { header } of this.#batches) {
      if (header.baseOffset >= countedTo && header.lastOffset < end) {
        countedTo = header.lastOffset + 1;
        records += header.recordCount;
      }
    }
    return { gaps: countedTo - offset - records, to: countedTo };
  }

  /** Whether the last read has brought the offset's batch. */
  has(offset: Offset): boolean {
    return this.#find(offset) !== undefined;
  }

  /** Frees the memory if all of it lies before the offset. */
  dropBefore(offset: Offset): void {
    if ((this.#batches.at(-1)?.header.lastOffset ?? -1) < offset) {
      this.#batches = [];
      this.#open = undefined;
    }
  }

  #find(offset: Offset): StoredBatch | undefined {
    const batches = this.#batches;
    const isBehind = (at: number): boolean =>
      (batches[at] as StoredBatch).header.lastOffset >= offset;
    const batch = batches[firstIndexWhere(batches.length, isBehind)];
    return batch !== undefined && covers(batch, offset) ? batch : undefined;
  }

  #load(work: Promise<unknown>): Promise<void> {
    this.#loading = work
      .then(() => undefined)
      .finally(() => {
        this.#loading = undefined;
      });
    return this.#loading;
  }

  #shared(header: BatchHeader): OpenBatch | undefined {
    const name = nameOf(this.#partition, header);
    return lastOpened.get(this.#compute)?.find((each) => each.name === name)?.batch;
  }

  /** Copies the chunk, because its buffer will be reused, unless it is one batch that is open already. */
  #keep(chunk: Uint8Array): StoredBatch[] {
    const [first] = batchHeaders(chunk);
    const shared = first?.header.sizeBytes === chunk.length && this.#shared(first.header);
    if (shared) {
      return [shared];
    }
    const copy = new Uint8Array(chunk);
    return Array.from(batchHeaders(copy), ({ header, position }) => ({
      header,
      bytes: copy.subarray(position, position + header.sizeBytes),
    }));
  }

  async #read(offset: Offset, isolation: Isolation): Promise<void> {
    const partition = this.#partition;
    const size =
      this.#readBytes === "one batch"
        ? { maxBytes: 1, isScattered: true }
        : { maxBytes: this.#readBytes };
    const range = { ...size, offset, minOneBatch: true, isolation };
    const slice = await partition.read(range);
    this.#batches = slice.chunks.flatMap((chunk) => this.#keep(chunk));
    slice.release?.();
    if (this.#find(offset) === undefined) {
      const { damage } = partition.log;
      const message = `offset ${offset} of ${partition.topic}-${partition.partition} cannot be read`;
      throw damage === undefined
        ? new MillraceError("OFFSET_NOT_AVAILABLE", message)
        : new MillraceError("PARTITION_QUARANTINED", `${message}: ${damage}`);
    }
  }
}

/** Whether a batch behind an open transaction has records that are certain to reach their readers. */
export function isAcknowledged({ log }: Partition, header: BatchHeader): boolean {
  const { baseOffset, isControl, isTransactional, producerId } = header;
  const { aborted, open } = log.producers.transactions;
  const openFrom = open.get(producerId)?.firstOffset ?? Number.POSITIVE_INFINITY;
  return (
    !isTransactional ||
    (!isControl && baseOffset < openFrom && !aborted.has(producerId, baseOffset))
  );
}

export const covers = ({ header }: StoredBatch, offset: Offset): boolean =>
  header.baseOffset <= offset && offset <= header.lastOffset;

/** A truncation gives an offset another epoch, and compaction or an isolation level another checksum. */
const nameOf = ({ partition, topicId }: Partition, header: BatchHeader): string =>
  `${topicId} ${partition} ${header.baseOffset} ${header.leaderEpoch} ${header.sizeBytes} ${header.crc}`;
