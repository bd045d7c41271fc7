// The steps that a change of a topic's configuration and a change of cluster settings share.

import {
  canonicalTopicConfigValue,
  isTopicConfigKey,
  listItems,
  type TopicConfigKeyName,
  topicConfigKeys,
} from "@millrace/storage";
import {
  type MetadataImage,
  minInsyncOf,
  type PartitionImage,
} from "../../image/metadata-image.js";
import { type MetadataRecord, topicConfigRecord } from "../../image/metadata-record.js";
import {
  allowsUnclean,
  changedPartition,
  goalOf,
  partitionChanges,
  replicationRules,
} from "../../partitions/partition-state.js";
import { type CommandContext, failure, type ItemResult } from "../command.js";
import { tieringProblem } from "../features/tiering.js";
import { configProblem } from "../topics/create-topics.js";
import type { EffectivePolicy } from "./effective-policy.js";
import { MIN_INSYNC_KEY, minInsyncDefault } from "./replication-defaults.js";

export interface ConfigOperation {
  /** `append` and `subtract` work on comma-separated lists: the topic's own, else the default. */
  readonly operation: "set" | "delete" | "append" | "subtract";
  readonly key: string;
  readonly value: string | null;
}

/** Returns the topic's entries with the `min.insync.replicas` that a new topic would get. */
export function withMinInsync(
  config: ReadonlyMap<string, string>,
  [partition]: readonly PartitionImage[],
  policy: EffectivePolicy,
): ReadonlyMap<string, string> {
  const value = minInsyncDefault(partition === undefined ? 1 : goalOf(partition).length, policy);
  return value === undefined ? config : new Map([[MIN_INSYNC_KEY, value], ...config]);
}

export const changeProblem = (
  before: ReadonlyMap<string, string>,
  after: ReadonlyMap<string, string>,
  policy: CommandContext["policy"],
): ItemResult | undefined =>
  configProblem({ ...policy.topicDefaults, ...Object.fromEntries(after) }) ??
  tieringProblem(before, after, policy);

/**
 * With fewer that must be in sync the high watermark moves on, and those that are not fall behind
 * it. A partition without a leader gets one if unclean elections are allowed now.
 */
export function* eligibilityChanges(
  image: MetadataImage,
  name: string,
  own: ReadonlyMap<string, string>,
  { settings }: EffectivePolicy,
): Iterable<MetadataRecord> {
  const config = new Map([...settings, ...own]);
  const rules = {
    ...replicationRules(image),
    minInsyncReplicas: (partition: PartitionImage) => minInsyncOf(config, partition),
    allowsUnclean: () => allowsUnclean(config),
  };
  for (const partition of image.topicsByName.get(name)?.partitions ?? []) {
    yield* partitionChanges(partition, changedPartition(rules, partition, {}));
  }
}

const listOf = (value: string): string[] => listItems(value).filter((item) => item !== "");

/** The topic's own entries after the operations, or why they cannot be done. */
export function changedConfig(
  before: ReadonlyMap<string, string>,
  operations: readonly ConfigOperation[],
  defaults: Readonly<Record<string, string>>,
): Map<string, string> | ItemResult {
  const after = new Map(before);
  for (const { operation, key, value } of operations) {
    if (operation === "delete") {
      if (!isTopicConfigKey(key)) {
        return failure("INVALID_CONFIG", `unknown topic configuration ${key}`);
      }
      after.delete(key);
    } else if (value === null) {
      return failure("INVALID_CONFIG", `${key}: ${operation} needs a value`);
    } else if (operation === "set") {
      after.set(key, canonicalTopicConfigValue(key, value));
    } else {
      const problem = changeList(after, { operation, key, value }, defaults);
      if (problem !== undefined) {
        return problem;
      }
    }
  }
  return after;
}

const isListKey = (key: string): key is TopicConfigKeyName =>
  key === "cleanup.policy" || (isTopicConfigKey(key) && topicConfigKeys[key].type === "list");

function changeList(
  config: Map<string, string>,
  change: { operation: "append" | "subtract"; key: string; value: string },
  defaults: Readonly<Record<string, string>>,
): ItemResult | undefined {
  const { operation, key, value } = change;
  if (!isListKey(key)) {
    return failure("INVALID_CONFIG", `${key} is not a list: ${operation} does not apply`);
  }
  const current = listOf(config.get(key) ?? defaults[key] ?? topicConfigKeys[key].default);
  const items = listOf(value);
  const next =
    operation === "append"
      ? [...current, ...items.filter((item) => !current.includes(item))]
      : current.filter((item) => !items.includes(item));
  config.set(key, next.join(","));
  return undefined;
}

export function* configChanges(
  name: string,
  before: ReadonlyMap<string, string>,
  after: ReadonlyMap<string, string>,
): Iterable<MetadataRecord> {
  for (const key of new Set([...before.keys(), ...after.keys()])) {
    const value = after.get(key) ?? null;
    if (value !== (before.get(key) ?? null)) {
      yield topicConfigRecord(name, key, value);
    }
  }
}
