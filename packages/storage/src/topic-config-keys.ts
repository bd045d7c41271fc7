// Kafka's dotted topic keys as data: type, default, range and documentation. The table has every
// topic key of Apache Kafka 4, so that topic definitions written for Kafka work unchanged.

import { MAX_MESSAGE_BYTES_DEFAULT } from "@millrace/protocol";

/** The unit of a value. A key without a unit is a plain number or a word. */
export type ConfigUnit = "ms" | "bytes" | "bytes/s";

/** The documentation of a configuration key, of a topic or of a broker. */
export interface ConfigKeyMeaning {
  /** The key's effect, in a sentence or two. */
  readonly documentation: string;
  readonly unit?: ConfigUnit | undefined;
  /** A value that makes sense and is not the default, as it is written in a configuration. */
  readonly example: string;
  /**
   * The wording for "no limit": "never", "for ever". A value of -1 or the largest number means
   * that.
   */
  readonly unlimited?: string | undefined;
}

interface KeyBase extends ConfigKeyMeaning {
  /** As text, the way it is written in a configuration. */
  readonly default: string;
  /** The key exists for Kafka's tools: its value is stored and shown, and changes nothing. */
  readonly hasNoEffect?: true;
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

/** A comma-separated list. */
export interface ListKey extends KeyBase {
  readonly type: "list";
  /** Each item matches it. */
  readonly pattern: RegExp;
  /** The valid values in words. */
  readonly expected: string;
}

export type TopicConfigKey = IntegerKey | NumberKey | BooleanKey | ChoiceKey | ListKey;

const INT32_MAX = 2 ** 31 - 1;
/** "For ever", where Kafka uses the largest 64-bit number. */
export const UNLIMITED = Number.MAX_SAFE_INTEGER;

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

const flag = (documentation: string): BooleanKey => ({
  type: "boolean",
  default: "false",
  example: "true",
  documentation,
});

/** Marks a key as stored only. Its documentation gives the reason. */
const withoutEffect = <Key extends TopicConfigKey>(key: Key): Key => ({
  ...key,
  hasNoEffect: true,
  documentation: `No effect: ${key.documentation}`,
});

const compressionLevel = (range: { default: number; min: number; max: number }): IntegerKey =>
  withoutEffect(
    integer(
      { ...range, example: range.max, unlimited: "the codec's default" },
      "the producer chooses the level.",
    ),
  );

const throttledReplicas = withoutEffect<ListKey>({
  type: "list",
  default: "",
  example: "0:1,1:2",
  pattern: /^(\d+:\d+|\*)?$/,
  expected: "a list of PARTITION:BROKER, or *",
  documentation: "the bandwidth limit applies to every moving replica, and to no other.",
});

const ALWAYS_UPLOADED = "backups upload every topic.";

/**
 * Every topic configuration key Millrace knows, by its dotted name (Kafka's where Kafka has it).
 */
export const topicConfigKeys = {
  "cleanup.policy": {
    ...choice(
      ["delete", "compact", "compact,delete", "delete,compact"],
      "What happens to old records. delete: segments go by retention.ms and retention.bytes. compact: only the newest record of each key stays. compact,delete: both. Empty: nothing is removed.",
    ),
    example: "compact",
  },
  "compression.gzip.level": compressionLevel({ default: -1, min: -1, max: 9 }),
  "compression.lz4.level": compressionLevel({ default: 9, min: 1, max: 17 }),
  "compression.type": withoutEffect(
    choice(
      ["producer", "uncompressed", "gzip", "snappy", "zstd", "lz4"],
      "batches are stored as the producer compressed them.",
    ),
  ),
  "compression.zstd.level": compressionLevel({ default: 3, min: -131_072, max: 22 }),
  "confluent.key.schema.validation": flag(
    "The broker refuses a key that lacks the id of a schema in the subject TOPIC-key. A null key passes.",
  ),
  "confluent.value.schema.validation": flag(
    "The broker refuses a value that lacks the id of a schema in the subject TOPIC-value. A tombstone passes.",
  ),
  "deduplication.window.ms": integer(
    { default: 3_600_000, min: 0, unit: "ms", example: 86_400_000 },
    "How long after a record the topic drops others with the same record id. 0: it drops none. A topic's first record id sets the key. Once it is set, compaction spares records within the window.",
  ),
  "delete.retention.ms": integer(
    { default: 86_400_000, min: 0, unit: "ms", example: 3_600_000 },
    "How long a compacted log keeps a tombstone after all replicas have removed the records that it deletes.",
  ),
  "errors.deadletterqueue.group.enable": withoutEffect(
    flag("the workers of a queue write its dead letters."),
  ),
  "file.delete.delay.ms": integer(
    { default: 60_000, min: 0, unit: "ms", example: 10_000 },
    "How long a removed segment's file stays on disk, renamed to .deleted, for readers that still use it.",
  ),
  flush: choice(
    ["sync", "os"],
    "sync: an acknowledgement waits for fdatasync. os: it waits for the write only, and the sync follows within about 5 seconds. A power cut may lose what was acknowledged in that time; a kill alone loses nothing. For one second instead of five set flush.ms=1000.",
  ),
  "flush.messages": integer(
    { default: UNLIMITED, min: 1, example: 10_000 },
    "With flush=os: sync in the background after this many records, if flush.ms does not come first. 1 is flush=sync, as in Kafka: every acknowledgement waits.",
  ),
  "flush.ms": integer(
    { default: UNLIMITED, min: 0, unit: "ms", example: 1000 },
    "With flush=os: sync in the background this long after a write. More than 5 seconds, or no limit, means about 5 seconds.",
  ),
  "follower.replication.throttled.replicas": throttledReplicas,
  "index.interval.bytes": integer(
    { default: 4096, min: 0, max: INT32_MAX, unit: "bytes", example: 16_384 },
    "Bytes of log between two index entries.",
  ),
  "key.index": flag(
    "Keeps an index of the keys, so that each key can be read and appended to as a log of its own. The topic then takes no more partitions, and no record in another partition than its key's.",
  ),
  "leader.replication.throttled.replicas": throttledReplicas,
  "local.retention.bytes": integer(
    { default: -2, min: -2, unit: "bytes", example: 1_073_741_824 },
    "With remote.storage.enable: the size up to which a partition keeps uploaded segments on disk. -2: retention.bytes. -1: no limit.",
  ),
  "local.retention.ms": integer(
    { default: -2, min: -2, unit: "ms", example: 3_600_000 },
    "With remote.storage.enable: how long a partition keeps uploaded segments on disk. -2: retention.ms, or its default where `key.index` has lifted that. -1: no limit.",
  ),
  "max.compaction.lag.ms": integer(
    { default: UNLIMITED, min: 1, unit: "ms", example: 86_400_000, unlimited: "no limit" },
    "How long a record may stay uncompacted. A segment whose first record is older is cleaned, whatever min.cleanable.dirty.ratio says.",
  ),
  "max.decompressed.message.bytes": integer(
    { default: 2_147_483_639, min: 1, max: INT32_MAX, unit: "bytes", example: 8_388_608 },
    "The largest decompressed size of a compressed batch that the topic takes. More than 64 MiB means 64 MiB.",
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
    "How many replicas must have a batch before acks=all is acknowledged.",
  ),
  preallocate: withoutEffect(flag("segment files grow as they are written.")),
  "remote.copy.lag.bytes": withoutEffect(
    integer({ default: -1, min: -1, example: 1_073_741_824 }, ALWAYS_UPLOADED),
  ),
  "remote.copy.lag.ms": withoutEffect(
    integer({ default: 0, min: -1, example: 3_600_000 }, ALWAYS_UPLOADED),
  ),
  "remote.log.copy.disable": withoutEffect(flag(ALWAYS_UPLOADED)),
  "remote.log.delete.on.disable": flag(
    "Allows remote.storage.enable=false on a tiered topic, which deletes the records that are only in the object store.",
  ),
  "remote.storage.enable": flag(
    "Tiered storage: old records leave the disk by local.retention.*, and are read from remote.storage.url.",
  ),
  "retention.bytes": integer(
    { default: -1, min: -UNLIMITED, unit: "bytes", example: 10_737_418_240, unlimited: "no limit" },
    "The size up to which a partition keeps old segments. -1: no limit.",
  ),
  "retention.ms": integer(
    { default: 604_800_000, min: -1, unit: "ms", example: 86_400_000, unlimited: "for ever" },
    "How long a partition keeps segments, from the arrival of their records. -1: for ever. A topic with `key.index` inherits no limit, unless it has `cleanup.policy=compact,delete`.",
  ),
  "segment.bytes": integer(
    { default: 1_073_741_824, min: 14, max: INT32_MAX, unit: "bytes", example: 268_435_456 },
    "The size at which a log starts a new segment file. Retention deletes whole segments, so without this setting a segment also ends at an eighth of `retention.bytes`. A batch must fit into one, whatever `max.message.bytes` allows.",
  ),
  "segment.index.bytes": integer(
    { default: 10_485_760, min: 4, max: INT32_MAX, unit: "bytes", example: 1_048_576 },
    "The size of an index at which a log starts a new segment file.",
  ),
  "segment.jitter.ms": withoutEffect(
    integer(
      { default: 0, min: 0, unit: "ms", example: 60_000 },
      "segments roll exactly by segment.ms.",
    ),
  ),
  "segment.ms": integer(
    { default: 604_800_000, min: 1, unit: "ms", example: 3_600_000 },
    "The age at which a log starts a new segment file, even if the present one is not full. Without this setting, a segment also ends at an eighth of `retention.ms`.",
  ),
  "unclean.leader.election.enable": flag(
    "Whether a replica that is not in sync becomes the leader when no other can. The acknowledged records that it lacks are lost.",
  ),
} as const satisfies Readonly<Record<string, TopicConfigKey>>;

export type TopicConfigKeyName = keyof typeof topicConfigKeys;

export function isTopicConfigKey(name: string): name is TopicConfigKeyName {
  return Object.hasOwn(topicConfigKeys, name);
}
