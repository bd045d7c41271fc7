// Divides the letters of a topic into pages, oldest first. A page has one range of each partition, so
// all pages together read the topic once. Pure.

import type { Offset } from "@millrace/protocol";
import type { Span } from "./dead-letter-marks.js";

export interface PageLimits {
  readonly letters: number;
  /** The letter that reaches it is the page's last. */
  readonly bytes: number;
}

/** By partition. */
export type PageRanges = ReadonlyMap<number, Span>;

/** The letters of one partition, in the order of their offsets. */
interface Column {
  readonly offsets: Offset[];
  readonly times: number[];
  readonly sizes: number[];
}

export class PagePlan {
  readonly #columns = new Map<number, Column>();

  add(partition: number, offset: Offset, failedAtMs: number, sizeBytes: number): void {
    const column = this.#columns.get(partition) ?? { offsets: [], times: [], sizes: [] };
    this.#columns.set(partition, column);
    column.offsets.push(offset);
    // An infinite time marks the end of a column.
    column.times.push(Math.min(failedAtMs, Number.MAX_VALUE));
    column.sizes.push(sizeBytes);
  }

  /** Merges the partitions by time. A letter for which `counts` is false takes no room. */
  pages(limits: PageLimits, counts: (partition: number, offset: Offset) => boolean): PageRanges[] {
    const cursors = Array.from(this.#columns, ([partition, column]) => ({
      ...column,
      partition,
      at: 0,
    }));
    const timeOf = ({ at, times }: (typeof cursors)[number]): number =>
      times[at] ?? Number.POSITIVE_INFINITY;
    const pages: Map<number, Span>[] = [];
    let [letters, bytes] = [limits.letters, 0];
    for (let left = cursors.reduce((sum, { times }) => sum + times.length, 0); left > 0; left--) {
      if (letters >= limits.letters || bytes >= limits.bytes) {
        pages.push(new Map());
        [letters, bytes] = [0, 0];
      }
      const oldest = cursors.reduce((one, other) => (timeOf(other) < timeOf(one) ? other : one));
      const { at, offsets, partition, sizes } = oldest;
      const offset = offsets[at] as Offset;
      const page = pages.at(-1) as (typeof pages)[number];
      const from = page.get(partition)?.from ?? (at === 0 ? 0 : (offsets[at - 1] as Offset) + 1);
      page.set(partition, { from, to: offset + 1 });
      if (counts(partition, offset)) {
        letters += 1;
        bytes += sizes[at] as number;
      }
      oldest.at += 1;
    }
    return pages;
  }
}
