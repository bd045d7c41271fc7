// Cancels a delayed job, retries failed ones, and clears a queue.

import { changeRecordOrJob, findJob, type JobQuery } from "@millrace/client-admin";
import {
  type FailedJobSource,
  type LetterFilter,
  settleFailedJobs,
} from "@millrace/client-consumer";
import { underSignal } from "@millrace/client-core";
import type { QueueParts } from "./queue-parts.js";

/** The queues whose `cancel` no longer looks for a job that it has missed. */
const advised = new WeakSet<QueueParts>();

/** Resolves to false if no job with this id is delayed. It needs only the right to write the topic. */
export async function cancelDelayed(
  parts: QueueParts,
  query: JobQuery,
  jobId: string,
): Promise<boolean> {
  const { context, groupId: topic, options } = query;
  const change = { record: { topic, recordId: jobId }, time: null };
  const isCancelled = await changeRecordOrJob(context, change, options);
  if (!isCancelled && !advised.has(parts)) {
    const state = await findJob(query, { topic, jobId }).then(
      ({ status }) => status.state,
      () => undefined,
    );
    // A caller without the right to see jobs is not refused again and again.
    if (state === undefined) {
      advised.add(parts);
    } else if (["waiting", "running", "retrying"].includes(state)) {
      advised.add(parts);
      parts.warnOnce(
        `cancel ends only a delayed job, and a ${state} job goes on; remove(jobId) ends any unfinished one`,
      );
    }
  }
  return isCancelled;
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
  {
    from,
    jobId,
    startsAfresh,
    ...filter
  }: LetterFilter & {
    readonly jobId?: string;
    readonly from?: string | undefined;
    readonly startsAfresh?: boolean | undefined;
  },
): Promise<number> {
  const work = parts.workers
    .whenFailuresStored(jobId === undefined ? filter.jobIds : [jobId])
    .then(() =>
      settleFailedJobs(failedJobsOf(parts, query), {
        action: "replay",
        jobId,
        from,
        startsAfresh,
        filter,
      }),
    )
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
