// The option `until` of a loop: its forms, and their check.

import {
  integerFrom,
  listOf,
  type Moment,
  mismatch,
  type OptionTable,
  objectOf,
  optional,
  type Rule,
  refusal,
  searchedMoment,
  textOf,
  trueOrFalse,
} from "@millrace/client-core";
import type { Offset } from "@millrace/protocol";
import { historyOptions } from "../consumer-config.js";
import type { EndOffset, PartitionOffset } from "../partitions/offset-query.js";
import type { PositionHistory } from "../partitions/start-lookup.js";
import type { IterationOptions } from "../reading/delivery.js";

/** Where a loop ends; see `ConsumerIterationOptions.until`. */
export type EndPosition =
  "end" | { readonly offset: Offset } | { readonly timestamp: Moment } | readonly PartitionOffset[];

/** Options of a consumer's loop over records or batches. */
export interface ConsumerIterationOptions extends IterationOptions {
  /**
   * Ends the loop when every partition has reached its bound. `"end"`: the partitions' ends when the
   * loop starts. `{ timestamp }`: before the first record at or after that time (a `Date`, or
   * milliseconds since 1970), or else the end.
   * `{ offset }`: before that offset, for which the loop waits. A list, as from `endOffsets()`, gives
   * partitions their own offsets and leaves out the others. The loop waits for the open transactions
   * below its bound. Default: the loop has no end.
   */
  readonly until?: EndPosition | undefined;
}

/** An entry of a list of offsets, which may come from `endOffsets()`. */
export type ListedEnd = PartitionOffset & Pick<EndOffset, "isUnconfirmed">;

export const isOffsetList = (until: unknown): until is readonly PartitionOffset[] =>
  Array.isArray(until);

/** Returns whether the bound lies before every record that is still to be sent. */
export const isInPast = (until: EndPosition, nowMs: number): boolean =>
  until === "end" || ("timestamp" in until && Number(until.timestamp) <= nowMs);

const count = integerFrom(0, Number.MAX_SAFE_INTEGER);

const offsetList = listOf(
  objectOf<ListedEnd & PositionHistory>({
    topic: textOf("a topic's name"),
    partition: integerFrom(0, 0x7fffffff),
    offset: count,
    ...historyOptions,
    isUnconfirmed: optional(trueOrFalse),
  } satisfies OptionTable<ListedEnd & PositionHistory>),
);

const FORMS = '"end", { offset }, { timestamp } or a list of { topic, partition, offset }';

export const endPosition: Rule<EndPosition> = (value, name, warn) => {
  if (value === "end") {
    return value;
  }
  if (isOffsetList(value)) {
    return withoutRepeats(offsetList(value, name, warn), name);
  }
  const { offset, partition, timestamp } = Object(value);
  // One partition's offset, such as the result of a send, must not bound the other partitions.
  if (partition !== undefined || (offset === undefined) === (timestamp === undefined)) {
    throw refusal(mismatch(name, FORMS, value));
  }
  return offset === undefined
    ? { timestamp: searchedMoment(timestamp, `${name}.timestamp`) }
    : { offset: count(offset, `${name}.offset`) };
};

function withoutRepeats(offsets: readonly PartitionOffset[], name: string): typeof offsets {
  const seen = new Set<string>();
  for (const { topic, partition } of offsets) {
    const place = `${topic}-${partition}`;
    if (seen.has(place)) {
      throw refusal(`${name}: ${place} is named twice`);
    }
    seen.add(place);
  }
  return offsets;
}
