// Kafka's time index of one segment, in memory in its file format. An entry means: no batch up to
// `offset` has a larger timestamp, and the batch that ends at `offset` has it. A hint, like the
// offset index.
//
// Entry (12 bytes, big-endian): timestamp int64, offset relative to the segment's base int32.

import { INT32_MAX, IndexEntries } from "./index-entries.js";

export const TIME_INDEX_ENTRY_BYTES = 12;

export interface IndexedTimestamp {
  readonly timestamp: number;
  /** The last offset of the first batch that reached the timestamp. */
  readonly offset: number;
}

export class TimeIndex extends IndexEntries<IndexedTimestamp> {
  readonly #baseOffset: number;

  constructor(baseOffset: number, bytes: Uint8Array = new Uint8Array(0)) {
    super(TIME_INDEX_ENTRY_BYTES, bytes);
    this.#baseOffset = baseOffset;
  }

  /**
   * Only an entry with a larger timestamp and offset than the last adds information; others are
   * left out.
   */
  append(entry: IndexedTimestamp): void {
    const relative = entry.offset - this.#baseOffset;
    if (entry.timestamp >= 0 && relative >= 0 && relative <= INT32_MAX) {
      this.push(entry);
    }
  }

  /** The last entry whose timestamp is at most `timestamp`: the search may begin at its batch. */
  lookup(timestamp: number): IndexedTimestamp | undefined {
    return this.findLast((entry) => entry.timestamp <= timestamp);
  }

  /** Drops all entries of batches that end at or beyond `offset`. */
  truncateToOffset(offset: number): void {
    this.dropWhile((entry) => entry.offset >= offset);
  }

  /**
   * Why the content cannot be a time index of a segment that ends before `endOffset`; undefined
   * when it can.
   */
  problem(endOffset: number): string | undefined {
    const floor = { timestamp: -1, offset: this.#baseOffset - 1 };
    return this.problemBetween(floor, (entry) => entry.offset >= endOffset);
  }

  protected read(view: DataView, at: number): IndexedTimestamp {
    return {
      timestamp: Number(view.getBigInt64(at)),
      offset: this.#baseOffset + view.getInt32(at + 8),
    };
  }

  protected write(view: DataView, at: number, entry: IndexedTimestamp): void {
    view.setBigInt64(at, BigInt(entry.timestamp));
    view.setInt32(at + 8, entry.offset - this.#baseOffset);
  }

  protected rises(previous: IndexedTimestamp, entry: IndexedTimestamp): boolean {
    return entry.timestamp > previous.timestamp && entry.offset > previous.offset;
  }
}
