// Finds the first record that a position needs. Markers and aborted records reach no reader, so a
// group that has read everything else holds nothing.

import type { Offset, OffsetRange } from "@millrace/protocol";
import type { Compute } from "@millrace/runtime";
import { firstRecordFrom } from "../../handlers/records/first-record.js";
import type { Partition } from "../../partitions/partition.js";

/**
 * Returns the offset of the first committed record from `from` on that lies in no finished span; the
 * stable end if there is none. If a read fails, it returns the offset that it has reached.
 */
export async function firstNeeded(
  partition: Partition,
  compute: Compute,
  from: Offset,
  finished: readonly OffsetRange[] = [],
): Promise<Offset> {
  let offset = Math.max(from, partition.logStartOffset);
  const advance = async (): Promise<void> => {
    const end = partition.lastStableOffset;
    offset = (await firstRecordFrom(partition, offset, compute))?.offset ?? Math.max(offset, end);
  };
  try {
    await advance();
    for (const span of finished) {
      if (span.from <= offset && offset < span.to) {
        offset = span.to;
        await advance();
      }
    }
  } catch {
    // The next pass reads again. The log's own checks report a damaged one.
  }
  return offset;
}

/** Returns the offset behind the last committed record before `end`. Only a reader before it misses one. */
export async function visibleEndBefore(
  partition: Partition,
  compute: Compute,
  end: Offset,
): Promise<Offset> {
  const isBehindAll = async (offset: Offset): Promise<boolean> =>
    (await firstNeeded(partition, compute, offset)) >= end;
  let [low, high] = [partition.logStartOffset, end];
  // Nearly always, the last record is visible, or the one before its marker.
  for (let step = 1; low < high; step *= 2) {
    const probe = Math.max(high - step, Math.floor((low + high) / 2));
    [low, high] = (await isBehindAll(probe)) ? [low, probe] : [probe + 1, high];
  }
  return high;
}
