// Counts the bytes of the tombstones in a part of a compacted log. It reads each batch once, so a tombstone
// that a later record has replaced still counts.

import type { Offset } from "@millrace/protocol";
import { Budget, timeSlices } from "@millrace/runtime";
import { BatchCursor, type OpenBatch } from "../../partitions/batch-cursor.js";
import { COMMITTED, type Partition } from "../../partitions/partition.js";
import type { HoldsBroker } from "./services.js";

const READ_BYTES = 256 * 1024;
/** The cleaner waits for a count, so the next survey goes on after this much. */
const SURVEY_BYTES = new Budget("holds.tombstones.bytes", 256 * 2 ** 20);
/** The count is exact to about this much. */
const PART_BYTES = 64 * 1024;
const SLICE_MS = 10;

/** Returns the tombstones' share of the batch as it is stored. */
function tombstoneBytesIn(batch: OpenBatch): number {
  const { bytes, offsets } = batch;
  const plainBytes = offsets.reduce(
    (sum, offset, at) =>
      sum + (batch.record(offset)?.value === null ? batch.cut(at, at + 1).length : 0),
    0,
  );
  return plainBytes && Math.ceil((bytes.length * plainBytes) / batch.cut(0, offsets.length).length);
}

export class TombstoneBytes {
  /** The parts with tombstones, each by its end. */
  #parts: { end: Offset; bytes: number }[] = [];
  #readTo = 0;

  /** Returns the counted bytes that would go if no holder stood before `end`. */
  before(end: Offset): number {
    return this.#parts.reduce((sum, part) => sum + (part.end <= end ? part.bytes : 0), 0);
  }

  /** Forgets what lies before `from`, and reads on towards `to`. It never rejects. */
  async count(
    partition: Partition,
    { clock, compute }: HoldsBroker["runtime"],
    { from, to }: { readonly from: Offset; readonly to: Offset },
  ): Promise<void> {
    this.#parts = this.#parts.filter(({ end }) => end > from);
    this.#readTo = Math.max(this.#readTo, from, partition.logStartOffset);
    const cursor = new BatchCursor(partition, compute, READ_BYTES);
    const nextSlice = timeSlices(clock, SLICE_MS);
    try {
      for (let readBytes = 0; this.#readTo < to && readBytes < SURVEY_BYTES.limit;) {
        const batch = await cursor.get(this.#readTo, COMMITTED);
        const [bytes, last] = [tombstoneBytesIn(batch), this.#parts.at(-1)];
        this.#readTo = Math.max(this.#readTo, batch.header.lastOffset) + 1;
        if (bytes > 0 && last !== undefined && last.bytes < PART_BYTES) {
          Object.assign(last, { end: this.#readTo, bytes: last.bytes + bytes });
        } else if (bytes > 0) {
          this.#parts.push({ end: this.#readTo, bytes });
        }
        readBytes += batch.bytes.length;
        await nextSlice();
      }
    } catch {
      // The next survey reads again. The log's own checks report a damaged one.
    }
  }
}
