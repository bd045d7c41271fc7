// The due records of a spool, in the order of delivery, and their division into batches. Pure.

import type { Offset } from "@millrace/protocol";

export interface BatchLimits {
  readonly maxRecords: number;
  /** Only a batch of one record may exceed it. */
  readonly maxBytes: number;
  /** The batch ends before the first record with a later time. Default: no limit. */
  readonly untilMs?: number;
  /** Returns undefined for a record that is not to be delivered any more. */
  sizeOf(offset: Offset): number | undefined;
}

export class DueRecords {
  /** Those before `#from` are taken. */
  #offsets: Offset[] = [];
  #from = 0;
  /** The records of a refused batch. Each is delivered alone, which finds the culprit. */
  readonly #alone = new Set<Offset>();
  readonly #timeOf: (offset: Offset) => number | undefined;
  #latestMs = Number.NEGATIVE_INFINITY;
  /** The number of records at the end that must be sorted in, and their earliest time. */
  #unsorted: { count: number; earliestMs: number } | undefined;

  /** @param timeOf returns a record's due time; undefined if it is not to be delivered any more */
  constructor(timeOf: (offset: Offset) => number | undefined = () => 0) {
    this.#timeOf = timeOf;
  }

  /** Includes finished records that no `take` or `keep` has met yet. */
  get length(): number {
    return this.#offsets.length - this.#from;
  }

  /** The time of the next record to deliver; undefined for none. */
  get firstMs(): number | undefined {
    this.#sort();
    for (; this.length > 0; this.#from++) {
      const timeMs = this.#timeOf(this.#offsets[this.#from] as Offset);
      if (timeMs !== undefined) {
        return timeMs;
      }
    }
    return undefined;
  }

  /** Records with an id become due a little later than the others, so a record can come out of order. */
  add(offset: Offset): void {
    const timeMs = this.#timeOf(offset) ?? this.#latestMs;
    if (this.#unsorted !== undefined || (timeMs < this.#latestMs && this.length > 0)) {
      const { count = 0, earliestMs = timeMs } = this.#unsorted ?? {};
      this.#unsorted = { count: count + 1, earliestMs: Math.min(earliestMs, timeMs) };
    }
    this.#latestMs = this.length > 0 ? Math.max(this.#latestMs, timeMs) : timeMs;
    this.#offsets.push(offset);
  }

  /** Returns taken records to the front. */
  putBack(offsets: readonly Offset[]): void {
    this.#replace([...offsets, ...this.#offsets.slice(this.#from)]);
  }

  /** As `putBack`. Each of the records gets a batch of its own, until it is forgotten. */
  putBackSingly(offsets: readonly Offset[]): void {
    for (const offset of offsets) {
      this.#alone.add(offset);
    }
    this.putBack(offsets);
  }

  forget(offset: Offset): void {
    this.#alone.delete(offset);
  }

  keep(isWaiting: (offset: Offset) => boolean): void {
    this.#sort();
    this.#replace(this.#offsets.slice(this.#from).filter(isWaiting));
  }

  /** Removes and returns the next batch. */
  take({
    maxBytes,
    maxRecords,
    sizeOf,
    untilMs = Number.POSITIVE_INFINITY,
  }: BatchLimits): Offset[] {
    this.#sort();
    const isLimited = untilMs < Number.POSITIVE_INFINITY;
    // A record is due twice if its withdrawn batch was a former leader's.
    const batch = new Set<Offset>();
    let bytes = 0;
    for (; this.length > 0 && batch.size < maxRecords; this.#from++) {
      const offset = this.#offsets[this.#from] as Offset;
      const sizeBytes = sizeOf(offset);
      bytes += sizeBytes ?? 0;
      const [first] = batch;
      const isLater = isLimited && (this.#timeOf(offset) ?? untilMs) > untilMs;
      if (
        first !== undefined &&
        (isLater || bytes > maxBytes || this.#alone.has(first) || this.#alone.has(offset))
      ) {
        break;
      }
      if (sizeBytes !== undefined) {
        batch.add(offset);
      }
    }
    if (this.#from >= this.length) {
      this.#replace(this.#offsets.slice(this.#from));
    }
    return [...batch];
  }

  /** Sorts only the end that is out of order. Records with equal times keep their order. */
  #sort(): void {
    if (this.#unsorted === undefined) {
      return;
    }
    const { count, earliestMs } = this.#unsorted;
    const timeOf = (offset: Offset): number => this.#timeOf(offset) ?? Number.MAX_VALUE;
    let start = this.#offsets.length - count;
    while (start > this.#from && timeOf(this.#offsets[start - 1] as Offset) > earliestMs) {
      start -= 1;
    }
    const end = this.#offsets.splice(start).map((offset) => ({ offset, timeMs: timeOf(offset) }));
    for (const { offset } of end.sort((one, other) => one.timeMs - other.timeMs)) {
      this.#offsets.push(offset);
    }
    this.#unsorted = undefined;
  }

  #replace(offsets: Offset[]): void {
    this.#offsets = offsets;
    this.#from = 0;
  }
}
