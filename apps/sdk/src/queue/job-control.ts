// Cancels a delayed job, retries failed ones, and clears a queue.

import { changeRecordOrJob, type JobQuery, jobLookUps } from "@millrace/client-admin";
import { prepareDrop, retryFailedJobs, retryJob } from "@millrace/client-consumer";
import { underSignal } from "@millrace/client-core";
import type { QueueParts } from "./queue-parts.js";

/** Resolves to false if no job with this id is delayed. It needs only the right to write the topic. */
export function cancelDelayed(query: JobQuery, jobId: string): Promise<boolean> {
  const { context, groupId: topic, options } = query;
  return changeRecordOrJob(context, { record: { topic, recordId: jobId }, time: null }, options);
}

/** Resolves to false unless the job has failed, its dead letter is open, and no newer job of its id is done. */
export async function retryOne(parts: QueueParts, query: JobQuery, id: string): Promise<boolean> {
  const { groupId, options } = query;
  const { cluster: client } = parts;
  const retry = (): Promise<string> =>
    retryJob(
      {
        client,
        groupId,
        signal: options.signal,
        ...jobLookUps(query, groupId),
        send: (record) => parts.retryProducer.send(record),
        warn: (text) => client.runtime.logger.warn({ queue: groupId, jobId: id }, text),
      },
      id,
    );
  const outcome = parts.workers.whenFailuresStored([id]).then(retry);
  return (await beforeClose(parts, query, outcome)) === "retried";
}

/** Resolves to the number of jobs that run again. */
export function retryMany(
  parts: QueueParts,
  query: JobQuery,
  jobIds: readonly string[] | undefined,
): Promise<number> {
  const { groupId, options } = query;
  const { cluster: client } = parts;
  const topic = groupId;
  const retry = (): Promise<number> =>
    retryFailedJobs(
      {
        client,
        groupId,
        topic,
        signal: options.signal,
        ...jobLookUps(query, topic),
      },
      {
        jobIds,
        send: (record) => parts.retryProducer.send(record),
        warn: (text) => client.runtime.logger.warn({ queue: groupId }, text),
      },
    ).then(({ sentCount }) => sentCount);
  return beforeClose(parts, query, parts.workers.whenFailuresStored(jobIds).then(retry));
}

/** A close must not come between a job's record and the mark of its letter. */
function beforeClose<T>(parts: QueueParts, { options }: JobQuery, work: Promise<T>): Promise<T> {
  parts.lookUps.add(Promise.allSettled([work]).then(() => undefined));
  return underSignal(work, options.signal);
}

export const clearedStates = ["delayed", "waiting", "retrying", "failed"] as const;

/** A state whose jobs `clear` can remove. */
export type ClearedState = "delayed" | "waiting" | "retrying" | "failed";

/** Resolves to the number of removed jobs. A missing right to the dead letters changes nothing. */
export async function clearJobs(
  { admin, cluster: client, workers }: QueueParts,
  { groupId, options: { signal } }: JobQuery,
  given: readonly ClearedState[],
  filter: NonNullable<Parameters<typeof prepareDrop>[1]> & {
    readonly key?: Uint8Array | undefined;
  },
): Promise<number> {
  const topic = groupId;
  if (filter.jobIds !== undefined) {
    await underSignal(workers.whenFailuresStored(filter.jobIds), signal);
  }
  const drop = given.includes("failed")
    ? await prepareDrop({ client, groupId, topic, signal }, filter)
    : undefined;
  const states = given.filter((state) => state !== "failed");
  const removed =
    states.length === 0
      ? 0
      : await admin.queues.clear(groupId, {
          signal,
          topic,
          states,
          ...(filter.key && { key: filter.key }),
        });
  return removed + ((await drop?.()) ?? 0);
}
