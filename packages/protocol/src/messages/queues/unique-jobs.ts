// Jobs whose id is unique among the unfinished jobs of their queue (ADR 59).

import { array, boolean, integer, map, nullable, text, tuple } from "../../schema.js";
import { envelopeName } from "../../stored/envelope-label.js";
import { count, errorMessage, errorNumber, safeInteger, topicId } from "../fields.js";

/** The most jobs in one of these requests. */
export const UNIQUE_JOBS_MAX = 1_000;

/** The request's byte string is one uncompressed batch of envelopes, one for each job. */
export const addUniqueJobsRequest = map({
  /** The queue's topic, whose only partition this node leads. */
  topicId,
});

export const addUniqueJobsResponse = map({
  /** For each job, the job that has its id: itself, unless it is a duplicate. Null if the job has met the error. */
  outcomes: array(
    nullable(
      tuple({
        isDuplicate: boolean,
        /** The duplicate has another key or value. */
        differs: boolean,
        /** -1 for a delayed job. */
        offset: integer(-1),
        /** For a delayed job, the time at which it is due. */
        timestamp: safeInteger,
        /** The broker's id of a delayed job. */
        scheduledId: nullable(text(64)),
      }),
    ),
  ),
  /** The durability of the queue's partition, as in `produce`. */
  replicas: count,
  fsynced: boolean,
  /** A job without an outcome may have been stored. */
  isInDoubt: boolean,
  errorCode: errorNumber,
  errorMessage,
});

const delayedJob = tuple({
  offset: integer(0),
  token: text(16),
  deliverAt: safeInteger,
  checksum: nullable(integer(0)),
});

export const findDelayedJobsRequest = map({
  /** A partition of `__millrace_scheduled` that this node leads. */
  partition: count,
  /** The leader epoch of that partition. */
  scheduleEpoch: count,
  topicId,
  /** The epoch in which the caller leads the queue's partition. */
  queueEpoch: count,
  /** The id and the envelope's token of each new job. */
  jobs: array(tuple({ recordId: envelopeName, token: text(16) }), UNIQUE_JOBS_MAX),
});

export const findDelayedJobsResponse = map({
  /** For each new job: itself if an earlier attempt has stored it, else the delayed job with its id, else null. */
  holders: array(nullable(delayedJob)),
  /** The fencing token for `storeDelayedJobs`. It is valid until the topic's next `findDelayedJobs`. */
  fence: integer(0),
});

/** The request's byte string is one batch of envelopes with different ids. */
export const storeDelayedJobsRequest = map({
  /** A partition of `__millrace_scheduled` that this node leads. */
  partition: count,
  /** The leader epoch of that partition. */
  scheduleEpoch: count,
  topicId,
  /** The fencing token from `findDelayedJobs`. */
  fence: integer(0),
});

export const storeDelayedJobsResponse = map({
  /** For each envelope, the stored job; null if a delayed record has taken its id meanwhile. */
  stored: array(nullable(delayedJob)),
});

export const findUnfinishedJobsRequest = map({
  /** The topic of a queue with that name. */
  topicId,
  /** A partition that this node leads. */
  partition: count,
  recordIds: array(envelopeName, UNIQUE_JOBS_MAX),
});

export const findUnfinishedJobsResponse = map({
  /** Those of the ids that an unfinished job has. */
  recordIds: array(envelopeName, UNIQUE_JOBS_MAX),
});
