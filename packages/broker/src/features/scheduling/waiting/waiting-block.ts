// A block of the index of delayed records: 29 bytes each, in typed arrays. The entries are in the
// order of their offsets, and a heap orders those that are not due yet.

import type { Offset, TimestampMs } from "@millrace/protocol";
import { firstIndexWhere } from "@millrace/runtime/internal";
import type { DuePosition, FirstRecords } from "./first-records.js";

export interface WaitingRecord extends DuePosition {
  /** The number of its section, from 1. */
  readonly section: number;
  /** The size of its envelope. */
  readonly sizeBytes: number;
  readonly isLabelled: boolean;
}

type Contents = Readonly<
  Record<"dueTimes" | "isInHeap" | "labelled" | "offsets" | "sections" | "sizes", ArrayLike<number>>
>;

const REMOVED = 0;
const CAPACITY_MIN = 64;
const GROWTH = 1.5;
/** The share of entries that a page may scan, because they came after the last sort. */
const UNSORTED_SHARE = 1 / 16;

export class WaitingBlock {
  /** No entry has a lower offset. */
  readonly startOffset: Offset;
  readonly #lengthMax: number;
  /** The sections that have had an entry since the last rebuild. */
  readonly #knownSections = new Set<number>();
  #offsets = new Float64Array(0);
  #dueTimes = new Float64Array(0);
  #sections = new Uint32Array(0);
  #sizes = new Uint32Array(0);
  #labelled = new Uint8Array(0);
  /** Indexes of entries, with the earliest at the root. */
  #heap = new Uint32Array(0);
  #heapLength = 0;
  /** Indexes of the first entries in the order of delivery. */
  #sorted = new Uint16Array(0);
  /** Counts removed entries too, until they are the majority. */
  #length = 0;
  #size = 0;

  /** @param lengthMax at most 65,536 */
  constructor(startOffset: Offset, lengthMax: number) {
    this.startOffset = startOffset;
    this.#lengthMax = lengthMax;
  }

  get isFull(): boolean {
    return this.#length >= this.#lengthMax;
  }

  get needsSort(): boolean {
    return this.#length - this.#sorted.length > this.#length * UNSORTED_SHARE;
  }

  get size(): number {
    return this.#size;
  }

  /** The earliest time of the records that `takeNext` has not returned; infinite for none. */
  get nextDueAtMs(): TimestampMs {
    return this.#heapLength === 0
      ? Number.POSITIVE_INFINITY
      : (this.#dueTimes[this.#heap[0] as number] as number);
  }

  /** Adds a record whose offset is higher than all before. */
  add({ dueAtMs, isLabelled, section, offset, sizeBytes }: WaitingRecord): void {
    if (this.#length === this.#offsets.length) {
      this.#rebuild();
    }
    const index = this.#length++;
    this.#offsets[index] = offset;
    this.#dueTimes[index] = dueAtMs;
    this.#sections[index] = section;
    this.#sizes[index] = sizeBytes;
    this.#labelled[index] = Number(isLabelled);
    this.#knownSections.add(section);
    this.#size += 1;
    this.#push(index);
  }

  get(offset: Offset): WaitingRecord | undefined {
    const index = this.#indexOf(offset);
    return index === undefined ? undefined : this.#at(index);
  }

  /** Returns the record, or undefined if there was none. */
  remove(offset: Offset): WaitingRecord | undefined {
    const index = this.#indexOf(offset);
    if (index === undefined) {
      return undefined;
    }
    const record = this.#at(index);
    this.#sections[index] = REMOVED;
    this.#size -= 1;
    if (this.#length > CAPACITY_MIN && this.#size < this.#length / 2) {
      this.#rebuild();
    }
    return record;
  }

  /** Takes the earliest entry out of the heap. Returns undefined if it has been removed. */
  takeNext(): WaitingRecord | undefined {
    const index = this.#pop();
    return this.#sections[index] === REMOVED ? undefined : this.#at(index);
  }

  mayHave(isWanted: (section: number) => boolean): boolean {
    return [...this.#knownSections].some(isWanted);
  }

  sort(): void {
    this.#sorted = new Uint16Array(this.#length)
      .map((_, index) => index)
      .sort((a, b) => (this.#isEarlier(a, b) ? -1 : 1));
  }

  /** Adds the records of some sections that may belong to a page. */
  offerTo(page: FirstRecords<WaitingRecord>, isWanted: (section: number) => boolean): void {
    const [dueTimes, offsets, sorted] = [this.#dueTimes, this.#offsets, this.#sorted];
    const isBefore = (index: number): boolean =>
      page.isBefore(dueTimes[index] as number, offsets[index] as number);
    const isBeyond = (index: number): boolean =>
      page.isBeyond(dueTimes[index] as number, offsets[index] as number);
    const offer = (index: number): void => {
      const section = this.#sections[index] as number;
      if (section !== REMOVED && isWanted(section)) {
        page.add(this.#at(index));
      }
    };
    let at = firstIndexWhere(sorted.length, (each) => !isBefore(sorted[each] as number));
    for (; at < sorted.length && !isBeyond(sorted[at] as number); at++) {
      offer(sorted[at] as number);
    }
    for (let index = sorted.length; index < this.#length; index++) {
      if (!isBeyond(index) && !isBefore(index)) {
        offer(index);
      }
    }
  }

  /** Takes over the entries of the following block. */
  join(next: WaitingBlock): void {
    this.#rebuild(next);
  }

  /** Iterates over the offsets of the records before `end`, in ascending order. */
  *offsetsBefore(end: Offset, from: Offset = 0): Generator<Offset> {
    const first = firstIndexWhere(this.#length, (at) => (this.#offsets[at] as number) >= from);
    for (
      let index = first;
      index < this.#length && (this.#offsets[index] as number) < end;
      index++
    ) {
      if (this.#sections[index] !== REMOVED) {
        yield this.#offsets[index] as number;
      }
    }
  }

  #at(index: number): WaitingRecord {
    return {
      offset: this.#offsets[index] as number,
      dueAtMs: this.#dueTimes[index] as number,
      section: this.#sections[index] as number,
      sizeBytes: this.#sizes[index] as number,
      isLabelled: this.#labelled[index] === 1,
    };
  }

  #indexOf(offset: Offset): number | undefined {
    const offsets = this.#offsets;
    const index = firstIndexWhere(this.#length, (at) => (offsets[at] as number) >= offset);
    const isThere = index < this.#length && offsets[index] === offset;
    return isThere && this.#sections[index] !== REMOVED ? index : undefined;
  }

  /** Moves the entries that are not removed into arrays of a fitting size. */
  #rebuild(next?: WaitingBlock): void {
    const sources = (next === undefined ? [this] : [this, next]).map((block) => block.#contents());
    this.#size += next?.size ?? 0;
    const wanted = Math.max(CAPACITY_MIN, Math.ceil(this.#size * GROWTH));
    const capacity = Math.min(wanted, this.#lengthMax);
    this.#offsets = new Float64Array(capacity);
    this.#dueTimes = new Float64Array(capacity);
    this.#sections = new Uint32Array(capacity);
    this.#sizes = new Uint32Array(capacity);
    this.#labelled = new Uint8Array(capacity);
    this.#heap = new Uint32Array(capacity);
    this.#heapLength = 0;
    this.#sorted = new Uint16Array(0);
    this.#knownSections.clear();
    this.#length = 0;
    for (const { dueTimes, isInHeap, labelled, offsets, sections, sizes } of sources) {
      for (let from = 0; from < isInHeap.length; from++) {
        if (sections[from] !== REMOVED) {
          const to = this.#length++;
          this.#offsets[to] = offsets[from] as number;
          this.#dueTimes[to] = dueTimes[from] as number;
          this.#sections[to] = sections[from] as number;
          this.#sizes[to] = sizes[from] as number;
          this.#labelled[to] = labelled[from] as number;
          this.#knownSections.add(sections[from] as number);
          if (isInHeap[from] === 1) {
            this.#push(to);
          }
        }
      }
    }
  }

  #contents(): Contents {
    const isInHeap = new Uint8Array(this.#length);
    for (const index of this.#heap.subarray(0, this.#heapLength)) {
      isInHeap[index] = 1;
    }
    return {
      offsets: this.#offsets,
      dueTimes: this.#dueTimes,
      sections: this.#sections,
      sizes: this.#sizes,
      labelled: this.#labelled,
      isInHeap,
    };
  }

  /** Compares two entries; of equal times the lower offset is earlier. */
  #isEarlier(a: number, b: number): boolean {
    const difference = (this.#dueTimes[a] as number) - (this.#dueTimes[b] as number);
    return difference < 0 || (difference === 0 && a < b);
  }

  #push(index: number): void {
    const heap = this.#heap;
    let at = this.#heapLength++;
    while (at > 0 && this.#isEarlier(index, heap[(at - 1) >> 1] as number)) {
      heap[at] = heap[(at - 1) >> 1] as number;
      at = (at - 1) >> 1;
    }
    heap[at] = index;
  }

  #pop(): number {
    const heap = this.#heap;
    const root = heap[0] as number;
    const length = --this.#heapLength;
    const moved = heap[length] as number;
    let at = 0;
    for (let child = 1; child < length; child = 2 * at + 1) {
      if (child + 1 < length && this.#isEarlier(heap[child + 1] as number, heap[child] as number)) {
        child += 1;
      }
      if (!this.#isEarlier(heap[child] as number, moved)) {
        break;
      }
      heap[at] = heap[child] as number;
      at = child;
    }
    heap[at] = moved;
    return root;
  }
}
