// Options of `run`: what they mean, their defaults, and the check of them.

import {
  type ConfigOf,
  type Duration,
  duration,
  integerFrom,
  type OptionHints,
  type OptionTable,
  objectOf,
  oneOf,
  optional,
  type Rule,
  readOptions,
  refusal,
  rule,
  trueOrFalse,
  type Warn,
  withDefault,
} from "@millrace/client-core";
import type { AbortSignalLike, CompressionCodec } from "@millrace/runtime";
import { type LoopBound, signalOption } from "../reading/delivery.js";
import { workerHints } from "./run-hints.js";

/**
 * The retry policy of `run`, and of a queue's workers. In a queue, other jobs run while a failed one
 * waits for its retry. In a group, the records that are ordered after the failed one wait for it.
 */
export interface RetryOptions {
  /** Total attempts for a record, across processes. At least 1. */
  readonly attempts: number;
  /**
   * The time before the second attempt, in milliseconds. It doubles with each further attempt, up
   * to `backoffMaxMs`. Default 1,000. A function gets the number of the failed attempt and its
   * error, and returns the exact time.
   */
  readonly backoffMs?: Duration | ((attempt: number, error: unknown) => Duration) | undefined;
  /**
   * The longest time between two attempts, in milliseconds. Stay far below the topic's retention.
   * Default 60,000, or 128 times a `backoffMs` of 30 seconds or more. If `backoffMs` is a function, the default is the longest possible wait, 24.8 days.
   */
  readonly backoffMaxMs?: Duration | undefined;
  /**
   * Decides whether an error is worth another attempt. Default: all errors are, unless the record's
   * own data cannot be decoded or misses its schema. A group never retries bytes that cannot be decoded.
   */
  readonly isRetriable?: ((error: unknown) => boolean) | undefined;
}

/** Options of `run`: concurrency, ordering and failure handling. */
export interface RunOptions {
  /** Handlers running at a time; 1 to 1,000. Default 1. */
  readonly concurrency?: number | undefined;
  /**
   * `"partition"`: one handler at a time for each partition. `"key"`: one at a time for each key of
   * a partition; records without a key run side by side. Default `"partition"`.
   */
  readonly orderBy?: "key" | "partition" | undefined;
  /**
   * The retry policy. Default: one attempt. With `retry` or `deadLetter`, a record that keeps
   * crashing the process also fails: after two crashes in a row, the next process first runs the
   * suspects one at a time.
   */
  readonly retry?: RetryOptions | undefined;
  /**
   * The topic for records that failed for the last time. It is created if it does not exist.
   * Default: none, and such a record ends the run. A pattern in `topics` does not hand the records
   * of this topic to the run.
   */
  readonly deadLetter?: string | undefined;
  /** Sends expired records to the `deadLetter` topic instead of skipping them. Default false. */
  readonly deadLetterExpired?: boolean | undefined;
  /**
   * Time limit of an attempt, in milliseconds. At the limit the handler's `signal` aborts, and the
   * attempt fails as soon as the handler has returned. Default: none.
   */
  readonly timeoutMs?: Duration | undefined;
  /**
   * How long a handler keeps its place after `timeoutMs`. By default that is until it returns, for at
   * most five minutes; then a job's attempt fails, and a group's run rejects. `true` sets no bound.
   * `false` frees the place at once, so the handler may overlap with its retry and later records.
   */
  readonly holdAfterTimeout?: boolean | undefined;
  /**
   * Commits the handlers' output (`tx.send`) atomically with their records' offsets, so that each
   * record has its output exactly once. It needs a group. Default false.
   */
  readonly transactional?: boolean | undefined;
  /** The codec for the output of a transactional run. Default: `"none"`, except for a record that would not fit its topic. */
  readonly compression?: CompressionCodec | undefined;
  /**
   * Ends the run: no handler starts any more, and `run` resolves when the running ones are done and their
   * results are stored. `close({ timeoutMs })` limits that wait.
   */
  readonly signal?: AbortSignalLike | undefined;
}

/** Handlers get a `tx` to send with. */
export interface TransactionalRunOptions extends RunOptions {
  readonly transactional: true;
}

export const TIME_MAX = 0x7fffffff;
export const BACKOFF_MS = 1_000;
export const BACKOFF_MAX_MS = 60_000;
/** A `backoffMs` that `BACKOFF_MAX_MS` would keep from doubling grows by this factor. */
const BACKOFF_GROWTH = 128;

type BackoffFunction = (attempt: number, error: unknown) => Duration;

const time = duration(integerFrom(0, TIME_MAX));
const backoff: Rule<number | BackoffFunction> = (value, name) =>
  typeof value === "function" ? (value as BackoffFunction) : time(value, name);

export const retryTable = {
  attempts: integerFrom(1, 1_000_000),
  backoffMs: withDefault(backoff, BACKOFF_MS),
  backoffMaxMs: optional(time),
  isRetriable: optional(
    rule<(error: unknown) => boolean>("a function", (value) => typeof value === "function"),
  ),
} satisfies Record<keyof RetryOptions, unknown>;

export type RetryConfig = ConfigOf<typeof retryTable>;

const retryFields = objectOf<object>(retryTable, {
  retries: "write attempts: one more than retries",
  delay: "write backoffMs",
});

/** The rule for the option `retry`. */
export const retryOption: Rule<RetryOptions> = (value, name, warn) => {
  const retry = retryFields(value, name, warn) as RetryConfig;
  const problem = backoffProblem(retry);
  if (problem === undefined) {
    return retry;
  }
  if (retry.backoffMaxMs !== undefined) {
    throw refusal(problem);
  }
  return { ...retry, backoffMaxMs: Math.min(BACKOFF_GROWTH * Number(retry.backoffMs), TIME_MAX) };
};

/** Returns a message if `backoffMaxMs` cancels the doubling of `backoffMs`, against all intent. */
export function backoffProblem({
  attempts,
  backoffMaxMs,
  backoffMs,
}: RetryConfig): string | undefined {
  if (typeof backoffMs === "function" || attempts <= 2) {
    return undefined;
  }
  if (backoffMaxMs === undefined) {
    return 2 * backoffMs < BACKOFF_MAX_MS
      ? undefined
      : `retry.backoffMs: ${backoffMs} ms cannot double, because backoffMaxMs is one minute by default; set backoffMaxMs to the longest wait, such as "6h", or to backoffMs for equal waits`;
  }
  return backoffMaxMs >= backoffMs
    ? undefined
    : `retry.backoffMaxMs: ${backoffMaxMs} ms is less than backoffMs, so the wait never grows; raise backoffMaxMs, or lower backoffMs`;
}

export const runOptions = {
  concurrency: withDefault(integerFrom(1, 1_000), 1),
  orderBy: withDefault(oneOf("key", "partition"), "partition"),
  retry: optional(retryOption),
  deadLetter: optional(
    rule<string>("a topic's name", (value) => typeof value === "string" && value !== ""),
  ),
  deadLetterExpired: withDefault(trueOrFalse, false),
  timeoutMs: optional(duration(integerFrom(1, TIME_MAX))),
  holdAfterTimeout: optional(trueOrFalse),
  transactional: withDefault(trueOrFalse, false),
  compression: optional(rule<CompressionCodec>("a codec", () => true)),
  signal: signalOption,
} satisfies OptionTable<RunOptions>;

export const runHints: OptionHints = {
  ...workerHints,
  backoffMs: "write retry: { attempts, backoffMs }",
  from: "that is for consumer({ ... })",
  group: "that is for consumer({ ... })",
  mode: "that is for consumer({ ... })",
  partitionsConsumedConcurrently: "write concurrency",
  timeout: "write timeoutMs",
  until: "that is for records(), batches() and runBatches(); a run ends by its signal",
};

export interface ListLimits {
  readonly maxRecords: number;
  readonly lingerMs: number;
}

export type RunConfig = Omit<ConfigOf<typeof runOptions>, "retry"> & {
  /** Undefined if the user has set none. */
  readonly retry: RetryConfig | undefined;
  /** Only `runBatches` has these. */
  readonly lists?: ListLimits;
  readonly createBound?: (() => LoopBound) | undefined;
};

/** @throws MillraceError `INVALID_CONFIG_VALUE` */
export function readRunOptions(options: RunOptions, warn?: Warn): RunConfig {
  const config = readOptions(options, runOptions, runHints, warn);
  if (config.deadLetterExpired && config.deadLetter === undefined) {
    throw refusal('deadLetterExpired: needs a topic; add deadLetter: "..."');
  }
  if (config.holdAfterTimeout && config.timeoutMs === undefined) {
    throw refusal("holdAfterTimeout: needs a time limit; add timeoutMs");
  }
  if (config.compression !== undefined && !config.transactional) {
    throw refusal("compression: needs output to compress; add transactional: true");
  }
  return { ...config, retry: config.retry && readOptions(config.retry, retryTable) };
}
