// Decides whether a list of `runBatches` is split after a failed attempt. The first row that fits
// decides, and each part begins with no attempts. Pure.
//
//   the list            condition                                  what runs next
//   ------------------  -----------------------------------------  ---------------------------------------
//   has one record                                                 as `fateOf` says
//   has an unfit one    the error names it                         those before it, it alone, and the rest
//   has failed finally  there is a topic for dead letters          each record alone
//   any other                                                      as `fateOf` says, for the whole list

import type { ConsumerRecord } from "../consumer-record.js";
import { isUnfit } from "./fate.js";

type List = readonly ConsumerRecord[];

/** Returns the parts in their order, or undefined if the list stays whole. */
export function splitFailed(
  list: List,
  error: unknown,
  { wouldBeBuried }: { readonly wouldBeBuried: boolean },
): readonly List[] | undefined {
  if (list.length === 1) {
    return undefined;
  }
  const at = list.findIndex((record) => isUnfit(error, record));
  if (at >= 0) {
    const parts = [list.slice(0, at), list.slice(at, at + 1), list.slice(at + 1)];
    return parts.filter((part) => part.length > 0);
  }
  return wouldBeBuried ? list.map((record) => [record]) : undefined;
}
