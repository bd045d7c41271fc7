import { expect, test } from "vitest";
import { DurationHistogram, durationBoundsMs, percentileSince } from "./duration-histogram.js";

const nothing = new Float64Array(durationBoundsMs.length + 1);

test("a duration falls into the bucket whose bound it does not exceed", () => {
  const histogram = new DurationHistogram();
  for (const durationMs of [0, 0.01, 0.0101, 0.1, 1, 10_000, 10_001]) {
    histogram.record(durationMs);
  }
  const filled = [...histogram.counts.entries()].filter(([, count]) => count > 0);
  const bounds = filled.map(([index, count]) => [durationBoundsMs[index] ?? "more", count]);
  expect(bounds).toEqual([
    [0.01, 2],
    [0.0125, 1],
    [0.1, 1],
    [1, 1],
    [10_000, 1],
    ["more", 1],
  ]);
  expect(histogram.count).toBe(7);
});

test("a percentile is right within an eighth, and looks only at what is new", () => {
  const histogram = new DurationHistogram();
  for (let index = 0; index < 1000; index++) {
    histogram.record(9_000);
  }
  const earlier = histogram.counts.slice();
  for (let ms = 1; ms <= 100; ms++) {
    histogram.record(ms);
  }
  for (const percentile of [0.5, 0.9, 0.99]) {
    const found = percentileSince(histogram, earlier, percentile);
    expect(Math.abs(found - 100 * percentile) / (100 * percentile)).toBeLessThan(1 / 8);
  }
  expect(percentileSince(histogram, histogram.counts.slice(), 0.99)).toBe(0);
  expect(percentileSince(histogram, nothing, 0.99)).toBeGreaterThan(8_000);
});
