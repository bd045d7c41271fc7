// The control of queues: their pause and their limits, and the states of their jobs.

import { RECORD_ID_BYTES_MAX } from "../../headers/record-id.js";
import {
  array,
  boolean,
  bytes,
  integer,
  map,
  nullable,
  oneOf,
  type Schema,
  sparse,
  text,
  tuple,
  withOptional,
} from "../../schema.js";
import { count, int32, milliseconds, safeInteger, topicId, topicName } from "../fields.js";
import { groupId } from "../groups/groups.js";
import { JOB_NOTE_BYTES_MAX, NOTED_WAITS_MAX, notedWait } from "./queues.js";

export const RATE_PERIOD_MS_MIN = 100;
export const LISTED_JOBS_MAX = 1_000;
/** A listed job has this much of its key and of its value. */
export const JOB_PREVIEW_BYTES = 256;

/** The highest limit of running jobs. A partition holds no more locks than these. */
export const RUNNING_LIMIT_MAX = 3_500;

/** A bucket of a slower limit would have to be stored, to outlast a change of leader. */
export const KEY_INTERVAL_MS_MAX = 60_000;
export const PAUSED_KEYS_MAX = 1_000;
/** A paused or selected key is shorter than a listed job's preview, so it never equals a cut one. */
export const CHOSEN_KEY_BYTES_MAX = JOB_PREVIEW_BYTES - 1;
export const LOCK_MS_MIN = 1_000;
export const LOCK_MS_MAX = 3_600_000;

/** A field that is sent only if it has a value. */
export const ifAny = <T>(schema: Schema<T>): Schema<T | undefined> =>
  sparse<T | undefined>(schema, undefined);

/** The states of a job. Their indexes are their numbers on the wire. */
export const jobStates = ["waiting", "running", "retrying", "done", "failed"] as const;

export const queueRateLimit = map({
  /** The most deliveries in any period. */
  max: integer(1, 0x7fffffff),
  /** The length of the period. */
  perMs: integer(RATE_PERIOD_MS_MIN, 0x7fffffff),
});

export const jobKeys = array(bytes(CHOSEN_KEY_BYTES_MAX), PAUSED_KEYS_MAX);

/** -1 means no limit. */
const retentionMs = integer(-1);

/** Only clients of 0.11.0 send it. */
export const claimQueueTopicRequest = /* @__PURE__ */ withOptional<"retentionMs">()(
  map({
    queue: topicName,
    /** The queue's own topic, or that of its results or dead letters. */
    topicId,
    /** The `retention.ms` that the queue's definition has given the topic. */
    retentionMs: sparse<number | undefined>(retentionMs, undefined),
  }),
);

export const claimQueueTopicResponse = map({});

export const raiseRetentionRequest = map({
  topic: topicName,
  /** The retention of the queue's definition; -1 for no limit. */
  retentionMs,
  /** True changes nothing, and needs no right to change settings. */
  validateOnly: boolean,
});

export const raiseRetentionResponse = map({
  /** `kept`: the topic has a shorter retention that an operator has set. */
  outcome: oneOf("raised", "enough", "kept"),
});

export const queuePermitsRequest = map({
  groupId,
  /** The node that asks. */
  nodeId: int32,
  /** The group's limit, as that node knows it. */
  rateLimit: queueRateLimit,
  /** The number of records that it could deliver now. */
  wanted: count,
  /** The number of earlier permits that started no job. */
  returned: count,
});

export const queuePermitsResponse = map({
  /** The number of records that the node may deliver now. */
  granted: count,
  /** The time until it should ask again. */
  waitMs: milliseconds,
});

/** The whole value of a job's record, and the headers that may name its schema. */
export const jobContent = map({
  value: nullable(bytes(0x7fffffff)),
  headers: array(tuple({ key: text(0x7fffffff), value: nullable(bytes(0x7fffffff)) })),
});

export const listQueueJobsRequest = /* @__PURE__ */ withOptional<
  "search" | "withContent" | "withCopies"
>()(
  map({
    groupId,
    topicId,
    partition: count,
    /** 0 waiting, 1 running, 2 retrying. null: only the job at `offset`, in any state. */
    state: nullable(integer(0, 2)),
    /** The first offset to look at. */
    offset: integer(0),
    limit: integer(1, LISTED_JOBS_MAX),
    /** With the state null: the unfinished jobs from `offset` on that have this id, copies included. With a time, also the finished ones since then within the topic's window, and with 0 also those that ended in the last hour. The id may be a delayed job's token. */
    search: sparse(
      nullable(
        tuple({ recordId: text(RECORD_ID_BYTES_MAX), finishedSince: nullable(safeInteger) }),
      ),
      null,
    ),
    /** Asks for `contents`. */
    withContent: ifAny(boolean),
    /** Asks for `copies`, and leaves out the replays for other groups. */
    withCopies: ifAny(boolean),
  }),
);

/** A job whose record is in its topic. */
export const listedJob = /* @__PURE__ */ withOptional<
  | "token"
  | "first"
  | "isRemoved"
  | "isHeldBack"
  | "priority"
  | "startedAt"
  | "worker"
  | "progress"
  | "error"
  | "failedAt"
  | "waitingFor"
  | "failedTries"
>()(
  map({
    offset: integer(0),
    /** 0 waiting, 1 running, 2 retrying, 3 done, 4 failed. */
    state: integer(0, 4),
    /** The deliveries so far; null for a job that is done. */
    attempts: nullable(count),
    /** The holder of a running job. */
    memberId: nullable(text()),
    /** When a retrying job is due. */
    retryAt: nullable(safeInteger),
    recordId: nullable(text()),
    timestamp: safeInteger,
    /** Its first 256 bytes. */
    key: nullable(bytes(JOB_PREVIEW_BYTES)),
    /** Its first 256 bytes. */
    value: nullable(bytes(JOB_PREVIEW_BYTES)),
    valueBytes: count,
    /** A user has removed the job. Its `state` is 4. */
    isRemoved: ifAny(boolean),
    /** The job waits because its key was at the limit. */
    isHeldBack: ifAny(boolean),
    /** The header `__job.priority`. */
    priority: ifAny(count),
    /** When this leader handed out the running job. */
    startedAt: ifAny(safeInteger),
    /** The client id and the address of the running job's worker. */
    worker: ifAny(text()),
    /** The progress that the running job's worker has reported, as JSON. */
    progress: ifAny(text(JOB_NOTE_BYTES_MAX)),
    /** The error of the unfinished job's last failed attempt. */
    error: ifAny(text(JOB_NOTE_BYTES_MAX)),
    /** When that attempt failed. */
    failedAt: ifAny(safeInteger),
    /** The calls at which a retrying job with steps waits, if its worker has told this leader. */
    waitingFor: ifAny(array(notedWait, NOTED_WAITS_MAX)),
    /** The failed tries of its steps. */
    failedTries: ifAny(count),
    /** The header `__job.token` of a job that was delayed. */
    token: ifAny(text(RECORD_ID_BYTES_MAX)),
    /** The header `__dlq.replay.first` of a retry. */
    first: ifAny(text(RECORD_ID_BYTES_MAX)),
  }),
);

export const listQueueJobsResponse = /* @__PURE__ */ withOptional<"contents" | "copies">()(
  map({
    /** In the order of their offsets. A job whose state is unknown is left out. */
    jobs: array(listedJob, LISTED_JOBS_MAX),
    /** The `offset` for the next request; null if no job follows. */
    nextOffset: nullable(integer(0)),
    /** For each of `jobs`; null if that has the whole value, or the content has more than 1 MiB. */
    contents: ifAny(array(nullable(jobContent), LISTED_JOBS_MAX)),
    /** The offsets of the jobs that have copied their id or token. `findJob` tells whether they own it. */
    copies: ifAny(array(integer(0), LISTED_JOBS_MAX)),
  }),
);

/** The changes that a user can make to jobs. */
export const jobChanges = { retry: 0, remove: 1 } as const;
/** The outcome of such a change for one job. */
export const changeResults = { unchanged: 0, changed: 1, removedBefore: 2 } as const;

export const changeQueueJobsRequest = map({
  groupId,
  topicId,
  partition: count,
  /** 0 makes retrying jobs due. 1 removes unfinished jobs. */
  change: integer(0, 1),
  /** `[offset, timestamp]`. A record with another timestamp is left alone; null fits any. */
  jobs: array(tuple({ offset: integer(0), timestamp: nullable(safeInteger) }), LISTED_JOBS_MAX),
});

export const changeQueueJobsResponse = map({
  /** For each of `jobs`: 0 unchanged, 1 changed, 2 removed before this request. */
  results: array(integer(0, 2), LISTED_JOBS_MAX),
});

export const sweepQueueRequest = map({
  groupId,
  topicId,
  partition: count,
  /** 0 makes jobs due. 1 removes them. */
  change: integer(0, 1),
  /** Whether waiting jobs are removed. */
  waiting: boolean,
  /** Whether retrying jobs are changed. */
  retrying: boolean,
  /** `[from, end]`: the offsets to look at. null begins with all offsets that are readable now. */
  rest: nullable(tuple({ from: integer(0), end: integer(0) })),
});

export const sweepQueueResponse = map({
  /** The changed jobs. In a long backlog, offsets without a record count too. */
  count: integer(0),
  /** The `rest` for the next request; null at the end. */
  rest: nullable(tuple({ from: integer(0), end: integer(0) })),
});

export const listLimitedKeysRequest = map({ groupId, topicId, partition: count });

export const listLimitedKeysResponse = map({
  /** Up to 100 keys that are at a limit or paused, the one with the most waiting jobs first. */
  keys: array(
    withOptional<"reason">()(
      map({
        /** Its first 256 bytes. */
        key: bytes(JOB_PREVIEW_BYTES),
        running: count,
        /** The jobs that the leader has held back so far. */
        waiting: integer(0),
        /** It is absent for the limit of running jobs. */
        reason: ifAny(oneOf("paused", "limitPerKey")),
      }),
    ),
  ),
});
