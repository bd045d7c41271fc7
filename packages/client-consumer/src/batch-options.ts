// Options of `runBatches`: what they mean, their defaults, and the check of them.

import {
  type Duration,
  duration,
  integerFrom,
  type OptionHints,
  optional,
  readOptions,
  refusal,
  type Warn,
  withDefault,
} from "@millrace/client-core";
import type { AbortSignalLike } from "@millrace/runtime";
import { type EndPosition, endPosition } from "./bounds/until.js";
import {
  type RetryOptions,
  type RunConfig,
  type RunOptions,
  readRunOptions,
  runHints,
  runOptions,
  TIME_MAX,
} from "./processing/run-options.js";

/** Options of `runBatches`: the size of its lists, concurrency and failure handling. */
export interface RunBatchesOptions extends Pick<RunOptions, "holdAfterTimeout" | "timeoutMs"> {
  /** The most records in one list; 1 to 100,000. Default 1,000. */
  readonly maxRecords?: number | undefined;
  /** How long a list that is not full waits for more records, from its first one. Default 1,000. */
  readonly lingerMs?: Duration | undefined;
  /** Lists at a time, each of another partition; 1 to 1,000. Default 1. */
  readonly concurrency?: number | undefined;
  /** The retry policy. A failed list is tried again whole. Default: one attempt. */
  readonly retry?: RetryOptions | undefined;
  /**
   * The topic for records that fail alone. After a list's last attempt, or an error that
   * `retry.isRetriable` refuses, it is halved until the bad records run alone, with new attempts.
   * Default: none, and such a list ends the run.
   */
  readonly deadLetter?: string | undefined;
  /** Ends the run: no list starts any more, and the running ones finish. */
  readonly signal?: AbortSignalLike | undefined;
  /**
   * The bound at which the run resolves, after its commit. It takes the forms of a loop's `until`.
   * With it, the run rejects if `close` or `signal` stops it earlier. Default: the run has no end.
   */
  readonly until?: EndPosition | undefined;
}

/** Rules for options of `run` that lists cannot honour. Their defaults pass. */
const only =
  (allowed: unknown, reason: string) =>
  (value: unknown, name: string): undefined => {
    if (value !== undefined && value !== allowed) {
      throw refusal(`${name}: ${reason}; use run()`);
    }
    return undefined;
  };

const { concurrency, deadLetter, holdAfterTimeout, retry, signal, timeoutMs } = runOptions;

const batchOptions = {
  maxRecords: withDefault(integerFrom(1, 100_000), 1_000),
  lingerMs: withDefault(duration(integerFrom(0, TIME_MAX)), 1_000),
  until: optional(endPosition),
  concurrency,
  deadLetter,
  holdAfterTimeout,
  retry,
  signal,
  timeoutMs,
} satisfies Record<keyof RunBatchesOptions, unknown>;

const refusedOptions = {
  transactional: only(false, "runBatches has no transactions"),
  orderBy: only("partition", "a list has the records of one partition, in their order"),
  deadLetterExpired: only(false, "runBatches skips expired records"),
};

const batchHints: OptionHints = {
  ...runHints,
  batchSize: "write maxRecords",
  maxWaitMs: "write lingerMs",
};

/** @throws MillraceError `INVALID_CONFIG_VALUE` */
export function readBatchOptions(
  options: RunBatchesOptions,
  warn?: Warn,
): RunConfig & { readonly until: EndPosition | undefined } {
  const table = { ...batchOptions, ...refusedOptions };
  const { lingerMs, maxRecords, until, ...shared } = readOptions(options, table, batchHints, warn);
  return { ...readRunOptions(shared, warn), lists: { lingerMs, maxRecords }, until };
}
