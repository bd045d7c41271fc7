import { Prng } from "@millrace/simulation";
import { describe, expect, it } from "vitest";
import { grows, type Point, trendOf } from "./trend.js";

const MINUTE_MS = 60_000;
const hourOf = (valueAt: (minute: number) => number): Point[] =>
  Array.from({ length: 61 }, (_, minute) => ({
    atMs: minute * MINUTE_MS,
    value: valueAt(minute),
  }));

describe("trend", () => {
  it("tells start, end and what an hour adds", () => {
    const trend = trendOf(hourOf((minute) => 100 + minute));
    expect(trend).toEqual({ start: 105.5, end: 154.5, perHour: 60 });
  });

  it("sees a leak through noise that is larger than it", () => {
    const random = Prng.fromSeed(1);
    expect(
      grows(
        hourOf((minute) => 100 + minute / 3 + random.below(40)),
        4,
      ),
    ).toBe(true);
  });

  it("takes neither noise, nor a sawtooth, nor one jump for growth", () => {
    const random = Prng.fromSeed(2);
    expect(
      grows(
        hourOf(() => 100 + random.below(40)),
        4,
      ),
    ).toBe(false);
    expect(
      grows(
        hourOf((minute) => 100 + 10 * (minute % 7)),
        4,
      ),
    ).toBe(false);
    expect(
      grows(
        hourOf((minute) => (minute === 59 ? 1_000 : 100)),
        4,
      ),
    ).toBe(false);
  });

  it("lets small figures grow by what is said to be noise", () => {
    expect(
      grows(
        hourOf((minute) => 10 + minute / 20),
        4,
      ),
    ).toBe(false);
    expect(
      grows(
        hourOf((minute) => 10 + minute / 10),
        4,
      ),
    ).toBe(true);
  });
});
