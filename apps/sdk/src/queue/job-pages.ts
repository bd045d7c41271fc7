// The pages of `queue.jobs`: their options, their cursors and their entries.

import type { DelayedJob, QueueJob } from "@millrace/client-admin";
import {
  chosenKey,
  keyOption,
  type ListedJob,
  type ListPosition,
  listedStates,
  listJobs,
  mapBounded,
} from "@millrace/client-admin";
import {
  abortSignal,
  integerFrom,
  oneOf,
  optional,
  type Rule,
  readOptions,
  refusal,
  textBytes,
  textOf,
  trueOrFalse,
  withDefault,
} from "@millrace/client-core";
import { LISTED_JOBS_MAX, murmur2 } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import { hasCode, isMissing } from "./error-codes.js";
import { type DataSource, withData, withoutData } from "./job-data.js";
import { refuseUnknown } from "./queue-definition.js";
import type { QueueParts } from "./queue-parts.js";
import type { QueueResults } from "./queue-results.js";

/** A state whose jobs `jobs` can list. */
export type ListedState = "delayed" | "waiting" | "running" | "retrying" | "failed" | "done";

/** The options of `jobs`. */
export interface JobListOptions<State extends ListedState = ListedState> {
  /** The list has only jobs in this state. */
  readonly state: State;
  /** Only the jobs with this key, which the client finds by a scan of the state. Undefined and null are refused. */
  readonly key?: string | Uint8Array;
  /** The most jobs of the page, up to 1,000. Default 100. */
  readonly limit?: number | undefined;
  /** The `next` of the previous page. */
  readonly after?: string | undefined;
  /** With false, the jobs have no `data`, and a large job costs no more than a small one. Default true. */
  readonly data?: boolean | undefined;
  /** Ends the call with `ABORTED`. */
  readonly signal?: AbortSignalLike | undefined;
}

/** The result of `jobs`. */
export interface JobPage<
  Result = unknown,
  Data = unknown,
  State extends ListedState = ListedState,
> {
  /** The jobs, as `queue.job` gives them. Only the last page has fewer than `limit`. */
  readonly jobs: ((State extends "delayed" ? DelayedJob : QueueJob) & {
    readonly result?: Result;
    readonly data?: Data;
  })[];
  /** The `after` for the next page, which any process can use. It is undefined on the last page. */
  readonly next: string | undefined;
}

interface PageSource<Result, Data> extends Pick<DataSource<Data>, "serdes"> {
  readonly parts: QueueParts;
  readonly results: Pick<QueueResults<never, Result>, "decode"> | undefined;
}

const otherNames = new Map<unknown, ListedState>([
  ["active", "running"],
  ["completed", "done"],
]);

export const listedState: Rule<ListedState> = (value, name) => {
  if (otherNames.has(value)) {
    throw refusal(`${name}: no state is named "${value}"; write "${otherNames.get(value)}"`);
  }
  return oneOf(...listedStates)(value, name);
};

const listOptions = {
  state: listedState,
  ...keyOption,
  limit: withDefault(integerFrom(1, LISTED_JOBS_MAX), 100),
  after: optional(textOf("the next of the previous page")),
  data: withDefault(trueOrFalse, true),
  signal: optional(abortSignal),
};
const byPages = "write limit, and pass each page's next as after";
const hints = {
  0: "pass { state }",
  states: "write state, and list one at a time",
  start: byPages,
  end: byPages,
  offset: byPages,
};

const UNFIT_RESULT =
  "a listed job has no result, because the stored one does not fit the queue's definition; queue.job gives the reason";

/** A cursor ends with a checksum of its numbers and its list, so that no other list takes it. */
function cursorOf(list: string, numbers: readonly number[]): string {
  const checksum = murmur2(textBytes(`${list} ${numbers.join()}`)) >>> 0;
  return [...numbers, checksum].map((number) => number.toString(36)).join("_");
}

function numbersOf(list: string, cursor: string): ListPosition["numbers"] {
  const numbers = cursor
    .split("_")
    .slice(0, -1)
    .map((digits) => Number.parseInt(digits, 36));
  if (cursorOf(list, numbers) !== cursor) {
    throw refusal("after: expected the next of an earlier page of this queue and state");
  }
  return numbers;
}

export async function readJobPage<Result, Data, State extends ListedState>(
  source: PageSource<Result, Data>,
  options: JobListOptions<State>,
): Promise<JobPage<Result, Data, State>> {
  const { after, data, limit, signal, state } = readOptions(
    options as JobListOptions,
    listOptions,
    hints,
    refuseUnknown,
  );
  const key = chosenKey(options);
  const { parts, results, serdes } = source;
  const query = parts.queryOf({ signal });
  const topic = query.groupId;
  const withResult = state === "done" && results !== undefined;
  const list = `${topic} ${state} ${withResult}${key === undefined ? "" : ` ${key.join()}`}`;
  const listed = await listJobs(query, {
    state,
    topic,
    key,
    limit: limit + 1,
    endsWithProbe: true,
    after: after === undefined ? undefined : { topic, numbers: numbersOf(list, after) },
    withValue: data,
    withResult,
    checksIds: true,
  }).catch((error: unknown) => (meansNoJobs(error, state) ? [] : Promise.reject(error)));
  const jobs = await mapBounded(listed.slice(0, limit), async (job) => {
    const entry = { ...job.status, ...resultOf(source, job) };
    return data && job.isDeleted !== true
      ? await withData(entry, { cluster: parts.cluster, query, serdes, signal }, job)
      : withoutData(entry);
  });
  const last = listed.length > limit ? listed[limit - 1] : undefined;
  return { jobs, next: last && cursorOf(list, last.position.numbers) } as JobPage<
    Result,
    Data,
    State
  >;
}

/** Jobs can wait before their group exists. */
const meansNoJobs = (error: unknown, state: ListedState): boolean =>
  state === "waiting" ? hasCode(error, "UNKNOWN_TOPIC_OR_PARTITION") : isMissing(error);

/** One result of an earlier definition must not hide its whole page. */
function resultOf<Result, Data>(
  { parts, results }: PageSource<Result, Data>,
  { result, status }: ListedJob,
): { result: Result } | undefined {
  try {
    return results && result && { result: results.decode(status.jobId, result.value) };
  } catch {
    parts.warnOnce(UNFIT_RESULT);
    return undefined;
  }
}
