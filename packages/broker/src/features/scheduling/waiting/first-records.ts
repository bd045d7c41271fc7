// Selects a page of waiting records from candidates that come in any order.

import type { Offset, TimestampMs } from "@millrace/protocol";

export interface DuePosition {
  readonly dueAtMs: TimestampMs;
  /** The offset of its envelope. */
  readonly offset: Offset;
}

export class FirstRecords<Item extends DuePosition> {
  readonly #limit: number;
  readonly #after: DuePosition | undefined;
  readonly #found: Item[] = [];
  /** The last record of a full page. */
  #bound: DuePosition | undefined;

  constructor(limit: number, after: DuePosition | undefined) {
    this.#limit = limit;
    this.#after = after;
  }

  /** Whether a record belongs to an earlier page. */
  isBefore(dueAtMs: TimestampMs, offset: Offset): boolean {
    return this.#after !== undefined && !follows(dueAtMs, offset, this.#after);
  }

  /** Whether the page is known to end before a record. */
  isBeyond(dueAtMs: TimestampMs, offset: Offset): boolean {
    return this.#bound !== undefined && follows(dueAtMs, offset, this.#bound);
  }

  add(record: Item): void {
    if (this.#found.push(record) === (this.#bound === undefined ? 1 : 2) * this.#limit) {
      this.#bound = this.page().at(-1);
    }
  }

  /** Returns the first records so far, in the order of delivery. */
  page(): Item[] {
    this.#found.sort((a, b) => a.dueAtMs - b.dueAtMs || a.offset - b.offset);
    this.#found.length = Math.min(this.#found.length, this.#limit);
    return this.#found;
  }
}

const follows = (dueAtMs: TimestampMs, offset: Offset, other: DuePosition): boolean =>
  dueAtMs > other.dueAtMs || (dueAtMs === other.dueAtMs && offset > other.offset);
