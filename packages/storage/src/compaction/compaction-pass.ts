// One cleaning pass over one log: learns the newest offset of each key in the dirty part, then
// writes all segments up to there again without what is older, group by group, and swaps each in.
// Reads and writes beside the log's own work; only the swap itself has the log to itself.

import {
  type BatchHeader,
  compactedBatch,
  countsFor,
  deleteHorizonMs,
  emptiedBatch,
  isMillraceError,
  isPlaceholder,
  RecordWalker,
  readers,
  rebaseTimestamps,
} from "@millrace/protocol";
import type { LogWriter } from "../append/log-writer.js";
import { isCompacted } from "../log-config.js";
import type { LogDamage } from "../read/log-damage.js";
import type { Segment } from "../segment/segment.js";
import { SegmentDamage } from "../segment/segment-damage.js";
import { type LogState, segmentLocation } from "../state/log-state.js";
import { CleanedSegment } from "./cleaned-segment.js";
import type { CompactionPacer } from "./compaction-pacer.js";
import { type CompactionPlan, groupSegments } from "./compaction-plan.js";
import { CompactionSource, type SourceBatch } from "./compaction-source.js";
import { swapSegments } from "./compaction-swap.js";
import { DeleteHorizons } from "./delete-horizons.js";
import { OffsetMap } from "./offset-map.js";
import { RECORDS_PER_LOOK, readablePayload } from "./readable-payload.js";
import { RecordRetention } from "./record-retention.js";
import type { Removable } from "./removal-schedule.js";
import { TransactionRetention } from "./transaction-retention.js";

/** The log that a cleaning pass works on. */
export interface CompactedLog {
  readonly parts: LogState;
  readonly writer: Pick<LogWriter, "exclusively" | "orFail" | "notify">;
  readonly damage: LogDamage;
}

/** Each has `CHUNK_BYTES`, and belongs to the pass until `run` has settled. */
export interface PassBuffers {
  readonly read: Uint8Array;
  readonly write: Uint8Array;
}

export interface PassOptions {
  readonly log: CompactedLog;
  readonly plan: CompactionPlan;
  readonly pacer: CompactionPacer;
  readonly buffers: PassBuffers;
  /** Bound of the offset map. */
  readonly mapBytesMax: number;
  readonly nowMs: number;
  /** The tombstones and markers that may go once their horizon has passed; undefined for none. */
  readonly removable: Removable | undefined;
}

/** The tombstones and markers that a pass has kept for now. */
export interface KeptEnds extends Removable {
  readonly hasNewHorizons: boolean;
}

export interface PassOutcome {
  /** Exclusive: everything below is clean now. */
  readonly cleanedTo: number;
  readonly mapBytes: number;
  readonly keys: number;
  readonly recordsRead: number;
  readonly recordsKept: number;
  /** Compressed by a client in a way that readers cannot undo; they stay as they are. */
  readonly batchesUnreadable: number;
  readonly bytesBefore: number;
  readonly bytesAfter: number;
  /** The earliest time at which one of the kept tombstones may be removed. */
  readonly nextHorizonMs: number | undefined;
}

/**
 * The log changed under the pass (truncated, segments removed, no longer compacted): what was done
 * so far stays.
 */
export class CompactionOvertaken extends Error {
  override readonly name = "CompactionOvertaken";
}

export class CompactionPass {
  readonly #options: PassOptions;
  readonly #log: LogState;
  readonly #map: OffsetMap;
  readonly #truncations: number;
  #endOffset: number;
  #recordsRead = 0;
  #recordsKept = 0;
  #batchesUnreadable = 0;
  #bytesBefore = 0;
  #bytesAfter = 0;
  readonly #horizons: DeleteHorizons;
  readonly #transactions: TransactionRetention;

  constructor(options: PassOptions) {
    const { plan, mapBytesMax } = options;
    this.#options = options;
    this.#log = options.log.parts;
    this.#truncations = this.#log.truncations.count;
    this.#endOffset = plan.endOffset;
    const { deleteRetentionMs } = this.#log.config;
    this.#horizons = new DeleteHorizons(options.nowMs, deleteRetentionMs, options.removable);
    this.#transactions = new TransactionRetention(this.#log, this.#horizons);
    this.#map = new OffsetMap({
      baseOffset: plan.firstDirtyOffset,
      maxBytes: mapBytesMax,
      keysMax: plan.endOffset - plan.firstDirtyOffset,
      secret: this.#log.runtime.random.fill(new Uint8Array(16)),
    });
  }

  /**
   * @throws SegmentDamage, CompactionStopped, CompactionOvertaken, FileError (a full disk: nothing
   *   is broken), MillraceError (records that cannot be read; a disk that failed).
   */
  async run(): Promise<PassOutcome> {
    await this.#buildMap();
    const covered = this.#sealed().filter((segment) => segment.baseOffset < this.#endOffset);
    for (const group of groupSegments(covered, this.#log.config)) {
      await this.#cleanGroup(group);
    }
    this.#assertCurrent([]);
    this.#log.producers.transactions.forgetBefore(this.#endOffset);
    return {
      cleanedTo: this.#endOffset,
      mapBytes: this.#map.sizeBytes,
      keys: this.#map.size,
      recordsRead: this.#recordsRead,
      recordsKept: this.#recordsKept,
      batchesUnreadable: this.#batchesUnreadable,
      bytesBefore: this.#bytesBefore,
      bytesAfter: this.#bytesAfter,
      nextHorizonMs: this.#horizons.nextMs,
    };
  }

  /** After `run`; undefined if nothing waits for its horizon. */
  get kept(): KeptEnds | undefined {
    const { hasNew, hasSpentMarkers, newMs, nextMs } = this.#horizons;
    if (nextMs === undefined) {
      return undefined;
    }
    return {
      // The records that replaced those of a marker's transaction can lie anywhere behind it.
      offset: hasSpentMarkers ? this.#log.offsets.end : this.#endOffset,
      horizonMs: Math.min(Math.max(newMs, nextMs), Number.MAX_SAFE_INTEGER),
      hasNewHorizons: hasNew,
    };
  }

  #sealed(): readonly Segment[] {
    return this.#log.segments.sealed;
  }

  async #buildMap(): Promise<void> {
    const { firstDirtyOffset, endOffset } = this.#options.plan;
    for (const segment of this.#sealed()) {
      const isDirty = segment.endOffset > firstDirtyOffset && segment.baseOffset < endOffset;
      if (isDirty && !(await this.#mapSegment(segment))) {
        return;
      }
    }
  }

  /** False: the map is full. */
  async #mapSegment(segment: Segment): Promise<boolean> {
    return await this.#reading(segment, async (source) => {
      for (let batch = await source.next(); batch !== undefined; batch = await source.next()) {
        const hasKeys = !batch.header.isControl && !this.#transactions.isRolledBack(batch.header);
        if (hasKeys && !(await this.#mapBatch(batch))) {
          return false;
        }
      }
      return true;
    });
  }

  async #mapBatch(batch: SourceBatch): Promise<boolean> {
    const { header } = batch;
    const { firstDirtyOffset, endOffset } = this.#options.plan;
    if (header.lastOffset < firstDirtyOffset || header.baseOffset >= endOffset) {
      return true;
    }
    const { pacer } = this.#options;
    const payload = await this.#readable(batch);
    if (payload === undefined) {
      return true;
    }
    const record = new RecordWalker(header, payload);
    const key = { start: 0, length: 0 };
    for (let count = 1; record.next(); count++) {
      const { offset } = record;
      // A replay for one group repeats an old value, which must not replace the key's newest one.
      const isValue =
        record.keyLength >= 0 && countsFor(readers.compaction, record, this.#log.id.topic);
      if (isValue && offset >= firstDirtyOffset && offset < endOffset) {
        key.start = record.keyStart;
        key.length = record.keyLength;
        if (!this.#map.put(record.bytes, key, offset)) {
          this.#endOffset = offset;
          return false;
        }
      }
      if (count % RECORDS_PER_LOOK === 0 && pacer.isDue) {
        await pacer.breathe();
      }
    }
    return true;
  }

  async #cleanGroup(group: readonly Segment[]): Promise<void> {
    const { config } = this.#log;
    const [first] = group as readonly [Segment, ...Segment[]];
    const cleaned = await CleanedSegment.create({
      location: segmentLocation(this.#log, first.baseOffset),
      indexIntervalBytes: config.indexIntervalBytes,
      pacer: this.#options.pacer,
      buffer: this.#options.buffers.write,
    });
    let isSwapped = false;
    try {
      let hasChanged = group.length > 1;
      for (const segment of group) {
        hasChanged = (await this.#cleanSegment(segment, cleaned)) || hasChanged;
      }
      this.#bytesBefore += group.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
      this.#bytesAfter += cleaned.indexes.logBytes;
      if (hasChanged) {
        await cleaned.finish();
        this.#assertCurrent(group);
        await this.#swap(group, cleaned);
        isSwapped = true;
      }
    } finally {
      if (!isSwapped) {
        await cleaned.discard();
      }
    }
  }

  /** Whether anything of it went or changed. */
  async #cleanSegment(segment: Segment, cleaned: CleanedSegment): Promise<boolean> {
    return await this.#reading(segment, async (source) => {
      let hasChanged = false;
      for (let batch = await source.next(); batch !== undefined; batch = await source.next()) {
        const kept = await this.#cleanBatch(batch);
        hasChanged ||= kept !== batch.bytes && !isPlaceholder(batch.header);
        if (kept === undefined) {
          await cleaned.drop(batch.header);
        } else {
          await cleaned.add(kept);
        }
      }
      return hasChanged;
    });
  }

  /** The batch as it stays: itself, changed, without records, or undefined when it goes. */
  async #cleanBatch(batch: SourceBatch): Promise<Uint8Array | undefined> {
    const { header, bytes } = batch;
    if (header.baseOffset >= this.#endOffset) {
      return bytes;
    }
    if (header.isControl) {
      return this.#transactions.cleanMarker(batch);
    }
    if (this.#transactions.isRolledBack(header)) {
      return this.#emptied(header, bytes);
    }
    const payload = await this.#readable(batch);
    if (payload === undefined) {
      this.#batchesUnreadable += 1;
      this.#transactions.keptRecords(header);
      return bytes;
    }
    const kept = await this.#retain(header, payload);
    if (kept.recordCount === 0) {
      return this.#emptied(header, bytes);
    }
    this.#transactions.keptRecords(header);
    const isCovered = header.lastOffset < this.#endOffset || deleteHorizonMs(header) !== undefined;
    const horizon = kept.hasTombstone && isCovered ? this.#horizons.keep(header) : undefined;
    if (kept.droppedCount === 0 && horizon === undefined) {
      return bytes;
    }
    return await this.#rewritten({ header, bytes }, { kept, payload, horizon });
  }

  async #retain(header: BatchHeader, payload: Uint8Array): Promise<RecordRetention> {
    const { pacer } = this.#options;
    const kept = new RecordRetention({
      logStartOffset: this.#log.offsets.start,
      endOffset: this.#endOffset,
      mayDropTombstones: this.#horizons.hasPassed(header),
    });
    const record = new RecordWalker(header, payload);
    for (let count = 1; record.next(); count++) {
      const { keyStart, keyLength } = record;
      kept.decide(record, keyLength < 0 ? -1 : this.#map.get(payload, keyStart, keyLength));
      if (count % RECORDS_PER_LOOK === 0 && pacer.isDue) {
        await pacer.breathe();
      }
    }
    this.#recordsRead += header.recordCount;
    this.#recordsKept += kept.recordCount;
    return kept;
  }

  /**
   * A producer's last batches stay without records, or its sequence numbers would be forgotten with
   * them.
   */
  #emptied(header: BatchHeader, bytes: Uint8Array): Uint8Array | undefined {
    const { producers, runtime } = this.#log;
    const isKnown = producers
      .get(header.producerId)
      ?.batches.some(({ baseOffset }) => baseOffset === header.baseOffset);
    if (isKnown !== true) {
      return undefined;
    }
    return header.recordCount === 0 ? bytes : emptiedBatch(bytes, runtime.compute);
  }

  async #rewritten(
    { header, bytes }: SourceBatch,
    change: {
      readonly kept: RecordRetention;
      readonly payload: Uint8Array;
      readonly horizon: number | undefined;
    },
  ): Promise<Uint8Array> {
    const { compute } = this.#log.runtime;
    const { kept, horizon } = change;
    const { recordCount } = kept;
    let payload = kept.payload(change.payload);
    if (horizon !== undefined) {
      payload = rebaseTimestamps({ ...header, recordCount }, payload, horizon);
    }
    if (header.codec !== "none") {
      payload = await compute.compress(header.codec, payload);
    }
    const isStamped = header.timestampType === "LogAppendTime";
    // The header's time may be that of the batch's arrival, from which retention counts.
    const maxTimestamp = Math.max(header.maxTimestamp, isStamped ? -1 : kept.maxTimestamp);
    const records = { payload, recordCount, maxTimestamp, deleteHorizonMs: horizon };
    return compactedBatch(bytes, records, compute);
  }

  #readable(batch: SourceBatch): Promise<Uint8Array | undefined> {
    const { compute } = this.#log.runtime;
    return readablePayload(batch, { compute, pacer: this.#options.pacer });
  }

  async #reading<T>(segment: Segment, use: (source: CompactionSource) => Promise<T>): Promise<T> {
    const { epochs, runtime } = this.#log;
    const { compute } = runtime;
    const { buffers, pacer } = this.#options;
    this.#assertCurrent([segment]);
    try {
      return await segment.reading((file) =>
        use(new CompactionSource({ segment, file, epochs, compute, pacer, buffer: buffers.read })),
      );
    } catch (error) {
      if (error instanceof SegmentDamage) {
        // A truncation under a reader looks like corruption.
        this.#assertCurrent([segment]);
      }
      if (isMillraceError(error) && error.code === "CORRUPT_MESSAGE") {
        throw new Error(`${segment.path}: ${error.message}`, { cause: error });
      }
      throw error;
    }
  }

  async #swap(group: readonly Segment[], cleaned: CleanedSegment): Promise<void> {
    const { writer } = this.#options.log;
    await writer.exclusively(async () => {
      this.#assertCurrent(group);
      // Before anything is renamed: to run out of file handles half way would be final.
      for (const segment of group) {
        await segment.pin();
      }
      await writer.orFail(() => swapSegments(this.#log, group, cleaned));
      writer.notify();
    });
  }

  #assertCurrent(segments: readonly Segment[]): void {
    const { truncations, config, isOffline, damage } = this.#log;
    const isCurrent =
      truncations.count === this.#truncations &&
      isCompacted(config) &&
      !isOffline &&
      damage === undefined &&
      this.#log.segments.hasInRow(segments);
    if (!isCurrent) {
      throw new CompactionOvertaken("the log changed while it was cleaned");
    }
  }
}
