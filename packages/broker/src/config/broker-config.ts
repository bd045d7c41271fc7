// A broker's own configuration: dotted keys, Kafka's where Kafka has the setting, with type, range,
// default and documentation in one table, and the parser that turns entries into a `BrokerConfig`.
// Where entries come from (file, environment, flags) is the server's business. Defaults of topics
// (`log.*`, `message.max.bytes`) are kept as topic entries, so that storage's own parser judges
// them.

import { type GroupsConfig, groupsConfigDefaults } from "@millrace/groups";
import {
  MAX_MESSAGE_BYTES_DEFAULT,
  MillraceError,
  PRE_HELLO_FRAME_BYTES_MAX,
} from "@millrace/protocol";
import {
  type ConfigKeyMeaning,
  type ConfigUnit,
  DEDUPE_BUFFER_BYTES_DEFAULT,
  parseLogConfig,
} from "@millrace/storage";
import { canonicalTopicConfigValue } from "@millrace/storage/internal";
import { type TransactionsConfig, transactionsConfigDefaults } from "@millrace/transactions";
import {
  applyDeprecatedFields,
  type DeprecatedBrokerFields,
  deprecatedFieldsOf,
} from "./deprecated.js";
import { REMOTE_STORAGE_URL, remoteStorageUrlProblem } from "./remote-storage-url.js";
import { brokerKeyHint, topicDefaultKeys } from "./topic-default-keys.js";

export interface BrokerConfigKey extends ConfigKeyMeaning {
  readonly default: number;
  readonly min: number;
  readonly max: number;
  /** The words that it takes instead of numbers; the first has the value 0. */
  readonly words?: readonly string[] | undefined;
}

const INT32_MAX = 2 ** 31 - 1;
const KIB = 1024;
const MIB = 1024 * KIB;

interface NumberDefinition {
  readonly default: number;
  readonly min: number;
  readonly max?: number;
  readonly example: number;
  readonly unit?: ConfigUnit;
}

const number = (definition: NumberDefinition, documentation: string): BrokerConfigKey => ({
  max: INT32_MAX,
  ...definition,
  example: String(definition.example),
  documentation,
});

const yesOrNo = (documentation: string, isDefault = false): BrokerConfigKey => ({
  default: Number(isDefault),
  min: 0,
  max: 1,
  words: ["false", "true"],
  example: String(!isDefault),
  documentation,
});

/** A value as it is written: a number, or a word. */
export const configText = ({ words }: BrokerConfigKey, value: number): string =>
  words?.[value] ?? String(value);

/** Every key of a broker. */
export const brokerConfigKeys = {
  "num.partitions": number(
    { default: 1, min: 1, max: 10_000, example: 3 },
    "Partitions of a topic that is created without saying how many.",
  ),
  "default.replication.factor": {
    ...number(
      { default: -1, min: -1, max: 1000, example: 2 },
      "Replicas of a topic that is created without saying how many. With three, min.insync.replicas is 2 unless the topic or the broker says otherwise.",
    ),
    unlimited: "3 once the cluster has three brokers, or when --join names three; 1 before",
  },
  "replica.lag.time.max.ms": number(
    { default: 5_000, min: 100, unit: "ms", example: 10_000 },
    "A replica that has not flushed within this time what its leader had written leaves the in-sync replicas.",
  ),
  "broker.session.timeout.ms": number(
    { default: 2000, min: 100, unit: "ms", example: 5000 },
    "A broker without a heartbeat for this long loses its leaderships. The controller notices an ended process immediately.",
  ),
  "auto.leader.rebalance.enable": yesOrNo(
    "When a broker is back in sync, it gets back the partitions that it leads by preference.",
    true,
  ),
  "auto.create.topics.enable": yesOrNo(
    "Whether a client that speaks Kafka's protocol creates a topic by asking for it. Millrace's own clients never do.",
  ),
  "max.partitions.per.topic": number(
    { default: 10_000, min: 1, max: 1_000_000, example: 100 },
    "The most partitions that one topic may have.",
  ),
  "metrics.topics.max": number(
    { default: 500, min: 0, example: 2000 },
    "With more topics than this, `GET /metrics` leaves out the series of single topics: five for each.",
  ),
  "max.partitions": number(
    { default: 100_000, min: 1, max: 1_000_000, example: 10_000 },
    "The most partitions that all topics together may have.",
  ),
  "queued.max.request.bytes": number(
    { default: 64 * MIB, min: 128 * KIB, unit: "bytes", example: 256 * MIB },
    "The most bytes of unanswered requests, over all connections. Near this bound the broker pauses sockets that send; beyond it, it refuses requests with BROKER_OVERLOADED.",
  ),
  "queued.max.response.bytes": number(
    { default: 256 * MIB, min: MIB, unit: "bytes", example: 512 * MIB },
    "The maximum bytes of unread responses, over all connections. At this limit each fetch returns one batch, and other responses over 1 MiB are refused.",
  ),
  "connections.max": number(
    { default: 10_000, min: 1, max: 1_000_000, example: 500 },
    "The maximum number of client connections. Further ones get HTTP 503. Connections between brokers do not count.",
  ),
  "connections.max.idle.ms": number(
    { default: 600_000, min: 1000, unit: "ms", example: 3_600_000 },
    "The broker closes a connection that sent no request for this long.",
  ),
  "connection.max.in.flight.requests": number(
    { default: 256, min: 1, max: 65_536, example: 64 },
    "Unanswered requests of one connection from which the broker stops reading from it.",
  ),
  "connection.max.in.flight.bytes": number(
    { default: 16 * MIB, min: 64 * KIB, unit: "bytes", example: 32 * MIB },
    "Bytes of one connection's unanswered requests from which the broker stops reading from it.",
  ),
  "connection.hello.timeout.ms": number(
    { default: 10_000, min: 100, unit: "ms", example: 5000 },
    "Time that a new connection has for its first request, hello.",
  ),
  "connection.max.output.bytes": number(
    { default: 4 * MIB, min: 64 * KIB, unit: "bytes", example: 8 * MIB },
    "The bytes of unread responses at which one client's next requests wait.",
  ),
  "connection.output.timeout.ms": number(
    { default: 30_000, min: 100, unit: "ms", example: 60_000 },
    "The broker disconnects a client that reads none of its pending responses for this long.",
  ),
  "connection.partial.message.timeout.ms": number(
    { default: 10_000, min: 100, unit: "ms", example: 30_000 },
    "The broker cuts a connection whose unfinished message grows by less than a byte per second over this time.",
  ),
  "fetch.max.bytes": number(
    { default: 55 * MIB, min: KIB, unit: "bytes", example: 16 * MIB },
    "The maximum bytes of one fetch response, whatever the client requests. The first batch is always returned.",
  ),
  "fetch.max.wait.ms": number(
    { default: 1000, min: 0, unit: "ms", example: 5000 },
    "The maximum wait of a Kafka client's fetch, whatever the client requests. Such a client must read that response before it can stop.",
  ),
  "max.incremental.fetch.session.cache.slots": number(
    { default: 1000, min: 0, max: 1_000_000, example: 10_000 },
    "How many incremental fetch sessions the broker keeps. Without a free slot a fetch gets a full response.",
  ),
  "min.incremental.fetch.session.eviction.ms": number(
    { default: 120_000, min: 0, unit: "ms", example: 60_000 },
    "A fetch session that was unused for this long gives its slot to a new one when none is free.",
  ),
  "log.retention.check.interval.ms": number(
    { default: 300_000, min: 1, unit: "ms", example: 60_000 },
    "How often the broker checks for segments that are past retention.",
  ),
  "log.reserve.bytes": number(
    { default: 4 * MIB, min: 0, unit: "bytes", example: 64 * MIB },
    "Disk space held back, so that a full disk still has room to delete (at most an eighth of what is free). While there is no room for it, records are refused with STORAGE_FULL. 0: none.",
  ),
  "log.journal.bytes": number(
    { default: 128 * MIB, min: 0, unit: "bytes", example: 512 * MIB },
    "Disk space of the commit journal. While many partitions are written to, one sync of it stands for one of each partition. 0: none, each partition syncs for itself.",
  ),
  "log.blocking.bytes": number(
    { default: 128 * KIB, min: 0, unit: "bytes", example: 0 },
    "While the disk is quick, the broker writes and syncs up to this much without handing it to another thread: a record that is sent alone is acknowledged sooner. After a call that took long it uses threads for a hundred times as long. 0: always threads.",
  ),
  "log.scrub.bytes.per.second": number(
    { default: MIB, min: 0, unit: "bytes/s", example: 10 * MIB },
    "The rate at which the broker verifies sealed segments in the background, so that it finds damage before a consumer needs the records. 0: not at all.",
  ),
  "metadata.log.max.record.bytes.between.snapshots": number(
    { default: 20 * MIB, min: 1, unit: "bytes", example: 5 * MIB },
    "After this many bytes of metadata records the broker writes a snapshot and deletes the log before it.",
  ),
  "deduplication.ids.max": number(
    { default: 10_000_000, min: 0, example: 50_000_000 },
    "The most record ids that the broker remembers for all partitions that it leads. An id takes about 32 bytes. Beyond the limit, new ids are refused.",
  ),
  "log.cleaner.backoff.ms": number(
    { default: 15_000, min: 1, unit: "ms", example: 60_000 },
    "How often the broker looks for a compacted log that is due to be cleaned.",
  ),
  "log.cleaner.dedupe.buffer.size": number(
    { default: DEDUPE_BUFFER_BYTES_DEFAULT, min: KIB, unit: "bytes", example: 512 * MIB },
    "Memory for the keys of one cleaning pass: 20 bytes for each and some room. A log with more keys takes several passes. The memory is held only during a pass.",
  ),
  "log.cleaner.io.max.bytes.per.second": {
    ...number(
      { default: Number.MAX_SAFE_INTEGER, min: KIB, unit: "bytes/s", example: 50 * MIB },
      "The most bytes per second that cleaning reads and writes together.",
    ),
    max: Number.MAX_SAFE_INTEGER,
    unlimited: "no limit",
  },
  "group.consumer.session.timeout.ms": number(
    { default: groupsConfigDefaults.sessionTimeoutMs, min: 1000, unit: "ms", example: 45_000 },
    "A member of a consumer group that is silent for this long loses its partitions, unless it asks for another time.",
  ),
  "group.consumer.min.session.timeout.ms": number(
    { default: groupsConfigDefaults.sessionTimeoutMinMs, min: 100, unit: "ms", example: 5000 },
    "The shortest session timeout that a member may ask for.",
  ),
  "group.consumer.max.session.timeout.ms": number(
    { default: groupsConfigDefaults.sessionTimeoutMaxMs, min: 1000, unit: "ms", example: 60_000 },
    "The longest session timeout that a member may ask for.",
  ),
  "group.consumer.heartbeat.interval.ms": number(
    { default: 5000, min: 100, unit: "ms", example: 1000 },
    "The heartbeat interval for members of Kafka's consumer protocol (KIP-848). The SDK's members are notified of changes immediately.",
  ),
  "group.initial.rebalance.delay.ms": number(
    { default: groupsConfigDefaults.initialRebalanceDelayMs, min: 0, unit: "ms", example: 500 },
    "How long an empty group of Kafka's classic protocol waits for more members before it assigns its partitions.",
  ),
  "group.disconnect.grace.ms": number(
    { default: groupsConfigDefaults.disconnectGraceMs, min: 0, unit: "ms", example: 5000 },
    "A member whose connection broke keeps its partitions for this long, so that a short break moves nothing.",
  ),
  "group.consumer.max.size": number(
    { default: groupsConfigDefaults.groupSizeMax, min: 1, example: 200 },
    "The most members of one consumer group.",
  ),
  "group.share.record.lock.duration.ms": number(
    { default: 30_000, min: 1000, max: 3_600_000, unit: "ms", example: 60_000 },
    "How long a queue's worker holds a record without renewing its lock. The SDK renews locks by itself.",
  ),
  "group.share.delivery.count.limit": number(
    { default: 5, min: 2, max: 1000, example: 10 },
    "After this many deliveries a queue drops a record that a Kafka client releases. The SDK's workers write a dead letter instead.",
  ),
  "group.share.partition.max.record.locks": number(
    { default: 2000, min: 100, max: 3500, example: 3000 },
    "The most records of one partition that the workers of a queue hold at once.",
  ),
  "offset.metadata.max.bytes": number(
    { default: groupsConfigDefaults.offsetMetadataMaxBytes, min: 0, unit: "bytes", example: 256 },
    "The longest text that a consumer may store with a committed offset.",
  ),
  "offsets.retention.minutes": number(
    { default: groupsConfigDefaults.offsetsRetentionMs / 60_000, min: 1, example: 43_200 },
    "Minutes after which the offsets of a group without members are deleted.",
  ),
  "transaction.max.timeout.ms": number(
    { default: transactionsConfigDefaults.timeoutMaxMs, min: 1, unit: "ms", example: 60_000 },
    "The longest time for which a client may ask to keep a transaction open. Readers wait behind it.",
  ),
  "transactional.id.expiration.ms": number(
    {
      default: transactionsConfigDefaults.transactionalIdMs,
      min: 1000,
      unit: "ms",
      example: 86_400_000,
    },
    "A transactional id of a Kafka client is forgotten when it was not used for this long.",
  ),
  "remote.storage.backup.interval.ms": number(
    { default: 300_000, min: 1000, unit: "ms", example: 60_000 },
    "The time between two backups to remote.storage.url. A restore loses the records since the last one.",
  ),
  "remote.storage.backup.retention.ms": {
    ...number(
      { default: 86_400_000, min: 1000, unit: "ms", example: 604_800_000 },
      "How long a backup can be restored. The newest two and the last complete one always stay.",
    ),
    max: Number.MAX_SAFE_INTEGER,
  },
  "remote.storage.chunk.bytes": number(
    { default: 16 * MIB, min: KIB, max: 32 * MIB, unit: "bytes", example: 4 * MIB },
    "The size of a backup's objects. A broker uploads four at a time, from memory.",
  ),
  "controlled.shutdown.timeout.ms": number(
    { default: 10_000, min: 0, unit: "ms", example: 30_000 },
    "How long a stopping broker waits for requests in flight.",
  ),
} as const satisfies Readonly<Record<string, BrokerConfigKey>>;

export type BrokerConfigKeyName = keyof typeof brokerConfigKeys;

/**
 * For brokers that only a developer or a test uses: applications on Kafka's clients count on the
 * first there, and should not wait for the others.
 */
export const developmentConfig: Readonly<Partial<Record<BrokerConfigKeyName, string>>> = {
  "auto.create.topics.enable": "true",
  "fetch.max.wait.ms": "50",
  "group.initial.rebalance.delay.ms": "0",
  "group.consumer.heartbeat.interval.ms": "200",
};

/** Each key of the table with its value, and what is not a number. */
export interface BrokerConfig
  extends Readonly<Record<BrokerConfigKeyName, number>>,
    DeprecatedBrokerFields {
  readonly groups: GroupsConfig;
  readonly transactions: TransactionsConfig;
  /** Topic entries that apply where a topic sets nothing itself. */
  readonly topicDefaults: Readonly<Record<string, string>>;
  /** The explicit settings, by dotted key; all others have their defaults. */
  readonly entries: Readonly<Record<string, string>>;
}

export function isBrokerConfigKey(name: string): boolean {
  return (
    name === REMOTE_STORAGE_URL ||
    Object.hasOwn(brokerConfigKeys, name) ||
    Object.hasOwn(topicDefaultKeys, name)
  );
}

/**
 * The given entries over the defaults.
 * @throws MillraceError `INVALID_CONFIG` naming the key: unknown, not a whole number, out of range,
 *   or in conflict with another.
 */
export function parseBrokerConfig(given: Readonly<Record<string, string>> = {}): BrokerConfig {
  // Plain JavaScript passes numbers and booleans too, and describeConfigs reports text.
  const entries = Object.fromEntries(
    Object.entries(given).map(([name, value]: [string, unknown]) => [
      name,
      typeof value === "number" || typeof value === "boolean" ? `${value}` : (value as string),
    ]),
  );
  const topicDefaults: Record<string, string> = {};
  for (const [name, value] of Object.entries(entries)) {
    if (Object.hasOwn(topicDefaultKeys, name)) {
      const key = topicDefaultKeys[name as keyof typeof topicDefaultKeys];
      topicDefaults[key] = canonicalTopicConfigValue(key, value);
    } else if (name === REMOTE_STORAGE_URL) {
      const problem = remoteStorageUrlProblem(value);
      if (problem !== undefined) {
        throw invalid(name, problem);
      }
    } else if (!Object.hasOwn(brokerConfigKeys, name)) {
      const hint = brokerKeyHint(name, [...Object.keys(brokerConfigKeys), REMOTE_STORAGE_URL]);
      throw invalid(name, `unknown broker configuration key${hint}`);
    }
  }
  const names = Object.keys(brokerConfigKeys) as BrokerConfigKeyName[];
  const values = Object.fromEntries(
    names.map((name) => [name, numberOf(name, entries[name])]),
  ) as Record<BrokerConfigKeyName, number>;
  const config: BrokerConfig = {
    ...values,
    ...deprecatedFieldsOf(values),
    groups: {
      ...groupsConfigDefaults,
      sessionTimeoutMs: values["group.consumer.session.timeout.ms"],
      sessionTimeoutMinMs: values["group.consumer.min.session.timeout.ms"],
      sessionTimeoutMaxMs: values["group.consumer.max.session.timeout.ms"],
      disconnectGraceMs: values["group.disconnect.grace.ms"],
      initialRebalanceDelayMs: values["group.initial.rebalance.delay.ms"],
      groupSizeMax: values["group.consumer.max.size"],
      offsetMetadataMaxBytes: values["offset.metadata.max.bytes"],
      offsetsRetentionMs: values["offsets.retention.minutes"] * 60_000,
    },
    transactions: {
      ...transactionsConfigDefaults,
      timeoutMaxMs: values["transaction.max.timeout.ms"],
      transactionalIdMs: values["transactional.id.expiration.ms"],
    },
    topicDefaults: Object.freeze(topicDefaults),
    entries: Object.freeze({ ...entries }),
  };
  checkRelations(config);
  return Object.freeze(config);
}

/** Returns the configuration in effect, with the deprecated fields that a program has set. */
export function effectiveBrokerConfig(config: BrokerConfig): BrokerConfig {
  return applyDeprecatedFields(config, () => parseBrokerConfig(config.entries));
}

function invalid(key: string, problem: string): MillraceError {
  return new MillraceError("INVALID_CONFIG", `${key}: ${problem}`, { details: { key } });
}

function numberOf(name: BrokerConfigKeyName, text: string | undefined): number {
  const key: BrokerConfigKey = brokerConfigKeys[name];
  if (text === undefined) {
    return key.default;
  }
  if (key.words !== undefined) {
    const word = key.words.indexOf(text);
    if (word < 0) {
      throw invalid(name, `expected ${key.words.join(" or ")}, not "${text}"`);
    }
    return word;
  }
  const value = Number(text);
  if (!/^-?\d{1,16}$/.test(text) || value < key.min || value > key.max) {
    throw invalid(name, `expected a whole number from ${key.min} to ${key.max}, not "${text}"`);
  }
  return value;
}

function checkRelations(config: BrokerConfig): void {
  let messageMaxBytes = MAX_MESSAGE_BYTES_DEFAULT;
  try {
    messageMaxBytes = parseLogConfig(config.topicDefaults).maxMessageBytes;
  } catch (error) {
    throw new MillraceError("INVALID_CONFIG", `defaults of topics: ${String(error)}`, {
      cause: error,
    });
  }
  if (config["num.partitions"] > config["max.partitions.per.topic"]) {
    throw invalid("num.partitions", "is larger than max.partitions.per.topic");
  }
  if (config["max.partitions.per.topic"] > config["max.partitions"]) {
    throw invalid("max.partitions.per.topic", "is larger than max.partitions");
  }
  const frameBytes = messageMaxBytes + PRE_HELLO_FRAME_BYTES_MAX;
  if (config["connection.max.in.flight.bytes"] < frameBytes) {
    throw invalid(
      "connection.max.in.flight.bytes",
      `must hold one batch of message.max.bytes and its request: at least ${frameBytes}`,
    );
  }
  if (config["queued.max.request.bytes"] < config["connection.max.in.flight.bytes"]) {
    throw invalid("queued.max.request.bytes", "is smaller than connection.max.in.flight.bytes");
  }
}
