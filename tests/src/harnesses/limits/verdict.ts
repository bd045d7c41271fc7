// Judges the costs of one size, alone and beside those of the size before.

import type { Costs } from "./measure.js";

const TURN_MS_MAX = 250;
/** An item may cost this many times as much at the larger size. */
const GROWTH_MAX = 2;
/** A smaller cost counts as this much, because it is mostly noise. */
const floors = { heldMb: 5, fillMs: 200, listMs: 50, healthMs: 50, recoveryMs: 200 } as const;

export interface Run extends Costs {
  readonly count: number;
}

export function problemsOf(run: Run, smaller: Run | undefined): string[] {
  const problems =
    run.turnMs > TURN_MS_MAX ? [`a turn took ${Math.round(run.turnMs)} ms (${run.turnIn})`] : [];
  if (smaller === undefined) {
    return problems;
  }
  const factor = run.count / smaller.count;
  for (const name of Object.keys(floors) as (keyof typeof floors)[]) {
    const growth = run[name] / Math.max(floors[name], smaller[name]);
    if (growth > GROWTH_MAX * factor) {
      problems.push(`${name} grew ${Math.round(growth)} times for ${factor} times the items`);
    }
  }
  return problems;
}
