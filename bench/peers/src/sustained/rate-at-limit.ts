// Finds the highest rate at which a contender's p99 stays under a limit.
//
// The rate begins at 500 records/s, and doubles with each step. A contender passes a step if the median
// of ten turns' p99 is under the limit. It leaves the search at the first step that it fails. The
// contenders take turns, so that a stall of the disk spoils only one turn of each.

import { spread } from "@millrace/tests/statistics";

const FIRST_RATE = 500;
const TURNS = 10;
/** A turn lasts a second, or until it has this many records, so that its p99 rests on ten of them. */
const TURN_RECORDS_MIN = 1_000;

export interface PacedLoad {
  /** Sends `rate` records per second for a while, and returns their p99 in milliseconds. */
  p99(stretch: { readonly rate: number; readonly seconds: number }): Promise<number>;
}

export interface RateSearch<Load> {
  readonly limitMs: number;
  /** Gets the p99 of each turn that counts. */
  readonly onTurn: (load: Load, rate: number, p99: number) => void;
}

/** Returns each load's highest rate in records/s. It is 0 for a load that fails the first step. */
export async function ratesAtLimit<Load extends PacedLoad>(
  loads: readonly Load[],
  search: RateSearch<Load>,
): Promise<Map<Load, number>> {
  const highest = new Map(loads.map((load) => [load, 0]));
  let remaining = loads;
  for (let rate = FIRST_RATE; remaining.length > 0; rate *= 2) {
    remaining = await runStep(remaining, rate, search);
    for (const load of remaining) {
      highest.set(load, rate);
    }
  }
  return highest;
}

/** Returns the loads that pass the step. */
async function runStep<Load extends PacedLoad>(
  loads: readonly Load[],
  rate: number,
  { limitMs, onTurn }: RateSearch<Load>,
): Promise<Load[]> {
  const stretch = { rate, seconds: Math.ceil(TURN_RECORDS_MIN / rate) };
  const runs = loads.map((load) => ({ load, p99s: [] as number[] }));
  for (let turn = 0; turn < TURNS; turn++) {
    for (const { load, p99s } of runs.filter((run) => !isDecided(run.p99s, limitMs))) {
      const p99 = await load.p99(stretch);
      p99s.push(p99);
      onTurn(load, rate, p99);
    }
  }
  return runs
    .filter(({ p99s }) => (spread(p99s)?.median ?? limitMs) < limitMs)
    .map(({ load }) => load);
}

/** When more than half of all turns lie on one side of the limit, the others cannot move the median across it. */
function isDecided(p99s: readonly number[], limitMs: number): boolean {
  const under = p99s.filter((p99) => p99 < limitMs).length;
  return Math.max(under, p99s.length - under) > TURNS / 2;
}
