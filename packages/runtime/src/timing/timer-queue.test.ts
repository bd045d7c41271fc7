import * as fc from "fast-check";
import { expect, it } from "vitest";
import { TimerQueue } from "./timer-queue.js";

function createQueue() {
  const state = { nowMs: 0, alarm: undefined, alarmCount: 0, isKept: false, tasks: [] };
  const queue = new TimerQueue({
    monotonicMs: () => state.nowMs,
    defer: (task) => state.tasks.push(task),
    setAlarm(delayMs, ring) {
      expect(delayMs).toBeLessThan(2 ** 31);
      state.alarm = { atMs: state.nowMs + delayMs, ring };
      state.alarmCount++;
      state.isKept = false;
    },
    clearAlarm() {
      state.alarm = undefined;
    },
    keepAlive(isKept) {
      state.isKept = isKept;
    },
  });
  const runTo = (endMs) => {
    while (state.alarm?.atMs <= endMs) {
      const { atMs, ring } = state.alarm;
      Object.assign(state, { nowMs: atMs, alarm: undefined });
      ring();
      for (const task of state.tasks.splice(0)) {
        task();
      }
    }
    state.nowMs = endMs;
  };
  return { queue, runTo, state };
}

it("fires each timer that is not cancelled, on time and in order", async () => {
  const plans = fc.array(fc.record({ delayMs: fc.nat(20), isCancelled: fc.boolean() }), {
    minLength: 30,
  });
  await fc.assert(
    fc.property(plans, (list) => {
      const { queue, runTo, state } = createQueue();
      const fired = [];
      const timers = list.map(({ delayMs }, id) =>
        queue.add(delayMs, () => fired.push([id, state.nowMs]), false),
      );
      for (const { cancel } of timers.filter((_, id) => list[id].isCancelled)) {
        cancel();
        cancel();
      }
      runTo(20);
      const kept = list.flatMap((it, id) => (it.isCancelled ? [] : [[id, it.delayMs]]));
      expect(fired).toEqual(kept.toSorted((a, b) => a[1] - b[1]));
    }),
  );
});

it("sets one alarm for the timeouts of a thousand requests", () => {
  const { queue, runTo, state } = createQueue();
  for (let nowMs = 0; nowMs < 1_000; nowMs++) {
    runTo(nowMs);
    queue.add(30_000, expect.unreachable, false).cancel();
  }
  runTo(60_000);
  expect(state.alarmCount).toBe(1);
});

it("leaves no alarm behind its last timer, and sets a new one for the next", () => {
  const { queue, runTo, state } = createQueue();
  const fired = [];
  queue.add(30_000, expect.unreachable, false).cancel();
  state.tasks.shift()();
  expect(state.alarm).toBeUndefined();
  queue.add(40_000, () => fired.push(state.nowMs), false);
  runTo(40_000);
  expect(fired).toEqual([40_000]);
});

it("lets a timer cancel another that is due with it", () => {
  const { queue, runTo } = createQueue();
  const fired = [];
  queue.add(5, () => second.cancel(), false);
  const second = queue.add(5, () => fired.push("second"), false);
  queue.add(5, () => fired.push("third"), false);
  runTo(5);
  expect(fired).toEqual(["third"]);
});

it("keeps the process alive only while a timer asks for that, through every new alarm", () => {
  const { queue, runTo, state } = createQueue();
  const awaited = queue.add(2 ** 33, expect.unreachable, true);
  queue.add(5, () => {}, false);
  queue.add(Number.POSITIVE_INFINITY, expect.unreachable, false);
  expect(state.isKept).toBe(true);
  runTo(2 ** 33 - 1);
  expect(state.isKept).toBe(true);
  awaited.cancel();
  expect(state.isKept).toBe(false);
});
