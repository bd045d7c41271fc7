// Reading a log: from the tail in memory when it is there, else from one segment's file. Changes
// nothing but its own memory of where sequential readers are, and quarantines a log that it finds
// damaged.

import { isMillraceError, MillraceError } from "@millrace/protocol";
import { Budget } from "@millrace/runtime";
import { CHUNK_BYTES } from "../files/files.js";
import type { LogSlice, ReadOptions, TimestampOffset } from "../log-types.js";
import { type Segment, SegmentClosed, type UndamagedRun } from "../segment/segment.js";
import { SegmentDamage } from "../segment/segment-damage.js";
import { type Hold, releaseAll } from "../state/hold.js";
import type { LogState } from "../state/log-state.js";
import type { TailBatch } from "../state/tail-cache.js";
import type { LogDamage } from "./log-damage.js";
import { readSegment, type SegmentReadOptions } from "./segment-reader.js";
import { findMaxTimestamp, findSearchStart, findTimestamp } from "./timestamp-search.js";
import { visibleSlice } from "./visible-slice.js";

/** How many sequential readers of one log are remembered. */
const CURSORS_MAX = new Budget("log.cursors", 64);

interface Cursor {
  readonly segment: Segment["identity"];
  readonly position: number;
  /** The size of the batch at `position`; 0 when it is unknown. */
  readonly batchBytes: number;
  /** The log's count of truncations: after another one the position means nothing any more. */
  readonly truncations: number;
}

type Start = Pick<SegmentReadOptions, "from" | "fromOffset" | "fromLastOffset" | "slackBytes">;

const damageCodes: ReadonlySet<string> = new Set(["CORRUPT_MESSAGE", "PARTITION_QUARANTINED"]);

export class LogReader {
  readonly #log: LogState;
  readonly #damage: LogDamage;
  /** By the offset a sequential reader asks for next. */
  readonly #cursors = new Map<number, Cursor>();

  constructor(log: LogState, damage: LogDamage) {
    this.#log = log;
    this.#damage = damage;
  }

  /** The caller checked the range. Synchronous when the tail holds the offset. */
  read(options: ReadOptions): LogSlice | Promise<LogSlice> {
    const { view = "batches" } = options;
    const { transactions } = this.#log.producers;
    const slice = this.#readBatches(options);
    if (view === "batches" || !transactions.areUsed) {
      return slice;
    }
    const aborted = view === "committed" ? transactions.aborted : undefined;
    const { compute } = this.#log.runtime;
    const seen = (whole: LogSlice): LogSlice => visibleSlice(whole, { aborted, compute });
    return slice instanceof Promise ? slice.then(seen) : seen(slice);
  }

  #readBatches(options: ReadOptions): LogSlice | Promise<LogSlice> {
    const endOffset = Math.min(options.endOffset, this.#log.offsets.end);
    if (options.offset >= endOffset || this.#isKnownTooLarge(options)) {
      return { chunks: [], sizeBytes: 0, nextOffset: options.offset };
    }
    return this.#readTail(options, endOffset) ?? this.#readDisk({ ...options, endOffset });
  }

  /** The error for a damaged offset names the damage's end, where a reader can go on. */
  async #readDisk(options: ReadOptions, isRepeated = false): Promise<LogSlice> {
    try {
      return await this.#orQuarantine(() => this.#readFile(options));
    } catch (error) {
      if (!isMillraceError(error) || !damageCodes.has(error.code)) {
        throw error;
      }
      const damageEndOffset = await this.#damage.endOf(options.offset);
      if (damageEndOffset === options.offset && !isRepeated) {
        // The search for the offset has met the damage of an earlier batch.
        return await this.#readDisk(options, true);
      }
      throw damageEndOffset !== undefined && damageEndOffset > options.offset
        ? new MillraceError(error.code, error.reason, {
            cause: error,
            details: { damageEndOffset },
          })
        : error;
    }
  }

  /** Whether an earlier read has shown that not even the first batch fits, which saves a read. */
  #isKnownTooLarge({ maxBytes, minOneBatch, offset }: ReadOptions): boolean {
    const cursor = minOneBatch ? undefined : this.#cursorAt(offset);
    return cursor !== undefined && cursor.batchBytes > maxBytes;
  }

  #cursorAt(offset: number): Cursor | undefined {
    const cursor = this.#cursors.get(offset);
    const { segments, truncations } = this.#log;
    const isValid =
      cursor?.truncations === truncations.count && cursor.segment === segments.at(offset).identity;
    return isValid ? cursor : undefined;
  }

  #readTail(options: ReadOptions, endOffset: number): LogSlice | undefined {
    const { tail } = this.#log;
    const first = tail.indexOf(options.offset);
    if (first === undefined) {
      return undefined;
    }
    let count = 0;
    let sizeBytes = 0;
    let nextOffset = options.offset;
    for (let batch = tail.at(first); batch !== undefined; batch = tail.at(first + count)) {
      const { bytes, lastOffset } = batch;
      const fits =
        sizeBytes + bytes.byteLength <= options.maxBytes || (count === 0 && options.minOneBatch);
      if (!fits || lastOffset >= endOffset) {
        break;
      }
      count++;
      sizeBytes += bytes.byteLength;
      nextOffset = lastOffset + 1;
    }
    // The arrays get their final length at once, because the first `push` allocates 17 elements.
    const chunks = new Array<Uint8Array>(count);
    const holds = new Array<Hold | undefined>(count);
    for (let index = 0; index < count; index++) {
      const { bytes, hold } = tail.at(first + index) as TailBatch;
      chunks[index] = bytes;
      holds[index] = hold?.another();
    }
    const release = holds.some(Boolean) ? () => releaseAll(holds) : undefined;
    return { chunks, sizeBytes, nextOffset, release };
  }

  /** How many bytes lie between the two offsets: exact in the tail, by segment size before it. */
  availableBytes(fromOffset: number, endOffset: number): number {
    const { tail, segments, offsets } = this.#log;
    if (fromOffset >= Math.min(endOffset, offsets.end)) {
      return 0;
    }
    const first = tail.indexOf(fromOffset);
    let bytes = 0;
    if (first !== undefined) {
      for (let index = first; ; index++) {
        const batch = tail.at(index);
        if (batch === undefined || batch.lastOffset >= endOffset) {
          return bytes;
        }
        bytes += batch.bytes.byteLength;
      }
    }
    for (const segment of segments.all) {
      if (segment.endOffset > fromOffset && segment.baseOffset < endOffset) {
        const span = segment.endOffset - segment.baseOffset;
        const covered =
          Math.min(endOffset, segment.endOffset) - Math.max(fromOffset, segment.baseOffset);
        bytes += Math.ceil((segment.sizeBytes * covered) / span);
      }
    }
    return bytes;
  }

  async #readFile(options: ReadOptions): Promise<LogSlice> {
    const log = this.#log;
    const isDisturbed = log.truncations.watch();
    const segment = log.segments.at(options.offset);
    segment.enter();
    try {
      await this.#damage.mapped(segment);
      const run = this.#runAt(segment, options.offset);
      const start = await this.#startOf(segment, options, run);
      const slice = await readSegment({
        // Spreading two objects costs more than a read from the page cache.
        offset: options.offset,
        maxBytes: options.maxBytes,
        endOffset: options.endOffset,
        minOneBatch: options.minOneBatch,
        isLookUp: options.isLookUp,
        from: start.from,
        fromOffset: start.fromOffset,
        fromLastOffset: start.fromLastOffset,
        slackBytes: start.slackBytes,
        endPosition: run?.to,
        segment,
        epochs: log.epochs,
        compute: log.runtime.compute,
        buffers: log.services.readBuffers,
      });
      if (
        slice.sizeBytes === 0 &&
        log.damage !== undefined &&
        options.offset >= segment.endOffset
      ) {
        throw new MillraceError("PARTITION_QUARANTINED", log.damage);
      }
      const isPlaced = slice.sizeBytes > 0 || start.fromOffset === options.offset;
      if (isPlaced && !options.isLookUp && !isDisturbed()) {
        const { nextBatchBytes: batchBytes, nextPosition: position, nextOffset } = slice;
        const truncations = log.truncations.count;
        this.#remember(nextOffset, segment, { position, batchBytes, truncations });
      }
      return slice;
    } finally {
      segment.leave();
    }
  }

  /**
   * Where the segment is damaged, what of it can be read around `offset`.
   * @throws MillraceError when nothing can.
   */
  #runAt(segment: Segment, offset: number): UndamagedRun | undefined {
    const { runs } = segment;
    const run = runs?.find(
      ({ baseOffset, endOffset }) => baseOffset <= offset && offset < endOffset,
    );
    if ((runs !== undefined && run === undefined) || offset < segment.baseOffset) {
      throw new MillraceError(
        "PARTITION_QUARANTINED",
        this.#log.damage ?? "the segment is damaged",
      );
    }
    return run;
  }

  async #startOf(
    segment: Segment,
    { isLookUp, offset }: ReadOptions,
    run: UndamagedRun | undefined,
  ): Promise<Start> {
    const cursor = isLookUp ? undefined : this.#cursorAt(offset);
    if (cursor?.segment === segment.identity) {
      this.#cursors.delete(offset);
      return { from: cursor.position, fromOffset: offset, slackBytes: 0 };
    }
    const { segmentBytes, indexIntervalBytes } = this.#log.config;
    const indexes = await segment.indexes(indexIntervalBytes);
    const entry = indexes.offsets.lookup(offset);
    // A look-up gets its whole batch with the first read.
    const end = isLookUp ? indexes.offsets.positionBehind(offset) : undefined;
    const slackBytes = Math.min(
      end === undefined ? indexIntervalBytes : end - (entry?.position ?? 0),
      segmentBytes,
    );
    if (run !== undefined && run.from > (entry?.position ?? 0)) {
      return { from: run.from, fromOffset: run.baseOffset, slackBytes: CHUNK_BYTES };
    }
    return entry === undefined
      ? { from: 0, fromOffset: segment.baseOffset, slackBytes }
      : {
          from: entry.position,
          fromOffset: undefined,
          fromLastOffset: entry.lastOffset,
          slackBytes,
        };
  }

  /** A reader may ask for `offset` next; one that reads in order will. */
  #remember(offset: number, segment: Segment, place: Omit<Cursor, "segment">): void {
    if (place.position >= segment.sizeBytes) {
      return;
    }
    this.#cursors.delete(offset);
    this.#cursors.set(offset, { segment: segment.identity, ...place });
    const [oldest] = this.#cursors.keys();
    if (this.#cursors.size > CURSORS_MAX.limit && oldest !== undefined) {
      this.#cursors.delete(oldest);
    }
  }

  /** After a truncation positions mean nothing any more. */
  forgetCursors(): void {
    this.#cursors.clear();
  }

  /**
   * The first record at or beyond the log start whose timestamp is at least `timestampMs`, among
   * those written.
   */
  offsetForTimestamp(timestampMs: number): Promise<TimestampOffset | undefined> {
    return this.#orQuarantine(() => findTimestamp(this.#log, timestampMs));
  }

  searchStart(timestampMs: number): Promise<number> {
    return this.#orQuarantine(() => findSearchStart(this.#log, timestampMs));
  }

  /** The first record with the largest timestamp of all that are written (KIP-734). */
  maxTimestampOffset(): Promise<TimestampOffset | undefined> {
    return this.#orQuarantine(() => findMaxTimestamp(this.#log));
  }

  /**
   * Damage found by a read quarantines the log; any other fault of a read is the reader's alone.
   */
  async #orQuarantine<T>(read: () => Promise<T>): Promise<T> {
    const isDisturbed = this.#log.truncations.watch();
    try {
      return await read();
    } catch (error) {
      if ((error instanceof SegmentDamage || error instanceof SegmentClosed) && isDisturbed()) {
        throw new MillraceError("OFFSET_OUT_OF_RANGE", "the log was truncated during the read", {
          retriable: true,
        });
      }
      if (error instanceof SegmentDamage) {
        await this.#damage.found(error);
        throw new MillraceError("CORRUPT_MESSAGE", error.message, { cause: error });
      }
      throw isMillraceError(error)
        ? error
        : new MillraceError("KAFKA_STORAGE_ERROR", "the log could not be read", { cause: error });
    }
  }
}
