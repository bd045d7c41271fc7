// What a figure does over time: where it stood at the start and at the end, and whether it grows.

import { median } from "../../support/figures/statistics.js";

export interface Point {
  readonly atMs: number;
  readonly value: number;
}

export interface Trend {
  /** Medians of the first and the last fifth of the time. */
  readonly start: number;
  readonly end: number;
  /** The median slope between all pairs of points (Theil and Sen): a few wild ones change nothing. */
  readonly perHour: number;
}

const HOUR_MS = 3_600_000;
const GROWTH_SHARE_MAX = 0.1;

export function trendOf(points: readonly Point[]): Trend {
  const fifth = Math.max(1, Math.floor(points.length / 5));
  const medianFrom = (first: number): number =>
    points.length === 0 ? 0 : median(points.slice(first, first + fifth).map(({ value }) => value));
  const slopes = points.flatMap((one, index) =>
    points.slice(index + 1).map((other) => (other.value - one.value) / (other.atMs - one.atMs)),
  );
  return {
    start: medianFrom(0),
    end: medianFrom(points.length - fifth),
    perHour: slopes.length === 0 ? 0 : median(slopes) * HOUR_MS,
  };
}

/** Whether the figure grew by more than a tenth over these points, and by more than `noise`, which is in its own unit. */
export function grows(points: readonly Point[], noise: number): boolean {
  const { perHour, start } = trendOf(points);
  const hours = ((points.at(-1)?.atMs ?? 0) - (points[0]?.atMs ?? 0)) / HOUR_MS;
  return perHour * hours > Math.max(noise, start * GROWTH_SHARE_MAX);
}
