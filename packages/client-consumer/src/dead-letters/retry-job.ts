// Runs a failed job again under its id. That is the replay of its dead letter for its own group, under
// the lock that all replays share.

import { type ClusterClient, textBytes, throwIfAborted } from "@millrace/client-core";
import { isMillraceError, MillraceError, reasonOf } from "@millrace/protocol";
import {
  deadLetterHeaders,
  deadLetterTopicOf,
  headersOfCopy,
  JOB_TOKEN_HEADER,
  type JobRecord,
  jobIdAt,
  RECORD_ID_HEADER,
  replayOriginHeader,
  withoutRecordId,
} from "@millrace/protocol/internal";
import type { AbortSignalLike } from "@millrace/runtime";
import { Mutex } from "@millrace/runtime/internal";
import { carriedJobId } from "../queue/job-names.js";
import type { Span } from "./dead-letter-marks.js";
import type { PageRanges } from "./dead-letter-pages.js";
import { type FailedRecord, LetterSource } from "./dead-letter-source.js";
import { findLetters } from "./find-letters.js";
import { planReplay, type ReplayVerdict, replayOf } from "./replay-plan.js";

type Replay = ReturnType<typeof replayOf>;

interface JobState {
  readonly state: string;
}

interface FailedJob extends JobState, JobRecord {
  readonly jobId: string;
}

export interface RetryContext {
  readonly client: ClusterClient;
  readonly groupId: string;
  readonly signal: AbortSignalLike | undefined;
  /** Resolves as `admin.queues.job` does. */
  readonly find: (jobId: string) => Promise<JobState>;
  /** Needs a producer with `compressToFit`. */
  readonly send: (record: Replay) => Promise<unknown>;
  readonly warn: (text: string) => void;
}

/** `"no letter"`: the job has failed, but has no open letter in `TOPIC-dead`. */
export type RetryOutcome = "retried" | "not failed" | "no letter";

const OLDER_BROKER =
  "a job with a generated id runs again, but brokers up to 0.7.0 go on reporting its first failure; upgrade all brokers";

/** The retries of one client and queue wait here, because a refused lock is asked for only after a backoff. */
const retryLocks = new WeakMap<ClusterClient, Map<string, Mutex>>();

function turnsOf(client: ClusterClient, topic: string): Mutex {
  const byTopic = retryLocks.get(client) ?? new Map<string, Mutex>();
  const mutex = byTopic.get(topic) ?? new Mutex();
  retryLocks.set(client, byTopic.set(topic, mutex));
  return mutex;
}

/** Returns whether the letter's job had neither an id nor a delay, and was not retried before. */
export const hasGeneratedId = ({ record }: FailedRecord): boolean =>
  carriedJobId(record) === undefined;

const isFailed = (job: JobState): job is FailedJob => job.state === "failed";

/** Returns the generated id of the failed record; undefined if the letter does not name one. */
function failedRecordId({ origin, record }: FailedRecord): string | undefined {
  const timestamp = record.header(deadLetterHeaders.recordTimestamp);
  return origin && timestamp ? jobIdAt({ ...origin, timestamp: Number(timestamp) }) : undefined;
}

export const jobIdOfLetter = (letter: FailedRecord): string | undefined =>
  carriedJobId(letter.record) ?? failedRecordId(letter);

/** Returns the record that runs the letter's job again. It carries the job's id, also a generated one. */
export function retryOf(
  letter: FailedRecord,
  verdict: ReplayVerdict | undefined,
  jobId: string | undefined = jobIdOfLetter(letter),
): Replay {
  const { origin, record } = letter;
  const replay = replayOf(letter, origin?.topic ?? "", verdict);
  if (origin === undefined || jobId === undefined || verdict?.recipients !== "group") {
    return replay;
  }
  const headers = [...replay.headers, replayOriginHeader(origin)];
  if (carriedJobId(record) === jobId) {
    return { ...replay, headers };
  }
  const others = withoutRecordId(headers).filter(({ key }) => key !== JOB_TOKEN_HEADER);
  const id = { key: RECORD_ID_HEADER, value: textBytes(jobId) };
  return { ...replay, headers: headersOfCopy([...others, id]) };
}

export async function retryJob(context: RetryContext, jobId: string): Promise<RetryOutcome> {
  const { client, find, signal, warn } = context;
  const job = await find(jobId);
  if (!isFailed(job)) {
    return "not failed";
  }
  const place = { client, signal, topic: deadLetterTopicOf(job.topic) };
  return await turnsOf(client, job.topic).run(async () => {
    const pages = await findLetters(place, job.offset).catch(noneIfMissing);
    if (pages.length === 0) {
      return "no letter";
    }
    const source = await LetterSource.open(place);
    return await source.marks.exclusively({ signal, warn, needsLock: true }, () =>
      replayFailure(context, job, source, pages),
    );
  });
}

function noneIfMissing(error: unknown): [] {
  if (isMillraceError(error) && error.code === "UNKNOWN_TOPIC_OR_PARTITION") {
    return [];
  }
  throw error;
}

/** A worker that dies before its acknowledgement leaves several letters of one failure. */
async function openLettersOf(
  { groupId }: RetryContext,
  job: FailedJob,
  source: LetterSource,
  pages: readonly PageRanges[],
): Promise<{ last: FailedRecord | undefined; spans: Map<number, Span[]> }> {
  const spans = new Map<number, Span[]>();
  let last: FailedRecord | undefined;
  for (const page of pages) {
    for await (const { letter, partition, span } of source.read(page)) {
      const isOwn = letter.group === groupId && letter.origin?.topic === job.topic;
      if (isOwn && failedRecordId(letter) === jobIdAt(job)) {
        last = { ...letter, record: letter.record.copy() };
        spans.set(partition, [...(spans.get(partition) ?? []), span]);
      }
    }
  }
  return { last, spans };
}

async function replayFailure(
  context: RetryContext,
  job: FailedJob,
  source: LetterSource,
  pages: readonly PageRanges[],
): Promise<RetryOutcome> {
  const { client, find, send, signal, warn } = context;
  const { jobId, topic } = job;
  const isUnchanged = async (): Promise<boolean> => {
    const current = await find(jobId);
    return isFailed(current) && jobIdAt(current) === jobIdAt(job);
  };
  const { last, spans } = await openLettersOf(context, job, source, pages);
  const request = { allowed: [topic], isForAll: false, isLoggedIn: true, signal };
  const [verdict] = (await planReplay(client, last ? [last] : [], request)).values();
  await source.marks.demandWritable(spans);
  // Another call may have retried the job, and its new run may have failed already.
  if (!(await isUnchanged())) {
    return "not failed";
  }
  if (last === undefined || verdict?.recipients !== "group") {
    return "no letter";
  }
  throwIfAborted(signal);
  source.marks.hasRetries ||= jobId === jobIdAt(job);
  await send(retryOf(last, verdict, jobId));
  try {
    await source.marks.add(spans);
  } catch (cause) {
    const message = `job ${JSON.stringify(jobId)} runs again, but its letter in ${last.record.topic} stays open, and should be dropped: ${reasonOf(cause)}`;
    const code = isMillraceError(cause) ? cause.code : "UNKNOWN_SERVER_ERROR";
    throw new MillraceError(code, message, { cause, retriable: false, details: { changed: 1 } });
  }
  if (jobId === jobIdAt(job) && (await isUnchanged().catch(() => false))) {
    warn(OLDER_BROKER);
  }
  return "retried";
}
