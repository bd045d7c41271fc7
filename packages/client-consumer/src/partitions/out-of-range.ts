// The rule for a position that the log does not have, wherever it comes from: a user's option, a
// seek, a committed offset, or a consumer that was too slow for the topic's retention. Nothing that
// is still there is skipped, unless the user wants that. Pure.

import { MillraceError, type Offset, type TopicPartition } from "@millrace/protocol";
import type { Gap } from "../consumer-events.js";
import type { LogRange } from "./start-lookup.js";

/** As `ConsumerOptions.onOutOfRange`; undefined is its default. */
export type OutOfRangePolicy = "earliest" | "latest" | "fail" | undefined;

/**
 * A position that the partition's leader refused, or that was kept for an earlier topic of the same
 * name.
 */
export interface LostPosition extends TopicPartition {
  readonly offset: Offset;
  readonly isOfEarlierTopic: boolean;
  /** The log lost records that were read: from here on it is another one. */
  readonly truncatedTo?: Offset | undefined;
}

export interface Resumption {
  readonly offset: Offset;
  /** undefined: the position is in the log after all. */
  readonly gap: Gap | undefined;
}

/** Where to go on. @throws MillraceError `OFFSET_OUT_OF_RANGE` when that is for the user to say */
export function resume(
  position: LostPosition,
  log: LogRange,
  policy: OutOfRangePolicy,
): Resumption {
  const { topic, partition, offset: fromOffset } = position;
  const reason = reasonOf(position, log);
  if (reason === undefined) {
    return { offset: fromOffset, gap: undefined };
  }
  const problem = describe(position, log, reason);
  if (policy === "fail" || (policy === undefined && reason === "beyond-end")) {
    throw new MillraceError(
      "OFFSET_OUT_OF_RANGE",
      `${problem}; seek() to the offset at which to continue, or choose another onOutOfRange`,
      { details: { topic, partition, offset: fromOffset, ...log } },
    );
  }
  const firstUnread = Math.max(log.startOffset, position.truncatedTo ?? 0);
  const toOffset = policy === "latest" ? log.endOffset : firstUnread;
  const lostRecords = reason === "recreated" ? null : Math.max(0, toOffset - fromOffset);
  const message = `${problem}; reading continues at offset ${toOffset}`;
  return {
    offset: toOffset,
    gap: { topic, partition, reason, fromOffset, toOffset, lostRecords, message },
  };
}

/** Returns the gap of a consumer that is at a loss already, and had read up to `offset` before it. */
export function truncatedGap(place: TopicPartition, offset: Offset, truncatedTo: Offset): Gap {
  const position = { ...place, offset, isOfEarlierTopic: false, truncatedTo };
  return resume(position, { startOffset: 0, endOffset: offset }, undefined).gap as Gap;
}

function reasonOf(
  { offset, isOfEarlierTopic, truncatedTo }: LostPosition,
  { startOffset, endOffset }: LogRange,
): Exclude<Gap["reason"], "corrupt"> | undefined {
  if (isOfEarlierTopic) {
    return "recreated";
  }
  if (truncatedTo !== undefined) {
    return "truncated";
  }
  if (offset < startOffset) {
    return "deleted";
  }
  return offset > endOffset ? "beyond-end" : undefined;
}

function describe(
  { topic, partition, offset, truncatedTo }: LostPosition,
  { startOffset, endOffset }: LogRange,
  reason: Exclude<Gap["reason"], "corrupt">,
): string {
  const name = `${topic}-${partition}`;
  switch (reason) {
    case "deleted": {
      const count = startOffset - offset;
      const records = count === 1 ? "1 record was" : `${count} records were`;
      return `${name}: ${records} deleted before being read, from offset ${offset} on`;
    }
    case "recreated":
      return `${name}: the topic was deleted and created again, so offset ${offset} means nothing any more`;
    case "truncated":
      return `${name}: the log lost records that were read, from offset ${truncatedTo} to ${offset - 1}, and may have others there now`;
    case "beyond-end":
      return `${name} ends at offset ${endOffset}, but the position is ${offset}: the log lost records, or the position is another log's`;
  }
}
