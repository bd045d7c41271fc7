// A block of the index of delayed records: 20 bytes each, in typed arrays, plus their names. The
// entries are in the order of their offsets, and one column lists them in the order of delivery.
//
// A removal only sets a bit, so a full block is written to its file once. When half of its entries
// are gone, a new block takes over the others.

import {
  boolean,
  bytes,
  ENVELOPE_KEY_BYTES,
  type Infer,
  integer,
  map,
  type Offset,
  type TimestampMs,
} from "@millrace/protocol";
import { firstIndexWhere } from "@millrace/runtime";
import { BlockNames } from "./block-names.js";
import { bytesOf, Columns, hasBit, joinColumns, resized, setBit } from "./columns.js";

export interface DuePosition {
  readonly dueAtMs: TimestampMs;
  /** The offset of its envelope. */
  readonly offset: Offset;
}

export interface WaitingRecord extends DuePosition {
  /** The number of its section, from 1. */
  readonly section: number;
  /** The size of its envelope. */
  readonly sizeBytes: number;
  readonly isLabelled: boolean;
}

export interface Extras {
  /** The hash of the name that its user has given it. */
  readonly idHash?: number | undefined;
  /** The hashes of its other names. */
  readonly aliasHashes?: readonly number[];
  /** The key of an envelope that a mirror has copied. */
  readonly copyKey?: Uint8Array | undefined;
  /** Whether the index keeps more of it than a block holds, and must read that again at a start. */
  readonly hasDetails?: boolean;
}

/** All that a block has beside its columns. */
export const blockState = map({
  startOffset: integer(0),
  length: integer(0),
  hasIds: boolean,
  aliasTables: integer(0),
  hasKeys: boolean,
  sections: bytes(2 ** 18),
  removed: bytes(),
});
export type BlockState = Infer<typeof blockState>;

/** An entry's flags share a word with its size, which is at most that of a decompressed batch. */
const FLAG_BITS = 3;
const LABELLED = 1;
export const flags = { details: 2, copy: 4 } as const;
export type Flag = (typeof flags)[keyof typeof flags];

const CAPACITY_MIN = 64;
const SPAN_MAX = 2 ** 32;

export class WaitingBlock {
  /** No entry has a lower offset. */
  readonly startOffset: Offset;
  /** The earliest time of the entries that `takeNext` has not passed; infinite for none. */
  nextDueAtMs: TimestampMs = Number.POSITIVE_INFINITY;
  /** Counts removed entries too. */
  length = 0;
  /** The number of removed entries that a new block may leave out. */
  goneCount = 0;
  readonly #bucketCount: number;
  /** The numbers of the sections that have had an entry here. */
  #sections: number[] = [];
  #sectionPlaces: Map<number, number> | undefined;
  #dueTimes: Float64Array = new Float64Array(0);
  /** They count from `startOffset`. */
  #offsets: Uint32Array = new Uint32Array(0);
  #sizesAndFlags: Uint32Array = new Uint32Array(0);
  /** Places in `#sections`. */
  #places: Uint16Array = new Uint16Array(0);
  /** The indexes of the entries in the order of delivery. */
  #order: Uint16Array = new Uint16Array(0);
  #removed: Uint8Array = new Uint8Array(0);
  #taken: Uint8Array = new Uint8Array(0);
  /** All entries before this place in `#order` are taken or removed. */
  #next = 0;
  #keys: Uint8Array | undefined;
  #ids: BlockNames | undefined;
  /** One table for the first alias of each entry, one for the second, and so on. */
  readonly #aliases: BlockNames[] = [];

  constructor(startOffset: Offset, bucketCount: number) {
    this.startOffset = startOffset;
    this.#bucketCount = bucketCount;
  }

  /** Returns one block with the entries of neighbours, except the removed ones that are not kept. */
  static of(sources: readonly WaitingBlock[], kept: ReadonlySet<Offset>): WaitingBlock {
    const [first] = sources as [WaitingBlock];
    const block = new WaitingBlock(first.startOffset, first.#bucketCount);
    block.#resize(sources.reduce((sum, { goneCount, length }) => sum + length - goneCount, 0));
    for (const source of sources) {
      block.#takeOver(source, kept);
    }
    block.trim();
    block.#moveOn();
    return block;
  }

  /** @param renumber returns the present number of a section */
  static restore(
    { aliasTables, hasIds, hasKeys, length, removed, sections, startOffset }: BlockState,
    content: Uint8Array,
    bucketCount: number,
    renumber: (section: number) => number,
  ): WaitingBlock {
    const block = new WaitingBlock(startOffset, bucketCount);
    const columns = new Columns(content);
    block.length = length;
    block.#dueTimes = columns.next(Float64Array, length);
    block.#offsets = columns.next(Uint32Array, length);
    block.#sizesAndFlags = columns.next(Uint32Array, length);
    block.#places = columns.next(Uint16Array, length);
    block.#order = columns.next(Uint16Array, length);
    block.#keys = hasKeys ? columns.next(Uint8Array, length * ENVELOPE_KEY_BYTES) : undefined;
    block.#ids = hasIds ? new BlockNames(false, bucketCount) : undefined;
    while (block.#aliases.length < aliasTables) {
      block.#aliases.push(new BlockNames(true, bucketCount));
    }
    for (const table of block.#tables) {
      table.restore(columns, length);
    }
    block.#sections = Array.from(new Uint32Array(new Uint8Array(sections).buffer), renumber);
    block.#removed = new Uint8Array(removed);
    block.#taken = new Uint8Array(removed.length);
    for (let byte of removed) {
      for (; byte !== 0; byte &= byte - 1) {
        block.goneCount += 1;
      }
    }
    block.#moveOn();
    return block;
  }

  get state(): BlockState {
    return {
      startOffset: this.startOffset,
      length: this.length,
      hasIds: this.#ids !== undefined,
      aliasTables: this.#aliases.length,
      hasKeys: this.#keys !== undefined,
      sections: bytesOf(Uint32Array.from(this.#sections)),
      removed: this.#removed.slice(0, Math.ceil(this.length / 8)),
    };
  }

  /** A copy of its columns. It fits every later `state` with the same length. */
  get content(): Uint8Array {
    const { length } = this;
    return joinColumns([
      ...this.#columns.map((column) => column.subarray(0, length)),
      ...(this.#keys === undefined ? [] : [this.#keys.subarray(0, length * ENVELOPE_KEY_BYTES)]),
      ...this.#tables.flatMap((table) => table.columnsOf(length)),
    ]);
  }

  /** The memory that it takes. */
  get sizeBytes(): number {
    const columns = [...this.#columns, this.#removed, this.#taken, this.#keys];
    const others = this.#tables.reduce((sum, it) => sum + it.sizeBytes, 8 * this.#sections.length);
    return columns.reduce((sum, column) => sum + (column?.byteLength ?? 0), others);
  }

  get #columns(): (Float64Array | Uint16Array | Uint32Array)[] {
    return [this.#dueTimes, this.#offsets, this.#sizesAndFlags, this.#places, this.#order];
  }

  get #tables(): BlockNames[] {
    return this.#ids === undefined ? this.#aliases : [this.#ids, ...this.#aliases];
  }

  /** Whether its columns can hold an entry at this offset. */
  canReach(offset: Offset): boolean {
    return offset - this.startOffset < SPAN_MAX;
  }

  /** Adds a record whose offset is higher than all before. */
  add(record: WaitingRecord, { aliasHashes = [], copyKey, hasDetails, idHash }: Extras): void {
    const { dueAtMs, isLabelled, offset, section, sizeBytes } = record;
    const ownFlags =
      (isLabelled ? LABELLED : 0) | (hasDetails ? flags.details : 0) | (copyKey ? flags.copy : 0);
    const index = this.#append(offset, dueAtMs, (sizeBytes << FLAG_BITS) | ownFlags, section);
    if (copyKey !== undefined) {
      this.#setKey(index, copyKey);
    }
    if (idHash !== undefined) {
      this.#idTable().add(idHash, index);
    }
    for (const [number, hash] of aliasHashes.entries()) {
      this.#aliasTable(number).add(hash, index);
    }
    const place = this.#placeAfter(dueAtMs, offset, index);
    this.#order.copyWithin(place + 1, place, index);
    this.#order[place] = index;
    if (place <= this.#next) {
      this.#next = place;
      this.nextDueAtMs = dueAtMs;
    }
  }

  /** Frees the room for further entries. */
  trim(): void {
    this.#resize(this.length);
    this.#sectionPlaces = undefined;
  }

  /** Returns -1 if no entry has the offset, whether removed or not. */
  indexOf(offset: Offset): number {
    const index = this.#firstFrom(offset);
    return index < this.length && this.offsetAt(index) === offset ? index : -1;
  }

  isWaiting(index: number): boolean {
    return index >= 0 && !hasBit(this.#removed, index);
  }

  offsetAt(index: number): Offset {
    return this.startOffset + (this.#offsets[index] as number);
  }

  at(index: number): WaitingRecord {
    const word = this.#sizesAndFlags[index] as number;
    return {
      offset: this.offsetAt(index),
      dueAtMs: this.#dueTimes[index] as number,
      section: this.#sections[this.#places[index] as number] as number,
      sizeBytes: word >>> FLAG_BITS,
      isLabelled: (word & LABELLED) !== 0,
    };
  }

  /** Returns a view; undefined unless a mirror has copied the entry. */
  copyKeyAt(index: number): Uint8Array | undefined {
    return ((this.#sizesAndFlags[index] as number) & flags.copy) === 0
      ? undefined
      : this.#keys?.subarray(index * ENVELOPE_KEY_BYTES, (index + 1) * ENVELOPE_KEY_BYTES);
  }

  remove(index: number): void {
    setBit(this.#removed, index);
  }

  /** Passes on the indexes of the entries with a hash, as `BlockNames.find` does. */
  find(hash: number, isAlias: boolean, visit: (index: number) => boolean): void {
    if (!isAlias) {
      this.#ids?.find(hash, visit);
      return;
    }
    for (const table of this.#aliases) {
      table.find(hash, visit);
    }
  }

  /** Takes the entry that `nextDueAtMs` stands for. Returns undefined if it has been removed. */
  takeNext(): WaitingRecord | undefined {
    const index = this.#order[this.#next] as number;
    setBit(this.#taken, index);
    this.#moveOn();
    return this.isWaiting(index) ? this.at(index) : undefined;
  }

  /** Lets `takeNext` return all entries again. */
  putBack(): void {
    this.#taken.fill(0);
    this.#next = 0;
    this.#moveOn();
  }

  /**
   * Returns a function that gives the next waiting record of some sections, in the order of delivery.
   * It holds until the block changes.
   */
  reader(
    isWanted: (section: number) => boolean,
    after: DuePosition | undefined,
  ): () => WaitingRecord | undefined {
    const wanted = Uint8Array.from(this.#sections, (section) => Number(isWanted(section)));
    const [order, places] = [this.#order, this.#places];
    const end = wanted.includes(1) ? this.length : 0;
    let place = after === undefined ? 0 : this.#placeAfter(after.dueAtMs, after.offset, end);
    return () => {
      while (place < end) {
        const index = order[place++] as number;
        if (wanted[places[index] as number] === 1 && this.isWaiting(index)) {
          return this.at(index);
        }
      }
      return undefined;
    };
  }

  /** Returns the indexes of the waiting entries from `from` up to `end`, in ascending order. */
  indexesBetween(from: Offset, end: Offset, flag?: Flag): number[] {
    const indexes: number[] = [];
    const words = this.#sizesAndFlags;
    const last = flag === flags.copy && this.#keys === undefined ? 0 : this.#firstFrom(end);
    for (let index = this.#firstFrom(from); index < last; index++) {
      if (
        (flag === undefined || ((words[index] as number) & flag) !== 0) &&
        this.isWaiting(index)
      ) {
        indexes.push(index);
      }
    }
    return indexes;
  }

  #firstFrom(offset: Offset): number {
    const [offsets, wanted] = [this.#offsets, offset - this.startOffset];
    return firstIndexWhere(this.length, (index) => (offsets[index] as number) >= wanted);
  }

  /** Returns the first of `count` places in `#order` whose entry follows a position. */
  #placeAfter(dueAtMs: TimestampMs, offset: Offset, count: number): number {
    const [dueTimes, order] = [this.#dueTimes, this.#order];
    return firstIndexWhere(count, (place) => {
      const index = order[place] as number;
      const ownMs = dueTimes[index] as number;
      return ownMs > dueAtMs || (ownMs === dueAtMs && this.offsetAt(index) > offset);
    });
  }

  #moveOn(): void {
    for (; this.#next < this.length; this.#next++) {
      const index = this.#order[this.#next] as number;
      if (this.isWaiting(index) && !hasBit(this.#taken, index)) {
        this.nextDueAtMs = this.#dueTimes[index] as number;
        return;
      }
    }
    this.nextDueAtMs = Number.POSITIVE_INFINITY;
  }

  /** Returns the index of the new entry, which `#order` still lacks. */
  #append(offset: Offset, dueAtMs: TimestampMs, sizeAndFlags: number, section: number): number {
    if (this.length === this.#offsets.length) {
      this.#resize(Math.max(CAPACITY_MIN, 2 ** Math.ceil(Math.log2(this.length + 1))));
    }
    this.#sectionPlaces ??= new Map(this.#sections.map((each, at) => [each, at]));
    let place = this.#sectionPlaces.get(section);
    if (place === undefined) {
      place = this.#sections.push(section) - 1;
      this.#sectionPlaces.set(section, place);
    }
    const index = this.length++;
    this.#offsets[index] = offset - this.startOffset;
    this.#dueTimes[index] = dueAtMs;
    this.#sizesAndFlags[index] = sizeAndFlags;
    this.#places[index] = place;
    return index;
  }

  #setKey(index: number, key: Uint8Array): void {
    this.#keys ??= new Uint8Array(this.#offsets.length * ENVELOPE_KEY_BYTES);
    this.#keys.set(key, index * ENVELOPE_KEY_BYTES);
  }

  #idTable(): BlockNames {
    this.#ids ??= this.#newTable(false);
    return this.#ids;
  }

  #aliasTable(number: number): BlockNames {
    this.#aliases[number] ??= this.#newTable(true);
    return this.#aliases[number];
  }

  #newTable(isShort: boolean): BlockNames {
    const table = new BlockNames(isShort, this.#bucketCount);
    table.resize(this.#offsets.length);
    return table;
  }

  #resize(capacity: number): void {
    this.#dueTimes = resized(this.#dueTimes, capacity);
    this.#offsets = resized(this.#offsets, capacity);
    this.#sizesAndFlags = resized(this.#sizesAndFlags, capacity);
    this.#places = resized(this.#places, capacity);
    this.#order = resized(this.#order, capacity);
    this.#removed = resized(this.#removed, Math.ceil(capacity / 8));
    this.#taken = resized(this.#taken, Math.ceil(capacity / 8));
    this.#keys &&= resized(this.#keys, capacity * ENVELOPE_KEY_BYTES);
    for (const table of this.#tables) {
      table.resize(capacity);
    }
  }

  #takeOver(source: WaitingBlock, kept: ReadonlySet<Offset>): void {
    const earlierCount = this.length;
    const indexes = new Int32Array(source.length).fill(-1);
    for (let from = 0; from < source.length; from++) {
      if (source.isWaiting(from) || (kept.size > 0 && kept.has(source.offsetAt(from)))) {
        indexes[from] = this.#copy(source, from);
      }
    }
    if (source.#ids !== undefined) {
      this.#idTable().takeOver(source.#ids, indexes);
    }
    for (const [number, table] of source.#aliases.entries()) {
      this.#aliasTable(number).takeOver(table, indexes);
    }
    // Merges the two orders from their ends. Of equal times, the source's entries have the higher offsets.
    const [dueTimes, order] = [this.#dueTimes, this.#order];
    let [own, to] = [earlierCount, this.length];
    for (let place = source.length - 1; place >= 0; place--) {
      const index = indexes[source.#order[place] as number] as number;
      if (index >= 0) {
        const dueAtMs = dueTimes[index] as number;
        while (own > 0 && (dueTimes[order[own - 1] as number] as number) > dueAtMs) {
          order[--to] = order[--own] as number;
        }
        order[--to] = index;
      }
    }
  }

  #copy(source: WaitingBlock, from: number): number {
    const index = this.#append(
      source.offsetAt(from),
      source.#dueTimes[from] as number,
      source.#sizesAndFlags[from] as number,
      source.#sections[source.#places[from] as number] as number,
    );
    const key = source.copyKeyAt(from);
    if (key !== undefined) {
      this.#setKey(index, key);
    }
    if (hasBit(source.#taken, from)) {
      setBit(this.#taken, index);
    }
    if (!source.isWaiting(from)) {
      this.remove(index);
    }
    return index;
  }
}
