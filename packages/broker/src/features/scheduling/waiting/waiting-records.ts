// The index of the delayed records in one partition of the schedule: 29 bytes each, in typed
// arrays. The entries are in the order of their offsets, and a heap orders those that are not due
// yet.

import type { Offset, TimestampMs } from "@millrace/protocol";
import { assertInvariant, firstIndexWhere } from "@millrace/runtime/internal";

export interface WaitingRecord {
  /** The offset of its envelope. */
  readonly offset: Offset;
  readonly dueAtMs: TimestampMs;
  /** The number of its section, from 1. */
  readonly section: number;
  /** The size of its envelope. */
  readonly sizeBytes: number;
  readonly isLabelled: boolean;
}

export type DuePosition = Pick<WaitingRecord, "dueAtMs" | "offset">;

const REMOVED = 0;
const CAPACITY_MIN = 64;
const GROWTH = 1.5;
/** The share of entries that a page may scan, because they came after the last sort. */
const UNSORTED_SHARE = 1 / 16;

const precedes = (a: DuePosition, b: DuePosition): boolean =>
  a.dueAtMs < b.dueAtMs || (a.dueAtMs === b.dueAtMs && a.offset < b.offset);

export class WaitingRecords {
  #offsets = new Float64Array(0);
  #dueTimes = new Float64Array(0);
  #sections = new Uint32Array(0);
  #sizes = new Uint32Array(0);
  #labelled = new Uint8Array(0);
  /** Indexes of entries, with the earliest at the root. */
  #heap = new Uint32Array(0);
  #heapLength = 0;
  /** Indexes of the first entries in the order of delivery. A list's second page sorts them. */
  #sorted = new Uint32Array(0);
  /** Counts removed entries too, until they are the majority. */
  #length = 0;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** The earliest time of the records that `takeDue` has not returned; infinite for none. */
  get nextDueAtMs(): TimestampMs {
    return this.#heapLength === 0
      ? Number.POSITIVE_INFINITY
      : (this.#dueTimes[this.#heap[0] as number] as number);
  }

  /** Adds a record whose offset is higher than all before. */
  add({ dueAtMs, isLabelled, section, offset, sizeBytes }: WaitingRecord): void {
    const previous = this.#offsets[this.#length - 1];
    if (previous !== undefined && previous >= offset) {
      assertInvariant(false, "the index is in the order of offsets", { previous, offset });
    }
    if (this.#length === this.#offsets.length) {
      this.#rebuild();
    }
    const index = this.#length++;
    this.#offsets[index] = offset;
    this.#dueTimes[index] = dueAtMs;
    this.#sections[index] = section;
    this.#sizes[index] = sizeBytes;
    this.#labelled[index] = Number(isLabelled);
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

  /** Returns the next record that is due, once. It stays in the index until it is removed. */
  takeDue(nowMs: TimestampMs): WaitingRecord | undefined {
    while (this.nextDueAtMs <= nowMs) {
      const index = this.#pop();
      if (this.#sections[index] !== REMOVED) {
        return this.#at(index);
      }
    }
    return undefined;
  }

  /**
   * Returns the first `limit` records of some sections that follow `after`, in the order of delivery.
   */
  list(
    isWanted: (section: number) => boolean,
    limit: number,
    after?: DuePosition,
  ): WaitingRecord[] {
    if (after !== undefined && this.#length - this.#sorted.length > this.#length * UNSORTED_SHARE) {
      this.#sorted = new Uint32Array(this.#length)
        .map((_, index) => index)
        .sort((a, b) => (this.#isEarlier(a, b) ? -1 : 1));
    }
    const found = this.#listSorted(isWanted, limit, after);
    const trim = (): void => {
      found.sort((a, b) => (precedes(a, b) ? -1 : 1));
      found.length = Math.min(found.length, limit);
    };
    let boundMs = Number.POSITIVE_INFINITY;
    for (let index = this.#sorted.length; index < this.#length && limit > 0; index++) {
      const section = this.#sections[index] as number;
      if (section !== REMOVED && (this.#dueTimes[index] as number) < boundMs && isWanted(section)) {
        const record = this.#at(index);
        if ((after === undefined || precedes(after, record)) && found.push(record) === 2 * limit) {
          trim();
          boundMs = found.at(-1)?.dueAtMs ?? boundMs;
        }
      }
    }
    trim();
    return found;
  }

  #listSorted(
    isWanted: (section: number) => boolean,
    limit: number,
    after?: DuePosition,
  ): WaitingRecord[] {
    const sorted = this.#sorted;
    const follows = (at: number): boolean =>
      after === undefined || precedes(after, this.#at(sorted[at] as number));
    const found: WaitingRecord[] = [];
    for (const index of sorted.subarray(firstIndexWhere(sorted.length, follows))) {
      if (found.length === limit) {
        break;
      }
      const section = this.#sections[index] as number;
      if (section !== REMOVED && isWanted(section)) {
        found.push(this.#at(index));
      }
    }
    return found;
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
  #rebuild(): void {
    const capacity = Math.max(CAPACITY_MIN, Math.ceil(this.#size * GROWTH));
    const isInHeap = new Uint8Array(this.#length);
    for (const index of this.#heap.subarray(0, this.#heapLength)) {
      isInHeap[index] = 1;
    }
    const [offsets, dueTimes, sections, sizes, labelled] = [
      this.#offsets,
      this.#dueTimes,
      this.#sections,
      this.#sizes,
      this.#labelled,
    ];
    this.#offsets = new Float64Array(capacity);
    this.#dueTimes = new Float64Array(capacity);
    this.#sections = new Uint32Array(capacity);
    this.#sizes = new Uint32Array(capacity);
    this.#labelled = new Uint8Array(capacity);
    this.#heap = new Uint32Array(capacity);
    this.#heapLength = 0;
    this.#sorted = new Uint32Array(0);
    this.#length = 0;
    for (let from = 0; from < isInHeap.length; from++) {
      if (sections[from] !== REMOVED) {
        const to = this.#length++;
        this.#offsets[to] = offsets[from] as number;
        this.#dueTimes[to] = dueTimes[from] as number;
        this.#sections[to] = sections[from] as number;
        this.#sizes[to] = sizes[from] as number;
        this.#labelled[to] = labelled[from] as number;
        if (isInHeap[from] === 1) {
          this.#push(to);
        }
      }
    }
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
