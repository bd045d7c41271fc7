// Options of a consumer: what they mean, their defaults, and the check that refuses bad ones.

import {
  type ClusterClientOptions,
  type ConfigOf,
  commonPosition,
  type Duration,
  duration,
  integerFrom,
  listOf,
  mismatch,
  type OptionHints,
  type OptionTable,
  objectOf,
  objectWith,
  oneOf,
  optional,
  type Rule,
  readOptionsAndClient,
  refusal,
  refuseUndefinedKeys,
  rule,
  trueOrFalse,
  withDefault,
} from "@millrace/client-core";
import type { Offset } from "@millrace/protocol";
import type { AroundAttempt } from "./attempts/record-handler.js";
import type { OnSlowClose } from "./attempts/supervisor.js";
import type { ClusterPort } from "./cluster-port.js";
import {
  type GroupConfig,
  type GroupOptions,
  groupOptions,
  isPattern,
  KEYS_IN_GROUP,
  readGroupConfig,
} from "./group-options.js";
import { keysRule } from "./key-option.js";
import type { PositionHistory, StartPosition } from "./partitions/start-lookup.js";
import type { DeadLetterProducer } from "./processing/dead-letters.js";
import { runOptionHints } from "./processing/run-hints.js";

/** One partition, with a start of its own if it names one. */
export interface AssignedPartition extends PositionHistory {
  readonly topic: string;
  readonly partition: number;
  readonly offset?: Offset | undefined;
}

/** Options of a consumer. Only `topics` or `partitions` is required. */
export interface ConsumerOptions extends GroupOptions {
  /**
   * All partitions of these topics, also those added later. Either this or `partitions`. With a
   * `group`, one of them may be a pattern, in which `*` stands for any characters and `?` for one:
   * `"orders-*"`. Topics that match are read as soon as they exist.
   */
  readonly topics?: string | readonly string[] | undefined;
  /** Single partitions to read, each with an optional start. */
  readonly partitions?: readonly AssignedPartition[] | undefined;
  /**
   * Reads only the records with this key, or with one of up to 1,000 keys. The broker sends no others.
   * It scans a topic without `key.index`. A group cannot have the option, and `undefined` is refused.
   */
  readonly keys?: string | Uint8Array | readonly (string | Uint8Array)[] | undefined;
  /**
   * Where to begin, looked up once, at the start: `"earliest"`, `"latest"` (records that arrive
   * from now on, and those that an open transaction holds back), `{ offset }`, `{ timestamp }` (the first record at or after it), `{ last: n }`
   * (the last n of each partition). It holds for a group's very first start only. Partitions and
   * topics that appear later begin at their earliest record. Default: `"earliest"` in a group, and
   * if a loop with `until: "end"` or a past time starts the consumer; else `"latest"`.
   */
  readonly from?: StartPosition | undefined;
  /**
   * The response to a position outside the log: continue at its first record, continue at its end,
   * or throw. By default, a deleted position or recreated topic continues at the first record with
   * the event `gap`, and a position beyond the end throws `OFFSET_OUT_OF_RANGE`.
   */
  readonly onOutOfRange?: "earliest" | "latest" | "fail" | undefined;
  /**
   * The response of a loop with `until` to a broker that cannot confirm that it still leads, such as
   * the last one that runs. `"fail"` looks for another leader for 10 seconds, delivers the broker's
   * records, and throws `UNCONFIRMED_END`. So it does on a mirror that has stopped inside a transaction.
   * `"accept"` ends there with a warning. Default `"fail"`.
   */
  readonly onUnconfirmedEnd?: "fail" | "accept" | undefined;
  /**
   * The isolation level. `"committed"` hides open and aborted transactions; `"uncommitted"`
   * delivers all records. Default `"committed"`.
   */
  readonly isolation?: "committed" | "uncommitted" | undefined;
  /**
   * The response to an unreadable batch: throw `CORRUPT_RECORD`, or log and skip it. `"skip"` also
   * passes damage on a broker's disk or in a tiered object. Default `"fail"`.
   */
  readonly onCorrupt?: "fail" | "skip" | undefined;
  /**
   * The response to a record whose `ttlMs` is over by the brokers' clock and by this machine's: skip and
   * count it, or deliver it like any other. Default `"skip"`.
   */
  readonly onExpired?: "skip" | "deliver" | undefined;
  /**
   * The response to a dead letter that was replayed for one group. With `"skip"`, only that group
   * gets it, on its first pass. `"deliver"` is for tools that must see every stored record. Default
   * `"skip"`.
   */
  readonly onReplay?: "skip" | "deliver" | undefined;
  /** Whether every batch's CRC is checked. Default true. */
  readonly checkCrcs?: boolean | undefined;
  /**
   * Time that the broker may hold a fetch while it waits for records. Default 500; 10,000 with `keys`,
   * and while a consumer without `minBytes` is idle.
   */
  readonly maxWaitMs?: Duration | undefined;
  /** The broker responds to a fetch once it has this many bytes. Default 1. */
  readonly minBytes?: number | undefined;
  /** Maximum bytes of a fetch response. Default 8 MiB. */
  readonly maxBytes?: number | undefined;
  /**
   * Maximum bytes per partition in a fetch response; a larger batch still arrives whole. Default: 1
   * MiB, and up to 2 MiB per leader while responses are full and fast.
   */
  readonly maxPartitionBytes?: number | undefined;
  /** Maximum prefetched bytes of all partitions. Default 16 MiB. */
  readonly maxPrefetchBytes?: number | undefined;
  /** A compressed batch that grows beyond this is refused as corrupt. Default 64 MiB. */
  readonly maxDecompressedBytes?: number | undefined;
  /** How often to look for new partitions, and for topics that are gone. Default 30,000. */
  readonly metadataRefreshMs?: Duration | undefined;
  /** Timeout of each request, in addition to `maxWaitMs`. Default: 30,000 without progress. */
  readonly requestTimeoutMs?: Duration | undefined;
  /** First delay between attempts; doubles, with jitter. Default 100. */
  readonly retryBackoffMs?: Duration | undefined;
  /** Largest delay between attempts. Default 1,000. */
  readonly retryBackoffMaxMs?: Duration | undefined;
}

const SIZE_MAX = 0x7fffffff;
/** Most keys are quiet, and a broker may have a reader for each. */
const KEYED_WAIT_MS = 10_000;
const size = integerFrom(1, SIZE_MAX);
const delay = duration(integerFrom(1, SIZE_MAX));

const name = rule<string>("a topic's name", (value) => typeof value === "string" && value !== "");
const names = listOf(name);

const topics: Rule<string | readonly string[]> = (value, option) =>
  Array.isArray(value) ? names(value, option) : name(value, option);

export const startPosition: Rule<StartPosition> = (value, option, warn) =>
  commonPosition(value, option, warn);

const text = (what: string): Rule<string> => rule(what, (value) => typeof value === "string");

export const historyOptions = {
  topicId: optional(text("a topic's id")),
  leaderEpoch: optional(integerFrom(-1, SIZE_MAX)),
  stamp: optional(text("a stamp from positions()")),
} satisfies OptionTable<PositionHistory>;

const assignedPartition = {
  topic: name,
  partition: integerFrom(0, SIZE_MAX),
  offset: optional(integerFrom(0, Number.MAX_SAFE_INTEGER)),
  ...historyOptions,
} satisfies OptionTable<AssignedPartition>;

/** The protocol's values for the isolation levels. */
export const isolationLevels = { committed: 1, uncommitted: 0 } as const;

/** The rule and the default of each option. */
export const consumerOptions = {
  ...groupOptions,
  outlet: optional(objectWith<DeadLetterProducer>("a DeadLetterProducer", "prepare", "send")),
  aroundAttempt: optional(
    rule<AroundAttempt>("a function", (value) => typeof value === "function"),
  ),
  onSlowClose: optional(rule<OnSlowClose>("a function", (value) => typeof value === "function")),
  topics: optional(topics),
  keys: optional(keysRule),
  partitions: optional(listOf(objectOf<AssignedPartition>(assignedPartition))),
  from: optional(startPosition),
  onOutOfRange: optional(oneOf("earliest", "latest", "fail")),
  onUnconfirmedEnd: withDefault(oneOf("fail", "accept"), "fail"),
  isolation: withDefault(oneOf("committed", "uncommitted"), "committed"),
  onCorrupt: withDefault(oneOf("fail", "skip"), "fail"),
  onExpired: withDefault(oneOf("skip", "deliver"), "skip"),
  onReplay: withDefault(oneOf("skip", "deliver"), "skip"),
  checkCrcs: withDefault(trueOrFalse, true),
  maxWaitMs: withDefault(duration(integerFrom(0, 600_000)), 500),
  minBytes: withDefault(integerFrom(0, SIZE_MAX), 1),
  maxBytes: withDefault(size, 8 * 1024 * 1024),
  maxPartitionBytes: optional(size),
  maxPrefetchBytes: withDefault(integerFrom(1, Number.MAX_SAFE_INTEGER), 16 * 1024 * 1024),
  maxDecompressedBytes: withDefault(integerFrom(1024, SIZE_MAX), 64 * 1024 * 1024),
  metadataRefreshMs: withDefault(duration(integerFrom(100, SIZE_MAX)), 30_000),
  requestTimeoutMs: withDefault(delay, 30_000),
  retryBackoffMs: withDefault(delay, 100),
  retryBackoffMaxMs: withDefault(delay, 1_000),
} satisfies OptionTable<
  Omit<ConsumerOptions, "from"> & Pick<ConsumerOptions, "from"> & ConsumerSurroundings
>;

/** Options of kafkajs and of Kafka's other clients. */
const consumerHints: OptionHints = {
  ...runOptionHints,
  groupId: 'write group: "..."',
  "group.id": 'write group: "..."',
  "group.instance.id": 'write instanceId: "..."',
  groupInstanceId: 'write instanceId: "..."',
  sessionTimeout: "write sessionTimeoutMs",
  heartbeatInterval: "heartbeats need no setting",
  rebalanceTimeout: "write rebalanceTimeoutMs",
  autoCommitInterval: "write commitIntervalMs",
  partitionAssigners: 'write assignor: "uniform", "range" or "roundrobin"',
  isolationLevel: 'write isolation: "committed" or "uncommitted"',
  "isolation.level": 'write isolation: "committed" or "uncommitted"',
  readUncommitted: 'write isolation: "uncommitted"',
  fromBeginning: 'write from: "earliest" for true, or "latest" for false',
  autoOffsetReset: 'write from: "earliest" or "latest"',
  "auto.offset.reset": 'write from: "earliest" or "latest"',
  maxWaitTimeInMs: "write maxWaitMs",
  maxBytesPerPartition: "write maxPartitionBytes",
  metadataMaxAge: "write metadataRefreshMs",
  allowAutoTopicCreation: "no topic is created by being mentioned; admin().createTopic() does it",
  eachMessage: "write run(async (record) => { ... })",
  eachBatch: "write for await (const batch of consumer.batches())",
  partitionsConsumedConcurrently: "write run(handler, { concurrency })",
  mode: 'the only mode is "queue", for consumer() of a Millrace or for new QueueConsumer()',
  signal: "that is for records(), batches() and run()",
  until: "that is for records(), batches() and runBatches()",
};

/** The options as they hold; `topics` or `partitions` is empty. */
export type ConsumerConfig = Omit<
  ConfigOf<typeof consumerOptions>,
  "keys" | "topics" | "partitions" | keyof typeof groupOptions
> & {
  /** Names only. */
  readonly topics: readonly string[];
  readonly group: GroupConfig | undefined;
  readonly keys?: readonly Uint8Array[] | undefined;
  /** Whether `requestTimeoutMs` is the default, which limits only silence. */
  readonly isIdleTimeout: boolean;
  /** Whether the options leave the wait of an idle fetch to the broker. */
  readonly waitsLongWhenIdle: boolean;
  readonly partitions: readonly AssignedPartition[];
};

/** The dependencies that `new Millrace(...).consumer()` adds. */
export interface ConsumerSurroundings {
  /** Needed for `run({ deadLetter })`. */
  readonly outlet?: DeadLetterProducer | undefined;
  readonly aroundAttempt?: AroundAttempt | undefined;
  /** @internal */
  readonly onSlowClose?: OnSlowClose | undefined;
}

/**
 * With a client that others use too (`client`), or with one of its own (`runtime` and `bootstrap`).
 */
export type ConsumerConstructorOptions = ConsumerOptions &
  ConsumerSurroundings &
  ({ readonly client: ClusterPort } | ClusterClientOptions);

export interface ConsumerSetup {
  readonly client: ClusterPort;
  /** To be closed with the consumer. */
  readonly ownsClient: boolean;
  readonly config: ConsumerConfig;
}

/** @throws MillraceError `INVALID_CONFIG_VALUE`; `INVALID_ARGUMENT` for an address */
export function readConsumerOptions(options: ConsumerConstructorOptions): ConsumerSetup {
  const {
    client,
    ownsClient,
    config: given,
  } = readOptionsAndClient<ClusterPort, typeof consumerOptions>(
    options,
    consumerOptions,
    consumerHints,
  );
  const { topics: named = [], partitions = [], ...rest } = given;
  const topicNames = typeof named === "string" ? [named] : named;
  if (topicNames.length === 0 && partitions.length === 0) {
    throw refusal("topics: expected at least one topic to read");
  }
  if (topicNames.length > 0 && partitions.length > 0) {
    throw refusal("topics, partitions: expected only one of them");
  }
  const keys = new Set<string>();
  for (const { topic, partition: number } of partitions) {
    const key = `${topic}-${number}`;
    if (keys.has(key)) {
      throw refusal(`partitions: ${key} is named twice`);
    }
    keys.add(key);
  }
  if (rest.retryBackoffMs > rest.retryBackoffMaxMs) {
    throw refusal(mismatch("retryBackoffMaxMs", "at least retryBackoffMs", rest.retryBackoffMaxMs));
  }
  const group = readGroupConfig(rest, givenNames(options), topicNames);
  if (group !== undefined && partitions.length > 0) {
    throw refusal("partitions: a group shares them out itself; name topics");
  }
  const config = {
    ...rest,
    ...keyedSettings(given, options),
    topics: [...new Set(topicNames)].filter((topic) => !isPattern(topic)),
    partitions,
    group,
    waitsLongWhenIdle:
      options.maxWaitMs === undefined && rest.minBytes === 1 && given.keys === undefined,
    isIdleTimeout: options.requestTimeoutMs === undefined,
  };
  refuseUndefinedKeys(options);
  return { client, ownsClient, config };
}

function keyedSettings(
  { from, group, keys, maxWaitMs }: ConfigOf<typeof consumerOptions>,
  options: ConsumerOptions,
): { readonly keys: readonly Uint8Array[] | undefined; readonly maxWaitMs: number } {
  if (keys === undefined) {
    return { keys, maxWaitMs };
  }
  if (group !== undefined) {
    throw refusal(KEYS_IN_GROUP);
  }
  if (typeof from === "object" && "last" in from) {
    throw refusal(
      "from: { last } counts the records of all keys, so it does not go with keys; use a timestamp",
    );
  }
  return {
    keys: keys as readonly Uint8Array[],
    maxWaitMs: options.maxWaitMs === undefined ? KEYED_WAIT_MS : maxWaitMs,
  };
}

function givenNames(options: object): ReadonlySet<string> {
  const given = Object.entries(options).filter(([, value]) => value !== undefined);
  return new Set(given.map(([option]) => option));
}
