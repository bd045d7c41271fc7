// The start-up values of this node that shape new topics, but are not in force yet. The node's own
// topics must not get the former values, because a topic keeps its shape.

import type { ClusterMetadata, CreatedTopic, NewTopic } from "@millrace/controller";
import { departuresOf, type StartUpValues, storedSettings } from "@millrace/controller";

const MIN_INSYNC = "min.insync.replicas";

/** Returns the given values that the cluster does not follow, unless `config set` overrides them. */
export function awaitedValues(
  { image, nodeId }: Pick<ClusterMetadata, "image" | "nodeId">,
  given: StartUpValues | undefined,
): StartUpValues {
  if (given === undefined) {
    return {};
  }
  const departures = departuresOf(image, nodeId, given);
  return Object.fromEntries(
    Object.entries(given).filter(([key]) => departures.has(key) && !storedSettings(image).has(key)),
  );
}

/** Returns the topic with those values in the place of what it leaves open. */
export function withAwaitedValues(topic: NewTopic, awaited: StartUpValues): NewTopic {
  const { config, partitions, replicationFactor } = topic;
  const filled = (count: number, key: string): number =>
    count === -1 ? Number(awaited[key] ?? -1) : count;
  const minInsync = awaited[MIN_INSYNC];
  return {
    ...topic,
    partitions: filled(partitions, "num.partitions"),
    replicationFactor: filled(replicationFactor, "default.replication.factor"),
    config: minInsync === undefined ? config : { [MIN_INSYNC]: minInsync, ...config },
  };
}

/** Whether a limit has refused the topic, and this node was started with another one. */
export const awaitsLimit = ({ error }: CreatedTopic, awaited: StartUpValues): boolean =>
  (error === "INVALID_PARTITIONS" && "max.partitions.per.topic" in awaited) ||
  (error === "POLICY_VIOLATION" && "max.partitions" in awaited);
