// The control of queues: their pause and rate limit, and the states of their jobs.

import { RECORD_ID_BYTES_MAX } from "../record-id.js";
import {
  array,
  boolean,
  bytes,
  integer,
  map,
  nullable,
  sparse,
  text,
  tuple,
  withOptional,
} from "../schema.js";
import { count, int32, milliseconds, safeInteger, topicId } from "./fields.js";
import { groupId } from "./groups.js";

export const RATE_PERIOD_MS_MIN = 100;
export const LISTED_JOBS_MAX = 1_000;
/** A listed job has this much of its key and of its value. */
export const JOB_PREVIEW_BYTES = 256;

/** The states of a job. Their indexes are their numbers on the wire. */
export const jobStates = ["waiting", "running", "retrying", "done", "failed"] as const;

const queueRateLimit = map({
  /** The most deliveries in any period. */
  max: integer(1, 0x7fffffff),
  /** The length of the period. */
  perMs: integer(RATE_PERIOD_MS_MIN, 0x7fffffff),
});

export const alterQueueSettingsRequest = map({
  groupId,
  /** null: no change. */
  paused: nullable(boolean),
  /** The new limit, or null. */
  rateLimit: nullable(queueRateLimit),
  /** Whether a `rateLimit` of null removes the limit. */
  removesRateLimit: boolean,
});

export const alterQueueSettingsResponse = map({});

export const describeQueueSettingsRequest = map({
  groupId,
  /** The node first catches up with the controller. */
  catchesUp: boolean,
});

export const describeQueueSettingsResponse = map({
  paused: boolean,
  rateLimit: nullable(queueRateLimit),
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

export const listQueueJobsRequest = withOptional(
  map({
    groupId,
    topicId,
    partition: count,
    /** 0 waiting, 1 running, 2 retrying. null: only the job at `offset`, in any state. */
    state: nullable(integer(0, 2)),
    /** The first offset to look at. */
    offset: integer(0),
    limit: integer(1, LISTED_JOBS_MAX),
    /** With the state null: the unfinished jobs from `offset` on that have this id, copies included. With a time, also the finished ones since then, within the topic's window. */
    search: sparse(
      nullable(
        tuple({ recordId: text(RECORD_ID_BYTES_MAX), finishedSince: nullable(safeInteger) }),
      ),
      null,
    ),
  }),
  "search",
);

export const listQueueJobsResponse = map({
  /** In the order of their offsets. A job whose state is unknown is left out. */
  jobs: array(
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
    }),
    LISTED_JOBS_MAX,
  ),
  /** The `offset` for the next request; null if no job follows. */
  nextOffset: nullable(integer(0)),
});
