// The arguments and results of `admin.queues`.

import type { Duration } from "@millrace/client-core";
import type { Offset, TimestampMs } from "@millrace/protocol";
import type { CallOptions } from "../calls/call.js";

export type { QueueSettings, QueueSettingsChange } from "@millrace/protocol";

/** The most jobs that all workers of a queue together start in any period. */
export interface RateLimit {
  readonly max: number;
  /** The length of the period, from 100 ms to 24 days. */
  readonly perMs: Duration;
}

/** Options of `queues.pause()` and `queues.resume()`. */
export interface PauseOptions extends CallOptions {
  /** Only the jobs with this key, of 1 to 255 bytes. Undefined and null are refused. */
  readonly key?: string | Uint8Array;
}

/** The limits for `queues.setLimits()`. Null removes a limit, and undefined keeps it. */
export interface RunningLimits {
  /** The most jobs that all workers together run at once, from 1 to 3,500. */
  readonly maxRunning?: number | null | undefined;
  /** The most jobs with one key that run at once. Jobs without a key are exempt. */
  readonly maxRunningPerKey?: number | null | undefined;
  /** The most jobs with one key that start in any period, and at least one a minute. */
  readonly limitPerKey?: RateLimit | null | undefined;
  /** How long a job stays with a silent worker, from a second to an hour. Null returns to the broker's default. */
  readonly lockMs?: Duration | null | undefined;
}

/** A key whose next job cannot start. */
export interface LimitedKey {
  /** The first 256 bytes of the key. */
  readonly key: Uint8Array;
  readonly running: number;
  /** The jobs that wait for the key, among those that the queue has looked at so far. */
  readonly waiting: number;
  /** The setting that holds the key back. */
  readonly reason: "limitPerKey" | "maxRunningPerKey" | "paused";
}

/** A job to retry or remove. A job of `queues.jobs()` serves, as does the result of `send`. */
export interface ChosenJob extends JobPosition {
  /** If given, a record with another timestamp is left alone. Offsets recur after a restore. */
  readonly timestamp?: TimestampMs | undefined;
}

/** A delayed job to run now or to remove. A record of `scheduled.list()` serves. */
export interface ChosenDelayedJob {
  readonly topic: string;
  /** The broker's id of the delayed record, such as "2-17-9f86d081884c7d65". */
  readonly id: string;
}

/** Options of `queues.retryAll()`. */
export interface RetryAllOptions extends CallOptions {
  /** Default: all topics of the queue. */
  readonly topic?: string | undefined;
}

/** Options of `queues.clear()`. */
export interface ClearQueueOptions extends RetryAllOptions {
  /**
   * The jobs to remove. Default: waiting and retrying. A delayed job is cancelled, so no other group
   * of its topic gets it either.
   */
  readonly states?: readonly ("waiting" | "retrying" | "delayed")[] | undefined;
  /** Only the jobs with this key, which the client finds by a scan. Undefined and null are refused. */
  readonly key?: string | Uint8Array;
}

/** The place of a job's record in its topic. */
export interface JobPosition {
  readonly topic: string;
  readonly partition: number;
  readonly offset: Offset;
}

/** A job by the `jobId` that `add` returns, or by the `id` of a delayed `add`. */
export interface JobIdentifier {
  readonly topic: string;
  readonly jobId: string;
}

/** A job's record id or position. */
export type JobName = { readonly topic: string; readonly recordId: string } | JobPosition;

/** The result of `queues.result()`. */
export interface StoredResult {
  /** The handler's return value, as the queue's `result` has encoded it. */
  readonly value: Uint8Array | null;
  /** When the worker stored it, in milliseconds since 1970. */
  readonly timestamp: TimestampMs;
}

/** A job whose record is in its topic. One that was removed while it was delayed has -1 as its partition and offset. */
export interface QueueJob extends JobPosition {
  /** The id that `add` has returned. */
  readonly jobId: string;
  /** A job is `"retrying"` during its backoff, or the delay of `release` or `postpone`. */
  readonly state: "waiting" | "running" | "retrying" | "done" | "failed" | "removed";
  /** The deliveries so far; null for a removed job, and for a done one that comes without its result. */
  readonly attempts: number | null;
  /** The worker of a running job. */
  readonly memberId?: string;
  /** The client id and the address of that worker. */
  readonly worker?: string;
  /** When the running attempt began, or the one with the result. A job that still runs after a change of leader lacks it. */
  readonly startedAt?: TimestampMs;
  /** When the attempt with the result ended, by its worker's clock. */
  readonly finishedAt?: TimestampMs;
  /** The last progress that the running or postponed job has reported. */
  readonly progress?: unknown;
  /** The error of the last failed attempt. A change of leader forgets that of an unfinished job. */
  readonly error?: string;
  /** When that attempt failed. */
  readonly failedAt?: TimestampMs;
  /** The calls at which a retrying job with steps waits. A list has up to eight, and none after a change of leader. */
  readonly waitingFor?: readonly {
    readonly name: string;
    readonly kind: "step" | "sleep" | "waitFor" | "children";
    readonly untilMs: number | null;
  }[];
  /** The failed tries of its steps. They use no attempt. */
  readonly failedTries?: number;
  /** The job waits because its key is paused, is at a limit, or has had its turn. */
  readonly isHeldBack?: boolean;
  /** The `priority` of its `add`. It is absent for a job without one, which counts as 0. */
  readonly priority?: number;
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
  /** The id that `add` has returned. */
  readonly jobId: string;
  /** The sender's id; empty if the job has none. */
  readonly recordId: string;
  /** The id for `admin.scheduled`. */
  readonly scheduledId: string;
  /** The first 256 bytes of the key. */
  readonly key: Uint8Array | null;
  /** The `priority` of its `add`, if it has one. */
  readonly priority?: number;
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
export interface ListJobsOptions extends CallOptions {
  /** The list has only jobs in this state. */
  readonly state: "waiting" | "running" | "retrying";
  /** Default: all topics of the queue. */
  readonly topic?: string | undefined;
  /** The most jobs, up to 1,000. Default 100. */
  readonly limit?: number | undefined;
  /** The last job of the previous page. */
  readonly after?: JobPosition | undefined;
}
