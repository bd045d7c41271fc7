// Retries or removes all unfinished jobs of an id. The rights and the ownership are checked before the
// first change, and a failure after it is reported together with the number of changed jobs.

import {
  changeResults,
  jobChanges,
  LISTED_JOBS_MAX,
  MillraceError,
  type RequestOf,
  type ResponseOf,
  type TopicId,
} from "@millrace/protocol";
import { itemError, noError } from "../../../../util/wire-error.js";
import { within } from "../../../../util/within.js";
import { asWriter } from "../../../scheduling/shared.js";
import { adoptResult } from "../../answers/job/job-answer.js";
import { type FoundJob, isUnfinished, lastOfEachPartition } from "../../answers/job/job-rules.js";
import { type DelayedJob, jobsOfId } from "../../answers/job/jobs-of-id.js";
import type { QueueReader } from "../../answers/job/queue-reader.js";
import { askNode, delayLogTopic, leaderOf } from "../../answers/peers/peer-requests.js";
import type { QueueBroker } from "../../services.js";
import { demandOwn } from "./leader-operations.js";

/** The pause before another look for a job whose delivery has begun, and the most looks of a request. */
export const DELIVERY_POLL_INTERVAL_MS = 20;
const LOOKS_MAX = 100;
const DELIVERY_WAIT_MS = 1_000;

/** The number of jobs that a request has changed so far. */
export interface Tally {
  count: number;
}

interface DelayedChange {
  readonly change: number;
  readonly topicId: TopicId;
  readonly callId?: string | undefined;
  readonly attemptedAt?: number | undefined;
}

export async function changeJobsOfId(
  reader: QueueReader,
  { attemptedAt, callId, change, jobId }: RequestOf<"changeJob">,
): Promise<ResponseOf<"changeJob">> {
  const { broker, topic } = reader;
  const tally = { count: 0 };
  const delayedChange = { attemptedAt, callId, change, topicId: topic.topicId };
  let isInDoubt = false;
  let missedToken: string | undefined;
  demandOwn(broker, topic);
  try {
    for (let looks = 0; looks < LOOKS_MAX; looks++) {
      const { delayed, jobs, removedAt } = await jobsOfId(reader, { jobId });
      const unfinished = jobs.filter(isUnfinished);
      demandRights(reader, delayed, unfinished);
      if (attemptedAt !== undefined && unfinished.some(({ job }) => job.timestamp > attemptedAt)) {
        throw new MillraceError("REMOVAL_OUTCOME_UNKNOWN");
      }
      isInDoubt = true;
      const isMissed =
        delayed !== undefined && !(await changeDelayed(broker, delayedChange, delayed, tally));
      if (isMissed && change !== jobChanges.remove && delayed.token !== missedToken) {
        // Another job may have replaced it since the look.
        missedToken = delayed.token;
        continue;
      }
      await changeStored(reader, change, unfinished, tally);
      if (delayed !== undefined && change !== jobChanges.remove) {
        await whenDelivered(reader, jobId, delayed);
      }
      // A job whose delivery has begun is due already, so only a removal has to follow it.
      const mayHaveMore = isMissed || unfinished.length >= LISTED_JOBS_MAX - 1;
      if (change !== jobChanges.remove || !mayHaveMore) {
        const wasRemoved =
          removedAt !== undefined || lastOfEachPartition(jobs).some(({ job }) => job.isRemoved);
        return { ...tally, wasRemoved, isInDoubt: false, ...noError };
      }
      await broker.runtime.clock.sleep(DELIVERY_POLL_INTERVAL_MS);
    }
    const message = `job ${JSON.stringify(jobId)} is being delivered to topic ${topic.name}, and has not arrived; try again`;
    throw new MillraceError("REQUEST_TIMED_OUT", message);
  } catch (error) {
    return { ...tally, wasRemoved: false, isInDoubt, ...itemError(error) };
  }
}

/** Waits briefly for a due job to reach its topic, so that the caller's next look-up finds it there. Never rejects. */
async function whenDelivered(reader: QueueReader, jobId: string, job: DelayedJob): Promise<void> {
  const { clock } = reader.broker.runtime;
  const look = async (): Promise<void> => {
    for (let pauseMs = 2; pauseMs < DELIVERY_WAIT_MS / 2; pauseMs *= 2) {
      await clock.sleep(pauseMs);
      if ((await jobsOfId(reader, { jobId })).delayed?.token !== job.token) {
        return;
      }
    }
  };
  await within(clock, DELIVERY_WAIT_MS, look()).catch(() => undefined);
}

function demandRights(
  { access, groupId, topic }: QueueReader,
  delayed: DelayedJob | undefined,
  unfinished: readonly FoundJob[],
): void {
  if (delayed !== undefined) {
    asWriter(access)({ key: delayed.key, topicId: topic.topicId });
  }
  const problem = unfinished.length > 0 ? access.problemOf("read", "group", groupId) : undefined;
  if (problem !== undefined) {
    throw problem;
  }
}

/** Removes a delayed job, or makes it due. Resolves to false if it is gone, or its delivery has begun. */
export async function changeDelayed(
  broker: QueueBroker,
  { attemptedAt, callId, change, topicId }: DelayedChange,
  { offset, schedulePartition: partition, token }: DelayedJob,
  tally: Tally,
): Promise<boolean> {
  const schedule = delayLogTopic(broker);
  const isRemoval = change === jobChanges.remove;
  const time = isRemoval ? null : { isDelay: true, timeMs: 0 };
  const request = {
    partition,
    id: { offset, token },
    name: { topicId, recordId: "" },
    time,
    isRemoval,
    callId,
    attemptedAt,
  };
  const isChanged =
    schedule !== undefined &&
    (await askNode(broker, leaderOf(broker, schedule, partition), "changeScheduled", request))
      .isChanged;
  tally.count += Number(isChanged);
  return isChanged;
}

async function changeStored(
  reader: QueueReader,
  change: number,
  unfinished: readonly FoundJob[],
  tally: Tally,
): Promise<void> {
  const { broker, groupId, topic } = reader;
  const current = await Promise.all(unfinished.map((found) => adoptResult(reader, found)));
  for (const [partition, some] of Map.groupBy(current.filter(isUnfinished), (it) => it.partition)) {
    const jobs = some.map(({ job: { offset, timestamp } }) => ({ offset, timestamp }));
    const request = { groupId, topicId: topic.topicId, partition, change, jobs };
    const { results } = await askNode(
      broker,
      leaderOf(broker, topic, partition),
      "changeQueueJobs",
      request,
    );
    tally.count += results.filter((result) => result === changeResults.changed).length;
  }
}
