// Requests that name thousands of things are served a hundred at a time, and others have their turn
// between.

import type { Caller } from "../../requests/caller.js";
import { groupBy } from "../../util/group-by.js";

const PART_LENGTH = 100;

/**
 * The results in the order of the items. `nameOf`: items of one name are in one part, so that what
 * is said about a name that stands twice does not depend on how far apart that is.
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
  const byName = groupBy(items.keys(), (place) => nameOf?.(items[place] as Item) ?? place);
  const steps = caller.steps();
  const results: Result[] = [];
  const named = byName.map(([, places]) => places);
  for (let from = 0; from < named.length; from += PART_LENGTH) {
    const part = named.slice(from, from + PART_LENGTH).flat();
    const done = await work(part.map((place) => items[place] as Item));
    for (const [index, place] of part.entries()) {
      results[place] = done[index] as Result;
    }
    await steps.next();
  }
  return results;
}
