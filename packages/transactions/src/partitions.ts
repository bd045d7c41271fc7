// Lists of partitions by topic.

import type { TopicPartitions } from "./command.js";

/** Those of `wanted` that `known` lacks. */
export function partitionsMissing(
  known: readonly TopicPartitions[],
  wanted: readonly TopicPartitions[],
): readonly TopicPartitions[] {
  return wanted.flatMap(({ topicId, partitions }) => {
    const there = known.find((each) => each.topicId === topicId)?.partitions ?? [];
    const missing = partitions.filter((partition) => !there.includes(partition));
    return missing.length === 0 ? [] : [{ topicId, partitions: missing }];
  });
}

/** Both together; they have no partition in common. */
export function unionOf(
  known: readonly TopicPartitions[],
  more: readonly TopicPartitions[],
): readonly TopicPartitions[] {
  const all = new Map(known.map(({ topicId, partitions }) => [topicId, partitions]));
  for (const { topicId, partitions } of more) {
    all.set(topicId, [...(all.get(topicId) ?? []), ...partitions]);
  }
  return [...all].map(([topicId, partitions]) => ({ topicId, partitions }));
}
