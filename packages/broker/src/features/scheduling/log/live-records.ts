// Lets a start skip the delay log's history, which is mostly a day of tombstones. Before the end of
// the last whole checkpoint, it reads only the records that the checkpoint lists.

import type { Offset } from "@millrace/protocol";
import { firstIndexWhere } from "@millrace/runtime";
import type { CheckpointPage } from "./checkpoint.js";

/** One large read is cheaper than this many lookups among that many offsets. */
const DENSE = { records: 64, offsets: 10_000 };

export class LiveRecords {
  /** The listed records that are no waiting envelopes. */
  readonly others: ReadonlySet<Offset>;
  /** The list covers the offsets before this one. */
  readonly endOffset: Offset;
  readonly #offsets: Float64Array;
  readonly #readsOn: boolean;
  #index = 0;

  /**
   * @param lists in ascending order, as a whole
   * @param others further offsets, in any order
   * @param readsOn whether all records from `endOffset` on must be read, or none
   */
  constructor(
    lists: readonly ArrayLike<Offset>[],
    endOffset: Offset,
    { others, readsOn }: { readonly others: readonly Offset[]; readonly readsOn: boolean },
  ) {
    const length = lists.reduce((sum, list) => sum + list.length, 0);
    const offsets = new Float64Array(length + others.length);
    let end = 0;
    for (const list of lists) {
      offsets.set(list, end);
      end += list.length;
    }
    // Merges the others in from the end, because sorting millions would take too long for one turn.
    const rest = others.toSorted((a, b) => a - b);
    for (let other = rest.pop(); other !== undefined; other = rest.pop()) {
      const offset = other;
      const place = firstIndexWhere(end, (at) => (offsets[at] as Offset) > offset);
      offsets.copyWithin(place + rest.length + 1, place, end);
      offsets[place + rest.length] = offset;
      end = place;
    }
    this.#offsets = offsets;
    this.others = new Set(others);
    this.endOffset = endOffset;
    this.#readsOn = readsOn;
  }

  /**
   * Returns the records of the newest checkpoint that has all its pages among these. Pages of
   * different checkpoints do not fit: one may list an envelope whose tombstone the other skips.
   */
  static listedIn(pages: readonly CheckpointPage[]): LiveRecords | undefined {
    const ends = new Set(pages.flatMap(({ replay }) => replay?.from ?? []));
    for (const end of [...ends].sort((a, b) => b - a)) {
      const own = pages.filter(({ replay }) => replay?.from === end);
      const chain: CheckpointPage[] = [];
      let covered = 0;
      for (const page of own.sort((a, b) => a.startOffset - b.startOffset)) {
        if (page.startOffset === covered) {
          chain.push(page);
          covered = page.endOffset;
        }
      }
      if (covered === end) {
        const others = chain.flatMap(({ replay }) => replay?.others ?? []);
        const lists = chain.map(({ waiting }) => waiting);
        return new LiveRecords(lists, end, { others, readsOn: true });
      }
    }
    return undefined;
  }

  /** Returns the first offset from `offset` on that must be read. It is quick for rising offsets. */
  nextFrom(offset: Offset): Offset {
    const offsets = this.#offsets;
    while (this.#index > 0 && (offsets[this.#index - 1] as Offset) >= offset) {
      this.#index -= 1;
    }
    while (this.#index < offsets.length && (offsets[this.#index] as Offset) < offset) {
      this.#index += 1;
    }
    const behind = this.#readsOn ? Math.max(offset, this.endOffset) : Number.POSITIVE_INFINITY;
    return offsets[this.#index] ?? behind;
  }

  /** Whether few of the records behind `offset` must be read. */
  isSparseAt(offset: Offset): boolean {
    const first = this.nextFrom(offset);
    return (this.#offsets[this.#index + DENSE.records] ?? this.endOffset) - first > DENSE.offsets;
  }
}
