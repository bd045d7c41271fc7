// The control of queues: pause, rate limit, and the states of jobs.

import {
  type Duration,
  integerFrom,
  type OptionTable,
  objectOf,
  oneOf,
  optional,
  type Rule,
  readArgument,
  textOf,
  withDefault,
} from "@millrace/client-core";
import { duration } from "@millrace/client-core/internal";
import type { RequestOf } from "@millrace/protocol";
import { LISTED_JOBS_MAX, RATE_PERIOD_MS_MIN } from "@millrace/protocol/internal";
import { callOptions, groupId as groupName, topicName } from "../arguments.js";
import { type AdminContext, askAny, type CallOptions } from "../calls/call.js";
import { readCallOptions, refuseUnknown } from "../calls/call-options.js";
import { atCoordinator } from "../groups/groups.js";
import { findJob, listJobs } from "./queue-jobs.js";
import type {
  JobName,
  JobPosition,
  JobStatus,
  ListJobsOptions,
  QueueJob,
  QueueSettings,
  RateLimit,
} from "./queue-types.js";

const INT32_MAX = 0x7fffffff;

const rateLimit = objectOf<RateLimit>(
  { max: integerFrom(1, INT32_MAX), perMs: duration(integerFrom(RATE_PERIOD_MS_MIN, INT32_MAX)) },
  { duration: "write perMs" },
);

/** Other fields are allowed, so that a job, a consumed record or the result of `send` serves. */
const jobPosition: Rule<JobPosition> = (value, name) => {
  const { offset, partition, topic } = Object(value);
  return {
    topic: topicName(topic, `${name}.topic`),
    partition: integerFrom(0, INT32_MAX)(partition, `${name}.partition`),
    offset: integerFrom(0, Number.MAX_SAFE_INTEGER)(offset, `${name}.offset`),
  };
};

const jobName: Rule<JobName> = (value, name) => {
  const { offset, recordId, topic } = Object(value);
  if (offset !== undefined && offset !== null) {
    return jobPosition(value, name);
  }
  return {
    topic: topicName(topic, `${name}.topic`),
    recordId: textOf("a record id, or else partition and offset")(recordId, `${name}.recordId`),
  };
};

const listOptions = {
  ...callOptions,
  state: oneOf("waiting", "running", "retrying"),
  topic: optional(topicName),
  limit: withDefault(integerFrom(1, LISTED_JOBS_MAX), 100),
  after: optional(jobPosition),
} satisfies OptionTable<ListJobsOptions<Duration>>;

/** Pauses and limits queues, and finds their jobs. A setting may precede the queue's first worker. */
export class QueueAdmin {
  readonly #context: () => AdminContext;

  constructor(context: () => AdminContext) {
    this.#context = context;
  }

  /**
   * Stops the delivery of jobs to all workers. Running jobs finish, and producers go on.
   * @throws MillraceError `GROUP_ID_NOT_FOUND` for an ordinary group, `GROUP_AUTHORIZATION_FAILED`
   */
  pause(group: string, options: CallOptions<Duration> = {}): Promise<void> {
    return this.#alter(group, { paused: true, rateLimit: null, removesRateLimit: false }, options);
  }

  /** Ends a pause. @throws MillraceError as `pause` */
  resume(group: string, options: CallOptions<Duration> = {}): Promise<void> {
    return this.#alter(group, { paused: false, rateLimit: null, removesRateLimit: false }, options);
  }

  /**
   * Limits the deliveries to all workers together, and spreads them evenly over the period. Null
   * removes the limit.
   * @throws MillraceError `INVALID_ARGUMENT`, and as `pause`
   */
  async setRateLimit(
    group: string,
    limit: RateLimit<Duration> | null,
    options: CallOptions<Duration> = {},
  ): Promise<void> {
    const checked = limit === null ? null : readArgument(limit, "limit", rateLimit, refuseUnknown);
    const change = { paused: null, rateLimit: checked, removesRateLimit: checked === null };
    await this.#alter(group, change, options);
  }

  /** Returns whether the queue is paused, and its rate limit. */
  async settings(group: string, options: CallOptions<Duration> = {}): Promise<QueueSettings> {
    const request = { groupId: readArgument(group, "group", groupName), catchesUp: false };
    const context = this.#context();
    const given = readCallOptions(context, options, callOptions);
    return await askAny(context, "describeQueueSettings", request, given);
  }

  /**
   * Returns the state of a job, by its record id or its position.
   * @throws MillraceError `GROUP_ID_NOT_FOUND` before the queue's first worker,
   *   `UNKNOWN_TOPIC_OR_PARTITION`, `TOPIC_AUTHORIZATION_FAILED` without the permission to read
   */
  async job(group: string, job: JobName, options: CallOptions<Duration> = {}): Promise<JobStatus> {
    const groupId = readArgument(group, "group", groupName);
    const name = readArgument(job, "job", jobName);
    const context = this.#context();
    return await findJob(context, groupId, name, readCallOptions(context, options, callOptions));
  }

  /**
   * Lists the jobs in one state, ordered by topic, partition and offset.
   * @throws MillraceError as `job`
   */
  async jobs(group: string, options: ListJobsOptions<Duration>): Promise<readonly QueueJob[]> {
    const groupId = readArgument(group, "group", groupName);
    const context = this.#context();
    return await listJobs(context, groupId, readCallOptions(context, options, listOptions));
  }

  async #alter(
    group: string,
    change: Omit<RequestOf<"alterQueueSettings">, "groupId">,
    given: CallOptions<Duration>,
  ): Promise<void> {
    const groupId = readArgument(group, "group", groupName);
    const context = this.#context();
    const options = readCallOptions(context, given, callOptions);
    await atCoordinator(context, { groupId, options }, (nodeId, attempt) =>
      context.client.request({ nodeId }, "alterQueueSettings", { groupId, ...change }, attempt),
    );
  }
}
