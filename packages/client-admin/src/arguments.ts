// Validation of the arguments of `Admin`'s methods: one table for each set of options, one rule for
// each other argument.

import {
  abortSignal,
  duration,
  integerFrom,
  listOf,
  mismatch,
  numberFrom,
  type OptionHints,
  type OptionTable,
  objectOf,
  oneOf,
  optional,
  plainSetting,
  type Rule,
  refusal,
  rule,
  searchedMoment,
  textOf,
  trueOrFalse,
} from "@millrace/client-core";
import { aclOperations, reasonOf, type TokenRight } from "@millrace/protocol";
import type { CallOptions } from "./calls/call.js";
import type { NodeStatsOptions } from "./cluster/stats.js";
import type { GroupTarget } from "./groups/group-progress.js";
import type { GroupMemberName, GroupOffsetChange } from "./groups/groups.js";
import type { ConfigChange, ConfigResource, ResourceChange } from "./topics/configs.js";
import type { OffsetSpec, RecordDeletion } from "./topics/partition-offsets.js";
import type { ElectLeadersOptions, PartitionReassignment } from "./topics/replicas.js";
import type { ConfigValue, CreateTopicsOptions, NewTopic, TopicSettings } from "./topics/topics.js";

const INT32_MAX = 0x7fffffff;
const partition = integerFrom(0, INT32_MAX);
const configKeys = listOf(textOf("a configuration key"));

export const timeout = duration(numberFrom(0, INT32_MAX));
export const groupId = textOf("a group's name");
export const topicName = textOf("a topic's name");
export const topicNames = listOf(topicName);

export const callOptions = {
  timeoutMs: optional(timeout),
  signal: optional(abortSignal),
} satisfies OptionTable<CallOptions>;

export const deleteGroupOptions = { ...callOptions, keepTopic: optional(trueOrFalse) };

/** An operation and what it is done with: of ACLs, and of tokens. */
export const right = {
  operation: oneOf(...aclOperations),
  resourceType: oneOf("topic", "group", "cluster", "transactionalId", "subject", "everything"),
  patternType: oneOf("literal", "prefixed"),
  name: textOf("the name of a resource"),
};
export const tokenRight = {
  ...right,
  operation: oneOf(...aclOperations, "writeKeys", "readKeys"),
  keyPrefix: optional(
    rule<string | null>(
      "the key prefix",
      (value) => value === null || (typeof value === "string" && value !== ""),
    ),
  ),
} satisfies OptionTable<TokenRight>;

export const validateOptions = { ...callOptions, validateOnly: optional(trueOrFalse) };
export const createPartitionsOptions = {
  ...validateOptions,
  allowReordering: optional(trueOrFalse),
};
export const listTopicsOptions = { ...callOptions, includeInternal: optional(trueOrFalse) };
export const describeConfigOptions = { ...callOptions, keys: optional(configKeys) };
export const listOffsetsOptions = {
  ...callOptions,
  partitions: optional(listOf(partition)),
  isolation: optional(oneOf("committed", "uncommitted")),
};

export const nodeId = integerFrom(0, INT32_MAX);
export const nodeIds = listOf(nodeId);
export const replicationFactor = integerFrom(1, 0x7fff);
export const electionType = oneOf("preferred", "unclean");
export const electLeadersOptions = {
  ...callOptions,
  topics: optional(topicNames),
  partitions: optional(listOf(partition)),
} satisfies OptionTable<ElectLeadersOptions>;

const replicas: Rule<readonly number[] | null> = (value, name) =>
  value === null ? null : listOf(nodeId)(value, name);
export const reassignments = listOf(objectOf<PartitionReassignment>({ partition, replicas }));
export const rebalanceOptions = {
  ...callOptions,
  dryRun: optional(trueOrFalse),
  cancel: optional(trueOrFalse),
};
export const unpinOptions = { ...callOptions, partitions: optional(listOf(partition)) };
export const drainOptions = { ...callOptions, isDraining: optional(trueOrFalse) };

const intervalSeconds: Rule<1 | 10 | 60> = (value, option) => {
  if (value === 1 || value === 10 || value === 60) {
    return value;
  }
  throw refusal(mismatch(option, "1, 10 or 60", value));
};

export const nodeStatsOptions = {
  ...callOptions,
  nodeId: optional(nodeId),
  points: optional(integerFrom(0, INT32_MAX)),
  intervalSeconds: optional(intervalSeconds),
  include: optional(listOf(oneOf("clients", "groups", "topics"))),
} satisfies OptionTable<NodeStatsOptions>;

export const createTopicsOptions = {
  ...validateOptions,
  ifNotExists: optional(trueOrFalse),
} satisfies OptionTable<CreateTopicsOptions>;

const configValue = rule<ConfigValue>("a string, a number or a boolean", (value) =>
  ["string", "number", "boolean"].includes(typeof value),
);

const configValues: Rule<Readonly<Record<string, ConfigValue>>> = (value, name) => {
  if (typeof value !== "object" || value === null || Array.isArray(value)) {
    throw refusal(mismatch(name, 'an object such as { "retention.ms": 1000 }', value));
  }
  const entries = Object.entries(value);
  return Object.fromEntries(
    entries.map(([key, one]) => [key, withoutUnit(key, configValue(one, `${name}.${key}`), name)]),
  );
};

/** Brokers take plain numbers, so `"7d"` and `"1GiB"` are converted here. */
function withoutUnit(key: string, value: ConfigValue, name: string): ConfigValue {
  try {
    return typeof value === "string" ? plainSetting(key, value) : value;
  } catch (error) {
    throw refusal(`${name}.${reasonOf(error)}`);
  }
}

const topicSettings = {
  // The broker validates the value: -1 is its default.
  partitions: optional(integerFrom(-1, INT32_MAX)),
  replicationFactor: optional(integerFrom(-1, 0x7fff)),
  config: optional(configValues),
} satisfies OptionTable<TopicSettings>;

export const createTopicOptions = { ...createTopicsOptions, ...topicSettings };

/** Names of kafkajs. */
export const topicHints: OptionHints = {
  retentionMs: 'write config: { "retention.ms": ... }',
  topic: "write name",
  topics: "write createTopics([{ name, partitions }])",
  numPartitions: "write partitions",
  configEntries: 'write config: { "retention.ms": 1000 }',
};

export const newTopics = listOf(
  objectOf<NewTopic>({ name: topicName, ...topicSettings }, topicHints),
);

export const totalCount = integerFrom(1, INT32_MAX);

export const configResource: Rule<ConfigResource> = (value, name) => {
  const { topic, broker } = Object(value);
  if (value === "cluster") {
    return value;
  }
  if (typeof topic === "string") {
    return { topic };
  }
  if (typeof broker === "number") {
    return { broker };
  }
  throw refusal(mismatch(name, '{ topic: "name" }, { broker: id } or "cluster"', value));
};
export const configResources = listOf(configResource);

export const configChange = objectOf<ConfigChange>({
  set: optional(configValues),
  delete: optional(configKeys),
  append: optional(configValues),
  subtract: optional(configValues),
});
export const resourceChanges = listOf(
  objectOf<ResourceChange>({ resource: configResource, change: configChange }),
);

const offset = integerFrom(0, Number.MAX_SAFE_INTEGER);
const namedOffset = oneOf("earliest", "latest", "maxTimestamp");
const timestamp = objectOf<{ readonly timestamp: number }>({ timestamp: searchedMoment });
export const offsetSpec: Rule<OffsetSpec> = (value, name, warn) =>
  typeof value === "object" ? timestamp(value, name, warn) : namedOffset(value, name);

const elsewhere = objectOf<{ offset?: number | undefined; by?: number | undefined }>({
  offset: optional(offset),
  by: optional(integerFrom(Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER)),
});
export const groupTarget: Rule<GroupTarget> = (value, name, warn) => {
  if (typeof value !== "object" || value === null || "timestamp" in value) {
    return offsetSpec(value, name, warn);
  }
  const target = elsewhere(value, name);
  if ((target.offset === undefined) === (target.by === undefined)) {
    throw refusal(mismatch(name, "one of { offset }, { by } and { timestamp }", value));
  }
  return target.by === undefined ? { offset: target.offset ?? 0 } : { by: target.by };
};
export const groupLagOptions = { ...callOptions, allowOffline: optional(trueOrFalse) };
export const groupMoveOptions = { ...listOffsetsOptions, topic: optional(topicName) };

export const groupOffsets = listOf(
  objectOf<GroupOffsetChange>({
    topic: topicName,
    partition,
    offset,
    metadata: optional(
      rule("a string or null", (value) => value === null || typeof value === "string"),
    ),
  }),
);

const memberName = objectOf<{ memberId?: string | undefined; instanceId?: string | undefined }>({
  memberId: optional(textOf("a member's id")),
  instanceId: optional(textOf("a member's instance id")),
});
export const groupMembers = listOf<GroupMemberName>((value, name) => {
  const { instanceId, memberId } = memberName(value, name);
  if ((memberId === undefined) === (instanceId === undefined)) {
    throw refusal(mismatch(name, "either memberId or instanceId", value));
  }
  return memberId === undefined ? { instanceId: instanceId ?? "" } : { memberId };
});

const beforeOffset: Rule<RecordDeletion["beforeOffset"]> = (value, name) =>
  value === "highWatermark" ? value : offset(value, name);
export const recordById = objectOf<{ readonly topic: string; readonly recordId: string }>({
  topic: topicName,
  recordId: textOf("a record id"),
});

export const recordDeletions = listOf(objectOf<RecordDeletion>({ partition, beforeOffset }));
