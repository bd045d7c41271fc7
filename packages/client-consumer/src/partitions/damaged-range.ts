// The offsets that a consumer with `onCorrupt: "skip"` passes when the broker cannot read them. Pure.

import type { MillraceError, Offset, TopicPartition } from "@millrace/protocol";
import type { Gap } from "../consumer-events.js";

/** Returns the offsets that the broker reports as damaged; undefined unless it names their end. */
export function damagedRange(
  { fetchOffset: fromOffset, partition, topic }: TopicPartition & { readonly fetchOffset: Offset },
  { code, details, reason }: MillraceError,
): Gap | undefined {
  const toOffset = (details["damageEndOffset"] as Offset | undefined) ?? -1;
  if ((code !== "PARTITION_QUARANTINED" && code !== "CORRUPT_MESSAGE") || toOffset <= fromOffset) {
    return undefined;
  }
  const message = `${topic}-${partition}@${fromOffset}: ${reason}; reading continues at offset ${toOffset}`;
  const lostRecords = toOffset - fromOffset;
  return { topic, partition, reason: "corrupt", fromOffset, toOffset, lostRecords, message };
}
