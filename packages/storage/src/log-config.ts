// A log's configuration: Kafka's dotted topic keys as data (type, default, range, documentation), and the
// one parser that turns them into a `LogConfig`. Does not know where the entries come from.

import { MAX_MESSAGE_BYTES_DEFAULT, MillraceError } from "@millrace/protocol";

/** `compact,delete` is also written the other way round. */
export type CleanupPolicy = "delete" | "compact" | "compact,delete";

/** What a log is configured with; one per topic. Times in milliseconds, sizes in bytes, -1: no limit. */
export interface LogConfig {
  readonly segmentBytes: number;
  readonly segmentMs: number;
  readonly segmentIndexBytes: number;
  readonly indexIntervalBytes: number;
  readonly retentionMs: number;
  readonly retentionBytes: number;
  readonly maxMessageBytes: number;
  readonly cleanupPolicy: CleanupPolicy;
  readonly deleteRetentionMs: number;
  readonly minCompactionLagMs: number;
  readonly maxCompactionLagMs: number;
  readonly minCleanableDirtyRatio: number;
  readonly messageTimestampType: "CreateTime" | "LogAppendTime";
  readonly messageTimestampBeforeMaxMs: number;
  readonly messageTimestampAfterMaxMs: number;
  readonly minInsyncReplicas: number;
  readonly uncleanLeaderElectionEnable: boolean;
  readonly compressionType: "producer";
  readonly fileDeleteDelayMs: number;
  /** `sync`: an append counts as flushed when `fdatasync` covered it. `os`: when it was written. */
  readonly flush: "sync" | "os";
  /** With `flush=os`: sync in the background at most this long after a write. */
  readonly flushMs: number;
  /** With `flush=os`: sync in the background when this many records are unsynced. At least 2 then: 1 is `sync`. */
  readonly flushMessages: number;
  /** What is appended waits for no other log's turn to write and sync. Default false; no key of a topic sets it. */
  readonly isUrgent?: boolean;
}

/** What a value counts. A key without a unit is a plain number or a word. */
export type ConfigUnit = "ms" | "bytes" | "bytes/s";

/** What people are told about a configuration key, of a topic or of a broker. */
export interface ConfigKeyMeaning {
  /** What the key does, in a sentence or two. */
  readonly documentation: string;
  readonly unit?: ConfigUnit | undefined;
  /** A value that makes sense and is not the default, as it is written in a configuration. */
  readonly example: string;
  /** What "no limit" means here, for people: "never", "for ever". A value of -1 or the largest number says it. */
  readonly unlimited?: string | undefined;
}

interface KeyBase extends ConfigKeyMeaning {
  /** As text, the way it is written in a configuration. */
  readonly default: string;
}

export interface IntegerKey extends KeyBase {
  readonly type: "integer";
  readonly min: number;
  readonly max: number;
}

export interface NumberKey extends KeyBase {
  readonly type: "number";
  readonly min: number;
  readonly max: number;
}

export interface BooleanKey extends KeyBase {
  readonly type: "boolean";
}

export interface ChoiceKey extends KeyBase {
  readonly type: "choice";
  readonly choices: readonly string[];
}

export type TopicConfigKey = IntegerKey | NumberKey | BooleanKey | ChoiceKey;

const INT32_MAX = 2 ** 31 - 1;
/** "For ever", where Kafka uses the largest 64-bit number. */
const UNLIMITED = Number.MAX_SAFE_INTEGER;

interface IntegerDefinition {
  readonly default: number;
  readonly min: number;
  readonly max?: number;
  readonly example: number;
  readonly unit?: ConfigUnit;
  readonly unlimited?: string;
}

const integer = (definition: IntegerDefinition, documentation: string): IntegerKey => ({
  type: "integer",
  max: UNLIMITED,
  ...definition,
  default: String(definition.default),
  example: String(definition.example),
  documentation,
});

/** The first choice is the default, the last one the example. */
const choice = (choices: readonly [string, ...string[]], documentation: string): ChoiceKey => ({
  type: "choice",
  default: choices[0],
  example: choices.at(-1) ?? choices[0],
  choices,
  documentation,
});

/** Every topic configuration key Millrace knows, by its dotted name (Kafka's where Kafka has it). */
export const topicConfigKeys = {
  "cleanup.policy": {
    ...choice(
      ["delete", "compact", "compact,delete", "delete,compact"],
      "What happens to old records. delete: segments go by retention.ms and retention.bytes. compact: only the newest record of each key stays. compact,delete: both.",
    ),
    example: "compact",
  },
  "compression.type": choice(["producer"], "Batches are stored as the producer compressed them."),
  "delete.retention.ms": integer(
    { default: 86_400_000, min: 0, unit: "ms", example: 3_600_000 },
    "How long a compacted log keeps a tombstone after the first cleaning that finds it.",
  ),
  "file.delete.delay.ms": integer(
    { default: 60_000, min: 0, max: INT32_MAX, unit: "ms", example: 10_000 },
    "How long a removed segment's file stays on disk, renamed to .deleted, for readers that still use it.",
  ),
  flush: choice(
    ["sync", "os"],
    "sync: an acknowledgement waits for fdatasync. os: it waits for the write only, and the sync follows within about 5 seconds. A power cut may lose what was acknowledged in that time; a broker that is killed loses nothing. For one second instead of five set flush.ms=1000.",
  ),
  "flush.messages": integer(
    { default: UNLIMITED, min: 1, example: 10_000 },
    "With flush=os: sync in the background after this many records, if flush.ms does not come first. 1 is flush=sync, as in Kafka: every acknowledgement waits.",
  ),
  "flush.ms": integer(
    { default: UNLIMITED, min: 0, unit: "ms", example: 1000 },
    "With flush=os: sync in the background this long after a write. More than 5 seconds, or no limit, means about 5 seconds.",
  ),
  "index.interval.bytes": integer(
    { default: 4096, min: 0, max: INT32_MAX, unit: "bytes", example: 16_384 },
    "Bytes of log between two index entries.",
  ),
  "max.compaction.lag.ms": integer(
    { default: UNLIMITED, min: 1, unit: "ms", example: 86_400_000, unlimited: "no limit" },
    "How long a record may stay uncompacted. A segment whose first record is older is cleaned, whatever min.cleanable.dirty.ratio says.",
  ),
  "max.message.bytes": integer(
    {
      default: MAX_MESSAGE_BYTES_DEFAULT,
      min: 0,
      max: INT32_MAX,
      unit: "bytes",
      example: 4_194_304,
    },
    "The largest record batch that the topic takes, measured after compression. Decompressed it may take 64 MiB.",
  ),
  "message.timestamp.after.max.ms": integer(
    { default: 3_600_000, min: 0, unit: "ms", example: 60_000 },
    "With message.timestamp.type=CreateTime: how far a timestamp may lie after the broker's clock.",
  ),
  "message.timestamp.before.max.ms": integer(
    { default: UNLIMITED, min: 0, unit: "ms", example: 86_400_000, unlimited: "no limit" },
    "With message.timestamp.type=CreateTime: how far a timestamp may lie before the broker's clock.",
  ),
  "message.timestamp.type": choice(
    ["CreateTime", "LogAppendTime"],
    "Whose clock a record's timestamp is: the producer's (CreateTime) or the broker's (LogAppendTime).",
  ),
  "min.cleanable.dirty.ratio": {
    type: "number",
    default: "0.5",
    min: 0,
    max: 1,
    example: "0.2",
    documentation: "The share of uncompacted bytes from which a compacted log is cleaned.",
  },
  "min.compaction.lag.ms": integer(
    { default: 0, min: 0, unit: "ms", example: 3_600_000 },
    "How long a record stays uncompacted at least.",
  ),
  "min.insync.replicas": integer(
    { default: 1, min: 1, max: INT32_MAX, example: 2 },
    "How many replicas must have a batch before acks=all is answered.",
  ),
  "retention.bytes": integer(
    { default: -1, min: -1, unit: "bytes", example: 10_737_418_240, unlimited: "no limit" },
    "The size up to which a partition keeps old segments. -1: no limit.",
  ),
  "retention.ms": integer(
    { default: 604_800_000, min: -1, unit: "ms", example: 86_400_000, unlimited: "for ever" },
    "How long a partition keeps segments. -1: for ever.",
  ),
  "segment.bytes": integer(
    { default: 1_073_741_824, min: 14, max: INT32_MAX, unit: "bytes", example: 268_435_456 },
    "The size at which a log starts a new segment file. Retention deletes whole segments.",
  ),
  "segment.index.bytes": integer(
    { default: 10_485_760, min: 12, max: INT32_MAX, unit: "bytes", example: 1_048_576 },
    "The size of an index at which a log starts a new segment file.",
  ),
  "segment.ms": integer(
    { default: 604_800_000, min: 1, unit: "ms", example: 3_600_000 },
    "The age at which a log starts a new segment file, even if the present one is not full.",
  ),
  "unclean.leader.election.enable": {
    type: "boolean",
    default: "false",
    example: "true",
    documentation:
      "Whether a replica that is not in sync may become the leader, which loses acknowledged records.",
  },
} as const satisfies Readonly<Record<string, TopicConfigKey>>;

export type TopicConfigKeyName = keyof typeof topicConfigKeys;

export function isTopicConfigKey(name: string): name is TopicConfigKeyName {
  return Object.hasOwn(topicConfigKeys, name);
}

/**
 * Why `value` is not acceptable for `name`, or undefined. Checks one entry by itself; relations between
 * entries are `parseLogConfig`'s.
 */
export function topicConfigProblem(name: string, value: string): string | undefined {
  if (!isTopicConfigKey(name)) {
    return `unknown topic configuration key "${name}"`;
  }
  const key: TopicConfigKey = topicConfigKeys[name];
  switch (key.type) {
    case "boolean":
      return value === "true" || value === "false"
        ? undefined
        : `${name} must be true or false, not "${value}"`;
    case "choice":
      return choiceProblem({ name, value, key });
    case "integer":
    case "number":
      return numberProblem({ name, value, key });
  }
}

function choiceProblem(entry: { name: string; value: string; key: ChoiceKey }): string | undefined {
  const { name, value, key } = entry;
  return key.choices.includes(value)
    ? undefined
    : `${name} must be one of ${key.choices.join(", ")}, not "${value}"`;
}

function numberProblem(entry: {
  name: string;
  value: string;
  key: IntegerKey | NumberKey;
}): string | undefined {
  const { name, value, key } = entry;
  const shape = key.type === "integer" ? /^-?\d{1,19}$/ : /^\d{1,9}(\.\d{1,9})?$/;
  if (!shape.test(value)) {
    return `${name} must be ${key.type === "integer" ? "a whole number" : "a number"}, not "${value}"`;
  }
  // Kafka's "for ever" (2^63-1) is larger than a safe integer and means the same here.
  const number = Math.min(Number(value), UNLIMITED);
  return number < key.min || number > key.max
    ? `${name} must be ${key.min} to ${key.max}, not ${value}`
    : undefined;
}

/** Whether old records of a key go: producers must give every record one. */
export function isCompacted(config: Pick<LogConfig, "cleanupPolicy">): boolean {
  return config.cleanupPolicy !== "delete";
}

function cleanupPolicy(value: string): CleanupPolicy {
  if (value.includes(",")) {
    return "compact,delete";
  }
  return value === "compact" ? "compact" : "delete";
}

/**
 * A full configuration: the given entries over the defaults.
 * @throws MillraceError `INVALID_CONFIG`: unknown key, wrong type, out of range, or not supported.
 */
export function parseLogConfig(entries: Readonly<Record<string, string>> = {}): LogConfig {
  for (const [name, value] of Object.entries(entries)) {
    const problem = topicConfigProblem(name, value);
    if (problem !== undefined) {
      throw new MillraceError("INVALID_CONFIG", problem, { details: { key: name } });
    }
  }
  const text = (name: TopicConfigKeyName): string => entries[name] ?? topicConfigKeys[name].default;
  const number = (name: TopicConfigKeyName): number => Math.min(Number(text(name)), UNLIMITED);
  if (number("min.compaction.lag.ms") > number("max.compaction.lag.ms")) {
    const problem = "min.compaction.lag.ms must not be larger than max.compaction.lag.ms";
    throw new MillraceError("INVALID_CONFIG", problem, {
      details: { key: "min.compaction.lag.ms" },
    });
  }
  return Object.freeze({
    segmentBytes: number("segment.bytes"),
    segmentMs: number("segment.ms"),
    segmentIndexBytes: number("segment.index.bytes"),
    indexIntervalBytes: number("index.interval.bytes"),
    retentionMs: number("retention.ms"),
    retentionBytes: number("retention.bytes"),
    maxMessageBytes: number("max.message.bytes"),
    cleanupPolicy: cleanupPolicy(text("cleanup.policy")),
    deleteRetentionMs: number("delete.retention.ms"),
    minCompactionLagMs: number("min.compaction.lag.ms"),
    maxCompactionLagMs: number("max.compaction.lag.ms"),
    minCleanableDirtyRatio: number("min.cleanable.dirty.ratio"),
    messageTimestampType:
      text("message.timestamp.type") === "LogAppendTime" ? "LogAppendTime" : "CreateTime",
    messageTimestampBeforeMaxMs: number("message.timestamp.before.max.ms"),
    messageTimestampAfterMaxMs: number("message.timestamp.after.max.ms"),
    minInsyncReplicas: number("min.insync.replicas"),
    uncleanLeaderElectionEnable: text("unclean.leader.election.enable") === "true",
    compressionType: "producer",
    fileDeleteDelayMs: number("file.delete.delay.ms"),
    // Who asks Kafka for a sync after each record expects it before the acknowledgement.
    flush: text("flush") === "os" && number("flush.messages") > 1 ? "os" : "sync",
    flushMs: number("flush.ms"),
    flushMessages: number("flush.messages"),
  });
}
