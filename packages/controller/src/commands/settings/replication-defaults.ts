// The defaults of a topic's replication factor and `min.insync.replicas`.

import { type MetadataImage, topicConfig } from "../../image/metadata-image.js";
import { type MetadataRecord, topicConfigRecord } from "../../image/metadata-record.js";
import { defaultReplicas, REPLICATION_FACTOR } from "../../partitions/wanted-replicas.js";
import type { TopicPolicy } from "../command.js";
import { type EffectivePolicy, policyFor } from "./effective-policy.js";

export const MIN_INSYNC_KEY = "min.insync.replicas";

export const defaultReplicationFactor = (image: MetadataImage, policy: TopicPolicy): number =>
  defaultReplicas(image, policy.defaultReplicationFactor);

/**
 * Returns the `min.insync.replicas` of a topic without its own value. It is written into the topic,
 * so that the leaders, wherever they are, and the controller go by the same number. A cluster
 * setting needs no copy, because all nodes have it.
 */
export function minInsyncDefault(
  replicationFactor: number,
  { settings, topicDefaults }: EffectivePolicy,
): string | undefined {
  if (settings.has(MIN_INSYNC_KEY)) {
    return undefined;
  }
  const value =
    topicDefaults[MIN_INSYNC_KEY] ?? (replicationFactor >= REPLICATION_FACTOR ? "2" : "1");
  return replicationFactor > 1 && value !== "1" ? value : undefined;
}

/** For a topic that gets this many replicas. */
export function minInsyncRecords(
  image: MetadataImage,
  topic: string,
  {
    replicationFactor,
    policy,
  }: { readonly replicationFactor: number; readonly policy: TopicPolicy },
): readonly MetadataRecord[] {
  const effective = policyFor(image, policy, image.topicsByName.get(topic));
  const value = minInsyncDefault(replicationFactor, effective);
  const isSet = topicConfig(image, topic).has(MIN_INSYNC_KEY);
  return value === undefined || isSet ? [] : [topicConfigRecord(topic, MIN_INSYNC_KEY, value)];
}
