// Finding records by timestamp. Timestamps need not be in order, so the indexes only give a starting
// point: batches are walked from there, and those that may hold the record are verified and decoded.

import type { TimestampOffset } from "../log-types.js";
import type { Segment } from "../segment/segment.js";
import type { LogState } from "../state/log-state.js";
import { MARK_INTERVAL_BYTES, RecordTimes } from "./record-times.js";
import { type TimedBatch, visitBatches } from "./timed-batches.js";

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
  // The record that had it is deleted, or a late batch has the time of its arrival.
  let own = -1;
  for (const segment of log.segments.walk()) {
    own = mayHold(log, segment, own + 1) ? Math.max(own, await largestIn(log, segment)) : own;
  }
  const first = own < 0 ? undefined : await findTimestamp(log, own);
  // Retention may have removed that record meanwhile.
  return own >= 0 && first === undefined ? await findMaxTimestamp(log) : first;
}

/** Resolves to the largest timestamp of the segment's live records. */
async function largestIn(log: LogState, segment: Segment): Promise<number> {
  if (segment.baseOffset >= log.offsets.start) {
    return await RecordTimes.of(log, segment).extend();
  }
  let largest = -1;
  const take = async (batch: TimedBatch): Promise<boolean> => {
    for (const { offset, timestamp } of await batch.records()) {
      const findable = Math.min(timestamp, batch.header.maxTimestamp);
      largest = offset >= log.offsets.start ? Math.max(largest, findable) : largest;
    }
    return true;
  };
  await segment.reading(() =>
    visitBatches(log, segment, 0, (it) =>
      isCandidate(log, it, largest + 1) ? take(it) : undefined,
    ),
  );
  return largest;
}

function mayHold(log: LogState, segment: Segment, minTimestamp: number): boolean {
  return segment.endOffset > log.offsets.start && segment.maxTimestamp >= minTimestamp;
}

const isCandidate = (log: LogState, { header }: TimedBatch, minTimestamp: number): boolean =>
  header.maxTimestamp >= minTimestamp && header.lastOffset >= log.offsets.start;

function searchSegment(
  log: LogState,
  segment: Segment,
  timestampMs: number,
): Promise<TimestampOffset | undefined> {
  const times = RecordTimes.of(log, segment);
  /** Gives up once it has read this much of late batches in vain. */
  const search = async (
    indexed: number,
    inVainMax: number,
  ): Promise<TimestampOffset | "late" | undefined> => {
    let found: TimestampOffset | undefined;
    let inVain = 0;
    const take = async (batch: TimedBatch): Promise<boolean> => {
      const records = await batch.records();
      found = records.find((it) => it.offset >= log.offsets.start && it.timestamp >= timestampMs);
      inVain += batch.bytes.length;
      return found === undefined && inVain <= inVainMax;
    };
    const from = Math.max(indexed, await times.startOf(timestampMs));
    await visitBatches(log, segment, from, (it) =>
      isCandidate(log, it, timestampMs) ? take(it) : undefined,
    );
    return found ?? (inVain > inVainMax ? "late" : undefined);
  };
  return segment.reading(async () => {
    const indexes = await segment.indexes(log.config.indexIntervalBytes);
    const known = indexes.times.lookup(timestampMs);
    // All batches before the one the entry names have smaller timestamps.
    const indexed = known === undefined ? 0 : (indexes.offsets.lookup(known.offset)?.position ?? 0);
    const found = await search(indexed, 2 * MARK_INTERVAL_BYTES.limit);
    if (found !== "late") {
      return found;
    }
    // Damage further on must not fail a search that ends before it.
    await times.extend().catch(() => undefined);
    return (await search(indexed, Number.POSITIVE_INFINITY)) as TimestampOffset | undefined;
  });
}
