// Judges a figure's readings by its bound. Pure.

import { grows, type Point, trendOf } from "./trend.js";

/** All numbers are in the figure's unit. */
export type Bound =
  /** The steepest slope. */
  | { readonly perHour: number }
  /** It may grow by a tenth, and by this much in any case. */
  | { readonly noise: number }
  /** The highest median in the last fifth of the run. */
  | { readonly ceiling: number };

export interface Verdict {
  readonly problem: string | undefined;
  readonly bound: string;
}

export function verdictOn(points: readonly Point[], bound: Bound): Verdict {
  const { end, perHour } = trendOf(points);
  const isRead = points.length > 1 && points.every(({ value }) => Number.isFinite(value));
  const failing = (isFailed: boolean, problem: string): string | undefined =>
    isRead ? (isFailed ? problem : undefined) : "NOT READ";
  if ("ceiling" in bound) {
    return { problem: failing(end > bound.ceiling, "TOO HIGH"), bound: `at most ${bound.ceiling}` };
  }
  if ("noise" in bound) {
    return {
      problem: failing(grows(points, bound.noise), "GROWS"),
      bound: `+10 % or +${bound.noise}`,
    };
  }
  return { problem: failing(perHour > bound.perHour, "GROWS"), bound: `+${bound.perHour} an hour` };
}
