// The entries that wait in one partition of the delay log, by offset, by due time and by name. They lie
// in blocks with consecutive offsets, so no step sorts or copies more than one block.

import type { Offset, TimestampMs } from "@millrace/protocol";
import { assertInvariant, Budget, firstIndexWhere } from "@millrace/runtime";
import { hashOf } from "./block-names.js";
import {
  type DuePosition,
  type Extras,
  type Flag,
  WaitingBlock,
  type WaitingRecord,
} from "./waiting-block.js";

export type { DuePosition, WaitingRecord };

const BLOCK_RECORDS = new Budget("delay.block.records", 32_768);
/** The newest block is not worth replacing for fewer entries. */
const TIDY_RECORDS_MIN = 256;
const NO_EXTRAS: Extras = {};

export class WaitingRecords {
  /** The most entries of a block, which is also the number of buckets for their names. */
  readonly blockRecords: number;
  #blocks: WaitingBlock[] = [];
  /** The entries whose names outlast their removal. */
  readonly #kept = new Set<Offset>();
  #lastOffset: Offset = Number.NEGATIVE_INFINITY;
  #size = 0;

  constructor(blockRecords: number = BLOCK_RECORDS.limit) {
    this.blockRecords = blockRecords;
  }

  get size(): number {
    return this.#size;
  }

  get blocks(): readonly WaitingBlock[] {
    return this.#blocks;
  }

  /** The earliest time of the records that `takeDue` has not returned; infinite for none. */
  get nextDueAtMs(): TimestampMs {
    return this.#earliest()?.nextDueAtMs ?? Number.POSITIVE_INFINITY;
  }

  /** Fills an empty index with the blocks of an earlier one. */
  restore(blocks: readonly WaitingBlock[]): void {
    this.#blocks = [...blocks];
    this.#size = blocks.reduce((sum, { goneCount, length }) => sum + length - goneCount, 0);
  }

  /** Adds a record whose offset is higher than all before. */
  add(record: WaitingRecord, extras: Extras = NO_EXTRAS): void {
    const { offset } = record;
    if (this.#lastOffset >= offset) {
      const previous = this.#lastOffset;
      assertInvariant(false, "the index is in the order of offsets", { previous, offset });
    }
    let block = this.#blocks.at(-1);
    if (block === undefined || block.length >= this.blockRecords || !block.canReach(offset)) {
      block?.trim();
      block = new WaitingBlock(offset, this.blockRecords);
      this.#blocks.push(block);
    }
    block.add(record, extras);
    this.#lastOffset = offset;
    this.#size += 1;
  }

  get(offset: Offset): WaitingRecord | undefined {
    const block = this.#blocks[this.#blockAt(offset)];
    const index = block?.indexOf(offset) ?? -1;
    return block?.isWaiting(index) ? block.at(index) : undefined;
  }

  /** Returns a view of the key of a waiting entry that a mirror has copied. */
  copyKeyOf(offset: Offset): Uint8Array | undefined {
    const block = this.#blocks[this.#blockAt(offset)];
    const index = block?.indexOf(offset) ?? -1;
    return block?.isWaiting(index) ? block.copyKeyAt(index) : undefined;
  }

  /** Returns the record, or undefined if there was none. */
  remove(offset: Offset): WaitingRecord | undefined {
    const at = this.#blockAt(offset);
    const block = this.#blocks[at];
    const index = block?.indexOf(offset) ?? -1;
    if (!block?.isWaiting(index)) {
      return undefined;
    }
    const record = block.at(index);
    block.remove(index);
    this.#size -= 1;
    if (!this.#kept.has(offset)) {
      this.#noteGone(at);
    }
    return record;
  }

  hashOf(name: string): number {
    return hashOf(name, this.blockRecords);
  }

  /** Returns the offsets of the entries that have an id with this hash, or else an alias. */
  offsetsOf(hash: number, isAlias = false): Offset[] {
    const found: Offset[] = [];
    let block: WaitingBlock;
    const visit = (index: number): boolean => {
      const offset = block.offsetAt(index);
      return (block.isWaiting(index) || this.#kept.has(offset)) && found.push(offset) > 0;
    };
    for (block of this.#blocks) {
      block.find(hash, isAlias, visit);
    }
    return isAlias ? [...new Set(found)] : found;
  }

  /** Lets `offsetsOf` find a waiting entry until `dropNames`, even if it is removed earlier. */
  keepNames(offset: Offset): void {
    if (this.get(offset) !== undefined) {
      this.#kept.add(offset);
    }
  }

  hasKeptNames(offset: Offset): boolean {
    return this.#kept.has(offset);
  }

  dropNames(offset: Offset): void {
    if (this.#kept.delete(offset) && this.get(offset) === undefined) {
      this.#noteGone(this.#blockAt(offset));
    }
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

  /** Lets `takeDue` return all records again. */
  putBack(): void {
    for (const block of this.#blocks) {
      block.putBack();
    }
  }

  /** Returns the first `limit` records of some sections that follow `after`, in the order of delivery. */
  list(
    isWanted: (section: number) => boolean,
    limit: number,
    after?: DuePosition,
  ): WaitingRecord[] {
    /** The next record of each block, with the earliest at the end. */
    const heads: { readonly record: WaitingRecord; readonly next: Reader }[] = [];
    const advance = (next: Reader): void => {
      const record = next();
      if (record !== undefined) {
        const isEarlier = (at: number): boolean => follows(record, heads[at]?.record ?? record);
        heads.splice(firstIndexWhere(heads.length, isEarlier), 0, { record, next });
      }
    };
    for (const block of limit > 0 ? this.#blocks : []) {
      advance(block.reader(isWanted, after));
    }
    const page: WaitingRecord[] = [];
    for (let head = heads.pop(); head && page.push(head.record) < limit; head = heads.pop()) {
      advance(head.next);
    }
    return page;
  }

  /**
   * Yields the records from `from` up to `end` in ascending order, those of one block at a time. The
   * index may change between two pages.
   */
  *pages(from: Offset, end: Offset, flag?: Flag): Generator<WaitingRecord[]> {
    for (let start = from; start < end;) {
      const at = Math.max(0, this.#blockAt(start));
      const block = this.#blocks[at];
      const page = block?.indexesBetween(start, end, flag).map((index) => block.at(index)) ?? [];
      start = this.#blocks[at + 1]?.startOffset ?? end;
      yield page;
    }
  }

  /** Iterates over the offsets of the records before `end`, in ascending order. */
  *offsetsBefore(end: Offset, from: Offset = 0): Generator<Offset> {
    for (const block of this.#blocks.slice(Math.max(0, this.#blockAt(from)))) {
      if (block.startOffset >= end) {
        return;
      }
      yield* block.indexesBetween(from, end).map((index) => block.offsetAt(index));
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

  /** Keeps the memory, and the number of blocks, proportional to the number of records. */
  #noteGone(at: number): void {
    const blocks = this.#blocks;
    const block = blocks[at] as WaitingBlock;
    const isGrowing = at === blocks.length - 1 && block.length < this.blockRecords;
    block.goneCount += 1;
    if (block.goneCount <= block.length / 2 || (isGrowing && block.length < TIDY_RECORDS_MIN)) {
      return;
    }
    const from = [at - 1, at].find((first) => this.#canJoin(blocks[first], blocks[first + 1]));
    const sources = from === undefined ? [block] : blocks.slice(from, from + 2);
    const rest = WaitingBlock.of(sources, this.#kept);
    blocks.splice(from ?? at, sources.length, ...(rest.length > 0 ? [rest] : []));
  }

  #canJoin(block: WaitingBlock | undefined, next: WaitingBlock | undefined): boolean {
    return (
      block !== undefined &&
      next !== undefined &&
      block.length - block.goneCount + next.length - next.goneCount <= this.blockRecords / 2 &&
      block.canReach(next.offsetAt(next.length - 1))
    );
  }
}

type Reader = () => WaitingRecord | undefined;

const follows = ({ dueAtMs, offset }: DuePosition, other: DuePosition): boolean =>
  dueAtMs > other.dueAtMs || (dueAtMs === other.dueAtMs && offset > other.offset);
