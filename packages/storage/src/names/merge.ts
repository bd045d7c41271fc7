// Chooses the runs that become one, and merges their entries. Pure.

import type { OffsetRange } from "@millrace/protocol";
import { Budget } from "@millrace/runtime";
import { FIELDS, HASH, OFFSET, SECOND, type SortedEntries } from "./entries.js";

const RUNS_MIN = 4;
const RUNS_MAX = 16;
/** A merge makes its largest run this many times larger, so an entry is rewritten only a few times. */
const GROWTH = 3;
/** Bounds the time of one merge, and of the rebuild after one damaged page. */
const ENTRIES_MAX = 8 * 1024 * 1024;
const CHUNK_ENTRIES = new Budget("names.merge.entries", 8192);

interface Mergeable extends OffsetRange {
  readonly count: number;
  readonly maxSecond: number;
}

/**
 * Returns neighbouring runs that are worth a merge, the newest such group first; none if there is none.
 * @param recentSecond runs with names since then are merged only with each other
 */
export function planMerge<Run extends Mergeable>(
  runs: readonly Run[],
  recentSecond: number,
): Run[] {
  const isRecent = (run: Run): boolean => run.maxSecond >= recentSecond;
  const canMerge = (older: Run, newer: Run): boolean =>
    older.to === newer.from && isRecent(older) === isRecent(newer);
  for (let end = runs.length; end >= RUNS_MIN; end--) {
    let [sum, largest] = [0, 0];
    for (let start = end - 1; start >= Math.max(0, end - RUNS_MAX); start--) {
      const run = runs[start] as Run;
      sum += run.count;
      largest = Math.max(largest, run.count);
      if (sum > ENTRIES_MAX || (start < end - 1 && !canMerge(run, runs[start + 1] as Run))) {
        break;
      }
      if (end - start >= RUNS_MIN && sum >= GROWTH * largest) {
        return runs.slice(start, end);
      }
    }
  }
  return [];
}

/** Merges the entries of one or more ranges, which are given in the order of their offsets. */
export async function* mergeEntries(sources: readonly SortedEntries[]): SortedEntries {
  if (sources.length === 1) {
    return yield* sources[0] as SortedEntries;
  }
  const half = sources.length >>> 1;
  const older = new Cursor(mergeEntries(sources.slice(0, half)));
  const newer = new Cursor(mergeEntries(sources.slice(half)));
  const merged = new Float64Array(CHUNK_ENTRIES.limit * FIELDS);
  let length = 0;
  while ((await older.hasMore()) && (await newer.hasMore())) {
    length = interleave(older, newer, merged, length);
    if (length === merged.length) {
      yield merged;
      length = 0;
    }
  }
  yield merged.subarray(0, length);
  yield* older.rest();
  yield* newer.rest();
}

class Cursor {
  chunk: Float64Array = new Float64Array(0);
  at = 0;
  readonly #source: SortedEntries;

  constructor(source: SortedEntries) {
    this.#source = source;
  }

  async hasMore(): Promise<boolean> {
    while (this.at === this.chunk.length) {
      const next = await this.#source.next();
      if (next.done === true) {
        return false;
      }
      this.chunk = next.value;
      this.at = 0;
    }
    return true;
  }

  async *rest(): SortedEntries {
    yield this.chunk.subarray(this.at);
    yield* this.#source;
  }
}

/** Fills `merged` from `start` on, until it is full or a chunk is used up. Returns its new length. */
function interleave(older: Cursor, newer: Cursor, merged: Float64Array, start: number): number {
  let length = start;
  while (length < merged.length && older.at < older.chunk.length && newer.at < newer.chunk.length) {
    const isOlderFirst =
      (older.chunk[older.at + HASH] as number) <= (newer.chunk[newer.at + HASH] as number);
    const cursor = isOlderFirst ? older : newer;
    const { at, chunk } = cursor;
    merged[length + HASH] = chunk[at + HASH] as number;
    merged[length + OFFSET] = chunk[at + OFFSET] as number;
    merged[length + SECOND] = chunk[at + SECOND] as number;
    cursor.at += FIELDS;
    length += FIELDS;
  }
  return length;
}
