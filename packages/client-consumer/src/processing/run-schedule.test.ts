import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { encodeOffsetProgress } from "@millrace/protocol";
import { describe, expect, it } from "vitest";
import { ConsumerRecord } from "../consumer-record.js";
import { PartitionState } from "../partitions/partition-state.js";
import { progressOf } from "./run-progress.js";
import { RunSchedule } from "./run-schedule.js";

const partition = (number: number): PartitionState => {
  const state = new PartitionState("t", "00000000-0000-4000-8000-000000000001", number);
  state.arriveAt(0);
  return state;
};

const record = (offset: number, key: string): ConsumerRecord =>
  new ConsumerRecord(
    { topic: "orders", partition: 0 },
    {
      offset,
      timestamp: 0,
      bytes: new TextEncoder().encode(key),
      keyStart: 0,
      keyLength: key.length,
      valueStart: key.length,
      valueLength: -1,
      end: key.length,
    },
  );

/** Takes in records, every second one of key `a`, which fails; the others are done at once. Returns how many were taken. */
function work(schedule: RunSchedule, state: PartitionState, count: number): number {
  for (let offset = 0; offset < count; offset++) {
    if (!schedule.hasRoom(state)) {
      return offset;
    }
    schedule.add(state, record(offset, offset % 2 === 0 ? "a" : `b${offset}`));
    const task = schedule.next();
    if (task?.record.keyText() === "a") {
      schedule.rest(task, 60_000);
    } else if (task !== undefined) {
      schedule.finish(task);
    }
  }
  return count;
}

const options = {
  concurrency: 1_000,
  orderBy: "key",
  maxPendingBytes: 1_000_000,
  maxPrefetchBytes: 1,
} as const;

describe("the schedule of a run", () => {
  it("takes in no more of a partition than can be committed beside its offset", () => {
    const schedule = new RunSchedule({ ...options, maxPendingRecords: 64_000 });
    const state = partition(0);
    const taken = work(schedule, state, 100_000);
    expect(taken).toBeGreaterThan(5_000);
    const { done, attempts } = progressOf(state, schedule.tasksOf(state), undefined);
    expect(done.reduce((sum, range) => sum + range.done, 0)).toBe(Math.floor(taken / 2));
    const bytes = encodeOffsetProgress({ done, attempts, isRunning: true });
    expect(bytes.length).toBeLessThan(65_536);
  });

  it("lets other partitions go on while one waits for a key that fails", () => {
    const schedule = new RunSchedule({ ...options, maxPendingRecords: 64 });
    const slow = partition(0);
    expect(work(schedule, slow, 100_000)).toBeLessThan(10_000);
    expect(schedule.hasRoom(slow)).toBe(false);
    const other = partition(1);
    for (let offset = 0; offset < 5_000; offset++) {
      schedule.add(other, record(offset, "c"));
      const task = schedule.next();
      expect(task?.partitionState).toBe(other);
      schedule.finish(task!);
    }
    expect(schedule.hasRoom(other)).toBe(true);
  });

  it("lets no record run beside one that may end its process, whatever their partitions are", () => {
    const schedule = new RunSchedule({ ...options, maxPendingRecords: 64 });
    const [one, other] = [partition(0), partition(1)];
    schedule.add(one, record(0, "healthy"));
    const running = schedule.next()!;
    schedule.beCareful(other, 2);
    for (const offset of [0, 1, 2]) {
      schedule.add(other, record(offset, `key ${offset}`));
    }
    schedule.add(one, record(1, "healthy, too"));
    expect(schedule.next()).toBeUndefined();
    schedule.finish(running);
    for (const offset of [0, 1]) {
      const suspect = schedule.next()!;
      expect([suspect.partitionState, suspect.record.offset]).toEqual([other, offset]);
      expect(schedule.next()).toBeUndefined();
      schedule.finish(suspect);
    }
    expect([schedule.next(), schedule.next()].map((task) => task?.record.offset).sort()).toEqual([
      1, 2,
    ]);
  });

  it("lets others run while one that may end its process waits for its next attempt", () => {
    const schedule = new RunSchedule({ ...options, maxPendingRecords: 64 });
    const state = partition(0);
    schedule.beCareful(state, 1);
    schedule.add(state, record(0, "suspect"));
    schedule.add(state, record(1, "healthy"));
    schedule.rest(schedule.next()!, 1_000);
    const healthy = schedule.next()!;
    expect(healthy.record.offset).toBe(1);
    schedule.wake(1_000);
    expect(schedule.next()).toBeUndefined();
    schedule.finish(healthy);
    expect(schedule.next()?.record.offset).toBe(0);
  });

  it("reads a partition on when enough of its records are done", () => {
    const schedule = new RunSchedule({ ...options, maxPendingRecords: 64 });
    const state = partition(0);
    work(schedule, state, 100_000);
    schedule.wake(60_000);
    expect(schedule.hasRoom(state)).toBe(false);
    schedule.finish(schedule.next()!);
    expect(schedule.hasRoom(state)).toBe(true);
  });

  it("remembers no records of partitions that went to other members", async () => {
    const schedule = new RunSchedule({ ...options, maxPendingRecords: 64_000 });
    const takeInAndLose = (): WeakRef<ConsumerRecord>[] => {
      const state = partition(0);
      const records = Array.from({ length: 10 }, (_, offset) => record(offset, "a"));
      for (const each of records) {
        schedule.add(state, each);
      }
      schedule.rest(schedule.next()!, 60_000);
      state.heldBy = "lost";
      state.restart("earliest");
      return records.map((each) => new WeakRef(each));
    };
    const lost = Array.from({ length: 5 }, takeInAndLose).flat();
    schedule.add(partition(1), record(0, "b"));
    // What a WeakRef was made for lives until the end of its turn.
    await new Promise((resolve) => setImmediate(resolve));
    setFlagsFromString("--expose-gc");
    (runInNewContext("gc") as () => void)();
    expect(lost.filter((each) => each.deref() !== undefined)).toEqual([]);
    expect(schedule.next()?.record.keyText()).toBe("b");
  });

  it("keeps the order of a key after the consumer was sent elsewhere", () => {
    const schedule = new RunSchedule({ ...options, maxPendingRecords: 64 });
    const state = partition(0);
    schedule.add(state, record(0, "a"));
    state.restart({ offset: 0 });
    schedule.add(state, record(0, "a"));
    schedule.add(state, record(1, "a"));
    expect(schedule.next()?.record.offset).toBe(0);
    expect(schedule.next()).toBeUndefined();
  });
});
