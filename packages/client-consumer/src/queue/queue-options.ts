// The options of a consumer in queue mode: what they mean, and their check.

import type { Moment } from "@millrace/client-core";
import {
  type ClusterClient,
  type ConfigOf,
  type OptionHints,
  type OptionTable,
  oneOf,
  readOptionsAndClient,
  refusal,
  trueOrFalse,
  withDefault,
} from "@millrace/client-core";
import { EARLIEST_TIMESTAMP, LATEST_TIMESTAMP } from "@millrace/protocol";
import {
  type ConsumerOptions,
  type ConsumerSurroundings,
  consumerOptions,
  startPosition,
} from "../consumer-config.js";
import { isPattern, KEYS_IN_GROUP } from "../group-options.js";
import { runOptionHints } from "../processing/run-hints.js";
import type { RunOptions } from "../processing/run-options.js";

/** Options of a consumer in queue mode. */
export interface QueueConsumerOptions
  extends Pick<
    ConsumerOptions,
    | "isolation"
    | "maxBytes"
    | "maxDecompressedBytes"
    | "onExpired"
    | "requestTimeoutMs"
    | "retryBackoffMaxMs"
    | "retryBackoffMs"
    | "sessionTimeoutMs"
  > {
  /** Any number of workers share each partition, and settle each record by itself, in any order. */
  readonly mode: "queue";
  /** The queue's name. One name cannot serve a queue and an ordinary group. */
  readonly group: string;
  /** The topics; one of them may be a pattern such as `"jobs-*"`. */
  readonly topics: string | readonly string[];
  /** The worker takes from a topic only while those before it in `topics` have no job. Default false. */
  readonly priority?: boolean | undefined;
  /**
   * Where a new queue starts. The first worker decides this and `isolation`. Default `"earliest"`.
   */
  readonly from?: "earliest" | "latest" | { readonly timestamp: Moment } | undefined;
}

/** Options of `run` in queue mode. */
export type QueueRunOptions = Omit<RunOptions, "orderBy" | "transactional">;

export type QueueClient = Pick<
  ClusterClient,
  "brokerClock" | "idlePolls" | "metadata" | "request" | "retry" | "runtime"
>;

/** The options of `new QueueConsumer`: those of the queue, and the client to use. */
export type QueueConsumerConstructorOptions = QueueConsumerOptions &
  ConsumerSurroundings & { readonly client: QueueClient };

const { aroundAttempt, group, isolation, maxBytes, maxDecompressedBytes, onExpired, outlet } =
  consumerOptions;
const { requestTimeoutMs, retryBackoffMaxMs, retryBackoffMs, sessionTimeoutMs, topics } =
  consumerOptions;

const queueOptions = {
  mode: oneOf("queue"),
  group,
  topics,
  priority: withDefault(trueOrFalse, false),
  from: withDefault(startPosition, "earliest"),
  isolation,
  onExpired,
  maxBytes,
  maxDecompressedBytes,
  requestTimeoutMs,
  retryBackoffMs,
  retryBackoffMaxMs,
  sessionTimeoutMs,
  outlet,
  aroundAttempt,
  onSlowClose: consumerOptions.onSlowClose,
} satisfies OptionTable<
  Partial<Omit<QueueConsumerOptions, "from">> & Pick<ConsumerOptions, "from"> & ConsumerSurroundings
>;

const queueHints: OptionHints = {
  ...Object.fromEntries(
    Object.keys(consumerOptions)
      .filter((name) => !(name in queueOptions))
      .map((name) => [name, 'mode: "queue" has no such option']),
  ),
  ...runOptionHints,
};

export interface QueueConfig extends Omit<ConfigOf<typeof queueOptions>, "group" | "topics"> {
  readonly groupId: string;
  /** Names only. */
  readonly topics: readonly string[];
  readonly pattern: string | null;
  /** The names and the pattern, in the given order. */
  readonly ranking: readonly string[];
  readonly startTimestamp: number;
  /** Whether `requestTimeoutMs` is the default, which limits only silence. */
  readonly isIdleTimeout: boolean;
}

/** @throws MillraceError `INVALID_CONFIG_VALUE` */
export function readQueueOptions(options: QueueConsumerConstructorOptions): QueueConfig {
  if (options?.client === undefined) {
    throw refusal(
      'client: expected a ClusterClient; or call consumer({ mode: "queue" }) on a Millrace',
    );
  }
  if (Object(options).keys !== undefined) {
    throw refusal(KEYS_IN_GROUP);
  }
  const { config } = readOptionsAndClient(options, queueOptions, queueHints);
  const { from, group: groupId, topics: given = [] } = config;
  const names = [...new Set(typeof given === "string" ? [given] : given)];
  const patterns = names.filter(isPattern);
  if (groupId === undefined) {
    throw refusal('group: a queue needs a name; add group: "..."');
  }
  if (names.length === 0 || patterns.length > 1) {
    throw refusal("topics: expected at least one topic to read, and one pattern at most");
  }
  if (config.priority && names.length < 2) {
    throw refusal('priority: it orders topics, so list at least two: topics: ["urgent", "bulk"]');
  }
  if (typeof from === "object" && !("timestamp" in from)) {
    throw refusal('from: a queue starts at "earliest", "latest" or { timestamp }');
  }
  const ends = { earliest: EARLIEST_TIMESTAMP, latest: LATEST_TIMESTAMP };
  return {
    ...config,
    groupId,
    topics: names.filter((name) => !isPattern(name)),
    ranking: names,
    isIdleTimeout: options.requestTimeoutMs === undefined,
    pattern: patterns[0] ?? null,
    startTimestamp: typeof from === "string" ? ends[from] : Number(from.timestamp),
  };
}
