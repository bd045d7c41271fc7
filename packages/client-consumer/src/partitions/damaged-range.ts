// The offsets that a consumer with `onCorrupt: "skip"` passes because they cannot be read. Pure.

import type { MillraceError, Offset, TopicPartition } from "@millrace/protocol";
import type { Gap } from "../consumer-events.js";

/** Returns the offsets that the broker reports as damaged; undefined unless it names their end. */
export function damagedRange(
  place: TopicPartition & { readonly fetchOffset: Offset },
  { code, details, reason }: MillraceError,
): Gap | undefined {
  const { fetchOffset: fromOffset, partition, topic } = place;
  const toOffset = (details["damageEndOffset"] as Offset | undefined) ?? -1;
  if ((code !== "PARTITION_QUARANTINED" && code !== "CORRUPT_MESSAGE") || toOffset <= fromOffset) {
    return undefined;
  }
  return corruptGap(place, fromOffset, toOffset, `${topic}-${partition}@${fromOffset}: ${reason}`);
}

export function corruptGap(
  { topic, partition }: TopicPartition,
  fromOffset: Offset,
  toOffset: Offset,
  problem: string,
): Gap {
  const message = `${problem}; reading continues at offset ${toOffset}`;
  const lostRecords = toOffset - fromOffset;
  return { topic, partition, reason: "corrupt", fromOffset, toOffset, lostRecords, message };
}
