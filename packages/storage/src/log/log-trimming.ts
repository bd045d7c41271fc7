// Making a log shorter: at the front by retention and deleteRecords, at the back by truncation. The
// order of steps is what makes a crash at any point harmless: the new bound is stored first, the
// files go after. Runs while the log does nothing else (`Log` sees to it).

import { assertInvariant } from "@millrace/runtime";
import { leaveJournal, roll } from "../append/commit-round.js";
import { removeIfPresent } from "../files/files.js";
import { removeQuarantine } from "../files/quarantine-marker.js";
import { LOG_SUFFIX, segmentFileName } from "../files/segment-name.js";
import { isCompacted } from "../log-config.js";
import { scanBatches } from "../segment/batch-scanner.js";
import { BatchSequence } from "../segment/batch-sequence.js";
import { INDEX_STATE_SUFFIX } from "../segment/index-state.js";
import { rewind } from "../segment/rewind.js";
import { Segment } from "../segment/segment.js";
import { SegmentDamage } from "../segment/segment-damage.js";
import { SegmentIndexes } from "../segment/segment-indexes.js";
import { type LogState, logName, segmentLocation } from "../state/log-state.js";
import { replayProducers } from "../state/producer-replay.js";
import { removeSnapshotsBeyond, storeProducerSnapshot } from "../state/producer-snapshots.js";
import type { ProducerEntries } from "../state/producer-state.js";
import { retryOnShortage, syncLogDirectory } from "../state/shortage-retry.js";
import { planRetention, type RetainedSegment, type RetentionRules } from "./retention-plan.js";

/** Below every offset. */
const NOTHING = -1;

/**
 * Removes the segments that retention does not keep; of a tiered log, the uploaded segments that
 * local retention does not keep. Returns the bytes removed.
 */
export async function trimByRetention(
  log: LogState,
  nowMs: number,
  committedOffset: number,
  keptOffset?: number,
): Promise<number> {
  const { config, offsets, uploadedOffset } = log;
  const isTiered = uploadedOffset !== undefined;
  const { retentionMs, retentionBytes } = (isTiered && config.localRetention) || config;
  const deletes = config.cleanupPolicy !== "compact";
  const count = await countExpired(log, await retainedSegments(log, isTiered ? nowMs : undefined), {
    retentionMs: deletes ? retentionMs : -1,
    retentionBytes: deletes ? retentionBytes : -1,
    logStartOffset: offsets.start,
    highWatermark: Math.min(committedOffset, offsets.flushed, uploadedOffset ?? offsets.flushed),
    // An evicted record stays in the tier.
    keptOffset: isTiered ? undefined : keptOffset,
    nowMs,
  });
  if (count === 0) {
    // Appends leave a small segment open. A roll frees nothing, so it leaves the reserve to deletions.
    if (spansTooLong(log) && !log.services.reserve.isDiskFull) {
      await roll(log);
    }
    return 0;
  }
  // An evicted record has no other copy than its upload. Queued batches go to the next segment.
  const evictedEnd = log.segments.all[count]?.baseOffset ?? log.segments.active.endOffset;
  assertInvariant(
    evictedEnd <= Math.max(offsets.start, uploadedOffset ?? evictedEnd),
    "a tiered log evicts only uploaded records",
    { evictedEnd, uploadedOffset },
  );
  if (count === log.segments.all.length) {
    await roll(log);
  }
  const first = log.segments.all[count] as Segment;
  const deleted = { log: logName(log.id), fromOffset: offsets.start, toOffset: first.baseOffset };
  const bytes = await trimFront(log, Math.max(offsets.start, first.baseOffset));
  // A tiered log has only freed its disk.
  if (deleted.toOffset > deleted.fromOffset && !isTiered) {
    const reasons = { retentionMs, retentionBytes, timeMs: nowMs };
    log.runtime.logger.info({ ...deleted, bytes, ...reasons }, "retention has deleted records");
  }
  return bytes;
}

function spansTooLong({ config: { rollMs }, segments: { active } }: LogState): boolean {
  const { firstTimestamp, maxTimestamp } = active;
  return rollMs !== undefined && firstTimestamp >= 0 && maxTimestamp - firstTimestamp > rollMs;
}

/** Returns the end of the segments that the rules do not keep; 0 if they keep all. */
export async function expiredEnd(log: LogState, rules: RetentionRules): Promise<number> {
  const segments = await retainedSegments(log, undefined);
  return segments[(await countExpired(log, segments, rules)) - 1]?.endOffset ?? 0;
}

async function countExpired(
  log: LogState,
  segments: RetainedSegment[],
  rules: RetentionRules,
): Promise<number> {
  let count = planRetention(segments, rules);
  for (let index = 0; index < count; index++) {
    const segment = segments[index] as RetainedSegment;
    const newestMs = await verifiedNewestMs(log, log.segments.all[index] as Segment, rules);
    if (newestMs !== undefined) {
      segments[index] = { ...segment, newestMs };
      count = planRetention(segments, rules);
    }
  }
  return count;
}

/** @param latestMs a later timestamp counts as none, so that it cannot keep a segment on disk */
async function retainedSegments(
  log: LogState,
  latestMs: number | undefined,
): Promise<RetainedSegment[]> {
  const segments = await Promise.all(log.segments.all.map((it) => retained(log, it, latestMs)));
  if (!isCompacted(log.config)) {
    return segments;
  }
  // A cleaned segment without records was written just now, but is older than what follows it.
  let nextMs = Number.POSITIVE_INFINITY;
  for (let index = segments.length - 1; index >= 0; index--) {
    const segment = segments[index] as RetainedSegment;
    const hasTimestamp = (log.segments.all[index]?.maxTimestamp ?? -1) >= 0;
    nextMs = hasTimestamp ? segment.newestMs : Math.min(segment.newestMs, nextMs);
    segments[index] = { ...segment, newestMs: nextMs };
  }
  return segments;
}

/**
 * Without timestamps the time of the last write counts; the file system knows it, across restarts
 * too.
 */
async function retained(
  log: LogState,
  segment: Segment,
  latestMs = Number.POSITIVE_INFINITY,
): Promise<RetainedSegment> {
  const { path, sizeBytes, maxTimestamp, endOffset } = segment;
  const newestMs =
    maxTimestamp >= 0 && maxTimestamp <= latestMs
      ? maxTimestamp
      : (await log.runtime.fileSystem.status(path)).modifiedMs;
  return { sizeBytes, newestMs, endOffset };
}

/**
 * Returns the time of a segment's last write if that is within the retention, and a batch in it
 * states no largest timestamp. Such records may be new although all others are old: a producer may
 * omit timestamps, and earlier releases stored compressed batches without correcting their headers.
 */
async function verifiedNewestMs(
  log: LogState,
  segment: Segment,
  { retentionMs, nowMs }: RetentionRules,
): Promise<number | undefined> {
  const { maxTimestamp, endOffset } = segment;
  const looksExpired = retentionMs >= 0 && maxTimestamp >= 0 && nowMs - maxTimestamp > retentionMs;
  if (!looksExpired || endOffset <= log.offsets.start) {
    return undefined;
  }
  const { modifiedMs } = await log.runtime.fileSystem.status(segment.path);
  if (nowMs - modifiedMs > retentionMs) {
    return undefined;
  }
  let hasUnknownTime = false;
  await segment.reading((file) =>
    scanBatches({
      file,
      from: 0,
      to: segment.sizeBytes,
      visit: ({ header }) => {
        hasUnknownTime = header.recordCount > 0 && header.maxTimestamp < 0;
        return !hasUnknownTime;
      },
    }),
  );
  return hasUnknownTime ? modifiedMs : undefined;
}

/** The log begins at `startOffset` from now on; segments that lie wholly before it are removed. */
export async function trimFront(log: LogState, startOffset: number): Promise<number> {
  log.offsets.startMoved(startOffset);
  await log.services.storeOffsets();
  log.epochs.truncateFromStart(startOffset);
  log.producers.transactions.forgetBefore(startOffset);
  await log.epochs.store();
  let bytes = 0;
  for (const segment of log.segments.sealed.filter(({ endOffset }) => endOffset <= startOffset)) {
    // When that fails (no file handles left, say) it is still there: the next round tries again.
    await retire(log, segment);
    log.segments.dropFirst();
    bytes += segment.sizeBytes;
  }
  return bytes;
}

/**
 * Cuts everything from the batch that contains `offset` on; nothing may be pending. The lowered
 * recovery point is stored first: a log that is shorter than its recovery point would count as
 * damaged. A full disk moves leaders, and so causes truncations: their writes wait for space.
 * Returns the damage that it met. If that hides the place to cut, nothing is cut.
 */
export async function trimBack(log: LogState, offset: number): Promise<SegmentDamage | undefined> {
  await retryOnShortage(log, () => leaveJournal(log));
  const segment = log.segments.at(offset);
  const indexes = await retryOnShortage(log, () => indexPrefix(log, segment, offset));
  if (indexes instanceof SegmentDamage) {
    return indexes;
  }
  const end = Math.max(indexes.endOffset, segment.baseOffset);
  await dropBegunSegment(log);
  forgetBehind(log, end);
  await retryOnShortage(log, () => log.services.storeOffsets());
  const { fileSystem, compute } = log.runtime;
  await retireNewestFirst(log, log.segments.cutBehind(segment));
  await segment.replaceIndexes(indexes);
  // The stored indexes describe batches that will be no more.
  const stateName = segmentFileName(segment.baseOffset, INDEX_STATE_SUFFIX);
  await removeIfPresent(fileSystem, `${log.directory}/${stateName}`);
  await syncLogDirectory(log);
  // The work runs inside `reading`, so that the file of an idle sealed segment stays open.
  await segment.reading(async (file) => {
    await file.truncate(indexes.logBytes);
    await file.sync();
  });
  log.offsets.syncedTo(end);
  await indexes.storeOrForget();
  await syncLogDirectory(log);
  log.epochs.truncateFromEnd(end);
  await retryOnShortage(log, () => log.epochs.store());
  const location = { fileSystem, compute, directory: log.directory };
  // Not retried: a second attempt would find nothing to remove, and skip the sync that failed.
  const snapshots = await removeSnapshotsBeyond(location, end);
  return await retryOnShortage(log, () => replayProducers(log, end, snapshots));
}

/**
 * The log is empty and begins at `offset` from now on; nothing may be pending. First it becomes an
 * empty log where it begins, which is not where its first file does: what was deleted must not be
 * back after a crash on the way. Then, while it has no file at all, its start moves: without a file
 * any start is a whole, empty log.
 */
export async function startAgainAt(
  log: LogState,
  offset: number,
  producers: ProducerEntries,
): Promise<void> {
  const { fileSystem, compute } = log.runtime;
  await retryOnShortage(log, () => leaveJournal(log));
  await dropBegunSegment(log);
  const { first } = log.segments;
  // The log start may lie within a batch, or in front of the first segment that is left.
  forgetBehind(log, log.offsets.start, Math.min(log.offsets.start, first.baseOffset));
  await retryOnShortage(log, () => log.services.storeOffsets());
  await retireNewestFirst(log, [first, ...log.segments.cutBehind(first)]);
  // A producer's state at that time does not describe its state at `offset`.
  const location = { fileSystem, compute, directory: log.directory };
  await removeSnapshotsBeyond(location, NOTHING);
  log.producers.restore(producers);
  if (producers.length > 0) {
    await retryOnShortage(log, () => storeProducerSnapshot(location, offset, log.producers));
  }
  log.epochs.clear();
  await retryOnShortage(log, () => log.epochs.store());
  log.offsets.startedAgain(offset);
  // The records before a tiered log's files may be others from now on, too.
  log.dependent?.cutTo(0);
  await retryOnShortage(log, () => log.services.storeOffsets());
  const segment = await retryOnShortage(log, () => Segment.create(segmentLocation(log, offset)));
  log.segments.beginAgain(segment);
  await syncLogDirectory(log);
  log.offsets.syncedTo(offset);
  await removeQuarantine(fileSystem, log.directory);
  log.damage = undefined;
}

/** The empty file of an abandoned segment would lie beyond the new end. */
async function dropBegunSegment(log: LogState): Promise<void> {
  if (log.segments.isNextBegun) {
    const name = segmentFileName(log.segments.active.endOffset, LOG_SUFFIX);
    await removeIfPresent(log.runtime.fileSystem, `${log.directory}/${name}`);
    await syncLogDirectory(log);
    log.segments.dropNext();
  }
}

function forgetBehind(log: LogState, end: number, landed = end): void {
  log.truncations.cut();
  log.tail.clear();
  log.lastBatchAtStart = undefined;
  log.offsets.truncated(end, landed);
  log.dependent?.cutTo(end);
  // The records that replace them are not compacted, so a tombstone could otherwise be removed
  // before the record that it deletes.
  log.compaction.cleanedTo = Math.min(log.compaction.cleanedTo, end);
  log.committedOffset = Math.min(log.committedOffset, end);
}

/** Each durably: what a crash leaves has no gap. */
async function retireNewestFirst(log: LogState, segments: readonly Segment[]): Promise<void> {
  for (const segment of segments.toReversed()) {
    await retryOnShortage(log, () => retire(log, segment));
    await syncLogDirectory(log);
  }
}

/**
 * The indexes of the segment as it will be when it ends before the batch that contains `offset`.
 */
async function indexPrefix(
  log: LogState,
  segment: Segment,
  offset: number,
): Promise<SegmentIndexes | SegmentDamage> {
  const { indexIntervalBytes } = log.config;
  const found = segment.runs === undefined ? await segment.indexes(indexIntervalBytes) : undefined;
  const rewound = found?.copy();
  return await segment.reading(async (file) => {
    const isRewound = rewound !== undefined && (await rewind(rewound, file, offset));
    const indexes = isRewound
      ? rewound
      : new SegmentIndexes(segmentLocation(log, segment.baseOffset));
    const { position, problem } = await scanBatches({
      file,
      from: indexes.logBytes,
      to: segment.sizeBytes,
      sequence: new BatchSequence(indexes.endOffset),
      visit: ({ header }) => {
        if (header.lastOffset >= offset) {
          return false;
        }
        indexes.add(header, indexIntervalBytes);
        return undefined;
      },
    });
    const isShort = problem !== undefined && indexes.endOffset < offset;
    return isShort ? new SegmentDamage(segment.path, position, problem) : indexes;
  });
}

async function retire(log: LogState, segment: Segment): Promise<void> {
  await log.services.retire(segment);
  // A busy tiered log would fill the disk with evicted files. Their readers keep them open.
  const delayMs = log.uploadedOffset === undefined ? log.config.fileDeleteDelayMs : 0;
  log.services.removeLater(segment, delayMs);
  const name = segmentFileName(segment.baseOffset, LOG_SUFFIX);
  log.runtime.logger.debug({ directory: log.directory, segment: name }, "segment removed");
}
