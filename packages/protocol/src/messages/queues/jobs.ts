// Questions about a queue's jobs that any broker answers whole, by asking the others (ADR 49).

import { RECORD_ID_BYTES_MAX } from "../../headers/record-id.js";
import {
  array,
  boolean,
  bytes,
  type Infer,
  integer,
  map,
  nullable,
  oneOf,
  sparse,
  text,
  tuple,
  withOptional,
} from "../../schema.js";
import {
  count,
  errorMessage,
  errorNumber,
  milliseconds,
  safeInteger,
  topicId,
  topicName,
} from "../fields.js";
import { groupId } from "../groups/groups.js";
import { ifAny, jobContent, LISTED_JOBS_MAX, listedJob } from "./queue-control.js";

/** The most waits that one request adds or drops, and that one response ends. */
export const JOB_WAITS_MAX = 1_000;
/** The most offsets in `watched`. */
export const WATCHED_JOBS_MAX = 10_000;
/** The most `names`, and the most `places`, of one `readJobs`. */
export const READ_JOBS_MAX = 64;

const jobId = text(RECORD_ID_BYTES_MAX);
const offset = integer(0);
const resultValue = nullable(bytes(0x7fffffff));

const optionalContent = sparse<Infer<typeof jobContent> | undefined>(jobContent, undefined);

/** The attempt that has produced a result. Workers up to 0.8.0 store neither its number nor its start. */
export const jobRun = tuple({
  attempts: nullable(count),
  startedAt: nullable(safeInteger),
  finishedAt: safeInteger,
});

export const findJobRequest = /* @__PURE__ */ withOptional<
  "withValue" | "withContent" | "isBefore"
>()(
  map({
    groupId,
    topic: topicName,
    /** Any id of the job; null if `place` names it. */
    jobId: nullable(jobId),
    /** `[partition, offset, timestamp]`: exactly this record. A timestamp of null fits any. */
    place: nullable(tuple({ partition: count, offset, timestamp: nullable(safeInteger) })),
    /** `jobId` is the sender's own id, even if it looks like a generated one. */
    isRecordId: boolean,
    /** Asks for the id's newest job, even if an earlier one is unfinished. */
    wantsNewest: boolean,
    /** Asks for `result`, which needs the right to read the topic of results. */
    withResult: boolean,
    /** Asks for `delayedValue`. */
    withValue: sparse<boolean | undefined>(boolean, undefined),
    /** Asks for `content`. Without `place`, it comes only if `job` lacks a part of the value. */
    withContent: sparse<boolean | undefined>(boolean, undefined),
    /** Asks for the newest job of `jobId` that precedes `place` in its partition. The response has no error or result. */
    isBefore: sparse<boolean | undefined>(boolean, undefined),
  }),
);

export const findJobResponse = /* @__PURE__ */ withOptional<"run" | "delayedValue" | "content">()(
  map({
    /** The job's own id. */
    jobId,
    /** `[partition, offset, timestamp]`: the job's record, also if its state is unknown. For a delayed job, the id's previous record. */
    record: nullable(tuple({ partition: count, offset, timestamp: safeInteger })),
    /** The state of a job that has reached its topic. */
    job: nullable(listedJob),
    /** A job that waits in the delay log. */
    delayed: nullable(
      withOptional<"key" | "priority" | "sentAt">()(
        map({
          partition: count,
          deliverAt: safeInteger,
          recordId: jobId,
          scheduledId: text(),
          /** The header `__job.priority`. */
          priority: sparse<number | undefined>(count, undefined),
          /** Its first 256 bytes. */
          key: sparse<Uint8Array | undefined>(bytes(256), undefined),
          /** The header `__send.at`. */
          sentAt: sparse<number | undefined>(integer(0), undefined),
        }),
      ),
    ),
    /** When the job was removed, if it was delayed then. */
    removedAt: nullable(safeInteger),
    /** `[value, timestamp]`. */
    result: nullable(tuple({ value: resultValue, timestamp: safeInteger })),
    /** The whole value of a delayed job. */
    delayedValue: sparse<Uint8Array | null | undefined>(resultValue, undefined),
    /** The content of `job`. It is left out if it has more than 1 MiB. */
    content: optionalContent,
    /** `[attempts, startedAt, finishedAt]`, beside a `result`. */
    run: sparse<Infer<typeof jobRun> | undefined>(jobRun, undefined),
  }),
);

/** A wait for a result, with all that another broker needs to take it over. */
export const jobWait = tuple({
  waitId: integer(0),
  jobId,
  /** The job's record, once it is known. A later job with the id does not replace it. */
  record: nullable(tuple({ partition: count, offset, timestamp: safeInteger })),
  /** Set once the job was seen delayed: the generated id of its id's previous record, or empty for none. */
  previous: nullable(jobId),
});

export const awaitJobsRequest = map({
  /** The name of the queue's group and topic. */
  queue: topicName,
  /** Tells the sessions of one connection apart. */
  sessionId: integer(0),
  /** The client has no other waits, so the broker begins the session if it lacks it. */
  isFirst: boolean,
  added: array(jobWait, JOB_WAITS_MAX),
  /** The waits that the client has given up. */
  dropped: array(integer(0), JOB_WAITS_MAX),
  /** How long the response may wait for the end of a job. The session's next request ends that time. */
  maxWaitMs: milliseconds,
});

export const awaitJobsResponse = map({
  /** `[waitId, end, value, errorCode, errorMessage]`. `done` has no result, `gone` was delayed and has left no job, and `error` is the look-up's own failure. `errorMessage` also has the error of a `failed` job. */
  ended: array(
    tuple({
      waitId: integer(0),
      end: oneOf("result", "done", "failed", "removed", "unknown", "gone", "error"),
      value: resultValue,
      errorCode: errorNumber,
      errorMessage,
    }),
    JOB_WAITS_MAX,
  ),
  /** The waits about whose jobs the broker has learnt more. A new session adds them in this form. */
  updated: array(jobWait, JOB_WAITS_MAX),
});

export const changeJobRequest = /* @__PURE__ */ withOptional<
  "callId" | "requestId" | "isRepeat" | "attemptedAt" | "attemptAgeMs"
>()(
  map({
    groupId,
    topic: topicName,
    /** Stands for all unfinished jobs with this id. */
    jobId,
    /** 0 makes them due. 1 removes them. */
    change: integer(0, 1),
    /** A random text that all attempts of one call share. Together they make at most one delayed job due. */
    callId: sparse<string | undefined>(text(16), undefined),
    /** A random text, which stays the same until the client gets a response. */
    requestId: sparse<string | undefined>(text(16), undefined),
    /** The client has sent this `requestId` before. If a broker remembers the response, nothing changes again. */
    isRepeat: sparse(boolean, false),
    /** The time of an earlier attempt of this removal. A newer job gives `REMOVAL_OUTCOME_UNKNOWN`. */
    attemptedAt: sparse<number | undefined>(integer(0), undefined),
    /** The time since `attemptedAt`, in case the client's clock is ahead. */
    attemptAgeMs: sparse<number | undefined>(integer(0), undefined),
  }),
);

export const changeJobResponse = /* @__PURE__ */ withOptional<"isRecalled">()(
  map({
    /** The jobs that have changed, also if an error has ended the work. */
    count: integer(0),
    /** The id's newest job was removed before this request. */
    wasRemoved: boolean,
    /** The error came during a change, which may have taken effect. */
    isInDoubt: boolean,
    errorCode: errorNumber,
    errorMessage,
    /** This is the response to an earlier request with the same `requestId`. */
    isRecalled: sparse(boolean, false),
  }),
);

/** The place at which a sweep goes on. Only the broker reads it. */
export const sweepCursor = tuple({
  topic: topicName,
  isDelayed: boolean,
  partition: count,
  rest: nullable(tuple({ from: safeInteger, end: safeInteger })),
});

export const sweepJobsRequest = /* @__PURE__ */ withOptional<
  "requestId" | "isRepeat" | "attemptedAt" | "attemptAgeMs"
>()(
  map({
    groupId,
    /** null: all topics of the queue. */
    topic: nullable(topicName),
    /** 0 makes jobs due. 1 removes them. */
    change: integer(0, 1),
    delayed: boolean,
    waiting: boolean,
    retrying: boolean,
    /** The cursor of the last response; null in the first request. */
    cursor: nullable(sweepCursor),
    /** A random text, which stays the same until the client gets a response. */
    requestId: sparse<string | undefined>(text(16), undefined),
    /** The client has sent this `requestId` before. If a broker remembers the response, nothing changes again. */
    isRepeat: sparse(boolean, false),
    /** The time of an earlier attempt of this removal. A newer job gives `REMOVAL_OUTCOME_UNKNOWN`. */
    attemptedAt: sparse<number | undefined>(integer(0), undefined),
    /** The time since `attemptedAt`, in case the client's clock is ahead. */
    attemptAgeMs: sparse<number | undefined>(integer(0), undefined),
  }),
);

export const sweepJobsResponse = /* @__PURE__ */ withOptional<"isRecalled">()(
  map({
    /** The jobs that have changed, also if an error has ended the work. */
    count: integer(0),
    /** null at the end. */
    cursor: nullable(sweepCursor),
    errorCode: errorNumber,
    errorMessage,
    /** This is the response to an earlier request with the same `requestId`. */
    isRecalled: sparse(boolean, false),
  }),
);

export const recallChangeRequest = map({ groupId, requestId: text(16) });

export const recallChangeResponse = map({
  /** The node's response to such a request; null if it has had none. */
  changeJob: nullable(changeJobResponse),
  sweepJobs: nullable(sweepJobsResponse),
});

export const countJobsRequest = /* @__PURE__ */ withOptional<"withFailed">()(
  map({
    groupId,
    topic: topicName,
    /** Asks for `failed`. */
    withFailed: sparse<boolean | undefined>(boolean, undefined),
  }),
);

export const countJobsResponse = /* @__PURE__ */ withOptional<
  "failed" | "unreadWaiting" | "unreadFailed"
>()(
  map({
    delayed: integer(0),
    waiting: integer(0),
    running: integer(0),
    retrying: integer(0),
    /** The failed jobs with an open letter in `TOPIC-dead`. Absent if the group has another name than the topic, or they cannot be counted now. */
    failed: sparse<number | undefined>(integer(0), undefined),
    /** The offsets in `waiting` that were not read, and may have no job. */
    unreadWaiting: sparse<number | undefined>(integer(0), undefined),
    /** The same for `failed`. */
    unreadFailed: sparse<number | undefined>(integer(0), undefined),
  }),
);

export const countLettersRequest = map({
  /** A dead-letter topic. */
  topic: topicName,
});

export const countLettersResponse = /* @__PURE__ */ withOptional<"hasSteps">()(
  map({
    /** The failures that have an open letter. */
    open: integer(0),
    /** The part of `open` that is offsets which no leader has read, and so may be no letters. */
    unread: integer(0),
    /** The letters behind the last mark that the topic has deleted. */
    deleted: sparse(integer(0), 0),
    /** An open letter is older than half the topic's own `retention.ms`, which waits for no letter. */
    isExpiring: sparse(boolean, false),
    /** "guessed": no role says that the topic has letters. "none": its role says that it has none, and the counts are 0. */
    standing: sparse(oneOf("declared", "guessed", "none"), "declared"),
    /** The letters are those of a queue with steps. */
    hasSteps: sparse<boolean | undefined>(boolean, undefined),
  }),
);

export const readFailuresRequest = /* @__PURE__ */ withOptional<"wantsCount">()(
  map({
    /** The name of the queue's topic and group. "": the letters of all groups count. */
    queue: text(249),
    /** The dead-letter topic. */
    topicId,
    /** A partition that this node leads. */
    partition: count,
    /** `[from, to]`: the offsets of finished letters, in order, each without `to`. */
    finished: array(tuple({ from: offset, to: offset })),
    /** Asks for `count` in place of `fingerprints`. */
    wantsCount: sparse<boolean | undefined>(boolean, undefined),
  }),
);

export const readFailuresResponse = /* @__PURE__ */ withOptional<"count">()(
  map({
    /** For each failure with an open letter, a hash of its group and its record's place. */
    fingerprints: array(integer(0)),
    /** The number of those failures. */
    count: sparse<number | undefined>(integer(0), undefined),
    /** The open offsets that the leader has not read. */
    unreadCount: integer(0),
  }),
);

/** A job as the leader of its partition sees it. */
export const leaderJob = /* @__PURE__ */ withOptional<
  "replayOf" | "content" | "followedOffset" | "isNewVersion"
>()(
  map({
    job: listedJob,
    /** The job has ended, and the leader no longer knows how. Its `state` means nothing. */
    isForgotten: boolean,
    /** The record's id or token was copied from another record. */
    isCopy: boolean,
    /** The delay log has written the record. */
    isDelivery: boolean,
    /** The record is a replay that addresses this group. */
    isReplay: boolean,
    /** The handler of an earlier job of its id has added it. */
    isSuccessor: sparse<boolean | undefined>(boolean, undefined),
    /** The offset of that job, if it is in the same partition and this one is no retry. */
    followedOffset: sparse<number | undefined>(integer(0), undefined),
    /** The record is a replacement, but no successor and no retry. */
    isNewVersion: sparse<boolean | undefined>(boolean, undefined),
    /** With `isThorough`: the checksum of the key and the value. */
    checksum: integer(0),
    /** The place of the failed record that this one says it replays, as `PARTITION@OFFSET`. */
    replayOf: sparse<string | undefined>(text(32), undefined),
    /** With `withContent`, for the jobs of `places`. */
    content: optionalContent,
  }),
);

export const readJobsRequest = /* @__PURE__ */ withOptional<"withContent">()(
  map({
    groupId,
    topicId,
    /** A partition that this node leads. */
    partition: count,
    /** `[name, isThorough]`: asks for the unfinished jobs with this id or token, and for the newest that has ended lately. `isThorough` adds earlier ones of any age. */
    names: array(tuple({ name: jobId, isThorough: boolean }), READ_JOBS_MAX),
    /** `[offset, timestamp, hasResult]`. With `hasResult`, the leader finishes a delivered job that was not removed. */
    places: array(
      tuple({ offset, timestamp: nullable(safeInteger), hasResult: boolean }),
      READ_JOBS_MAX,
    ),
    watched: array(offset, WATCHED_JOBS_MAX),
    withContent: sparse<boolean | undefined>(boolean, undefined),
  }),
);

export const readJobsResponse = map({
  /** For each of `names`, newest first. */
  named: array(array(leaderJob), READ_JOBS_MAX),
  /** For each of `places`; null if the partition has no such record. */
  placed: array(nullable(leaderJob), READ_JOBS_MAX),
  /** Those of `watched` that have no unfinished job. */
  ended: array(offset, WATCHED_JOBS_MAX),
});

/** A done or failed job of a list. */
export const endedJob = /* @__PURE__ */ withOptional<"content" | "result" | "run" | "isDeleted">()(
  map({
    /** `[partition, offset, time]`: the letter, result or job's record from which the list has it. */
    source: tuple({ partition: count, offset, time: safeInteger }),
    jobId,
    /** The partition of the job's record. */
    partition: count,
    job: listedJob,
    /** It comes only if `job` lacks a part of the value, and has at most 1 MiB. */
    content: optionalContent,
    /** The value of the job's result. */
    result: ifAny(resultValue),
    /** `[attempts, startedAt, finishedAt]`, for a job with a result. */
    run: ifAny(jobRun),
    /** The job's record is deleted, so `job` has no key and no value. */
    isDeleted: ifAny(boolean),
  }),
);

export const listEndedJobsRequest = map({
  groupId,
  topic: topicName,
  state: oneOf("done", "failed"),
  /** Whether done jobs come from the topic of results, with `result`. null: from there if the caller may read it, and without `result`. */
  withResult: nullable(boolean),
  /** Asks for each job's `content`. */
  withContent: boolean,
  /** For each partition of the source, the offset before which the list goes on; null at first. */
  before: nullable(array(offset)),
  limit: integer(1, LISTED_JOBS_MAX),
});

export const listEndedJobsResponse = map({
  /** Newest first. The list may be short or empty although more jobs follow. */
  jobs: array(endedJob, LISTED_JOBS_MAX),
  /** The `before` that leads to these jobs. With their `source`, it gives the place behind each. */
  start: array(offset),
  /** The `before` for the next request; null at the end. */
  next: nullable(array(offset)),
});

export const countDoneJobsRequest = map({
  groupId,
  /** The topic of the jobs. */
  topic: topicName,
  /** Whether the count comes from that topic, or from its topic of results. */
  source: oneOf("jobs", "results"),
  /** A partition of the source that this broker leads. */
  partition: count,
  /** The `next` of the previous response; 0 at first. */
  from: offset,
});

export const countDoneJobsResponse = map({
  /** The done jobs from `from` to just before `next`. */
  count: integer(0),
  /** null at the end of the partition. */
  next: nullable(offset),
});

export const readEndedJobsRequest = map({
  groupId,
  /** The topic of the jobs. */
  topic: topicName,
  /** The content of the topic of `topicId`. */
  source: oneOf("jobs", "letters", "results"),
  topicId,
  /** A partition that this node leads. */
  partition: count,
  before: offset,
  /** `[from, to]`: the offsets of finished letters, in order, each without `to`. */
  finished: array(tuple({ from: offset, to: offset })),
  withResult: boolean,
  withContent: boolean,
  limit: integer(1, LISTED_JOBS_MAX),
});

export const readEndedJobsResponse = map({
  /** By falling offset. Their ids are not checked, and the job of a result has only its place. */
  jobs: array(endedJob, LISTED_JOBS_MAX),
  /** The offsets of the results whose id has an earlier one. */
  repeats: array(offset, LISTED_JOBS_MAX),
  /** The `before` for the next request; 0 at the end. */
  next: offset,
});
