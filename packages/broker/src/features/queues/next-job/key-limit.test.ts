import { expect, it, vi } from "vitest";
import { QueueWindow } from "../jobs/queue-window.js";
import { changeJobs } from "../jobs/transitions.js";
import { KeyBuckets } from "./key-buckets.js";
import { KeyLimit, keyHashOf } from "./key-limit.js";
import { PrioritySubqueues } from "./priority-subqueues.js";

const KEYS = 100_000;

it.each(["plain", "ranked"])(
  "passes 100,000 keys without a token only once, in the %s order",
  (order) => {
    const window = new QueueWindow(KEYS);
    const records = Array.from({ length: KEYS }, (_, offset) => ({
      offset,
      key: Buffer.from(`k${offset}`),
      headers: [],
    }));
    let [looks, nowMs, wakeAtMs] = [0, 0, 0];
    const keyLimit = new KeyLimit({
      window,
      gate: { values: { limitPerKey: { max: 1, perMs: 60_000 } } },
      attempts: { tokensUsedAgoMs: 0 },
      store: { arePagesFull: false },
      nowMs() {
        looks += 1;
        return nowMs;
      },
      wakeAt: (atMs) => (wakeAtMs = atMs),
    });
    const ranked = new PrioritySubqueues(window.parked, keyLimit);
    const store = () => window.parked.stored(window.parked.changes);
    const jobs = records.map(({ key, offset }) => ({
      offset,
      attempts: 0,
      interruptions: 0,
      subqueue: keyHashOf(key),
    }));
    window.parked.holdBack(jobs, 0);
    store();
    const hasJob = () => {
      keyLimit.update(nowMs, KEYS);
      if (order === "plain") {
        keyLimit.recall(nowMs, KEYS);
        return window.releasedCount > 0;
      }
      let next = ranked.next();
      while (next !== undefined && !ranked.confirm(next, (offset) => records[offset])) {
        next = ranked.next();
      }
      return next !== undefined;
    };
    expect(hasJob()).toBe(false);
    looks = 0;
    expect([hasJob(), looks, Math.round(wakeAtMs)]).toEqual([false, 0, 60_000]);
    nowMs = 60_001;
    expect(hasJob()).toBe(true);
    expect(looks).toBeLessThan(100);
  },
  60_000,
);

it("passes the keys with a running job only once, until that job ends", () => {
  const [keys, priorities] = [100, 10];
  const window = new QueueWindow(0);
  const records = Array.from({ length: keys * (1 + priorities) }, (_, offset) => ({
    offset,
    key: Buffer.from(`k${offset % keys}`),
    headers: [{ key: "__job.priority", value: Buffer.from(String(Math.floor(offset / keys))) }],
  }));
  const keyLimit = new KeyLimit({
    window,
    gate: { values: { maxRunningPerKey: 1, prioritized: true } },
    store: { arePagesFull: false },
    nowMs: () => 0,
  });
  const holder = {};
  changeJobs(window, { first: 0, last: keys - 1 }, { event: "deliver", holder, untilMs: 1 });
  for (let offset = keyLimit.unreadLock(); offset !== undefined; offset = keyLimit.unreadLock()) {
    keyLimit.learn(records[offset].key);
  }
  const held = records.slice(keys).map(({ offset }) => ({
    offset,
    attempts: 0,
    interruptions: 0,
    subqueue: Math.floor(offset / keys),
  }));
  window.parked.holdBack(held, 0);
  const ranked = new PrioritySubqueues(window.parked, keyLimit);
  const nextJob = () => {
    let next = ranked.next();
    while (next !== undefined && !ranked.confirm(next, (offset) => records[offset])) {
      window.parked.stored(window.parked.changes);
      next = ranked.next();
    }
    return next && window.parked.oldestHeldBack(next);
  };
  expect(nextJob()).toBeUndefined();
  using looks = vi.spyOn(keyLimit, "mayServe");
  expect(nextJob()).toBeUndefined();
  expect(looks).not.toHaveBeenCalled();
  changeJobs(window, { first: 7, last: 7 }, { event: "accept" });
  expect(nextJob()).toBe(keys + 7);
  expect(looks).toHaveBeenCalledOnce();
});

it.each([
  [5, 1_000],
  [100, 1_000],
  [1, 60_000],
  [41, 100],
])("starts at most %i jobs of a key in any %i ms", (max, perMs) => {
  const buckets = new KeyBuckets({ max, perMs }, Number.NEGATIVE_INFINITY);
  const starts = [[], []];
  for (let step = 0; step < 20_000; step++) {
    const nowMs = (step * perMs) / 1_000;
    // The second key is idle for two of three periods.
    for (const key of step % 3_000 < 1_000 ? [0, 1] : [0]) {
      while (buckets.tokensOf(key, nowMs) > 0) {
        buckets.take(key, nowMs);
        starts[key].push(nowMs);
      }
    }
  }
  for (const times of starts) {
    expect(times.filter((atMs, index) => atMs - times[index - max] < perMs * 0.999)).toEqual([]);
  }
  expect(starts[0].length).toBeGreaterThan(max * 20 * 0.9);
});
