// A queue as a plain value, which senders and workers share: `defineQueue("emails", { data: Email })`.

import { keyRateLimit, lockLength, type RateLimit } from "@millrace/client-admin";
import type { RetryOptions } from "@millrace/client-consumer";
import { retryOption } from "@millrace/client-consumer";
import {
  type AsJson,
  asOption,
  type Duration,
  duration,
  integerFrom,
  type OptionHints,
  optional,
  parseRate,
  type Rule,
  readArgument,
  readOptions,
  refusal,
  rule,
  textOf,
  trueOrFalse,
  withDefault,
} from "@millrace/client-core";
import {
  deadLetterTopicOf,
  RATE_PERIOD_MS_MIN,
  RUNNING_LIMIT_MAX,
  resultsTopicOf,
  wakesQueueOf,
} from "@millrace/protocol";
import { json, type Serde, serdeLike } from "../typed/serde.js";
import type { StandardSchema } from "../typed/standard-schema.js";

/** A job as `retryFor` gets it. */
export interface JobToRetry<Data> {
  /** The id that its `add` has returned. */
  readonly jobId: string;
  /** The `id` of its `add`. */
  readonly id: string | undefined;
  readonly key: Uint8Array | null;
  /** The checked data of its `add`. */
  readonly data: Data;
  /** The number of this delivery, from 1. */
  readonly attempt: number;
}

// The type of a method keeps a typed definition assignable to a plain `QueueDefinition`.
/** Returns the retry options that differ for a job, or undefined for none. */
export type RetryFor<Data> = {
  choose(
    job: JobToRetry<Data>,
  ): { readonly [Name in keyof RetryOptions]?: RetryOptions[Name] | undefined } | undefined;
}["choose"];

/** The options of `defineQueue`. */
export interface QueueOptions<In, Out, ResultIn = unknown, ResultOut = ResultIn> {
  /** A Standard Schema validator, or a serde such as `json<Email>()`. Default: any JSON. */
  readonly data?: Serde<In, Out> | StandardSchema<In, Out> | undefined;
  /**
   * A validator or a serde for what the handler returns. With it, workers store each result in the
   * topic `NAME-results`, for `queue.result`. Default: the return value is ignored.
   */
  readonly result?: Serde<ResultIn, ResultOut> | StandardSchema<ResultIn, ResultOut> | undefined;
  /**
   * Lets handlers call `job.step`, `sleep`, `waitFor` and `children`. The queue keeps their outcomes in the topic
   * `NAME-steps`, and its workers also serve the queue `NAME-wakes`. Default: false.
   */
  readonly steps?: boolean | undefined;
  /** How long results and steps last at least, from the job's end. For results, it applies as `retentionMs` does. Default: a day. */
  readonly keepMs?: Duration | undefined;
  /**
   * How long the topic keeps its finished jobs. `ready()` and a starting worker raise a shorter
   * retention, unless an operator has set it on the topic. -1 means no limit. Default: the broker's, a
   * week. Open dead letters stay until they are retried or removed, and other groups hold what they have not read.
   */
  readonly retentionMs?: Duration | undefined;
  /**
   * Whether an unfinished job outlasts `retentionMs`, together with all later records of its partition. With
   * false, a starting worker lets retention delete such jobs. Default: the queue stays as it is, and a new one keeps them.
   */
  readonly keepUnfinished?: boolean | undefined;
  /** The retries before a job becomes a dead letter. Default: 5 attempts. */
  readonly retry?: RetryOptions | undefined;
  /**
   * Overrides options of `retry` for one job, such as `(job) => ({ attempts: job.data.attempts })`.
   * Workers call it at each failure, at each repeated delivery, and for `job.isLastAttempt`. It must be synchronous.
   */
  readonly retryFor?: RetryFor<Out> | undefined;
  /**
   * With false, a handler's last failure writes no dead letter, so the job cannot be retried. Data
   * that does not fit, and a job that crashes its workers, still get one. Default: true.
   */
  readonly keepFailed?: boolean | undefined;
  /**
   * The most jobs that all workers together start, such as `"10/s"` or `"100/15m"`. A starting
   * worker sets it, and null removes it. Default: the queue keeps its limit.
   */
  readonly limit?: `${number}/${string}` | null | undefined;
  /**
   * The most jobs that run at once, for all workers together. It needs a queue of one partition. A
   * starting worker sets it, and null removes it. Default: the queue keeps its limit.
   */
  readonly maxRunning?: number | null | undefined;
  /**
   * The most jobs with one `key` that run at once. A key at its limit delays no other key, and jobs
   * without a key are not limited. It is set and removed like `maxRunning`.
   */
  readonly maxRunningPerKey?: number | null | undefined;
  /**
   * The most jobs with one `key` that start, such as `"5/s"`, and at least one a minute. It is set and
   * removed like `maxRunning`. With any setting for keys, the keys take turns.
   */
  readonly limitPerKey?: `${number}/${string}` | null | undefined;
  /**
   * How long a job stays with a worker whose event loop is blocked, from a second to an hour. A starting
   * worker sets it, and null returns to the broker's default of 30 s. Default: the queue stays as it is.
   */
  readonly lockMs?: Duration | null | undefined;
  /**
   * Whether jobs start in the order of their `priority`. It needs a queue of one partition. The queue's
   * first use turns it on, and with false a starting worker turns it off. Default: the queue stays as it is.
   */
  readonly prioritized?: boolean | undefined;
  /** The partitions of a new topic. Default: 1, which priorities and a limit on running jobs need. */
  readonly partitions?: number | undefined;
}

/** The result of `defineQueue`. */
export interface QueueDefinition<In = unknown, Out = In, ResultIn = unknown, ResultOut = ResultIn> {
  /** The name of the queue's topic and of its group. */
  readonly name: string;
  /** The topic of the failed jobs: the name with `-dead`. */
  readonly deadLetter: string;
  readonly data: Serde<In, Out> | StandardSchema<In, Out>;
  readonly result?: Serde<ResultIn, ResultOut> | StandardSchema<ResultIn, ResultOut> | undefined;
  readonly steps?: boolean | undefined;
  readonly keepMs?: number | undefined;
  readonly retentionMs?: number | undefined;
  readonly keepUnfinished?: boolean | undefined;
  readonly retry: RetryOptions;
  readonly retryFor?: RetryFor<Out> | undefined;
  readonly keepFailed?: boolean | undefined;
  readonly limit: RateLimit | null | undefined;
  readonly maxRunning?: number | null | undefined;
  readonly maxRunningPerKey?: number | null | undefined;
  readonly limitPerKey?: RateLimit | null | undefined;
  readonly lockMs?: number | null | undefined;
  readonly prioritized?: boolean | undefined;
  readonly partitions: number | undefined;
}

const INT32_MAX = 0x7fffffff;
const TOPIC_LENGTH_MAX = 249;

/** A topic's name has up to 249 characters, and `-dead` takes five. */
const queueName = rule<string>(
  'a name of up to 244 letters, digits, ".", "_" and "-", such as "emails"',
  (value) => typeof value === "string" && /^(?!\.\.?$|__)[\w.-]{1,244}$/.test(value),
);

const limit: Rule<RateLimit | null> = (value, name) => {
  if (value === null) {
    return null;
  }
  const text = textOf('jobs per period, such as "10/s" or "100/15m"')(value, name);
  const { max, perMs } = asOption(name, () => parseRate(text));
  return {
    max: integerFrom(1, INT32_MAX)(max, name),
    perMs: integerFrom(RATE_PERIOD_MS_MIN, INT32_MAX)(perMs, `the milliseconds of ${name}`),
  };
};

const runningLimit: Rule<number | null> = (value, name) =>
  value === null ? null : integerFrom(1, RUNNING_LIMIT_MAX)(value, name);

const data: Rule<unknown> = (value, name) => {
  if ("~codec" in serdeLike(value, name)) {
    throw refusal(`${name}: a queue takes no registered schema; use client.topic(...).consumer()`);
  }
  return value;
};

/** Shorter times are most likely seconds or days by mistake, and would delete jobs unseen. */
const lifetime = duration(integerFrom(1_000, Number.MAX_SAFE_INTEGER));
const retention: Rule<number> = (value, name) => (value === -1 ? value : lifetime(value, name));

const queueOptions = {
  data: optional(data),
  result: optional(data),
  steps: optional(trueOrFalse),
  keepMs: optional(retention),
  retentionMs: optional(retention),
  keepUnfinished: optional(trueOrFalse),
  retry: withDefault(retryOption, { attempts: 5 }),
  retryFor: optional(
    rule<unknown>(
      "a function of the job without async",
      (value) => Object.prototype.toString.call(value) === "[object Function]",
    ),
  ),
  keepFailed: optional(trueOrFalse),
  limit: optional(limit),
  maxRunning: optional(runningLimit),
  maxRunningPerKey: optional(runningLimit),
  limitPerKey: optional((value, name) => keyRateLimit(limit(value, name), name)),
  lockMs: optional(lockLength),
  prioritized: optional(trueOrFalse),
  partitions: optional(integerFrom(1, INT32_MAX)),
};

const hints: OptionHints = {
  attempts: "write retry: { attempts }",
  backoff: "write retry: { attempts, backoffMs }",
  concurrency:
    "that is for work(handler, { concurrency }); for all workers together, write maxRunning",
  limiter: 'write limit: "10/s"',
  lockDuration: "write lockMs",
  priority: "write prioritized: true, and then add(data, { priority })",
  removeOnComplete: "write keepMs for results, and retentionMs for jobs",
  removeOnFail: "write keepFailed: false",
  schema: "write data",
  unique: "that is for add(data, { id, unique: true })",
};

/** Lets an option pass to the call that checks its value. */
export const passed = (value: unknown): unknown => value;

/** An unknown option of a queue is an error, because it might be a misspelt delay or limit. */
export function refuseUnknown(message: string): never {
  throw refusal(message);
}

/**
 * Defines a queue for `client.queue()`. The call needs no client, and sends nothing.
 * @throws MillraceError `INVALID_ARGUMENT`, `INVALID_CONFIG_VALUE`
 */
export function defineQueue<
  In = unknown,
  Out = AsJson<In>,
  ResultIn = unknown,
  ResultOut = ResultIn,
>(
  name: string,
  options: QueueOptions<In, Out, ResultIn, ResultOut> = {},
): QueueDefinition<In, Out, ResultIn, ResultOut> {
  readArgument(name, "name", queueName);
  if ("~standard" in Object(options)) {
    throw refusal("options: expected an object of options, got a schema; write { data: schema }");
  }
  const given = readOptions(options, queueOptions, hints, refuseUnknown);
  if (given.keepMs !== undefined && given.result === undefined && given.steps !== true) {
    throw refusal(
      "keepMs: only results and steps are kept for a time; add result, or write retentionMs",
    );
  }
  if (given.result !== undefined && resultsTopicOf(name).length > TOPIC_LENGTH_MAX) {
    throw refusal("name: a queue with results takes a name of up to 241 characters");
  }
  if (given.steps === true && deadLetterTopicOf(wakesQueueOf(name)).length > TOPIC_LENGTH_MAX) {
    throw refusal("name: a queue with steps takes a name of up to 238 characters");
  }
  const isLimited = Boolean(given.maxRunning || given.maxRunningPerKey || given.limitPerKey);
  if (isLimited && (given.partitions ?? 1) > 1) {
    throw refusal(
      "partitions: maxRunning, maxRunningPerKey and limitPerKey need a queue of one partition",
    );
  }
  if (given.prioritized && (given.partitions ?? 1) > 1) {
    throw refusal("partitions: prioritized needs a queue of one partition");
  }
  return Object.freeze({
    ...given,
    partitions: isLimited ? 1 : given.partitions,
    name,
    deadLetter: deadLetterTopicOf(name),
    data: given.data ?? json(),
  }) as QueueDefinition<In, Out, ResultIn, ResultOut>;
}

export const queueDefinition = rule<object>(
  'a queue of defineQueue, such as defineQueue("emails")',
  (value) => typeof Object(value).deadLetter === "string" && "data" in Object(value),
);
