// Follows a segment's two indexes while its batches are read: what they say must be true of the
// batches. An index with a wrong checksum is rebuilt on demand; one with the right checksum is
// trusted.

import type { BatchHeader } from "@millrace/protocol";
import type { ScannedBatch } from "../segment/batch-scanner.js";
import type { OffsetIndex } from "../segment/offset-index.js";
import type { TimeIndex } from "../segment/time-index.js";

export class IndexCheck {
  readonly #offsets: OffsetIndex;
  readonly #times: TimeIndex;
  #nextOffset = 0;
  #nextTime = 0;
  #maxTimestamp = -1;
  #problem: string | undefined;

  constructor(indexes: { readonly offsets: OffsetIndex; readonly times: TimeIndex }) {
    this.#offsets = indexes.offsets;
    this.#times = indexes.times;
  }

  /** Call for each batch in order. */
  see({ header, position }: ScannedBatch): void {
    this.#problem ??= this.#offsetProblem(header, position) ?? this.#timeProblem(header);
  }

  /** The first entry that is wrong, in words; undefined when there is none. */
  end(): string | undefined {
    const isAtEnd = this.#nextOffset === this.#offsets.entryCount;
    return this.#problem ?? (isAtEnd ? undefined : "it points beyond the last batch");
  }

  /** An entry holds the place and the last offset of a batch. */
  #offsetProblem(header: BatchHeader, position: number): string | undefined {
    if (this.#nextOffset === this.#offsets.entryCount) {
      return undefined;
    }
    const entry = this.#offsets.at(this.#nextOffset);
    if (entry.position > position) {
      return undefined;
    }
    this.#nextOffset++;
    if (entry.position < position) {
      return `no batch begins at byte ${entry.position}`;
    }
    return entry.lastOffset === header.lastOffset
      ? undefined
      : `it says that the batch at byte ${position} ends at offset ${entry.lastOffset}, not ${header.lastOffset}`;
  }

  /**
   * An entry holds the largest timestamp of all batches up to one, and the last offset of the first
   * batch that has it.
   */
  #timeProblem(header: BatchHeader): string | undefined {
    this.#maxTimestamp = Math.max(
      this.#maxTimestamp,
      header.recordCount === 0 ? -1 : header.maxTimestamp,
    );
    if (this.#nextTime === this.#times.entryCount) {
      return undefined;
    }
    const entry = this.#times.at(this.#nextTime);
    if (entry.offset > header.lastOffset) {
      return undefined;
    }
    this.#nextTime++;
    return entry.timestamp === this.#maxTimestamp
      ? undefined
      : `it says that the latest time up to offset ${entry.offset} is ${entry.timestamp}, not ${this.#maxTimestamp}`;
  }
}
