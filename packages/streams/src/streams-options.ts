// The options of an application, with their defaults and validation.

import { retryOption, retryTable } from "@millrace/client-consumer";
import {
  type ConfigOf,
  type Duration,
  duration,
  integerFrom,
  type OptionTable,
  objectWith,
  optional,
  readOptions,
  rule,
  trueOrFalse,
  withDefault,
} from "@millrace/client-core";
import type { Millrace, RetryOptions } from "millrace";
import { memoryStore } from "./state/memory-store.js";
import type { StoreProvider } from "./state/store.js";

/** Options of an application. */
export interface StreamsOptions {
  /**
   * The application's name, of letters, digits, `_` and `-`. It names the consumer group, and the
   * internal topics start with it. Processes with the same name share the work.
   */
  readonly name: string;
  /** The client that `run` uses. `testStreams` needs none. */
  readonly client?: Millrace | undefined;
  /** The store for the state. Default: `memoryStore()`. */
  readonly store?: StoreProvider | undefined;
  /**
   * The retry policy for an operator that throws. The record's task waits during the backoff, and
   * each process counts its own attempts. Default: one attempt.
   */
  readonly retry?: RetryOptions | undefined;
  /**
   * The topic for records that failed for the last time. It is created if it does not exist.
   * Default: none, and such a record ends the run.
   */
  readonly deadLetter?: string | undefined;
  /**
   * The event time of a partition follows the wall clock once it has had no record for this long.
   * `Infinity` turns that off. Default 30,000.
   */
  readonly idleMs?: Duration | undefined;
  /**
   * Ends the run if the keys of a store fit neither murmur2 alone nor CRC-32 alone. Turn it off if all
   * senders share a custom partitioner. Default true.
   */
  readonly checkPartitioning?: boolean | undefined;
  /** The time between commits, which delays the output at each `keyBy` and `to`. Default 100. */
  readonly commitIntervalMs?: Duration | undefined;
  /** The group takes the tasks of a process that is silent for this long. Default: the broker's. */
  readonly sessionTimeoutMs?: Duration | undefined;
  /** A stable name of this process, which then keeps its tasks across a quick restart. */
  readonly instanceId?: string | undefined;
}

const matching = (expected: string, pattern: RegExp) =>
  rule<string>(expected, (value) => typeof value === "string" && pattern.test(value));

export const simpleName = matching(
  'a name of up to 100 letters, digits, "_" and "-"',
  /^[\w-]{1,100}$/,
);
export const topicName = matching("a topic's name", /^[\w.-]{1,249}$/);

const streamsOptions = {
  name: simpleName,
  client: optional(objectWith<Millrace>("a Millrace client", "consumer", "admin")),
  store: optional(objectWith<StoreProvider>("memoryStore() or diskStore()", "open")),
  retry: optional(retryOption),
  deadLetter: optional(topicName),
  idleMs: withDefault(
    duration(
      rule<number>("a number of at least 1", (value) => typeof value === "number" && value >= 1),
    ),
    30_000,
  ),
  checkPartitioning: withDefault(trueOrFalse, true),
  commitIntervalMs: withDefault(duration(integerFrom(1, 60_000)), 100),
  sessionTimeoutMs: optional(duration(integerFrom(1, 0x7fffffff))),
  instanceId: optional(matching("a name of 1 to 249 characters", /^.{1,249}$/)),
} satisfies OptionTable<StreamsOptions>;

export type StreamsConfig = Omit<ConfigOf<typeof streamsOptions>, "retry" | "store"> & {
  readonly retry: ConfigOf<typeof retryTable>;
  readonly store: StoreProvider;
};

/** @throws MillraceError `INVALID_CONFIG_VALUE` */
export function readStreamsOptions(options: StreamsOptions): StreamsConfig {
  const given = readOptions(options, streamsOptions);
  const retry = readOptions(given.retry ?? { attempts: 1 }, retryTable);
  return { ...given, retry, store: given.store ?? memoryStore() };
}
