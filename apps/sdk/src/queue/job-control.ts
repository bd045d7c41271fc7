// Cancels a delayed job, retries failed ones, and clears a queue.

import { changeRecordOrJob, type JobQuery } from "@millrace/client-admin";
import {
  type FailedJobSource,
  type LetterFilter,
  settleFailedJobs,
} from "@millrace/client-consumer";
import { underSignal } from "@millrace/client-core";
import type { QueueParts } from "./queue-parts.js";

/** Resolves to false if no job with this id is delayed. It needs only the right to write the topic. */
export function cancelDelayed(query: JobQuery, jobId: string): Promise<boolean> {
  const { context, groupId: topic, options } = query;
  return changeRecordOrJob(context, { record: { topic, recordId: jobId }, time: null }, options);
}

const failedJobsOf = (
  { cluster: client }: QueueParts,
  { groupId, options: { signal } }: JobQuery,
): FailedJobSource => ({
  client,
  groupId,
  topic: groupId,
  signal,
  warn: (text) => client.runtime.logger.warn({ queue: groupId }, text),
});

/** Resolves to the number of jobs that run again: the one of `jobId`, or those that meet the filter. */
export function retryJobs(
  parts: QueueParts,
  query: JobQuery,
  { jobId, ...filter }: LetterFilter & { readonly jobId?: string },
): Promise<number> {
  const work = parts.workers
    .whenFailuresStored(jobId === undefined ? filter.jobIds : [jobId])
    .then(() => settleFailedJobs(failedJobsOf(parts, query), { action: "replay", jobId, filter }))
    .then(({ count }) => count);
  // A close waits for the call.
  parts.lookUps.add(Promise.allSettled([work]).then(() => undefined));
  return underSignal(work, query.options.signal);
}

export const clearedStates = ["delayed", "waiting", "retrying", "failed"] as const;

/** A state whose jobs `clear` can remove. */
export type ClearedState = "delayed" | "waiting" | "retrying" | "failed";

/** Resolves to the number of removed jobs. A missing right to the dead letters changes nothing. */
export async function clearJobs(
  parts: QueueParts,
  query: JobQuery,
  given: readonly ClearedState[],
  filter: LetterFilter,
): Promise<number> {
  const {
    groupId,
    options: { signal },
  } = query;
  const { admin, workers } = parts;
  if (filter.jobIds !== undefined) {
    await underSignal(workers.whenFailuresStored(filter.jobIds), signal);
  }
  const states = given.filter((state) => state !== "failed");
  const drop = async (isDryRun: boolean): Promise<number> =>
    given.includes("failed")
      ? (await settleFailedJobs(failedJobsOf(parts, query), { action: "drop", filter, isDryRun }))
          .count
      : 0;
  if (states.length === 0) {
    return await drop(false);
  }
  await drop(true);
  return (
    (await admin.queues.clear(groupId, {
      signal,
      topic: groupId,
      states,
      ...(filter.key && { key: filter.key }),
    })) + (await drop(false))
  );
}
