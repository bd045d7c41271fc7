// The scale of a chart's vertical axis.

/** The next round number: 1, 2 or 5 with zeros. */
function roundUp(value: number): number {
  if (value <= 0) {
    return 1;
  }
  const power = 10 ** Math.floor(Math.log10(value));
  const step = [1, 2, 5, 10].find((each) => value <= each * power * 1.0000001) ?? 10;
  return step * power;
}

/** Returns the axis' end. Its middle is a round number, which `format` shows without loss. */
export function axisTop(largest: number, format: (value: number) => string): number {
  let middle = roundUp(largest / 2);
  while (middle < 1 && new Set([0, middle, 2 * middle].map((each) => format(each))).size < 3) {
    middle = roundUp(2 * middle);
  }
  return 2 * middle;
}
