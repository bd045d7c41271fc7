// Verifies a log's files in slices: every batch that is synced in them is read before a consumer
// needs it. Damage is reported like a read's.

import type { LogDamage } from "../read/log-damage.js";
import { type ScannedBatch, scanBatches } from "../segment/batch-scanner.js";
import { BatchSequence } from "../segment/batch-sequence.js";
import type { Segment } from "../segment/segment.js";
import { SegmentDamage } from "../segment/segment-damage.js";
import type { LogState } from "../state/log-state.js";

/** Where to go on. */
export interface ScrubPlace {
  /** Segments that begin before it are done. */
  readonly baseOffset: number;
  /** Begun; compaction may have put another in its place since. */
  readonly segment: Segment | undefined;
  /** In its file. */
  readonly position: number;
  /** The offset of the batch there. */
  readonly nextOffset: number;
  /** The pass ends here, so that a log that grows quickly does not keep the others waiting. */
  readonly endOffset: number;
}

const SEGMENT_START = { segment: undefined, position: 0, nextOffset: 0 };

/** Returns the place at which a pass over the log begins. */
export const scrubStart = (endOffset: number, baseOffset = 0): ScrubPlace => ({
  ...SEGMENT_START,
  baseOffset,
  endOffset,
});

export interface ScrubStep {
  readonly verifiedBytes: number;
  readonly damage: string | undefined;
  /** Undefined: the pass over this log has ended. */
  readonly next: ScrubPlace | undefined;
}

export interface ScrubSlice {
  /** Undefined: from the first segment on. */
  readonly place: ScrubPlace | undefined;
  /** A batch that is larger is verified whole. */
  readonly maxBytes: number;
  readonly damage: LogDamage;
}

/** Never throws for damage; a segment with known damage is passed over. */
export async function scrubSlice(log: LogState, slice: ScrubSlice): Promise<ScrubStep> {
  const { place = scrubStart(log.offsets.landed), maxBytes, damage } = slice;
  // Later bytes of the active segment may not be in its file yet.
  const endOffset = Math.min(place.endOffset, log.offsets.landed);
  const segment = log.segments.all.find(
    ({ baseOffset, runs }) =>
      baseOffset >= place.baseOffset && baseOffset < endOffset && runs === undefined,
  );
  if (segment === undefined || log.isOffline) {
    return { verifiedBytes: 0, damage: undefined, next: undefined };
  }
  const isSame = segment === place.segment;
  const from = isSame ? place.position : 0;
  const isDisturbed = log.truncations.watch();
  let nextOffset = isSame ? place.nextOffset : segment.baseOffset;
  const { endOffset: segmentEnd, sizeBytes } = segment;
  const sequence = new BatchSequence(nextOffset, log.epochs);
  const { position, problem } = await segment.glancing((file) =>
    scanBatches({
      file,
      from,
      to: sizeBytes,
      verifyCrc: log.runtime.compute,
      sequence,
      visit: ({ header, position: at }) => {
        if (at - from >= maxBytes || nextOffset >= endOffset) {
          return false;
        }
        nextOffset = header.lastOffset + 1;
        return undefined;
      },
    }),
  );
  const verifiedBytes = position - from;
  const behind = scrubStart(endOffset, segment.baseOffset + 1);
  if (isDisturbed() || log.isOffline) {
    return { verifiedBytes, damage: undefined, next: undefined };
  }
  if (!log.segments.has(segment)) {
    // Removed, or compacted: what is there now begins as it does.
    return { verifiedBytes, damage: undefined, next: scrubStart(endOffset, segment.baseOffset) };
  }
  if (nextOffset >= endOffset) {
    return { verifiedBytes, damage: undefined, next: undefined };
  }
  const isAtEnd = position === sizeBytes;
  const missing = isAtEnd && nextOffset !== segmentEnd;
  const wrong = problem ?? (missing ? `records up to ${segmentEnd} are missing` : undefined);
  if (wrong !== undefined) {
    const error = new SegmentDamage(segment.path, position, wrong);
    await damage.found(error);
    await damage.mapped(segment);
    return { verifiedBytes, damage: error.message, next: behind };
  }
  const next = { baseOffset: segment.baseOffset, segment, position, nextOffset, endOffset };
  return { verifiedBytes, damage: undefined, next: isAtEnd ? behind : next };
}

/**
 * Verifies the last batch of a log that was just opened, and keeps its header. A start trusts the
 * stored indexes, so it would not notice a file of epochs that is out of date.
 */
export async function verifyLastBatch(log: LogState, damage: LogDamage): Promise<void> {
  const segment = log.segments.all.findLast(({ sizeBytes }) => sizeBytes > 0);
  if (segment === undefined || log.damage !== undefined || log.offsets.start === log.offsets.end) {
    return;
  }
  const { offsets } = await segment.indexes(log.config.indexIntervalBytes);
  let last: Pick<ScannedBatch, "header" | "position"> | undefined;
  const end = await segment.glancing((file) =>
    scanBatches({
      file,
      from: offsets.lookup(segment.endOffset)?.position ?? 0,
      to: segment.sizeBytes,
      verifyCrc: log.runtime.compute,
      visit: ({ header, position }) => {
        last = { header, position };
        return undefined;
      },
    }),
  );
  const sequence = last && new BatchSequence(last.header.baseOffset, log.epochs);
  const problem = end.problem ?? (last && sequence?.problemWith(last.header));
  if (problem === undefined) {
    log.lastBatchAtStart = last?.header;
  } else {
    const position = end.problem === undefined ? (last?.position ?? 0) : end.position;
    await damage.found(new SegmentDamage(segment.path, position, problem));
  }
}
