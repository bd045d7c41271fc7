// The positions that keep a topic's expired records.

import type { TopicDescription } from "millrace";
import type { JSX } from "preact";
import { bytes } from "../../data/format.js";
import { holdText } from "../../data/removal.js";
import { partitionList } from "../../records/coverage.js";

/** Each holder has one line, and the one with the most bytes comes first. */
export function Holds({ partitions }: Pick<TopicDescription, "partitions">): JSX.Element {
  const held = partitions
    .flatMap(({ hold, partition }) => (hold ? { ...hold, partition } : []))
    .sort((one, other) => other.heldBytes - one.heldBytes);
  const sumOf = (some: typeof held): number => some.reduce((sum, each) => sum + each.heldBytes, 0);
  const holders = [...Map.groupBy(held, ({ holder, kind }) => `${kind} ${holder}`)].sort(
    ([, one], [, other]) => sumOf(other) - sumOf(one),
  );
  return (
    <>
      {held.length > 1 && sumOf(held) > 0 && (
        <p>
          Retention waits with {bytes(sumOf(held))} in{" "}
          {partitionList(held.map(({ partition }) => partition))}.
        </p>
      )}
      {holders.map(
        ([key, [first, ...others]]) =>
          first && (
            <p class="quiet" key={key}>
              Partition {first.partition} is {holdText(first, bytes)}.
              {others.length > 0 &&
                ` The same holder keeps ${sumOf(others) > 0 ? bytes(sumOf(others)) : "tombstones"} in ${partitionList(others.map(({ partition }) => partition))}.`}
            </p>
          ),
      )}
    </>
  );
}
