// The rules for the end of a copy. Breaking one loses records.
//   1. A planned promotion ends no partition before its source.
//   2. A reversal truncates a partition only after its lost records are in their own topic.

import type { MetadataImage, MirroredTopic } from "@millrace/controller";
import type { Offset } from "@millrace/protocol";
import { assertInvariant } from "@millrace/runtime";
import { receivingTopic } from "../topics.js";

/** @param sourceEnds by partition; undefined if the source does not have the topic */
export function assertDrained(
  topic: string,
  ends: readonly (Offset | undefined)[],
  sourceEnds: readonly Offset[] | undefined,
): void {
  const isComplete = sourceEnds?.every((end, partition) => (ends[partition] ?? -1) >= end) === true;
  assertInvariant(isComplete, "a planned promotion misses no record", { topic, ends, sourceEnds });
}

export function assertSaved(image: MetadataImage, topic: string, entry: MirroredTopic): void {
  const isSaved = receivingTopic(image, entry) === undefined;
  assertInvariant(isSaved, "a reversal removes only saved records", { topic, to: entry.lostTopic });
}
