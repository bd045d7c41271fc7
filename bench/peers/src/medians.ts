// Figures of several rounds by what was measured, printed as medians: for comparisons with a program of their own.

import { round, spread } from "@millrace/tests/statistics";

export class Medians {
  readonly #rows = new Map<string, Map<string, number[]>>();

  /** What one round measured, by name. */
  add(title: string, figures: Readonly<Record<string, number>>): void {
    const row = this.#rows.get(title) ?? new Map<string, number[]>();
    this.#rows.set(title, row);
    for (const [name, figure] of Object.entries(figures)) {
      row.set(name, [...(row.get(name) ?? []), figure]);
    }
  }

  /** As a table with the range over the rounds, or as one line of JSON with the medians alone. */
  print({ json }: { readonly json: boolean }): void {
    const cell = (all: readonly number[]): number | string => {
      const { min = 0, median = 0, max = 0 } = spread(all) ?? {};
      const middle = round(median, 2);
      return json || min === max ? middle : `${middle} (${round(min, 2)} to ${round(max, 2)})`;
    };
    const table = Object.fromEntries(
      [...this.#rows].map(([title, row]) => [
        title,
        Object.fromEntries([...row].map(([name, all]) => [name, cell(all)])),
      ]),
    );
    if (json) {
      console.log(JSON.stringify(table));
    } else {
      console.table(table);
    }
  }
}
