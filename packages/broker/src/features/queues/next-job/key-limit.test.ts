import { expect, it } from "vitest";
import { QueueWindow } from "../jobs/queue-window.js";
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
