// Decides whether a list of `runBatches` is split after a failed attempt. The first row that fits
// decides, and each part begins with no attempts. Pure.
//
//   the list            condition                                  what runs next
//   ------------------  -----------------------------------------  ---------------------------------------
//   has one record                                                 as `fateOf` says
//   has an unfit one    the error names it                         those before it, it alone, and the rest
//   has failed finally  there is a topic for dead letters          its two halves
//   is such a half      any error                                  its two halves, without a retry
//   any other                                                      as `fateOf` says, for the whole list
//
// Only whole lists and single records wait for retries, so the halves add no backoff to a bad record.

import type { ConsumerRecord } from "../consumer-record.js";
import { isUnfit } from "./fate.js";

type List = readonly ConsumerRecord[];

export interface ListParts {
  readonly lists: readonly List[];
  readonly isHalved: boolean;
}

/** Returns the parts in their order, or undefined if the list stays whole. */
export function splitFailed(
  list: List,
  error: unknown,
  { mayHalve }: { readonly mayHalve: boolean },
): ListParts | undefined {
  if (list.length === 1) {
    return undefined;
  }
  const at = list.findIndex((record) => isUnfit(error, record));
  if (at >= 0) {
    const parts = [list.slice(0, at), list.slice(at, at + 1), list.slice(at + 1)];
    return { lists: parts.filter((part) => part.length > 0), isHalved: false };
  }
  const middle = Math.ceil(list.length / 2);
  return mayHalve
    ? { lists: [list.slice(0, middle), list.slice(middle)], isHalved: true }
    : undefined;
}
