// The index of the delayed records in one partition of the schedule. It consists of blocks with
// consecutive offsets, so no step sorts or copies more than one block.

import type { Offset, TimestampMs } from "@millrace/protocol";
import { assertInvariant, Budget, firstIndexWhere } from "@millrace/runtime/internal";
import { type DuePosition, FirstRecords } from "./first-records.js";
import { WaitingBlock, type WaitingRecord } from "./waiting-block.js";

export type { DuePosition, WaitingRecord };

const BLOCK_RECORDS = new Budget("delay.block.records", 32_768);

export class WaitingRecords {
  readonly #blocks: WaitingBlock[] = [];
  readonly #blockRecords: number;
  #lastOffset: Offset = Number.NEGATIVE_INFINITY;
  #size = 0;

  constructor(blockRecords: number = BLOCK_RECORDS.limit) {
    this.#blockRecords = blockRecords;
  }

  get size(): number {
    return this.#size;
  }

  /** The earliest time of the records that `takeDue` has not returned; infinite for none. */
  get nextDueAtMs(): TimestampMs {
    return this.#earliest()?.nextDueAtMs ?? Number.POSITIVE_INFINITY;
  }

  /** Adds a record whose offset is higher than all before. */
  add(record: WaitingRecord): void {
    const { offset } = record;
    if (this.#lastOffset >= offset) {
      const previous = this.#lastOffset;
      assertInvariant(false, "the index is in the order of offsets", { previous, offset });
    }
    if (this.#blocks.at(-1)?.isFull !== false) {
      this.#blocks.push(new WaitingBlock(offset, this.#blockRecords));
    }
    this.#blocks.at(-1)?.add(record);
    this.#lastOffset = offset;
    this.#size += 1;
  }

  get(offset: Offset): WaitingRecord | undefined {
    return this.#blocks[this.#blockAt(offset)]?.get(offset);
  }

  /** Returns the record, or undefined if there was none. */
  remove(offset: Offset): WaitingRecord | undefined {
    const at = this.#blockAt(offset);
    const record = this.#blocks[at]?.remove(offset);
    if (record !== undefined) {
      this.#size -= 1;
      this.#joinIfSmall(at);
      this.#joinIfSmall(at - 1);
    }
    return record;
  }

  /** Returns the next record that is due, once. It stays in the index until it is removed. */
  takeDue(nowMs: TimestampMs): WaitingRecord | undefined {
    for (
      let block = this.#earliest();
      block && block.nextDueAtMs <= nowMs;
      block = this.#earliest()
    ) {
      const record = block.takeNext();
      if (record !== undefined) {
        return record;
      }
    }
    return undefined;
  }

  /**
   * Returns the first `limit` records of some sections that follow `after`, in the order of delivery.
   * Each call sorts at most one block, and scans those that are still unsorted.
   */
  list(
    isWanted: (section: number) => boolean,
    limit: number,
    after?: DuePosition,
  ): WaitingRecord[] {
    const first = new FirstRecords<WaitingRecord>(limit, after);
    const blocks = limit > 0 ? this.#blocks.filter((block) => block.mayHave(isWanted)) : [];
    // A dashboard polls the first page, for which a block that still grows is not worth sorting.
    blocks.find((block) => block.needsSort && (after !== undefined || block.isFull))?.sort();
    for (const block of blocks) {
      block.offerTo(first, isWanted);
    }
    return first.page();
  }

  /** Iterates over the offsets of the records before `end`, in ascending order. */
  *offsetsBefore(end: Offset, from: Offset = 0): Generator<Offset> {
    for (const block of this.#blocks.slice(Math.max(0, this.#blockAt(from)))) {
      if (block.startOffset >= end) {
        return;
      }
      yield* block.offsetsBefore(end, from);
    }
  }

  /** Returns -1 for an offset before all blocks. */
  #blockAt(offset: Offset): number {
    const blocks = this.#blocks;
    const isLater = (at: number): boolean => (blocks[at] as WaitingBlock).startOffset > offset;
    return firstIndexWhere(blocks.length, isLater) - 1;
  }

  /** Of blocks with equal times, the first has the lowest offset. */
  #earliest(): WaitingBlock | undefined {
    let earliest = this.#blocks[0];
    for (const block of this.#blocks) {
      earliest = block.nextDueAtMs < (earliest as WaitingBlock).nextDueAtMs ? block : earliest;
    }
    return earliest;
  }

  /** Keeps the number of blocks proportional to that of the records. */
  #joinIfSmall(at: number): void {
    const [block, next] = [this.#blocks[at], this.#blocks[at + 1]];
    if (block && next && block.size + next.size <= this.#blockRecords / 2) {
      block.join(next);
      this.#blocks.splice(at + 1, 1);
    }
  }
}
