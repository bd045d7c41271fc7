// The end of a consumer with `keys`, which depends on those keys alone.

import { partitionForKey, type TopicPartition } from "@millrace/protocol";
import type { ClusterPort } from "../cluster-port.js";
import type { ConsumerConfig } from "../consumer-config.js";
import { forReadEnds } from "../partitions/offset-query.js";

/** Returns the settings for a look-up of ends. A consumer with `keys` reads past other keys' open transactions. */
export const configForEnds = (config: ConsumerConfig): ConsumerConfig =>
  config.keys === undefined ? forReadEnds(config) : { ...config, isolation: "uncommitted" };

/** Returns false for a partition that `key.index` keeps free of the consumer's keys. */
export function mayHaveRecords(
  { metadata }: ClusterPort,
  { keys }: ConsumerConfig,
  { partition, topic }: TopicPartition,
): boolean {
  const known = metadata.cachedTopic(topic);
  return (
    keys === undefined ||
    known?.hasKeyIndex !== true ||
    keys.some((key) => partitionForKey(key, known.partitions.length) === partition)
  );
}
