// Which segments a log has. Every change goes through here, and must leave a log: never empty, no
// gap and no overlap between neighbours. The last segment is active, the others are sealed.

import { assertInvariant } from "@millrace/runtime";
import type { Segment } from "../segment/segment.js";

export class SegmentList {
  readonly #onUsed: Segment["onUsed"];
  #segments: readonly Segment[] = [];
  #isNextBegun = false;

  /** @param onUsed is given to each segment that joins the log */
  constructor(segments: readonly Segment[], onUsed?: Segment["onUsed"]) {
    this.#onUsed = onUsed;
    this.#become(segments);
  }

  /** In the order of their offsets. A snapshot: later changes make a new one. */
  get all(): readonly Segment[] {
    return this.#segments;
  }

  /**
   * Yields the segments in order, for a reader that waits between them. Each is part
   * of the log when it is yielded, so a compacted one may repeat offsets of the one before.
   */
  *walk(): Generator<Segment> {
    for (let offset = 0; offset < this.active.endOffset;) {
      const segment = this.at(offset);
      offset = segment.endOffset;
      yield segment;
    }
  }

  get first(): Segment {
    return this.#segments[0] as Segment;
  }

  get active(): Segment {
    return this.#segments.at(-1) as Segment;
  }

  get sealed(): readonly Segment[] {
    return this.#segments.slice(0, -1);
  }

  /** The segment that holds `offset`, or would: the last one that begins at or before it. */
  at(offset: number): Segment {
    let low = 0;
    let high = this.#segments.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#segments[middle] as Segment).baseOffset <= offset) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return this.#segments[Math.max(0, low - 1)] as Segment;
  }

  has(segment: Segment): boolean {
    return this.#segments.includes(segment);
  }

  /** Whether these (none, perhaps) are sealed segments, side by side and in order. */
  hasInRow(segments: readonly Segment[]): boolean {
    const [first] = segments;
    const at = first === undefined ? 0 : this.#segments.indexOf(first);
    return (
      at >= 0 &&
      segments.every((segment, index) => this.#segments[at + index] === segment) &&
      !segments.includes(this.active)
    );
  }

  /**
   * The next segment's file may be there, also when beginning it failed: nothing more goes into the
   * active one, or the two would overlap after a restart.
   */
  get isNextBegun(): boolean {
    return this.#isNextBegun;
  }

  /** Before the next segment's file is made. */
  beginNext(): void {
    this.#isNextBegun = true;
  }

  /** The next segment's file is gone, durably. */
  dropNext(): void {
    this.#isNextBegun = false;
  }

  /** `next` is active from now on. */
  roll(next: Segment): void {
    assertInvariant(this.#isNextBegun, "a segment is begun before it is active", pathOf(next));
    this.#become([...this.#segments, next]);
    this.#isNextBegun = false;
  }

  /** Takes the first one away: its offsets are deleted. */
  dropFirst(): void {
    this.#become(this.#segments.slice(1));
  }

  /** `last` is active from now on. Returns those that stood behind it. */
  cutBehind(last: Segment): readonly Segment[] {
    const count = this.#segments.indexOf(last) + 1;
    const removed = this.#segments.slice(count);
    this.#become(this.#segments.slice(0, count));
    return removed;
  }

  /** One segment takes the place of several sealed ones, which stand in a row. */
  replace(replaced: readonly Segment[], by: Segment): void {
    const isInRow = this.hasInRow(replaced);
    assertInvariant(isInRow, "sealed segments in a row are replaced", replaced.map(pathOf));
    this.#become(
      this.#segments.flatMap((segment) => {
        return segment === replaced[0] ? [by] : replaced.includes(segment) ? [] : [segment];
      }),
    );
  }

  /** Nothing of the log is left; it goes on with this segment. */
  beginAgain(segment: Segment): void {
    this.#become([segment]);
  }

  #become(segments: readonly Segment[]): void {
    const isWhole =
      segments.length > 0 &&
      segments.every(({ endOffset }, index) => {
        const next = segments[index + 1];
        return next === undefined || next.baseOffset === endOffset;
      });
    assertInvariant(isWhole, "a log's segments have no gap", segments.map(pathOf));
    for (const segment of segments) {
      segment.onUsed = this.#onUsed;
    }
    this.#segments = segments;
  }
}

const pathOf = ({ path }: Segment): string => path;
