import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { encodeOffsetProgress } from "@millrace/protocol";
import { describe, expect, it, vi } from "vitest";
import { ConsumerRecord } from "../consumer-record.js";
import { PartitionState } from "../partitions/partition-state.js";
import { Agenda } from "./agenda.js";
import { progressOf } from "./run-progress.js";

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
function work(agenda: Agenda, state: PartitionState, count: number): number {
  for (let offset = 0; offset < count; offset++) {
    if (!agenda.hasRoom(state)) {
      return offset;
    }
    agenda.add(state, record(offset, offset % 2 === 0 ? "a" : `b${offset}`));
    const task = agenda.next();
    if (task?.record.keyText() === "a") {
      agenda.rest(task, 60_000);
    } else if (task !== undefined) {
      agenda.finish(task);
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

describe("the agenda of a run", () => {
  it("takes in no more of a partition than can be committed beside its offset", () => {
    const agenda = new Agenda({ ...options, maxPendingRecords: 64_000 });
    const state = partition(0);
    const taken = work(agenda, state, 100_000);
    expect(taken).toBeGreaterThan(5_000);
    const { done, attempts } = progressOf(state, agenda.tasksOf(state), undefined);
    expect(done.reduce((sum, range) => sum + range.done, 0)).toBe(Math.floor(taken / 2));
    const bytes = encodeOffsetProgress({ done, attempts, isRunning: true });
    expect(bytes.length).toBeLessThan(65_536);
  });

  it("lets other partitions go on while one waits for a key that fails", () => {
    const agenda = new Agenda({ ...options, maxPendingRecords: 64 });
    const slow = partition(0);
    expect(work(agenda, slow, 100_000)).toBeLessThan(10_000);
    expect(agenda.hasRoom(slow)).toBe(false);
    const other = partition(1);
    for (let offset = 0; offset < 5_000; offset++) {
      agenda.add(other, record(offset, "c"));
      const task = agenda.next();
      expect(task?.partitionState).toBe(other);
      agenda.finish(task!);
    }
    expect(agenda.hasRoom(other)).toBe(true);
  });

  it("lets no record run beside one that may end its process, whatever their partitions are", () => {
    const agenda = new Agenda({ ...options, maxPendingRecords: 64 });
    const [one, other] = [partition(0), partition(1)];
    agenda.add(one, record(0, "healthy"));
    const running = agenda.next()!;
    agenda.beCareful(other, 2);
    for (const offset of [0, 1, 2]) {
      agenda.add(other, record(offset, `key ${offset}`));
    }
    agenda.add(one, record(1, "healthy, too"));
    expect(agenda.next()).toBeUndefined();
    agenda.finish(running);
    for (const offset of [0, 1]) {
      const suspect = agenda.next()!;
      expect([suspect.partitionState, suspect.record.offset]).toEqual([other, offset]);
      expect(agenda.next()).toBeUndefined();
      agenda.finish(suspect);
    }
    expect([agenda.next(), agenda.next()].map((task) => task?.record.offset).sort()).toEqual([
      1, 2,
    ]);
  });

  it("lets others run while one that may end its process waits for its next attempt", () => {
    const agenda = new Agenda({ ...options, maxPendingRecords: 64 });
    const state = partition(0);
    agenda.beCareful(state, 1);
    agenda.add(state, record(0, "suspect"));
    agenda.add(state, record(1, "healthy"));
    agenda.rest(agenda.next()!, 1_000);
    const healthy = agenda.next()!;
    expect(healthy.record.offset).toBe(1);
    agenda.wake(1_000);
    expect(agenda.next()).toBeUndefined();
    agenda.finish(healthy);
    expect(agenda.next()?.record.offset).toBe(0);
  });

  it("reads a partition on when enough of its records are done", () => {
    const agenda = new Agenda({ ...options, maxPendingRecords: 64 });
    const state = partition(0);
    work(agenda, state, 100_000);
    agenda.wake(60_000);
    expect(agenda.hasRoom(state)).toBe(false);
    agenda.finish(agenda.next()!);
    expect(agenda.hasRoom(state)).toBe(true);
  });

  it("remembers no records of partitions that went to other members", async () => {
    const agenda = new Agenda({ ...options, maxPendingRecords: 64_000 });
    const takeInAndLose = (): WeakRef<ConsumerRecord>[] => {
      const state = partition(0);
      const records = Array.from({ length: 10 }, (_, offset) => record(offset, "a"));
      for (const each of records) {
        agenda.add(state, each);
      }
      agenda.rest(agenda.next()!, 60_000);
      state.heldBy = "lost";
      state.restart("earliest");
      return records.map((each) => new WeakRef(each));
    };
    const lost = Array.from({ length: 5 }, takeInAndLose).flat();
    agenda.add(partition(1), record(0, "b"));
    // What a WeakRef was made for lives until the end of its turn.
    await new Promise((resolve) => setImmediate(resolve));
    setFlagsFromString("--expose-gc");
    (runInNewContext("gc") as () => void)();
    expect(lost.filter((each) => each.deref() !== undefined)).toEqual([]);
    expect(agenda.next()?.record.keyText()).toBe("b");
  });

  it("keeps the order of a key after the consumer was sent elsewhere", () => {
    const agenda = new Agenda({ ...options, maxPendingRecords: 64 });
    const state = partition(0);
    agenda.add(state, record(0, "a"));
    state.restart({ offset: 0 });
    agenda.add(state, record(0, "a"));
    agenda.add(state, record(1, "a"));
    expect(agenda.next()?.record.offset).toBe(0);
    expect(agenda.next()).toBeUndefined();
  });
});

it("counts its pending bytes without visiting the partitions that are done", () => {
  const room = { maxPendingRecords: 64, maxPendingBytes: 1024, maxPrefetchBytes: 1024 };
  const agenda = new Agenda({ concurrency: 1, orderBy: "partition", ...room });
  const [done, busy] = [partition(0), partition(1)];
  agenda.add(done, record(0, "a"));
  agenda.finish(agenda.next());
  agenda.add(busy, record(0, "abc"));
  using visits = vi.spyOn(done, "generation", "get");
  expect(agenda.pendingBytes).toBe(3);
  expect(visits).not.toHaveBeenCalled();
  busy.arriveAt(7);
  expect(agenda.pendingBytes).toBe(0);
});
