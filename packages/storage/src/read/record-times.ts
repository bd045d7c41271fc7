// What searches by time have learnt about a segment. A late batch has the time of its arrival in its
// header and in the index, so only its records tell a search that it can go on.

import type { Segment } from "../segment/segment.js";
import type { LogState } from "../state/log-state.js";

/** A search reads about this much again. */
const INTERVAL_BYTES = 256 * 1024;

/** No record before the position has a larger timestamp. */
export interface SearchedPart {
  readonly position: number;
  readonly maxTimestamp: number;
}

const bySegment = new WeakMap<Segment, SearchedTimes>();

export class SearchedTimes {
  readonly #parts: SearchedPart[] = [];
  readonly #wasTruncated: () => boolean;

  private constructor(log: LogState) {
    this.#wasTruncated = log.truncations.watch();
  }

  static of(log: LogState, segment: Segment): SearchedTimes {
    const known = bySegment.get(segment);
    const times = known === undefined || known.#wasTruncated() ? new SearchedTimes(log) : known;
    bySegment.set(segment, times);
    return times;
  }

  /** Returns the longest known part whose records are all older. */
  before(timestampMs: number): SearchedPart | undefined {
    return this.#parts.findLast(({ maxTimestamp }) => maxTimestamp < timestampMs);
  }

  add(part: SearchedPart): void {
    if (part.position >= (this.#parts.at(-1)?.position ?? 0) + INTERVAL_BYTES) {
      this.#parts.push(part);
    }
  }
}
