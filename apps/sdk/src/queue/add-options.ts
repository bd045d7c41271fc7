// The options of `queue.add`: their checks, and the fields of the job's record that follow from them.

import {
  abortSignal,
  type Duration,
  duration,
  integerFrom,
  millisecondsOf,
  optional,
  readOptions,
  refusal,
  rule,
  textOf,
  trueOrFalse,
} from "@millrace/client-core";
import type { ProducerRecord } from "@millrace/client-producer";
import { argumentError, JOB, UNIQUE } from "@millrace/client-producer";
import {
  DELAY_MS_MAX,
  JOB_TOKEN_HEADER,
  MAX_DELAY_HEADER,
  madeFor,
  parseJobRecord,
  recordIdProblem,
} from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import type { TypedProducerRecord } from "../typed/typed-record.js";
import { priorityOption, withPriority } from "./job-priority.js";
import type { JobKey } from "./job-records.js";
import { passed, type QueueDefinition, refuseUnknown } from "./queue-definition.js";

/** The options of a job. */
export interface AddOptions
  extends Pick<ProducerRecord, "delayMs" | "deliverAt" | "headers" | "replace" | "ttlMs"> {
  /** The job's record id. The queue takes one job for each id within the deduplication window, unless the job is `unique`. */
  readonly id?: string | undefined;
  /**
   * Makes the job a duplicate only while a job with its `id` is delayed, waiting, running or retrying.
   * It needs a queue with one partition.
   */
  readonly unique?: boolean | undefined;
  /** The job's key, such as its tenant. The settings for keys count by it, and it chooses the partition. */
  readonly key?: string | Uint8Array | null | undefined;
  /**
   * The longest wait of a debounce, from the first of the jobs that replace each other. It needs
   * `replace` and `delayMs`. Default: each replacement puts the job off again, without a limit.
   */
  readonly maxDelayMs?: Duration | undefined;
  /** From 0 to 1,023, in a queue with `prioritized`. Jobs with a lower number start first. Default: 0. */
  readonly priority?: number | undefined;
  /** Ends the wait with `ABORTED`, as in `Producer.send`. */
  readonly signal?: AbortSignalLike | undefined;
}

const jobKey = rule<JobKey>(
  "a string or a Uint8Array",
  (key) => key === null || typeof key === "string" || ArrayBuffer.isView(key),
);

/** The default of `add`, which needs no check. */
export const NO_OPTIONS: AddOptions = {};

const addOptions = {
  id: optional(textOf("a job's id")),
  delayMs: passed,
  deliverAt: passed,
  headers: passed,
  key: optional(jobKey),
  maxDelayMs: optional(duration(integerFrom(1, DELAY_MS_MAX))),
  priority: priorityOption,
  replace: passed,
  signal: optional(abortSignal),
  transaction: passed,
  ttlMs: passed,
  unique: optional(trueOrFalse),
};
const inRetry = "that is for defineQueue(name, { retry }), or for its retryFor if the jobs differ";
const byRetention =
  "a job stays for the retentionMs of defineQueue; to reuse an id after its job, write unique: true";
const wrongOptionHints = {
  attempts: inRetry,
  backoff: inRetry,
  deduplication: "write id and unique: true; for a debounce, write id, delayMs and replace: true",
  delay: "write delayMs",
  jobId: "write id; with unique: true, the id is free again when its job has ended",
  maxWait: "write maxDelayMs",
  recordId: "write id",
  removeOnComplete: byRetention,
  removeOnFail:
    "that is for defineQueue(name, { keepFailed: false }); to reuse an id after its job, write unique: true",
  repeat: "call queue.schedule()",
};

/** @throws MillraceError `INVALID_CONFIG_VALUE`, or `INVALID_ARGUMENT` for an id that no record can have */
export function checkAddOptions(queue: string, data: unknown, options: AddOptions): void {
  if (options === NO_OPTIONS) {
    return;
  }
  // BullMQ's form is `add(name, data)`, which puts the fields of the data in place of the options.
  const hint = typeof data === "string" ? "; a job has no name, so write add(data, options)" : "";
  const { maxDelayMs } = readOptions(options, addOptions, wrongOptionHints, (message) =>
    refuseUnknown(`${message}${hint}`),
  );
  const { delayMs, id, replace } = options;
  const problem = id === undefined ? undefined : recordIdProblem(id);
  if (problem !== undefined) {
    throw argumentError(`id: ${problem}`);
  }
  // Every look-up of such an id would find the earlier job, whose position it names.
  if (id !== undefined && parseJobRecord(queue, id) !== undefined) {
    throw refusal(
      `id: ${id} was generated for an earlier job of this queue; choose an id of your own, or leave it out`,
    );
  }
  if (options.unique === true) {
    checkUnique(options);
  }
  if (replace === true && (id === undefined || !isDelayed(options))) {
    throw refusal("replace: a debounce needs an id, and delayMs or deliverAt");
  }
  if (maxDelayMs === undefined) {
    return;
  }
  if (replace !== true || delayMs === undefined) {
    throw refusal("maxDelayMs: it limits a debounce, which needs an id, delayMs and replace: true");
  }
  if (millisecondsOf(delayMs, "delayMs") > maxDelayMs) {
    throw refusal(`maxDelayMs: expected at least delayMs, got ${maxDelayMs} ms`);
  }
}

function checkUnique({
  id,
  replace,
  transaction,
}: AddOptions & { readonly transaction?: unknown }): void {
  if (id === undefined) {
    throw refusal("unique: it needs an id, by which jobs are compared");
  }
  if (replace === true) {
    throw refusal("unique: it keeps the earlier job, and replace keeps the later one; choose one");
  }
  if (transaction !== undefined) {
    throw refusal(
      "unique: a transaction cannot hold an id until its commit; add the job after the commit, or use a plain id",
    );
  }
}

const isDelayed = ({ delayMs, deliverAt }: AddOptions): boolean =>
  delayMs !== undefined || deliverAt !== undefined;

/** Returns the record of a job with checked options. It has no needless field, because each is copied twice. */
export function jobRecordOf<Data>(
  definition: Pick<QueueDefinition, "prioritized">,
  value: Data,
  options: AddOptions & { readonly transaction?: unknown },
): TypedProducerRecord<JobKey, Data> {
  const { id, maxDelayMs, priority, signal, transaction, unique, ...rest } = options;
  if (unique === true) {
    // It travels in an envelope, and as a replacement, which no window of ids drops.
    Object.assign(
      rest,
      { replace: true, [UNIQUE]: true },
      isDelayed(options) ? {} : { delayMs: 0 },
    );
  }
  const headers = withPriority(definition, headersOf(options), priority);
  return headers === undefined
    ? Object.assign(rest, { recordId: id, value, [JOB]: true })
    : Object.assign(rest, { headers, recordId: id, value, [JOB]: true });
}

function headersOf(options: AddOptions): AddOptions["headers"] {
  const { headers = [], maxDelayMs } = options;
  const needsToken = isDelayed(options) || options.unique === true;
  // The producer refuses what is no list.
  if (!needsToken || !Array.isArray(headers)) {
    return options.headers;
  }
  // The producer fills in the value.
  const own = [...headers, madeFor("job", { key: JOB_TOKEN_HEADER, value: null })];
  if (maxDelayMs !== undefined) {
    const value = String(millisecondsOf(maxDelayMs, "maxDelayMs"));
    own.push(madeFor("job", { key: MAX_DELAY_HEADER, value }));
  }
  return own;
}
