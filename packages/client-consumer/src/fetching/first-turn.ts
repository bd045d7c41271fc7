// Where a consumer begins to go round its partitions and leaders. Pure.

/** 2^32 divided by the golden ratio, which spreads neighbouring numbers far apart. */
const GOLDEN = 0x9e3779b9;

/**
 * Returns an index below `count` that changes with the consumer's progress. A program that reads a few
 * records and ends thus begins elsewhere in its next run. A read from offset 0 begins with the first.
 */
export function firstTurn(
  positions: readonly { readonly fetchOffset: number }[],
  count: number,
): number {
  const progress = positions.reduce((sum, { fetchOffset }) => sum + fetchOffset, 0);
  const mixed = Math.imul(progress, GOLDEN);
  return Math.floor(((Math.imul(mixed ^ (mixed >>> 15), GOLDEN) >>> 0) / 2 ** 32) * count);
}

export const rotated = <Item>(items: readonly Item[], first: number): Item[] => [
  ...items.slice(first),
  ...items.slice(0, first),
];
