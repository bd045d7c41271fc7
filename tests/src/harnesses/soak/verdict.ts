// Judges a figure's readings by its bound. Pure.

import { grows, type Point, trendOf } from "./trend.js";

/** All numbers are in the figure's unit. */
export type Bound =
  /** The steepest slope. `leak`: the run counts only if a leak of this much an hour would have failed. */
  | { readonly perHour: number; readonly leak?: number }
  /** It may grow by a tenth, and by this much in any case. */
  | { readonly noise: number }
  /** The highest median in the last fifth of the run. */
  | { readonly ceiling: number };

export interface Verdict {
  readonly problem: string | undefined;
  readonly bound: string;
  /** The smallest steady leak, in an hour, that would have failed these readings. */
  readonly smallestLeak?: number;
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
  // A steady leak adds its rate to every slope between two points, and so to their median.
  const smallestLeak = Math.max(0, bound.perHour - perHour);
  const problem =
    failing(perHour > bound.perHour, "GROWS") ??
    failing(smallestLeak >= (bound.leak ?? Number.POSITIVE_INFINITY), "COULD HIDE A LEAK");
  return { problem, bound: `+${bound.perHour} an hour`, smallestLeak };
}
