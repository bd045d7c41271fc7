// Finding records by timestamp. Timestamps need not be in order, so an index only gives a starting
// point: batches are walked by their headers from there, and the first that may hold the record is
// read, verified and decoded.

import {
  type BatchHeader,
  isMillraceError,
  RECORD_BATCH_HEADER_BYTES,
  readBatch,
} from "@millrace/protocol";
import type { TimestampOffset } from "../log-types.js";
import { scanBatches } from "../segment/batch-scanner.js";
import type { Segment } from "../segment/segment.js";
import { SegmentDamage } from "../segment/segment-damage.js";
import type { LogState } from "../state/log-state.js";
import { SearchedTimes } from "./searched-times.js";
import { readSegment } from "./segment-reader.js";

/** A compressed batch may not expand to more while its records are searched. */
const DECOMPRESSED_BYTES_MAX = 256 * 1024 * 1024;

interface FoundBatch {
  readonly header: BatchHeader;
  readonly bytes: Uint8Array;
  readonly endPosition: number;
  release(): void;
}

/**
 * The first record at or beyond the log start whose timestamp is at least `timestampMs`, among
 * those written.
 * @throws SegmentDamage
 */
export async function findTimestamp(
  log: LogState,
  timestampMs: number,
): Promise<TimestampOffset | undefined> {
  for (const segment of log.segments.walk()) {
    const found = mayHold(log, segment, timestampMs)
      ? await searchSegment(log, segment, timestampMs)
      : undefined;
    if (found !== undefined) {
      return found;
    }
  }
  return undefined;
}

/** Returns an offset before which no batch's header has at least this timestamp. */
export async function findSearchStart(log: LogState, timestampMs: number): Promise<number> {
  const segment = log.segments.all.find(({ maxTimestamp }) => maxTimestamp >= timestampMs);
  if (segment === undefined) {
    return log.offsets.written;
  }
  return await segment.reading(async () => {
    const { times } = await segment.indexes(log.config.indexIntervalBytes);
    return times.lookup(timestampMs)?.offset ?? segment.baseOffset;
  });
}

/** Resolves to the end of a late segment whose file has not changed since that time; 0 without one. */
export async function findReachedOffset(log: LogState, timeMs: number): Promise<number> {
  const segments = [...log.segments.all];
  const { written } = log.offsets;
  for (let back = 1; back < 2 * segments.length; back *= 2) {
    const { endOffset, path } = segments[Math.max(0, segments.length - back)] as Segment;
    // Retention or compaction may have removed the file meanwhile.
    const status = await log.runtime.fileSystem.status(path).catch(() => undefined);
    if (status !== undefined && status.modifiedMs < timeMs) {
      return Math.min(endOffset, written);
    }
  }
  return 0;
}

/** The first record with the largest timestamp of all that are written. @throws SegmentDamage */
export async function findMaxTimestamp(log: LogState): Promise<TimestampOffset | undefined> {
  const live = log.segments.all.filter((segment) => mayHold(log, segment, 0));
  const largest = live.reduce((max, segment) => Math.max(max, segment.maxTimestamp), -1);
  const found = largest < 0 ? undefined : await findTimestamp(log, largest);
  if (found !== undefined || largest < 0) {
    return found;
  }
  // The record that had it is deleted, or a late batch has the time of its arrival:
  // look at what is left, batch by batch.
  return await scanForMaxTimestamp(log);
}

async function scanForMaxTimestamp(log: LogState): Promise<TimestampOffset | undefined> {
  let found: TimestampOffset | undefined;
  for (const segment of log.segments.walk()) {
    if (!mayHold(log, segment, 0)) {
      continue;
    }
    await segment.reading(async () => {
      await visitRecords({ log, segment, from: 0, minTimestamp: 0 }, (record) => {
        if (found === undefined || record.timestamp > found.timestamp) {
          found = record;
        }
        return undefined;
      });
    });
  }
  const wasRemoved = found !== undefined && found.offset < log.offsets.start;
  return wasRemoved ? await scanForMaxTimestamp(log) : found;
}

function mayHold(log: LogState, segment: Segment, minTimestamp: number): boolean {
  return segment.endOffset > log.offsets.start && segment.maxTimestamp >= minTimestamp;
}

async function searchSegment(
  log: LogState,
  segment: Segment,
  timestampMs: number,
): Promise<TimestampOffset | undefined> {
  return await segment.reading(async () => {
    const indexes = await segment.indexes(log.config.indexIntervalBytes);
    const known = indexes.times.lookup(timestampMs);
    // All batches before the one the entry names have smaller timestamps.
    const indexed = {
      position: known === undefined ? 0 : (indexes.offsets.lookup(known.offset)?.position ?? 0),
      maxTimestamp: known?.timestamp ?? -1,
    };
    const searched = SearchedTimes.of(log, segment);
    const passed = searched.before(timestampMs) ?? indexed;
    const start = passed.position > indexed.position ? passed : indexed;
    const onPassed = (position: number, largest: number): void =>
      searched.add({ position, maxTimestamp: Math.max(largest, start.maxTimestamp) });
    const search = { log, segment, from: start.position, minTimestamp: timestampMs, onPassed };
    let found: TimestampOffset | undefined;
    await visitRecords(search, (record) => {
      found = record;
      return false;
    });
    return found;
  });
}

interface Search {
  readonly log: LogState;
  readonly segment: Segment;
  readonly from: number;
  readonly minTimestamp: number;
  /** Gets the end of each batch that was read, and the largest timestamp from `from` up to there. */
  readonly onPassed?: (position: number, largest: number) => void;
}

/**
 * Visits the live records with at least `minTimestamp`, until the visitor returns false. An
 * unreadable batch (a client sent it so) counts as one record at its beginning, so a consumer that
 * starts there misses nothing.
 */
async function visitRecords(
  search: Search,
  visit: (record: TimestampOffset) => boolean | undefined,
): Promise<void> {
  const { log, segment, minTimestamp } = search;
  const { start } = log.offsets;
  let { from } = search;
  let largest = -1;
  for (;;) {
    const batch = await findBatch({ log, segment, from }, (header) => {
      const isOlder = header.maxTimestamp < minTimestamp;
      largest = isOlder ? Math.max(largest, header.maxTimestamp) : largest;
      return !isOlder && header.lastOffset >= start;
    });
    if (batch === undefined) {
      return;
    }
    const { baseOffset, maxTimestamp } = batch.header;
    const { compute } = log.runtime;
    const options = { compute, maxDecompressedBytes: DECOMPRESSED_BYTES_MAX };
    try {
      for (const { offset, timestamp } of await readBatch(batch.bytes, 0, options)) {
        largest = Math.max(largest, timestamp);
        const counts = offset >= start && timestamp >= minTimestamp;
        if (counts && visit({ offset, timestamp }) === false) {
          return;
        }
      }
    } catch (error) {
      if (!isMillraceError(error)) {
        throw error;
      }
      if (visit({ offset: Math.max(start, baseOffset), timestamp: maxTimestamp }) === false) {
        return;
      }
    } finally {
      batch.release();
    }
    from = batch.endPosition;
    search.onPassed?.(from, largest);
  }
}

/** The first batch from `from` on that `accept` takes, verified. */
async function findBatch(
  { log, segment, from }: Omit<Search, "minTimestamp">,
  accept: (header: BatchHeader) => boolean,
): Promise<FoundBatch | undefined> {
  const file = await segment.file();
  let found: { header: BatchHeader; position: number } | undefined;
  const end = await scanBatches({
    file,
    from,
    to: segment.sizeBytes,
    visit: ({ header, position }) => {
      found = accept(header) ? { header, position } : undefined;
      return found === undefined ? undefined : false;
    },
  });
  if (end.problem !== undefined) {
    throw new SegmentDamage(segment.path, end.position, end.problem);
  }
  if (found === undefined) {
    return undefined;
  }
  const { header, position } = found;
  const slice = await readSegment({
    segment,
    offset: header.baseOffset,
    maxBytes: Math.max(header.sizeBytes, RECORD_BATCH_HEADER_BYTES),
    endOffset: header.lastOffset + 1,
    minOneBatch: true,
    from: position,
    fromOffset: header.baseOffset,
    slackBytes: 0,
    epochs: log.epochs,
    compute: log.runtime.compute,
    buffers: log.services.readBuffers,
  });
  const [bytes] = slice.chunks;
  const release = slice.release ?? (() => undefined);
  return bytes && { header, bytes, endPosition: position + header.sizeBytes, release };
}
