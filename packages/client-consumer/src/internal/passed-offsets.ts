// Lets a reader that waits for offsets learn of those that hold no record.

import type { TopicPartition } from "@millrace/protocol";
import { Consumer } from "../consumer.js";
import type { PartitionOffset } from "../partitions/offset-query.js";
import type { RunWait } from "../processing/group-journal.js";

/**
 * Calls `listener` with the new position when a loop passes transaction markers or compacted
 * offsets. The loop has processed all earlier records by then.
 */
export function onPassedOffsets(
  consumer: Consumer,
  listener: (position: PartitionOffset) => void,
): void {
  Consumer.coreOf(consumer).onPassed = ({ partition, position, topic }) =>
    listener({ topic, partition, offset: position });
}

/**
 * Calls `listener` when the consumer was so far behind that compaction may have removed tombstones.
 * A listener that returns true repairs that itself, so the consumer logs no warning.
 * @param repairedTopics the topics for which it always does, so that a group's run need not fail
 */
export function onMissedTombstones(
  consumer: Consumer,
  listener: (place: TopicPartition) => unknown,
  repairedTopics: readonly string[] = [],
): void {
  const core = Consumer.coreOf(consumer);
  core.onMissedTombstones = listener;
  core.repairedTopics = repairedTopics;
}

/** Returns the time before which the consumer has passed every tombstone of a compacted partition. */
export function upToDateAt(
  consumer: Consumer,
  { partition, topic }: TopicPartition,
): number | undefined {
  return Consumer.coreOf(consumer).subscription.find(topic, partition)?.upToDateAtMs;
}

/** Lets a reader that keeps its own positions continue with the result of `upToDateAt`. */
export function setUpToDateAt(
  consumer: Consumer,
  { partition, topic }: TopicPartition,
  atMs: number,
): void {
  Consumer.coreOf(consumer).subscription.state(topic, partition).upToDateAtMs = atMs;
}

/** Lets a reader that pauses its partitions tell the group's coordinator what it waits for. */
export function explainPauses(
  consumer: Consumer,
  waitIn: (place: TopicPartition) => RunWait | undefined,
): void {
  Consumer.coreOf(consumer).pausedFor = waitIn;
}
