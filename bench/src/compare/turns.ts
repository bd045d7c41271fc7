// Measures several sides in turns, so that a change in the machine's load meets them all.

import { formatSpread, median } from "@millrace/tests/statistics";

/** The figures of one turn, by their unit. */
export type Figures = Readonly<Record<string, number>>;

export interface Side {
  readonly name: string;
  measure(): Promise<Figures>;
}

export interface TurnCounts {
  readonly turns: number;
  /** Earlier turns, which are not counted. Default: 1. */
  readonly warmUpTurns?: number;
}

/** Prints each side's figures, and their ratios to those of the first side in the same turn. */
export async function compareInTurns(
  title: string,
  sides: readonly Side[],
  { turns, warmUpTurns = 1 }: TurnCounts,
): Promise<void> {
  const rows = sides.map((side) => ({ side, results: [] as Figures[] }));
  for (let turn = -warmUpTurns; turn < turns; turn++) {
    for (const { results, side } of turn % 2 === 0 ? rows : rows.toReversed()) {
      const figures = await side.measure();
      if (turn >= 0) {
        results.push(figures);
      }
    }
  }
  const baseline = rows[0]?.results ?? [];
  for (const unit of Object.keys(baseline[0] ?? {})) {
    console.log(`${title}: ${unit}`);
    for (const { results, side } of rows) {
      const values = results.map((figures) => figures[unit] ?? Number.NaN);
      const ratios = values.map((value, turn) => value / (baseline[turn]?.[unit] ?? Number.NaN));
      const ratio = results === baseline ? "" : `, ratio ${formatSpread(ratios, 2)}`;
      console.log(`  ${side.name}: ${formatSpread(values, median(values) < 100 ? 2 : 0)}${ratio}`);
    }
  }
}
