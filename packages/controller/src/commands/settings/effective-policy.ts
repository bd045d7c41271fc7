// The defaults and limits of topics: the cluster's settings over the effective start-up values.

import type { NodeId } from "@millrace/protocol";
import { topicDefaultsOf, withDepartures } from "../../image/cluster-settings.js";
import { type MetadataImage, storedSettings } from "../../image/metadata-image.js";
import { departuresOf, reportOf } from "../../image/start-up-values.js";
import { type SharedKeyName, sharedKeys } from "../../keys/catalogue.js";
import { isActive } from "../../partitions/fitness.js";
import type { TopicPolicy } from "../command.js";

export interface EffectivePolicy extends TopicPolicy {
  /** The cluster settings that apply. */
  readonly settings: ReadonlyMap<string, string>;
}

/** Returns the controller's own policy with the values that are in force for the cluster. */
export function policyInForce(image: MetadataImage, own: TopicPolicy, nodeId: NodeId): TopicPolicy {
  const departures: ReadonlyMap<string, string | undefined> =
    own.configuration === undefined ? new Map() : departuresOf(image, nodeId, own.configuration);
  const startUp = (key: SharedKeyName): string | undefined =>
    departures.has(key) ? (departures.get(key) ?? sharedKeys[key].default) : undefined;
  const current = (key: SharedKeyName): string | undefined =>
    storedSettings(image).get(key) ?? startUp(key);
  const rebalances = current("auto.leader.rebalance.enable");
  return {
    ...own,
    defaultPartitions: Number(startUp("num.partitions") ?? own.defaultPartitions),
    defaultReplicationFactor: Number(
      startUp("default.replication.factor") ?? own.defaultReplicationFactor,
    ),
    maxPartitionsPerTopic: Number(current("max.partitions.per.topic") ?? own.maxPartitionsPerTopic),
    maxPartitions: Number(current("max.partitions") ?? own.maxPartitions),
    isLeaderRebalanceEnabled:
      rebalances === undefined ? own.isLeaderRebalanceEnabled : rebalances === "true",
    topicDefaults: withDepartures(own.topicDefaults, departures),
  };
}

/**
 * Returns the policy for a new topic, which keeps its shape. A start-up value that all running
 * brokers were given counts already, although a broker that is down keeps it from being in force.
 */
export function newTopicPolicy(image: MetadataImage, policy: TopicPolicy): TopicPolicy {
  const running = [...image.brokers.values()].filter(isActive);
  const common = (key: SharedKeyName): string | undefined => {
    const own = policy.configuration?.[key];
    const isCommon = running.every((broker) => reportOf(image, broker)?.[key] === own);
    return isCommon && !storedSettings(image).has(key) ? own : undefined;
  };
  const minInsync = common("min.insync.replicas");
  return {
    ...policy,
    defaultPartitions: Number(common("num.partitions") ?? policy.defaultPartitions),
    defaultReplicationFactor: Number(
      common("default.replication.factor") ?? policy.defaultReplicationFactor,
    ),
    maxPartitionsPerTopic: Number(
      common("max.partitions.per.topic") ?? policy.maxPartitionsPerTopic,
    ),
    maxPartitions: Number(common("max.partitions") ?? policy.maxPartitions),
    topicDefaults: {
      ...policy.topicDefaults,
      ...(minInsync !== undefined && { "min.insync.replicas": minInsync }),
    },
  };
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
