// The defaults of topics: the cluster's settings over those that the node was started with.

import { topicDefaultsOf } from "../image/cluster-settings.js";
import { type MetadataImage, storedSettings } from "../image/metadata-image.js";
import type { TopicPolicy } from "./command.js";

export interface EffectivePolicy extends TopicPolicy {
  /** The cluster settings that apply. */
  readonly settings: ReadonlyMap<string, string>;
}

export const withSettings = (
  policy: TopicPolicy,
  settings: ReadonlyMap<string, string>,
): EffectivePolicy => ({
  ...policy,
  settings,
  defaultPartitions: Number(settings.get("num.partitions") ?? policy.defaultPartitions),
  defaultReplicationFactor: Number(
    settings.get("default.replication.factor") ?? policy.defaultReplicationFactor,
  ),
  topicDefaults: { ...policy.topicDefaults, ...topicDefaultsOf(settings) },
});

/** Returns a topic's policy. No cluster setting applies to an internal topic. */
export const policyFor = (
  image: MetadataImage,
  policy: TopicPolicy,
  topic: { readonly isInternal?: boolean | undefined } | undefined,
): EffectivePolicy =>
  withSettings(policy, topic?.isInternal === true ? new Map() : storedSettings(image));
