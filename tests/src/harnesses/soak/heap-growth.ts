// Judges heap snapshots: each named cache has a bound of its own, and the rest may not grow.

import { addTo, CODE, sumBytes } from "./heap-snapshot.js";

export interface Cache {
  /** Each is `Class.field`. An object counts as cached if every path to it passes one of them. */
  readonly fields: readonly string[];
  /** The most megabytes in one process. */
  readonly ceiling: number;
}

export type Caches = Readonly<Record<string, Cache>>;

const sharedCaches: Caches = {
  /** 88 MiB in a broker's five pools. */
  "spare buffers": { fields: ["BufferPool.#free"], ceiling: 93 },
  /** With its sources. V8 optimises a rarely used function only after many calls, so this grows for hours. */
  "compiled code": { fields: [CODE], ceiling: 64 },
};

export const clientCaches: Caches = {
  /** 1,000 in each consumer. */
  "retried records in the log": { fields: ["FailureLog.#notedAtMs"], ceiling: 1 },
  /** They grow by 0.8 MB an hour, so this allows five days. */
  "the soak's own readings": { fields: ["Series.points"], ceiling: 100 },
  ...sharedCaches,
};

export const brokerCaches: Caches = {
  /** 32 MiB, and the objects of small batches, which it only estimates. */
  "tail cache": {
    fields: ["LogTail.#written", "TailCache.#holders", "EvictionQueue.#queue"],
    ceiling: 40,
  },
  /** 300,000 entries of 250 bytes, each for a day. */
  "producers' state": {
    fields: ["ProducerState.#entries", "ProducerOwners.#owners", "ProducerOwners.#own"],
    ceiling: 75,
  },
  /** 10,000 in each list. */
  "names of deleted topics": {
    fields: [
      "MetadataView.#removals",
      "MetadataView.removalHistory",
      "MetadataSnapshots.#removedTopics",
    ],
    ceiling: 4,
  },
  /** 64 MiB. */
  "blocks of tiered topics": { fields: ["BlockCache.#entries"], ceiling: 68 },
  /** Those of the active segments, and of 512 sealed ones. */
  "indexes of segments": {
    fields: ["OffsetIndex.#bytes", "OffsetIndex.#view", "TimeIndex.#bytes", "TimeIndex.#view"],
    ceiling: 8,
  },
  /** 16 MiB, after which the largest become files. */
  "tables of the name index": {
    fields: ["NameTable.#entries", "NameTable.#older", "NameTable.#newest"],
    ceiling: 17,
  },
  /** 70,000 calls of 100 bytes in each of the delay log's four partitions, and 256 responses. */
  "responses for repeated calls": {
    fields: ["RecentCalls.#newer", "RecentCalls.#older", "LetterTurns.#responses"],
    ceiling: 29,
  },
  /** 200,000 versions of keys, 10,000 schema ids, 64 cursors in a log, and 10,000 keys in a queue. */
  "recent look-ups": {
    fields: [
      "KeyHeads.#young",
      "KeyHeads.#old",
      "SubjectIds.#freshUntilMs",
      "LogReader.#cursors",
      "KeyLimit.#recent",
      "KeyLimit.#lessRecent",
    ],
    ceiling: 16,
  },
  ...sharedCaches,
};

/** The growth of the rest that fails, in megabytes an hour, for all processes of a kind together. */
export const REST_PER_HOUR_MAX = 1;

export interface Moment {
  readonly atMs: number;
  /** One snapshot for each process. */
  readonly paths: readonly string[];
}

/** The numbers are megabytes. */
export interface HeapRow {
  readonly figure: string;
  readonly start: number;
  readonly end: number;
  readonly perHour: number;
  readonly bound: string;
  readonly problem: string | undefined;
}

const MEGABYTE = 1_000_000;
const HOUR_MS = 3_600_000;

const sum = (values: Iterable<number>): number =>
  [...values].reduce((one, other) => one + other, 0);

/** The bytes of one moment. */
interface Heaps {
  /** Leaders move, and their objects with them, so only the processes' sum is steady. */
  readonly rest: ReadonlyMap<string, number>;
  /** By process, and then by field. */
  readonly cached: readonly ReadonlyMap<string, number>[];
}

function readHeaps({ paths }: Moment, fields: readonly string[]): Heaps {
  const processes = paths.map((path) => sumBytes(path, fields));
  const rest = new Map<string, number>();
  for (const [retainer, bytes] of processes.flatMap((heap) => [...heap.rest])) {
    addTo(rest, retainer, bytes);
  }
  return { rest, cached: processes.map(({ cached }) => cached) };
}

/** Returns a row for the rest and for each cache, and the rest's retainers, by their growth. */
export function judgeHeaps(
  first: Moment,
  last: Moment,
  caches: Caches,
): { rows: HeapRow[]; retainers: HeapRow[] } {
  const allFields = Object.values(caches).flatMap(({ fields }) => fields);
  const [before, after] = [readHeaps(first, allFields), readHeaps(last, allFields)];
  // Some caches exist only at a leader, or after their first use.
  const missing = allFields.filter(
    (field) => ![...before.cached, ...after.cached].some((cached) => cached.has(field)),
  );
  if (missing.length > 0) {
    throw new Error(
      `the heap has no ${missing.join(" and no ")}: give the cache its present name in heap-growth.ts`,
    );
  }
  const hours = (last.atMs - first.atMs) / HOUR_MS;
  const rowOf = (figure: string, bytesOf: (heaps: Heaps) => number): HeapRow => {
    const [start, end] = [bytesOf(before) / MEGABYTE, bytesOf(after) / MEGABYTE];
    return { figure, start, end, perHour: (end - start) / hours, bound: "", problem: undefined };
  };
  const rest = rowOf("memory without caches", (heaps) => sum(heaps.rest.values()));
  const ofCaches = Object.entries(caches).map(([name, { ceiling, fields }]): HeapRow => {
    const row = rowOf(name, (heaps) =>
      Math.max(...heaps.cached.map((cached) => sum(fields.map((field) => cached.get(field) ?? 0)))),
    );
    const problem = Math.max(row.start, row.end) > ceiling ? "TOO HIGH" : undefined;
    return { ...row, bound: `at most ${ceiling}`, problem };
  });
  const problem = rest.perHour > REST_PER_HOUR_MAX ? "GROWS" : undefined;
  return {
    rows: [{ ...rest, bound: `+${REST_PER_HOUR_MAX} an hour`, problem }, ...ofCaches],
    retainers: [...after.rest.keys()]
      .map((retainer) => rowOf(retainer, (heaps) => heaps.rest.get(retainer) ?? 0))
      .sort((one, other) => other.perHour - one.perHour),
  };
}
