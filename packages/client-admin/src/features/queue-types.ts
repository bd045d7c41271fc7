// The arguments and results of `admin.queues`.

import type { Offset, TimestampMs } from "@millrace/protocol";
import type { CallOptions } from "../calls/call.js";

/** The most jobs that all workers of a queue together start in any period. */
export interface RateLimit<Time = number> {
  readonly max: number;
  /** The length of the period, from 100 ms to 24 days. */
  readonly perMs: Time;
}

/** The pause and the rate limit of a queue. */
export interface QueueSettings {
  readonly paused: boolean;
  readonly rateLimit: RateLimit | null;
}

/** The place of a job's record in its topic. */
export interface JobPosition {
  readonly topic: string;
  readonly partition: number;
  readonly offset: Offset;
}

/** A job's record id or position. */
export type JobName = { readonly topic: string; readonly recordId: string } | JobPosition;

/** A job whose record is in its topic. */
export interface QueueJob extends JobPosition {
  /** A job is `"retrying"` during its backoff, or the delay of `release` or `postpone`. */
  readonly state: "waiting" | "running" | "retrying" | "done" | "failed";
  /** The deliveries so far; null for a job that is done, whose count is not kept. */
  readonly attempts: number | null;
  /** The worker of a running job. */
  readonly memberId?: string;
  /** When a retrying job is due, in milliseconds since 1970. */
  readonly retryAt?: TimestampMs;
  readonly recordId?: string;
  /** The record's timestamp. */
  readonly timestamp: TimestampMs;
  /** The first 256 bytes of the key. */
  readonly key: Uint8Array | null;
  /** The first 256 bytes of the value. */
  readonly value: Uint8Array | null;
  /** The size of the whole value. */
  readonly valueBytes: number;
}

/** A job whose record has not reached its topic yet. */
export interface DelayedJob {
  readonly state: "delayed";
  readonly attempts: 0;
  readonly topic: string;
  readonly partition: number;
  readonly offset: null;
  readonly recordId: string;
  /** Milliseconds since 1970. */
  readonly deliverAt: TimestampMs;
}

/** A job that does not exist, or whose outcome the queue does not know. */
export interface UnknownJob {
  readonly state: "unknown";
  readonly attempts: null;
  readonly topic: string;
  /** Null, like `offset`, if no record has the id. */
  readonly partition: number | null;
  readonly offset: Offset | null;
}

/** The result of `queues.job()`. */
export type JobStatus = QueueJob | DelayedJob | UnknownJob;

/** Options of `queues.jobs()`. */
export interface ListJobsOptions<Time = number> extends CallOptions<Time> {
  /** The list has only jobs in this state. */
  readonly state: "waiting" | "running" | "retrying";
  /** Default: all topics of the queue. */
  readonly topic?: string | undefined;
  /** The most jobs, up to 1,000. Default 100. */
  readonly limit?: number | undefined;
  /** The last job of the previous page. */
  readonly after?: JobPosition | undefined;
}
