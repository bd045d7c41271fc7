// The positions that keep a topic's expired records.

import type { TopicDescription } from "millrace";
import type { JSX } from "preact";
import { bytes, plural } from "../../data/format.js";
import { holdText } from "../../data/removal.js";

const LINES_MAX = 5;

/** The partitions with the most held bytes come first. */
export function Holds({ partitions }: Pick<TopicDescription, "partitions">): JSX.Element {
  const held = partitions
    .flatMap(({ hold, partition }) => (hold ? { ...hold, partition } : []))
    .sort((one, other) => other.heldBytes - one.heldBytes);
  const rest = held.length - LINES_MAX;
  return (
    <>
      {held.slice(0, LINES_MAX).map((hold) => (
        <p class="quiet" key={hold.partition}>
          Partition {hold.partition} is {holdText(hold, bytes)}.
        </p>
      ))}
      {rest > 0 ? (
        <p class="quiet">Records are also held in {plural(rest, "other partition")}.</p>
      ) : null}
    </>
  );
}
