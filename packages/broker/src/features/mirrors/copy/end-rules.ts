// The rules for the end of a copy. Breaking one loses records, or gives an offset two meanings.
//   1. An append leaves the copy's end where the source's batches end, so offsets stay equal.
//   2. A planned promotion ends no partition before its source.
//   3. A reversal cuts a partition only after its lost records are in their own topic.

import type { MetadataImage } from "@millrace/controller";
import { type MirroredTopic, mirroredTopics } from "@millrace/controller/internal";
import type { Offset } from "@millrace/protocol";
import { assertInvariant } from "@millrace/storage/internal";
import type { Partition } from "../../../partitions/partition.js";

export function assertEndsAt({ log, partition, topic }: Partition, expected: Offset): void {
  const details = { topic, partition, endOffset: log.logEndOffset, expected };
  assertInvariant(log.logEndOffset === expected, "a copy has its source's offsets", details);
}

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
