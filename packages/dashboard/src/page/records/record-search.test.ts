import type { Consumer, ConsumerOptions, ConsumerRecord } from "millrace";
import { expect, test } from "vitest";
import { coverageOf, isComplete } from "./coverage.js";
import type { Range } from "./read-ranges.js";
import { RecordSearch, type SearchOptions, type SearchState } from "./record-search.js";

interface Stored {
  readonly partition: number;
  readonly offset: number;
  readonly timestamp: number;
}

/** A topic in memory: `times[partition][offset]` are the records' timestamps. */
function topicOf(times: readonly (readonly number[])[], dead?: number) {
  let readRecords = 0;
  const recordAt = (partition: number, offset: number): ConsumerRecord => {
    const timestamp = times[partition]?.[offset] ?? 0;
    const record = { partition, offset, timestamp, key: null, value: new Uint8Array(1) };
    return { ...record, copy: () => record } as unknown as ConsumerRecord;
  };
  const consumer = ({ partitions = [] }: ConsumerOptions): Consumer =>
    ({
      async *batches({ signal, until }: { signal: AbortSignal; until: { offset: number }[] }) {
        for (const [index, { offset: from = 0, partition }] of partitions.entries()) {
          const length = partition === dead ? 0 : (times[partition]?.length ?? 0);
          const end = Math.min(length, until[index]?.offset ?? 0);
          for (let offset = from; offset < end; offset += 7) {
            const lastOffset = Math.min(end, offset + 7) - 1;
            const records = Array.from({ length: lastOffset - offset + 1 }, (_, index) => {
              readRecords += 1;
              return recordAt(partition, offset + index);
            });
            yield Object.assign(records, { topic: "t", partition, lastOffset });
          }
        }
        if (partitions.some(({ partition }) => partition === dead) && !signal.aborted) {
          await new Promise((resolve) => signal.addEventListener("abort", resolve));
        }
      },
      on() {},
      partitions: () => partitions,
      // Offsets behind the last record hold transaction markers, which the consumer passes.
      positions: () =>
        partitions.map(({ partition }) => ({ partition, offset: partition === dead ? 0 : 1e9 })),
      health: () => ({
        partitions: [{ partition: dead, state: "stalled", stalledMs: 60_000, reason: "refused" }],
      }),
      seek() {},
      close: async () => {},
    }) as unknown as Consumer;
  const ranges: Range[] = times.map(({ length }, partition) => ({
    partition,
    from: 0,
    to: length,
  }));
  return { client: { consumer }, ranges, readRecords: () => readRecords };
}

async function find(
  times: readonly (readonly number[])[],
  {
    wanted,
    newestFirst,
    matches = () => true,
  }: {
    readonly wanted: number;
    readonly newestFirst: boolean;
    readonly matches?: (record: ConsumerRecord) => boolean;
  },
): Promise<SearchState> {
  const { client, ranges } = topicOf(times);
  let last: SearchState | undefined;
  const search = new RecordSearch({
    client,
    topic: "t",
    ranges,
    newestFirst,
    matches,
    onState: (state) => {
      last = state;
    },
  });
  await search.find(wanted);
  return last as SearchState;
}

const minutes = (from: number, to: number): number[] =>
  Array.from({ length: to - from }, (_, index) => from + index);
const timesOf = ({ found }: SearchState): number[] => found.map(({ timestamp }) => timestamp);

test("the newest come first, without a gap, though one partition is busy and the other is not", async () => {
  const busy = minutes(5_000, 9_000);
  const quiet = [10, 20, 8_999.5];
  const state = await find([busy, quiet], { wanted: 150, newestFirst: true });
  const all = [...busy, ...quiet].sort((a, b) => b - a);
  expect(timesOf(state)).toEqual(all.slice(0, state.found.length));
  expect(state.found.length).toBeGreaterThanOrEqual(150);
  expect(state.status).toBe("waiting");
  expect(state.readRecords).toBeLessThan(2_000);
});

test("the oldest come first in the other direction, and all of them when all are read", async () => {
  const times = [minutes(0, 40), minutes(20, 90), []];
  const state = await find(times, { wanted: 1_000, newestFirst: false });
  expect(timesOf(state)).toEqual(times.flat().sort((a, b) => a - b));
  expect(state).toMatchObject({ status: "done", readRecords: 110, totalRecords: 110 });
});

test("a rare record is found far back, and what was read is said", async () => {
  const matches = ({ offset }: Stored): boolean => offset === 17;
  const state = await find([minutes(0, 30_000)], { wanted: 1, newestFirst: true, matches });
  expect(timesOf(state)).toEqual([17]);
  expect(state.readRecords).toBe(30_000);
});

test("nothing that matches: it read to the end", async () => {
  const state = await find([minutes(0, 500)], {
    wanted: 1,
    newestFirst: true,
    matches: () => false,
  });
  expect(state).toMatchObject({ status: "done", found: [], readRecords: 500 });
});

async function statesOf(options: Omit<SearchOptions, "topic" | "newestFirst" | "onState">) {
  const states: SearchState[] = [];
  const onState = (state: SearchState) => states.push(state);
  await new RecordSearch({ ...options, topic: "t", newestFirst: true, onState }).find(100);
  return { states, last: states.at(-1) as SearchState };
}

test("the likely partition is read first, and a match in another one is found too", async () => {
  const { client, ranges } = topicOf([minutes(0, 50), minutes(0, 50), minutes(0, 50)]);
  const matches = ({ offset, partition }: Stored) => offset === 3 && partition !== 0;
  const { last, states } = await statesOf({ client, ranges, matches, likelyPartition: 2 });
  expect(states[1]).toMatchObject({ completePartitions: [2], found: [{ partition: 2 }] });
  expect(last.found.map(({ partition }) => partition).sort()).toEqual([1, 2]);
  expect(coverageOf(last)).toBe("150 of 150 read; partitions 0–2 complete");
});

test("an unreadable partition is reported and not counted; the others are searched", async () => {
  const { client, ranges } = topicOf([minutes(0, 5), minutes(0, 20)], 1);
  const { last } = await statesOf({ client, ranges, matches: () => true });
  expect(last).toMatchObject({ readRecords: 5, failures: [{ partition: 1, reason: "refused" }] });
  expect(last.found).toHaveLength(5);
  expect(isComplete(last)).toBe(false);
});

test("a range that ends in offsets without records is complete", async () => {
  const { client } = topicOf([minutes(0, 5)]);
  const ranges = [{ partition: 0, from: 0, to: 6 }];
  const { last } = await statesOf({ client, ranges, matches: () => true });
  expect(isComplete(last)).toBe(true);
});

test("leaves no gap among the newest for one record that is a day early", async () => {
  const times = [0, 1].map((partition) =>
    Array.from({ length: 2_000 }, (_, at) => 1e9 + 2 * at + partition),
  );
  times[0][1_990] -= 86_400_000;
  const ranges = [0, 1].map((partition) => ({ partition, from: 0, to: 2_000 }));
  const options = { topic: "t", ranges, newestFirst: true, matches: () => true, onState() {} };
  const { found } = await new RecordSearch({ ...options, client: topicOf(times).client }).find(600);
  const newest = times.flat().sort((one, other) => other - one);
  expect(found.map(({ timestamp }) => timestamp)).toEqual(newest.slice(0, found.length));
});
