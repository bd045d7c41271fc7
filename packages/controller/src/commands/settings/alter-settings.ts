// Changes the settings of the cluster or of one broker. A topic default is refused if it would
// make the configuration of an existing topic invalid.

import { isTopicConfigKey, parseValue } from "@millrace/storage";
import { settingRecord } from "../../image/cluster-settings.js";
import {
  type MetadataImage,
  storedSettings,
  type TopicImage,
  topicConfig,
} from "../../image/metadata-image.js";
import type { ConfigResourceType, MetadataRecord } from "../../image/metadata-record.js";
import { inForceOf } from "../../image/start-up-values.js";
import {
  clusterSettingKeys,
  isClusterSetting,
  type SharedKeyName,
  scopeOf,
  sharedKeys,
} from "../../keys/catalogue.js";
import { topicDefaultKeys } from "../../keys/topic-default-keys.js";
import { replicasMax } from "../../partitions/placement.js";
import { failure, type ItemResult, type TopicPolicy } from "../command.js";
import { batchLimitProblem } from "../topics/batch-limit.js";
import { configProblem } from "../topics/create-topics.js";
import { flagChangedDefaults } from "../topics/retention-segments.js";
import {
  type ConfigOperation,
  changedConfig,
  changeProblem,
  configChanges,
  eligibilityChanges,
  withMinInsync,
} from "./config-changes.js";
import { type EffectivePolicy, withSettings } from "./effective-policy.js";
import { MIN_INSYNC_KEY } from "./replication-defaults.js";

interface SettingsChange {
  readonly type: ConfigResourceType;
  readonly name: string;
  readonly operations: readonly ConfigOperation[];
}

const invalid = (message: string): ItemResult => failure("INVALID_CONFIG", message);

export function alterSettings(
  image: MetadataImage,
  { type, name, operations }: SettingsChange,
  policy: TopicPolicy,
): MetadataRecord[] | ItemResult {
  const nodeId = [...image.brokers.keys()].find((id) => String(id) === name);
  if (type === "broker" && nodeId === undefined) {
    return failure(
      "INVALID_REQUEST",
      `the cluster has no broker "${name}"; \`millrace brokers list\` shows their numbers`,
    );
  }
  if (type === "cluster" && name !== "") {
    return failure("INVALID_REQUEST", 'the cluster has the name ""');
  }
  const before = withSettings(policy, storedSettings(image, nodeId));
  const after = new Map(before.settings);
  for (const operation of operations) {
    const value = newValue(operation, type, before);
    if (value === null) {
      after.delete(operation.key);
    } else if (typeof value === "string") {
      after.set(operation.key, value);
    } else {
      return value;
    }
  }
  const changed = operations
    .map(({ key }) => key)
    .filter((key) => before.settings.get(key) !== after.get(key));
  const next = withSettings(policy, after);
  return (
    orderProblem(image, changed, next) ??
    shapeProblem(image, changed, next) ??
    defaultsProblem(image, changed, next) ?? [
      ...changed.map((key) => settingRecord(key, after.get(key) ?? null, nodeId)),
      ...flagChangedDefaults(changed),
      ...(changed.includes(MIN_INSYNC_KEY) ? minInsyncChanges(image, next) : []),
    ]
  );
}

/** Returns the canonical value, null for a deletion, or the reason for a refusal. */
function newValue(
  { key, operation, value }: ConfigOperation,
  type: ConfigResourceType,
  { topicDefaults }: EffectivePolicy,
): string | null | ItemResult {
  if (!isClusterSetting(key)) {
    return invalid(unknownSetting(key));
  }
  if (operation === "delete") {
    return null;
  }
  if (type === "broker" && clusterSettingKeys[key].isPerBroker !== true) {
    return invalid(
      `${key} must be equal on all brokers: set it for the cluster (without --node, or as the default entity in Kafka's tools)`,
    );
  }
  if (key === "log.cleanup.policy") {
    const change = { key: topicDefaultKeys[key], operation, value };
    const config = changedConfig(new Map(), [change], topicDefaults);
    return config instanceof Map ? (config.get(change.key) ?? null) : config;
  }
  if (operation !== "set" || value === null) {
    return invalid(`${key} takes one value: set or delete it`);
  }
  const parsed = parseValue(clusterSettingKeys[key], value);
  if (!("value" in parsed)) {
    return invalid(`${key} must be ${parsed.expected}, not "${value}"`);
  }
  return (key === "message.max.bytes" && batchLimitProblem(parsed.value, key)) || parsed.value;
}

function unknownSetting(name: string): string {
  const [forAll] = Object.entries(topicDefaultKeys).find(([, key]) => key === name) ?? [];
  if (forAll !== undefined) {
    return `${name} is a topic's key, and ${forAll} sets it for all topics`;
  }
  if (isTopicConfigKey(name)) {
    return `${name} is a topic's key, without a default for the cluster: set it on each topic with millrace topics alter`;
  }
  return scopeOf(name) === undefined
    ? `${name} is not a key of Millrace: millrace config describe --cluster lists the settings`
    : `each broker reads ${name} at its start: restart the brokers with --set ${name}=VALUE`;
}

/** Pairs of keys of which the first must not exceed the second. */
const orderedKeys: readonly (readonly [SharedKeyName, SharedKeyName])[] = [
  ["num.partitions", "max.partitions.per.topic"],
  ["max.partitions.per.topic", "max.partitions"],
  ["group.consumer.min.session.timeout.ms", "group.consumer.session.timeout.ms"],
  ["group.consumer.session.timeout.ms", "group.consumer.max.session.timeout.ms"],
];

function orderProblem(
  image: MetadataImage,
  changed: readonly string[],
  { settings }: EffectivePolicy,
): ItemResult | undefined {
  const numberOf = (key: SharedKeyName): number =>
    Number(settings.get(key) ?? inForceOf(image)?.values[key] ?? sharedKeys[key].default);
  for (const [lower, upper] of orderedKeys) {
    const isChanged = changed.includes(lower) || changed.includes(upper);
    if (isChanged && numberOf(lower) > numberOf(upper)) {
      return invalid(
        `${lower} (${numberOf(lower)}) would exceed ${upper} (${numberOf(upper)}): set both together`,
      );
    }
  }
  return undefined;
}

/** Refuses the defaults with which no topic could be created. */
function shapeProblem(
  image: MetadataImage,
  changed: readonly string[],
  { clampReplication, maxPartitionsPerTopic, settings }: EffectivePolicy,
): ItemResult | undefined {
  const exceeds = (key: string, max: number): boolean =>
    changed.includes(key) && Number(settings.get(key) ?? 0) > max;
  if (
    !changed.includes("max.partitions.per.topic") &&
    exceeds("num.partitions", maxPartitionsPerTopic)
  ) {
    return invalid(`num.partitions exceeds max.partitions.per.topic (${maxPartitionsPerTopic})`);
  }
  const hosts = replicasMax(image);
  return !clampReplication && exceeds("default.replication.factor", hosts)
    ? invalid(`default.replication.factor exceeds the number of the cluster's hosts (${hosts})`)
    : undefined;
}

const userTopics = (image: MetadataImage): TopicImage[] =>
  [...image.topicsById.values()].filter(({ isInternal }) => !isInternal);

function defaultsProblem(
  image: MetadataImage,
  changed: readonly string[],
  policy: EffectivePolicy,
): ItemResult | undefined {
  if (!changed.some((key) => Object.hasOwn(topicDefaultKeys, key))) {
    return undefined;
  }
  return configProblem(policy.topicDefaults) ?? topicConflict(image, policy);
}

function topicConflict(image: MetadataImage, policy: EffectivePolicy): ItemResult | undefined {
  // Thousands of topics have only a few distinct configurations.
  const checked = new Set<string>();
  for (const { name } of userTopics(image)) {
    const own = topicConfig(image, name);
    const isNew = checked.size < checked.add(JSON.stringify([...own])).size;
    const problem = isNew ? changeProblem(own, own, policy) : undefined;
    if (problem !== undefined) {
      return invalid(`topic ${name} needs a value of its own first: ${problem.message}`);
    }
  }
  return undefined;
}

/**
 * The replicas that may lead depend on the minimum. When the setting is removed, the topics that
 * followed it get the value of a new topic, instead of falling to 1.
 */
function* minInsyncChanges(
  image: MetadataImage,
  policy: EffectivePolicy,
): Iterable<MetadataRecord> {
  for (const { name, partitions } of userTopics(image)) {
    const own = topicConfig(image, name);
    if (!own.has(MIN_INSYNC_KEY)) {
      const after = withMinInsync(own, partitions, policy);
      yield* configChanges(name, own, after);
      yield* eligibilityChanges(image, name, after, policy);
    }
  }
}
