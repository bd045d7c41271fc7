// The records' own times in a segment with late batches. Such a batch has the time of its arrival in its
// header and in the time index, because retention reads those. A search by time would have to read them all.
//
// Nothing deletes a mark when its batch is truncated or compacted, which the previous release does too.
// Each use therefore compares its mark with the batch.

import { type BatchHeader, RECORD_BATCH_HEADER_BYTES } from "@millrace/protocol";
import { Budget, SharedRun } from "@millrace/runtime";
import { readIfPresent, writeFully } from "../files/files.js";
import { decodeMarks, encodeMarks, type TimeMark } from "../segment/record-times-file.js";
import type { Segment } from "../segment/segment.js";
import type { LogState } from "../state/log-state.js";
import { visitBatches } from "./timed-batches.js";

/** A search reads about this much in vain. */
export const MARK_INTERVAL_BYTES = new Budget("log.record.times.bytes", 256 * 1024);
/** The marks follow the writes in steps of this many intervals. */
const INTERVALS_AT_ONCE = 4;
/** A timely batch spans less time. One that is late by less is left to the first search. */
const LATE_MS = 60_000;

const bySegment = new WeakMap<Segment, RecordTimes>();

/** Lets the marks follow the late batches of a log, on every replica. */
export function noteWrittenBatch(log: LogState, segment: Segment, header: BatchHeader): void {
  if (header.maxTimestamp - header.baseTimestamp > LATE_MS && log.config.retentionMs >= 0) {
    RecordTimes.of(log, segment).noteLate(header.sizeBytes);
  }
}

export class RecordTimes {
  readonly #log: LogState;
  readonly #segment: Segment;
  readonly #extension = new SharedRun(() => this.#segment.reading(() => this.#extend()));
  #marks: Promise<TimeMark[]> | undefined;
  #storedCount = 0;
  #lateBytes = 0;
  #maxTimestamp = -1;

  private constructor(log: LogState, segment: Segment) {
    this.#log = log;
    this.#segment = segment;
  }

  static of(log: LogState, segment: Segment): RecordTimes {
    return bySegment.getOrInsertComputed(segment, () => new RecordTimes(log, segment));
  }

  noteLate(bytes: number): void {
    this.#lateBytes += bytes;
    if (this.#lateBytes >= INTERVALS_AT_ONCE * MARK_INTERVAL_BYTES.limit) {
      this.#lateBytes = 0;
      // A search that needs the marks meets the same failure, and reports it.
      this.#extension.run().catch(() => undefined);
    }
  }

  /** Resolves to a position before which all records are older. Call it while reading the segment. */
  async startOf(timestampMs: number): Promise<number> {
    const mark = (await this.#loaded()).findLast((it) => it.maxTimestamp < timestampMs);
    return mark !== undefined && (await this.#isCurrent(mark)) ? mark.end : 0;
  }

  /**
   * Marks the segment up to its end, and resolves to the largest timestamp of its records.
   * @throws SegmentDamage
   */
  async extend(): Promise<number> {
    await this.#extension.run();
    return this.#maxTimestamp;
  }

  #loaded(): Promise<TimeMark[]> {
    const { compute, fileSystem } = this.#log.runtime;
    const load = async (path: string | undefined): Promise<TimeMark[]> => {
      const bytes = path && (await readIfPresent(fileSystem, path).catch(() => undefined));
      const marks = bytes ? decodeMarks(bytes, compute) : [];
      this.#storedCount = marks.length;
      return marks;
    };
    this.#marks ??= load(this.#segment.recordTimesPath);
    return this.#marks;
  }

  async #isCurrent({ end, headerCrc, position }: TimeMark): Promise<boolean> {
    const header = new Uint8Array(RECORD_BATCH_HEADER_BYTES);
    await (await this.#segment.file()).read(header, position);
    return end <= this.#segment.sizeBytes && this.#log.runtime.compute.crc32c(header) === headerCrc;
  }

  async #extend(): Promise<void> {
    const marks = await this.#loaded();
    const wasTruncated = this.#log.truncations.watch();
    for (let last = marks.at(-1); last && !(await this.#isCurrent(last)); last = marks.at(-1)) {
      marks.pop();
    }
    this.#storedCount = Math.min(this.#storedCount, marks.length);
    let { end: markedEnd = 0, maxTimestamp = -1 } = marks.at(-1) ?? {};
    await visitBatches(this.#log, this.#segment, markedEnd, async (batch) => {
      const { bytes, header, position } = batch;
      for (const { timestamp } of header.maxTimestamp > maxTimestamp ? await batch.records() : []) {
        // A search passes the batch for a time beyond its header's, whatever its records say.
        maxTimestamp = Math.max(maxTimestamp, Math.min(timestamp, header.maxTimestamp));
      }
      const end = position + bytes.length;
      if (end - markedEnd >= MARK_INTERVAL_BYTES.limit && !wasTruncated()) {
        const headerCrc = this.#log.runtime.compute.crc32c(
          bytes.subarray(0, RECORD_BATCH_HEADER_BYTES),
        );
        marks.push({ position, end, headerCrc, maxTimestamp });
        markedEnd = end;
      }
      return true;
    });
    this.#maxTimestamp = maxTimestamp;
    // The marks in memory serve also on a full disk.
    await this.#store(marks).catch(() => undefined);
  }

  async #store(marks: readonly TimeMark[]): Promise<void> {
    const { compute, fileSystem } = this.#log.runtime;
    const path = this.#segment.recordTimesPath;
    if (path === undefined || marks.length === this.#storedCount) {
      return;
    }
    const { bytes, position } = encodeMarks(marks, this.#storedCount, compute);
    const file = await fileSystem.open(path, "readWrite");
    try {
      await file.truncate(position);
      await writeFully(file, [bytes], position);
      this.#storedCount = marks.length;
    } finally {
      await file.close();
    }
  }
}
