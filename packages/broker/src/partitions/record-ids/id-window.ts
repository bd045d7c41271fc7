// The record ids within a partition's window, for one leader epoch. The log is the only store: the
// index is loaded from it, and each match of a hash is confirmed in it.

import {
  type BatchHeader,
  batchHeaders,
  MillraceError,
  type Offset,
  reasonOf,
} from "@millrace/protocol";
import type { FirstRecord } from "@millrace/protocol/internal";
import { deduplicationSlackMs } from "@millrace/storage/internal";
import type { WholeLog, WholeSlice } from "../whole-log.js";
import type { BrokerIds } from "./broker-ids.js";
import { unpack } from "./id-batch.js";
import { IdIndex } from "./id-index.js";
import { type IdQuery, type IdRecord, idRecordsOf } from "./id-record.js";

const READ_BYTES = 512 * 1024;
const RUNS_PER_WINDOW = 256;
/** A clock that goes back by less than this is being corrected for its drift. */
const CLOCK_STEP_MS = 1_000;

/** The producer that asks. The records of its own open transaction count as stored. */
export type Asker = Pick<BatchHeader, "producerId" | "producerEpoch">;

export interface StoredIds {
  readonly header: BatchHeader;
  readonly records: ReadonlyMap<Offset, IdRecord>;
  readonly state: "open" | "aborted" | "committed";
}

/** An offset at which the index expects the id of the query at `place`. */
interface Candidate {
  readonly query: IdQuery;
  readonly place: number;
  readonly offset: Offset;
}

export class IdWindow {
  readonly windowMs: number;
  readonly #log: WholeLog;
  readonly #broker: BrokerIds;
  readonly #index: IdIndex;
  /** The first offset that the index may lack; undefined if it lacks none. */
  #unreadFrom: Offset | undefined = 0;
  /** Whether `fallBehind` was called since the last load began. */
  #hasFallenBehind = false;
  /** The index may lack the ids from before this time. */
  #forgottenBeforeMs: number;
  #loading: Promise<void> | undefined;
  #isClosed = false;

  constructor(log: WholeLog, broker: BrokerIds, windowMs: number) {
    this.windowMs = windowMs;
    this.#log = log;
    this.#broker = broker;
    this.#index = new IdIndex(windowMs / RUNS_PER_WINDOW);
    this.#forgottenBeforeMs = this.#startMs;
    broker.windows.add(this);
  }

  get isLoaded(): boolean {
    return this.#unreadFrom === undefined;
  }

  /** Whether the clock has gone back, so that the window has ids that the index has let expire. */
  get hasForgotten(): boolean {
    return this.#startMs < this.#forgottenBeforeMs - CLOCK_STEP_MS;
  }

  get sizeBytes(): number {
    return this.#index.sizeBytes;
  }

  /** A batch with an earlier timestamp lies outside the window. */
  get #startMs(): number {
    const { windowMs } = this;
    const nowMs = this.#broker.runtime.clock.nowMs();
    return Math.max(0, nowMs - windowMs - deduplicationSlackMs(windowMs));
  }

  mayHave(hash: number): boolean {
    return this.#index.offsetsOf(hash).length > 0;
  }

  add(hash: number, offset: Offset, timeMs: number): void {
    this.#index.add(hash, offset, timeMs);
    this.#broker.idCount += 1;
  }

  /**
   * Returns the hash under which a record enters the index. Further requests under one
   * `Idempotency-Key` get hashes of their own, or a constant key would make each search read them all.
   */
  hashOf(record: IdRecord): number {
    const hash = this.#broker.hash(record.id);
    const digest = this.mayHave(hash) ? record.digest : undefined;
    return digest === undefined ? hash : this.#broker.requestHash(record.id, digest);
  }

  /** Notes that the next batches of the log do not pass through `add`. */
  fallBehind(): void {
    const { logEndOffset } = this.#log;
    this.#unreadFrom = Math.min(this.#unreadFrom ?? logEndOffset, logEndOffset);
    this.#hasFallenBehind = true;
  }

  expire(): void {
    const before = this.#index.size;
    const startMs = this.#startMs;
    this.#index.expire(startMs);
    this.#forgottenBeforeMs = Math.max(this.#forgottenBeforeMs, startMs);
    this.#broker.idCount -= before - this.#index.size;
  }

  close(): void {
    this.#isClosed = true;
    this.#broker.idCount -= this.#index.size;
    this.#broker.windows.delete(this);
  }

  /** @throws MillraceError if the leadership or the window has changed */
  assertOpen(): void {
    if (this.#isClosed) {
      const message = "the partition's leader or window changed during the search for a record id";
      throw new MillraceError("LEADER_NOT_AVAILABLE", message);
    }
  }

  /** Reads the ids that the index lacks. After a failure, the next call goes on from there. */
  load(): Promise<void> {
    const { partition, topic } = this.#log.local;
    const { stalls } = this.#broker.runtime;
    const work = { operation: "loading record ids", subject: `${topic}-${partition}` };
    this.#loading ??= this.#readToEnd().then(
      () => {
        this.#loading = undefined;
        stalls?.resolved(work);
      },
      (error: unknown) => {
        this.#loading = undefined;
        stalls?.retrying(work, error);
        throw error;
      },
    );
    return this.#loading;
  }

  /**
   * Returns the stored record that each query repeats, by the query's place in the list. Of several
   * records that is the oldest, unless the newest is a replacement.
   * @throws MillraceError `RECORD_ID_PENDING` if another producer's open transaction has an id
   */
  async find(queries: readonly IdQuery[], asker?: Asker): Promise<Map<number, FirstRecord>> {
    const lists = queries.map((query, place) => this.#candidatesOf(query, place));
    const newest = lists.flatMap((list) => (list.length > 1 ? list.slice(0, 1) : []));
    const replacements = await this.#confirm(newest, asker, (record) => record.isReplacement);
    const others = lists.filter((_, place) => !replacements.has(place)).flat();
    const firsts = await this.#confirm(others, asker, () => true);
    this.assertOpen();
    return new Map([...replacements, ...firsts]);
  }

  /** The newest record under the id's own hash comes first. */
  #candidatesOf(query: IdQuery, place: number): Candidate[] {
    const { digest, id } = query;
    const hashes = [this.#broker.hash(id)];
    if (digest !== undefined) {
      hashes.push(this.#broker.requestHash(id, digest));
    }
    return hashes.flatMap((hash) =>
      this.#index.offsetsOf(hash).map((offset) => ({ query, place, offset })),
    );
  }

  /** Reads the candidates in the order of the log, and returns the first match of each query. */
  async #confirm(
    candidates: readonly Candidate[],
    asker: Asker | undefined,
    isWanted: (record: IdRecord) => boolean,
  ): Promise<Map<number, FirstRecord>> {
    const found = new Map<number, FirstRecord>();
    const { partition } = this.#log.local;
    let batch: StoredIds | undefined;
    for (const { offset, place, query } of candidates.toSorted((a, b) => a.offset - b.offset)) {
      if (found.has(place)) {
        continue;
      }
      if (batch === undefined || offset > batch.header.lastOffset) {
        batch = await this.storedAt(offset);
      }
      const record = batch?.records.get(offset);
      if (
        batch &&
        record?.isRepeatedBy(query) &&
        isWanted(record) &&
        this.#holdsIds(batch, asker)
      ) {
        const { timestamp } = record;
        found.set(place, { partition, offset, timestamp, differs: record.differsFrom(query) });
      }
    }
    return found;
  }

  /** Returns the batch that covers the offset; undefined if the log lacks that offset. */
  async storedAt(offset: Offset): Promise<StoredIds | undefined> {
    const { local } = this.#log;
    if (offset >= local.writtenOffset && offset < local.logEndOffset) {
      // A full disk takes back what is not written.
      await local.whenFlushed(offset);
    }
    if (offset < this.#log.startOffset || offset >= local.logEndOffset) {
      return undefined;
    }
    const { transactions } = local.producers;
    // The log forgets aborted transactions when it evicts their records, perhaps during the read.
    const abortedBefore = transactions.aborted;
    const slice = await this.#read(offset, 1);
    const bytes = new Uint8Array(slice.chunks[0] as Uint8Array);
    slice.release?.();
    const batch = await unpack(bytes, this.#broker.runtime.compute);
    const { header } = batch;
    const { baseOffset, isTransactional, producerId } = header;
    const records = new Map(idRecordsOf(batch).map((record) => [record.offset, record]));
    const open = transactions.open.get(producerId);
    if (isTransactional && open !== undefined && open.firstOffset <= baseOffset) {
      return { header, records, state: "open" };
    }
    const lists = [slice.aborted, abortedBefore, transactions.aborted];
    const isAborted = isTransactional && lists.some((list) => list?.has(producerId, baseOffset));
    return { header, records, state: isAborted ? "aborted" : "committed" };
  }

  #holdsIds({ header, state }: StoredIds, asker: Asker | undefined): boolean {
    const { maxTimestamp, producerEpoch, producerId } = header;
    if (state === "aborted" || maxTimestamp < this.#startMs) {
      return false;
    }
    const isOwn = producerId === asker?.producerId && producerEpoch === asker.producerEpoch;
    if (state === "open" && !isOwn) {
      const message = `an open transaction of producer ${producerId} has the same record id: try again when it has ended`;
      throw new MillraceError("RECORD_ID_PENDING", message);
    }
    return true;
  }

  async #readToEnd(): Promise<void> {
    const log = this.#log;
    const { clock } = this.#broker.runtime;
    // Producers append no ids meanwhile, so the load need not chase their batches.
    const endOffset = log.logEndOffset;
    this.#hasFallenBehind = false;
    const firstOffset = await log.searchStart(this.#startMs);
    while (this.#unreadFrom !== undefined) {
      const offset = Math.max(this.#unreadFrom, firstOffset, log.startOffset);
      if (offset >= Math.min(endOffset, log.logEndOffset)) {
        this.#unreadFrom = this.#hasFallenBehind ? offset : undefined;
        return;
      }
      const slice = await this.#read(offset, READ_BYTES);
      try {
        for (const chunk of slice.chunks) {
          await this.#addBatches(chunk);
        }
      } finally {
        slice.release?.();
      }
      if (slice.nextOffset < endOffset) {
        await new Promise<void>((resolve) => clock.defer(resolve));
      }
    }
  }

  /** The budget does not apply here, because these ids are stored already. */
  async #addBatches(chunk: Uint8Array): Promise<void> {
    const { clock, compute } = this.#broker.runtime;
    const startMs = this.#startMs;
    const nowMs = clock.nowMs();
    for (const { header, position } of batchHeaders(chunk)) {
      if (header.maxTimestamp >= startMs && header.recordCount > 0 && !header.isControl) {
        const batch = await unpack(chunk.subarray(position), compute);
        this.assertOpen();
        for (const record of idRecordsOf(batch)) {
          this.add(this.hashOf(record), record.offset, Math.min(header.maxTimestamp, nowMs));
        }
      }
      this.#unreadFrom = header.lastOffset + 1;
    }
  }

  /** Returns at least one batch. Every failure is one after which the sender may try again. */
  async #read(offset: Offset, maxBytes: number): Promise<WholeSlice> {
    const log = this.#log;
    this.assertOpen();
    let cause = "the log has no batch there";
    try {
      const endOffset = log.logEndOffset;
      const slice = await log.read({ offset, maxBytes, endOffset, minOneBatch: true });
      if (slice.sizeBytes > 0) {
        return slice;
      }
    } catch (error) {
      cause = reasonOf(error);
    }
    const message = `the record ids at offset ${offset} cannot be read: ${cause}`;
    throw new MillraceError("KAFKA_STORAGE_ERROR", message);
  }
}
