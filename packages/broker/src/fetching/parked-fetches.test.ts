import type { Clock } from "@millrace/runtime";
import { describe, expect, it } from "vitest";
import type { Partition } from "../partitions/partition.js";
import { ParkedFetches } from "./parked-fetches.js";

/** The event loop's next turn. */
const nextTurn: (() => void)[] = [];
const clock = {
  setTimer: () => ({ cancel() {} }),
  defer: (callback: () => void) => nextTurn.push(callback),
} as unknown as Clock;

async function turn(): Promise<void> {
  for (const callback of nextTurn.splice(0)) {
    callback();
  }
  await Promise.resolve();
}

/** From where partitions counted their bytes. */
const counted: number[] = [];

/** A partition with records of one byte that knows who watches it. */
function partition(end = { offset: 0 }): {
  readonly watchers: Set<() => void>;
  readonly self: Partition;
} {
  const watchers = new Set<() => void>();
  const self = {
    isRemoved: false,
    isLeading: true,
    leaderEpoch: 0,
    logStartOffset: 0,
    wholeLog: { prepare: () => undefined },
    availableBytes: (offset: number) => counted.push(offset) && end.offset - offset,
    readableEnd: () => end.offset,
    watch(callback: () => void) {
      watchers.add(callback);
      return () => watchers.delete(callback);
    },
  };
  return { watchers, self: self as unknown as Partition };
}

describe("ParkedFetches", () => {
  it("ends the longest waits where all would watch too many partitions", async () => {
    const parked = new ParkedFetches(clock, 100);
    const partitions = Array.from({ length: 30 }, partition);
    const watched = partitions.map(({ self }) => ({ partition: self, offset: 0, leaderEpoch: 0 }));
    const ended: number[] = [];
    for (let number = 0; number < 10; number++) {
      const options = {
        watched,
        isolation: 0,
        minBytes: 1,
        maxWaitMs: 1_000,
        onCancel: () => () => {},
      };
      void parked.park(options).then(() => ended.push(number));
    }
    await turn();
    expect(ended).toEqual([0, 1, 2, 3, 4, 5, 6]);
    expect(parked.size).toBe(3);
    expect(partitions.map(({ watchers }) => watchers.size)).toEqual(partitions.map(() => 3));
    parked.close();
    expect(partitions.every(({ watchers }) => watchers.size === 0)).toBe(true);
  });

  it("counts each record once, however many are there", async () => {
    const parked = new ParkedFetches(clock);
    const end = { offset: 1_000 };
    const { self, watchers } = partition(end);
    counted.length = 0;
    let isOver = false;
    const options = {
      watched: [{ partition: self, offset: 0, leaderEpoch: 0 }],
      isolation: 0,
      minBytes: 1_003,
      maxWaitMs: 1_000,
      onCancel: () => () => {},
    };
    void parked.park(options).then(() => {
      isOver = true;
    });
    for (const [offset, isEnough] of [
      [1_001, false],
      [1_002, false],
      [1_003, true],
    ] as const) {
      end.offset = offset;
      for (const wake of [...watchers]) {
        wake();
      }
      await turn();
      expect(isOver).toBe(isEnough);
    }
    expect(counted).toEqual([0, 1_000, 1_001, 1_002]);
  });

  it("answers the producer before the fetches that its record woke", async () => {
    const parked = new ParkedFetches(clock);
    const { self, watchers } = partition();
    const answered: string[] = [];
    for (const consumer of ["first", "second"]) {
      const options = {
        watched: [{ partition: self, offset: 0, leaderEpoch: 0 }],
        isolation: 0,
        minBytes: 0,
        maxWaitMs: 1_000,
        onCancel: () => () => {},
      };
      void parked.park(options).then(() => answered.push(consumer));
    }
    for (const wake of [...watchers]) {
      wake();
    }
    // An acknowledgement needs some steps, but no other turn.
    for (let step = 0; step < 10; step++) {
      await Promise.resolve();
    }
    answered.push("producer");
    await turn();
    expect(answered).toEqual(["producer", "first", "second"]);
  });
});
