import { expect, test } from "vitest";
import { Arrivals } from "./arrivals.js";

function setUp() {
  const time = { ms: 1e9 };
  const partition = { lastStableOffset: 0 };
  const arrivals = new Arrivals({ nowMs: () => time.ms, monotonicMs: () => time.ms });
  return { arrivals, partition, time };
}

test("a record with an old timestamp is as old as its arrival, within an eighth", () => {
  const { arrivals, partition, time } = setUp();
  const count = 20_000;
  for (; partition.lastStableOffset < count; partition.lastStableOffset++) {
    arrivals.note(partition);
    time.ms += 10_000;
  }
  for (const behind of [1, 7, 60, 1_000, count]) {
    const ageMs = arrivals.ageMs(partition, count - behind, 0);
    expect(ageMs).toBeGreaterThanOrEqual(behind * 10_000);
    expect(ageMs).toBeLessThanOrEqual(behind * 10_000 * 1.125 + 10_000);
  }
});

test("the timestamp decides for a record from before the first sample, and for a younger one", () => {
  const { arrivals, partition, time } = setUp();
  partition.lastStableOffset = 5;
  arrivals.note(partition);
  time.ms += 60_000;
  expect(arrivals.ageMs(partition, 4, time.ms - 500_000)).toBe(500_000);
  expect(arrivals.ageMs(partition, 5, time.ms - 500_000)).toBe(60_000);
  expect(arrivals.ageMs(partition, 5, time.ms - 1_000)).toBe(1_000);
});
