// Retries and removes the jobs of an id or of a whole queue, at the schedule and at each leader.

import { type Duration, underSignal } from "@millrace/client-core";
import { MillraceError, type RequestOf } from "@millrace/protocol";
import { jobChanges } from "@millrace/protocol/internal";
import { type CallOptions, call } from "../../../calls/call.js";
import { leaderOfJobs, partitionsOfQueue } from "../../queue-jobs.js";
import type { ClearQueueOptions, JobIdentifier } from "../../queue-types.js";
import { ScheduledAdmin, type ScheduledRecord } from "../../scheduled.js";
import {
  CANCELLED_MAX,
  changeAllDelayed,
  changeDelayed,
  changeStored,
  demandChangeable,
  type JobChange,
} from "../listed-changes.js";
import { isUnfinished, jobsOfId } from "./find-job.js";

/** The pause before another look for a job whose delivery has begun. */
const DELIVERY_POLL_INTERVAL_MS = 20;

/** Changes every unfinished job of an id, delayed or not. */
export async function changeFoundJobs(
  jobChange: JobChange,
  name: JobIdentifier,
  options: CallOptions<Duration>,
): Promise<void> {
  const { groupId, newContext } = jobChange;
  const { client, timeoutMs } = newContext();
  const { clock } = client.runtime;
  const giveUpAtMs = clock.monotonicMs() + timeoutMs;
  for (;;) {
    const { delayed, jobs } = await jobsOfId(
      { context: newContext(), groupId, options },
      name,
      true,
    );
    const record = delayed && { topic: name.topic, id: delayed.scheduledId };
    const unfinished = jobs.find(isUnfinished);
    if (record !== undefined && unfinished !== undefined) {
      await demandChangeable(jobChange, unfinished, options);
    }
    const isDelayedChanged =
      record !== undefined && (await changeDelayed(jobChange, record, options));
    await changeStored(jobChange, jobs.filter(isUnfinished), options);
    if (record === undefined || isDelayedChanged) {
      return;
    }
    if (clock.monotonicMs() >= giveUpAtMs) {
      const message = `job ${JSON.stringify(name.jobId)} is being delivered to topic ${name.topic}, and has not arrived; try again`;
      throw new MillraceError("REQUEST_TIMED_OUT", message);
    }
    // The job is on its way to the topic, where the next round finds it.
    await underSignal(clock.sleep(DELIVERY_POLL_INTERVAL_MS), options.signal);
  }
}

/** Changes all jobs in the states. */
export async function sweepEachPartition(
  jobChange: JobChange,
  { states = ["waiting", "retrying"], topic, ...options }: ClearQueueOptions<Duration>,
): Promise<void> {
  const { change, groupId, newContext } = jobChange;
  const partitions = await partitionsOfQueue(newContext(), groupId, { ...options, topic });
  const chosen = { waiting: states.includes("waiting"), retrying: states.includes("retrying") };
  const topics = new Map(partitions.map((position) => [position.topic, position]));
  const hasSeveralSteps = states.includes("delayed") || topics.size > 1;
  if (hasSeveralSteps && (chosen.waiting || chosen.retrying)) {
    await Promise.all(
      Array.from(topics.values(), (it) => demandChangeable(jobChange, it, options)),
    );
  }
  // These go first, so that a job which becomes due meanwhile is found among the waiting ones.
  for (const name of states.includes("delayed") ? topics.keys() : []) {
    await sweepDelayed(jobChange, name, options);
  }
  for (const position of chosen.waiting || chosen.retrying ? partitions : []) {
    const request = {
      groupId,
      partition: position.partition,
      change: jobChanges[change],
      ...chosen,
    };
    let rest: RequestOf<"sweepQueue">["rest"] = null;
    do {
      const context = newContext();
      const step: Omit<RequestOf<"sweepQueue">, "topicId"> = { ...request, rest };
      const { body } = await call(context, options, async (attempt) => {
        const { nodeId, topicId } = await leaderOfJobs(context, position, attempt);
        return context.client.request({ nodeId }, "sweepQueue", { ...step, topicId }, attempt);
      });
      jobChange.tally.count += body.count;
      rest = body.rest;
    } while (rest !== null);
  }
}

async function sweepDelayed(
  jobChange: JobChange,
  topic: string,
  options: CallOptions<Duration>,
): Promise<void> {
  const scheduled = new ScheduledAdmin(jobChange.newContext);
  let after: ScheduledRecord | undefined;
  do {
    const { records } = await scheduled.list({ ...options, topic, after, limit: CANCELLED_MAX });
    await changeAllDelayed(jobChange, records, options);
    after = records[CANCELLED_MAX - 1];
  } while (after !== undefined);
}
