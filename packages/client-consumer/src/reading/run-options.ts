// Options of `run`: what they mean, their defaults, and the check of them.

import {
  type ConfigOf,
  type Habits,
  integerFrom,
  type OptionTable,
  objectOf,
  oneOf,
  optional,
  readOptions,
  rule,
  trueOrFalse,
  withDefault,
} from "@millrace/client-core";
import type { AbortSignalLike } from "@millrace/runtime";
import { signalOption } from "./delivery.js";

/** When a record is tried again after its handler failed. Only records that keep their order with it wait. */
export interface RetryOptions {
  /** How often a record is tried in all, in this process and others. At least 1. */
  readonly attempts: number;
  /** Time before the second attempt, in milliseconds; it doubles with each further one. Default 1,000. */
  readonly backoffMs?: number | undefined;
  /** The longest time between two attempts, in milliseconds. Stay far below the topic's retention. Default 60,000. */
  readonly backoffMaxMs?: number | undefined;
  /** Says of what the handler threw whether another attempt may help. Default: it may, unless the record cannot be read. */
  readonly isRetriable?: ((error: unknown) => boolean) | undefined;
}

/** How many handlers run side by side, what keeps its order, and what becomes of records whose handler fails. */
export interface RunOptions {
  /** Handlers running at a time; 1 to 1,000. Default 1. */
  readonly concurrency?: number | undefined;
  /**
   * `"partition"`: one handler at a time for each partition. `"key"`: one at a time for each key of a partition;
   * records without a key run side by side. Default `"partition"`.
   */
  readonly orderBy?: "key" | "partition" | undefined;
  /**
   * Default: a record is tried once. With it, or with `deadLetter`, a record that ends its process is given up, too. So after two processes
   * in a row have died, what the second may have been working on runs first, one record at a time: about `concurrency` records, and ten
   * more of each partition. When there are 40 that take 300 ms each, the others wait for 12 seconds.
   */
  readonly retry?: RetryOptions | undefined;
  /**
   * The topic for records that failed for the last time. It is created if it does not exist. Default: none, and such a
   * record ends the run. A pattern in `topics` does not hand the records of this topic to the run.
   */
  readonly deadLetter?: string | undefined;
  /**
   * How long a handler may take, in milliseconds. Then its `signal` aborts, and the attempt has failed. A handler that ignores the
   * signal may still be at work when the record is tried again. Default: as long as it likes.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * What handlers send (`tx.send`) is committed together with the positions of their records, within some 10 ms: each record has
   * its results once, whatever dies in between. For members of a group. Default false.
   */
  readonly transactional?: boolean | undefined;
  /** Ends the run: no handler starts any more, and `run` resolves when the running ones are done. */
  readonly signal?: AbortSignalLike | undefined;
}

/** Handlers get a `tx` to send with. */
export interface TransactionalRunOptions extends RunOptions {
  readonly transactional: true;
}

const TIME_MAX = 0x7fffffff;

export const retryTable = {
  attempts: integerFrom(1, 1_000_000),
  backoffMs: withDefault(integerFrom(0, TIME_MAX), 1_000),
  backoffMaxMs: withDefault(integerFrom(0, TIME_MAX), 60_000),
  isRetriable: withDefault(
    rule<(error: unknown) => boolean>("a function", (value) => typeof value === "function"),
    () => true,
  ),
} satisfies OptionTable<RetryOptions>;

export const runOptions = {
  concurrency: withDefault(integerFrom(1, 1_000), 1),
  orderBy: withDefault(oneOf("key", "partition"), "partition"),
  retry: optional(
    objectOf<RetryOptions>(retryTable, { retries: "write attempts: one more than retries" }),
  ),
  deadLetter: optional(
    rule<string>("a topic's name", (value) => typeof value === "string" && value !== ""),
  ),
  timeoutMs: optional(integerFrom(1, TIME_MAX)),
  transactional: withDefault(trueOrFalse, false),
  signal: signalOption,
} satisfies OptionTable<RunOptions>;

const runHabits: Habits = {
  partitionsConsumedConcurrently: "write concurrency",
  timeout: "write timeoutMs",
};

export type RunConfig = Omit<ConfigOf<typeof runOptions>, "retry"> & {
  readonly retry: ConfigOf<typeof retryTable>;
};

/** @throws MillraceError `INVALID_CONFIG_VALUE` */
export function readRunOptions(options: RunOptions, warn?: (message: string) => void): RunConfig {
  const config = readOptions(options, runOptions, runHabits, warn);
  return { ...config, retry: readOptions(config.retry ?? { attempts: 1 }, retryTable) };
}
