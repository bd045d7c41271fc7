// Requests that name thousands of things are served a hundred at a time, and others have their turn
// between.

import type { Caller } from "../../requests/caller.js";

const PART_LENGTH = 100;

/**
 * Runs `work` on one part after the other, and returns the results in the order of the items.
 * @param nameOf puts the items of one name into one part. The response to a name that is given twice
 *   then does not depend on how far apart the two are.
 */
export async function inParts<Item, Result>(
  items: readonly Item[],
  caller: Pick<Caller, "steps">,
  work: (part: readonly Item[]) => Promise<readonly Result[]>,
  nameOf?: (item: Item) => string,
): Promise<readonly Result[]> {
  if (items.length <= PART_LENGTH) {
    return work(items);
  }
  const steps = caller.steps();
  const results: Result[] = [];
  for (const indexes of partsOf(items, nameOf)) {
    const done = await work(indexes.map((index) => items[index] as Item));
    for (const [at, index] of indexes.entries()) {
      results[index] = done[at] as Result;
    }
    await steps.next();
  }
  return results;
}

/** Yields the indexes of each part's items. */
function* partsOf<Item>(
  items: readonly Item[],
  nameOf: ((item: Item) => string) | undefined,
): Generator<readonly number[]> {
  const byName = nameOf && [...Map.groupBy(items.keys(), (index) => nameOf(items[index] as Item))];
  const count = (byName ?? items).length;
  for (let from = 0; from < count; from += PART_LENGTH) {
    const length = Math.min(PART_LENGTH, count - from);
    yield byName === undefined
      ? Array.from({ length }, (_, at) => from + at)
      : byName.slice(from, from + length).flatMap(([, indexes]) => indexes);
  }
}
