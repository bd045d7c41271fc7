// Kafka's sparse offset index of one segment, in memory in its file format: where a batch lies, by
// the offset of its LAST record. An index is a hint: it may lack entries, and a reader checks what
// it finds there.
//
// Entry (8 bytes, big-endian): offset relative to the segment's base int32, position of the batch's
// first byte int32.

import { INT32_MAX, IndexEntries } from "./index-entries.js";

export const OFFSET_INDEX_ENTRY_BYTES = 8;

export interface IndexedBatch {
  readonly lastOffset: number;
  readonly position: number;
}

export class OffsetIndex extends IndexEntries<IndexedBatch> {
  readonly #baseOffset: number;

  constructor(baseOffset: number, bytes: Uint8Array = new Uint8Array(0)) {
    super(OFFSET_INDEX_ENTRY_BYTES, bytes);
    this.#baseOffset = baseOffset;
  }

  /** Entries must rise in offset and position; one that does not is left out (it is a hint). */
  append(batch: IndexedBatch): void {
    const relative = batch.lastOffset - this.#baseOffset;
    if (relative >= 0 && relative <= INT32_MAX && batch.position <= INT32_MAX) {
      this.push(batch);
    }
  }

  /**
   * The last entry at or before `offset`; undefined when the scan must begin at the segment's
   * start.
   */
  lookup(offset: number): IndexedBatch | undefined {
    return this.findLast((batch) => batch.lastOffset <= offset);
  }

  /** Returns a position at which the offset's batch has ended; undefined near the index's end. */
  positionBehind(offset: number): number | undefined {
    const entry = this.countMatches((batch) => batch.lastOffset < offset) + 1;
    return entry < this.entryCount ? this.at(entry).position : undefined;
  }

  /** Drops all entries of batches at or beyond `position`. */
  truncateToPosition(position: number): void {
    this.dropWhile((batch) => batch.position >= position);
  }

  /** Why the content cannot be an index of a segment of `segmentBytes`; undefined when it can. */
  problem(segmentBytes: number): string | undefined {
    const floor = { lastOffset: this.#baseOffset - 1, position: -1 };
    return this.problemBetween(floor, (batch) => batch.position >= segmentBytes);
  }

  protected read(view: DataView, at: number): IndexedBatch {
    return { lastOffset: this.#baseOffset + view.getInt32(at), position: view.getInt32(at + 4) };
  }

  protected write(view: DataView, at: number, batch: IndexedBatch): void {
    view.setInt32(at, batch.lastOffset - this.#baseOffset);
    view.setInt32(at + 4, batch.position);
  }

  protected rises(previous: IndexedBatch, batch: IndexedBatch): boolean {
    return batch.lastOffset > previous.lastOffset && batch.position > previous.position;
  }
}
