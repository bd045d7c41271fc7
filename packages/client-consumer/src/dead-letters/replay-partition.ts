// Chooses the partition of a replay, so that it reaches the member which has the other records of its key.

import type { TopicMetadata } from "@millrace/client-core";
import { deadLetterHeaders, partitionForKey } from "@millrace/protocol";
import type { FailedRecord } from "./failed-record.js";

/** A producer notices added partitions within this time. */
const METADATA_AGE_MS = 300_000;

/** Returns the letter's own partition; undefined if its key now belongs elsewhere, or the partition is gone. */
export function replayPartition(
  { origin, record }: FailedRecord,
  topic: TopicMetadata,
): number | undefined {
  const partition = origin && topic.partitions[origin.partition]?.partition;
  const { key } = record;
  if (partition === undefined || key === null) {
    return partition;
  }
  //
  const { partitionsAddedAtMs: addedAtMs = Number.POSITIVE_INFINITY } = topic;
  const sentAtMs = Number(record.header(deadLetterHeaders.recordTimestamp));
  const isCountSame = addedAtMs < 0 || sentAtMs > addedAtMs + METADATA_AGE_MS;
  // The earlier count is not stored, so each smaller one may have placed the key there.
  const hasMoved =
    !isCountSame &&
    topic.partitions.some(
      (_, count) => count > partition && partitionForKey(key, count) === partition,
    );
  return hasMoved || topic.hasKeyIndex === true ? undefined : partition;
}
