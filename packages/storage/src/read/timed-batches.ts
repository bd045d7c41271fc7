// Walks over a segment's batches, and reads the timestamps of their records.

import { type BatchHeader, isBatchCrcValid, isMillraceError, readBatch } from "@millrace/protocol";
import type { TimestampOffset } from "../log-types.js";
import { type ScannedBatch, scanBatches } from "../segment/batch-scanner.js";
import { BatchSequence } from "../segment/batch-sequence.js";
import type { Segment } from "../segment/segment.js";
import { SegmentDamage } from "../segment/segment-damage.js";
import type { LogState } from "../state/log-state.js";

/** A compressed batch may not expand to more while its records are searched. */
const DECOMPRESSED_BYTES_MAX = 256 * 1024 * 1024;

export interface TimedBatch {
  readonly header: BatchHeader;
  readonly position: number;
  readonly bytes: Uint8Array;
  /**
   * Verifies and decodes the batch. An unreadable one (a client sent it so) counts as one record at
   * its beginning, so a consumer that starts there misses nothing.
   */
  records(): Promise<TimestampOffset[]>;
}

/**
 * Visits the batches from a position on, until the visitor returns false.
 * @throws SegmentDamage
 */
export async function visitBatches(
  { epochs, offsets, runtime: { compute } }: LogState,
  segment: Segment,
  from: number,
  visit: (batch: TimedBatch) => Promise<boolean> | undefined,
): Promise<void> {
  const timed = ({ header, position, window, windowAt }: ScannedBatch): TimedBatch => {
    const bytes = window.subarray(windowAt, windowAt + header.sizeBytes);
    async function records(): Promise<TimestampOffset[]> {
      // The CRC does not cover the epoch.
      const problem = isBatchCrcValid(bytes, 0, compute)
        ? new BatchSequence(header.baseOffset, epochs).problemWith(header)
        : "it does not have the CRC it claims";
      if (problem !== undefined) {
        throw new SegmentDamage(segment.path, position, problem);
      }
      try {
        const options = { compute, maxDecompressedBytes: DECOMPRESSED_BYTES_MAX };
        const batch = await readBatch(bytes, 0, options);
        return Array.from(batch, ({ offset, timestamp }) => ({ offset, timestamp }));
      } catch (error) {
        if (!isMillraceError(error)) {
          throw error;
        }
        const offset = Math.min(Math.max(offsets.start, header.baseOffset), header.lastOffset);
        return [{ offset, timestamp: header.maxTimestamp }];
      }
    }
    return { header, position, bytes, records };
  };
  const end = await scanBatches({
    file: await segment.file(),
    from,
    to: segment.sizeBytes,
    wholeBatches: true,
    visit: (batch) => visit(timed(batch)),
  });
  if (end.problem !== undefined) {
    throw new SegmentDamage(segment.path, end.position, end.problem);
  }
}
