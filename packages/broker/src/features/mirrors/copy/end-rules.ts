// The rules for the end of a copy. Breaking one loses records.
//   1. A planned promotion ends no partition before its source.
//   2. A reversal cuts a partition only after its lost records are in their own topic.

import type { MetadataImage } from "@millrace/controller";
import { type MirroredTopic, mirroredTopics } from "@millrace/controller/internal";
import type { Offset } from "@millrace/protocol";
import { assertInvariant } from "@millrace/storage/internal";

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
  const { lostTopic } = entry;
  const topicId = image.topicsByName.get(lostTopic ?? "")?.topicId;
  const isSaving = mirroredTopics(image).get(topicId ?? "")?.phase === "receiving";
  assertInvariant(!isSaving, "a reversal cuts only saved records", { topic, lostTopic });
}
