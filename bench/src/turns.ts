// Measures several sides in turns, so that a change in the machine's load meets them all.

export interface Side {
  readonly name: string;
  readonly measure: () => number | Promise<number>;
}

/** Prints each side's figure, and its ratio to the first side's. A first round only warms up. */
export async function printRatios(
  title: string,
  given: readonly Side[],
  rounds: number,
): Promise<void> {
  const sides = given.map((side) => ({ ...side, figures: [] as number[] }));
  for (const { measure } of sides) {
    await measure();
  }
  for (let round = 0; round < rounds; round++) {
    for (const { figures, measure } of round % 2 === 0 ? sides : sides.toReversed()) {
      figures.push(await measure());
    }
  }
  console.log(title);
  for (const { figures, name } of sides) {
    const ratios = figures.map(
      (figure, round) => figure / (sides[0]?.figures[round] ?? Number.NaN),
    );
    console.log(`  ${name}: ${summary(figures, 0)}, ratio ${summary(ratios, 2)}`);
  }
}

/** Returns the median and the range. */
function summary(figures: readonly number[], digits: number): string {
  const sorted = figures.toSorted((one, other) => one - other).map((it) => it.toFixed(digits));
  return `${sorted[sorted.length >> 1]} (${sorted[0]} to ${sorted.at(-1)})`;
}

/** Returns the rate of callers that each await one call after the other. The calls are numbered from 1. */
export async function callsPerSecond(
  call: (number: number) => Promise<unknown>,
  { callers, seconds }: { readonly callers: number; readonly seconds: number },
): Promise<number> {
  const startMs = performance.now();
  let calls = 0;
  const repeat = async (): Promise<void> => {
    while (performance.now() < startMs + 1_000 * seconds) {
      await call(++calls);
    }
  };
  await Promise.all(Array.from({ length: callers }, repeat));
  return (1_000 * calls) / (performance.now() - startMs);
}
