// Changing configurations, incrementally (KIP-339): each operation touches one key, the others
// stay. A resource changes completely or not at all. Only topics can be changed while the cluster
// runs; a node's own configuration comes from its file, environment and flags.

import { isTopicConfigKey, type TopicConfigKeyName, topicConfigKeys } from "@millrace/storage";
import { canonicalTopicConfigValue, listItems } from "@millrace/storage/internal";
import {
  type MetadataImage,
  minInsyncOf,
  type PartitionImage,
  topicConfig,
} from "../image/metadata-image.js";
import type { ConfigResourceType, MetadataRecord } from "../image/metadata-record.js";
import {
  allowsUnclean,
  changedPartition,
  goalOf,
  partitionChanges,
  replicationRules,
} from "../partitions/partition-state.js";
import {
  type CommandContext,
  type CommandOutcome,
  failure,
  type ItemResult,
  success,
} from "./command.js";
import { configProblem } from "./create-topics.js";
import { MIN_INSYNC_KEY, minInsyncDefault } from "./replication-defaults.js";
import { endTiering, tieringProblem } from "./tiering.js";

export interface ConfigOperation {
  /** `append` and `subtract` work on comma-separated lists: the topic's own, else the default. */
  readonly operation: "set" | "delete" | "append" | "subtract";
  readonly key: string;
  readonly value: string | null;
}

export interface AlterConfigsRequest {
  readonly resources: readonly {
    readonly type: ConfigResourceType;
    readonly name: string;
    readonly operations: readonly ConfigOperation[];
  }[];
  readonly validateOnly: boolean;
}

export interface AlteredResource extends ItemResult {
  readonly type: ConfigResourceType;
  readonly name: string;
}

/**
 * The settings of an internal topic that an operator may change. Brokers rely on the rest, such as
 * that offsets are never deleted.
 */
const internalTopicKeys: ReadonlySet<string> = new Set([
  MIN_INSYNC_KEY,
  "retention.bytes",
  "retention.ms",
  "segment.bytes",
  "segment.ms",
]);

type AlterRequestResource = AlterConfigsRequest["resources"][number];

export function alterConfigs(
  image: MetadataImage,
  request: AlterConfigsRequest,
  context: CommandContext,
): CommandOutcome<readonly AlteredResource[]> {
  const records: MetadataRecord[] = [];
  const seen = new Set<string>();
  const response = request.resources.map((resource): AlteredResource => {
    const { type, name } = resource;
    const key = `${type}:${name}`;
    const problem = seen.has(key)
      ? failure("INVALID_REQUEST", "the request names this resource more than once")
      : resourceProblem(image, resource);
    seen.add(key);
    if (problem !== undefined) {
      return { ...problem, type, name };
    }
    const before = topicConfig(image, name);
    const after = changedConfig(before, resource.operations, context.policy.topicDefaults);
    if (!(after instanceof Map)) {
      return { ...after, type, name };
    }
    const [partition] = image.topicsByName.get(name)?.partitions ?? [];
    const replicationFactor = partition === undefined ? 1 : goalOf(partition).length;
    const minInsync = minInsyncDefault(replicationFactor, context.policy);
    if (before.has(MIN_INSYNC_KEY) && !after.has(MIN_INSYNC_KEY) && minInsync !== undefined) {
      after.set(MIN_INSYNC_KEY, minInsync);
    }
    const invalid = changeProblem(before, after, context.policy);
    if (invalid === undefined && !request.validateOnly) {
      records.push(...configChanges(name, before, after), ...endTiering(image, name, after));
      if (before.get(MIN_INSYNC_KEY) !== after.get(MIN_INSYNC_KEY) || allowsUnclean(after)) {
        records.push(...eligibilityChanges(image, name, after));
      }
    }
    return { ...(invalid ?? success), type, name };
  });
  return { ok: true, records, response };
}

const changeProblem = (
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
function* eligibilityChanges(
  image: MetadataImage,
  name: string,
  config: ReadonlyMap<string, string>,
): Iterable<MetadataRecord> {
  const rules = {
    ...replicationRules(image),
    minInsyncReplicas: (partition: PartitionImage) => minInsyncOf(config, partition),
    allowsUnclean: () => allowsUnclean(config),
  };
  for (const partition of image.topicsByName.get(name)?.partitions ?? []) {
    yield* partitionChanges(partition, changedPartition(rules, partition, {}));
  }
}

function resourceProblem(
  image: MetadataImage,
  { type, name, operations }: AlterRequestResource,
): ItemResult | undefined {
  if (type !== "topic") {
    return failure(
      "INVALID_REQUEST",
      `the configuration of a ${type} is read at start, from its file, environment and flags`,
    );
  }
  const topic = image.topicsByName.get(name);
  if (topic === undefined) {
    return failure("UNKNOWN_TOPIC_OR_PARTITION", `no topic ${name}`);
  }
  const fixed = topic.isInternal
    ? operations.find(({ key }) => !internalTopicKeys.has(key))
    : undefined;
  if (fixed !== undefined) {
    return failure("POLICY_VIOLATION", `${name} is an internal topic: its ${fixed.key} stays`);
  }
  const seen = new Set<string>();
  const repeated = operations.find(({ key }) => seen.size === seen.add(key).size);
  return repeated === undefined
    ? undefined
    : failure("INVALID_REQUEST", `${repeated.key} is changed more than once`);
}

const listOf = (value: string): string[] => listItems(value).filter((item) => item !== "");

/** The topic's own entries after the operations, or why they cannot be done. */
function changedConfig(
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

function* configChanges(
  name: string,
  before: ReadonlyMap<string, string>,
  after: ReadonlyMap<string, string>,
): Iterable<MetadataRecord> {
  for (const key of new Set([...before.keys(), ...after.keys()])) {
    const value = after.get(key) ?? null;
    if (value !== (before.get(key) ?? null)) {
      yield {
        kind: "config",
        body: { resourceType: "topic", resourceName: name, key, value },
      };
    }
  }
}
