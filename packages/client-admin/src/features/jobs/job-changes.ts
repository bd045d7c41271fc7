// Asks any broker to retry or remove the jobs of an id, or all jobs of a queue.

import { type Duration, errorFromItem } from "@millrace/client-core";
import type { RequestOf } from "@millrace/protocol";
import { jobChanges } from "@millrace/protocol/internal";
import { type CallOptions, call } from "../../calls/call.js";
import type { ClearQueueOptions, JobIdentifier } from "../queue-types.js";
import { newCallId } from "../scheduled-changes.js";
import { answerOr, askBroker } from "./job-query.js";
import type { JobChange } from "./listed-changes.js";
import { changeFoundJobs, sweepEachPartition } from "./older-brokers/job-changes.js";

/** Changes every unfinished job of an id, delayed or not. */
export function changeJobsOfId(
  jobChange: JobChange,
  name: JobIdentifier,
  options: CallOptions<Duration>,
): Promise<void> {
  const { change, groupId, newContext, tally } = jobChange;
  const context = newContext();
  const request = { groupId, ...name, change: jobChanges[change], callId: newCallId(context) };
  let isInDoubt = false;
  const answer = call(context, options, async (attempt) => {
    const body = await askBroker(context, "changeJob", request, attempt);
    // An attempt whose outcome is unknown may have removed the job.
    const isOwnRemoval =
      change === "remove" && body.wasRemoved && (isInDoubt || attempt.isRepeated);
    tally.count += body.count || Number(isOwnRemoval);
    isInDoubt ||= body.isInDoubt;
    if (body.errorCode !== 0) {
      throw errorFromItem(body);
    }
  });
  return answerOr({ context, options }, name.topic, answer, () =>
    changeFoundJobs(jobChange, name, options),
  );
}

/** Changes all jobs in the states. Each page has the call's whole timeout. */
export function sweepJobs(jobChange: JobChange, given: ClearQueueOptions<Duration>): Promise<void> {
  const { change, groupId, newContext, tally } = jobChange;
  const { states = ["waiting", "retrying"], topic = null, ...options } = given;
  const request = {
    groupId,
    topic,
    change: jobChanges[change],
    delayed: states.includes("delayed"),
    waiting: states.includes("waiting"),
    retrying: states.includes("retrying"),
  };
  const sweep = async (): Promise<void> => {
    let cursor: RequestOf<"sweepJobs">["cursor"] = null;
    do {
      const context = newContext();
      await call(context, options, async (attempt) => {
        const body = await askBroker(context, "sweepJobs", { ...request, cursor }, attempt);
        tally.count += body.count;
        cursor = body.cursor;
        if (body.errorCode !== 0) {
          throw errorFromItem(body);
        }
      });
    } while (cursor !== null);
  };
  return answerOr({ context: newContext(), options }, undefined, sweep(), () =>
    sweepEachPartition(jobChange, given),
  );
}
