// Cancels a delayed job, or retries a failed one, by any of its ids.

import { changeRecord, findJob, type JobQuery } from "@millrace/client-admin/internal";
import { retryJob } from "@millrace/client-consumer/internal";
import { underSignal } from "@millrace/client-core";
import { parseDelayedJobId, parseScheduleId } from "@millrace/protocol/internal";
import type { QueueParts } from "./queue-parts.js";

/** Resolves to false if no job with this id is delayed. It needs only the right to write the topic. */
export async function cancelDelayed(query: JobQuery, jobId: string): Promise<boolean> {
  const { context, groupId: topic, options } = query;
  if (await changeRecord(context, { record: { topic, recordId: jobId }, time: null }, options)) {
    return true;
  }
  const id = parseDelayedJobId(jobId) ?? parseScheduleId(jobId);
  return id?.token
    ? await changeRecord(context, { record: id, topic, time: null }, options)
    : false;
}

/** Resolves to false unless the job has failed, and its dead letter is open. */
export async function retryFailed(
  parts: QueueParts,
  query: JobQuery,
  id: string,
): Promise<boolean> {
  const { groupId, options } = query;
  const { cluster: client } = parts;
  const outcome = retryJob(
    {
      client,
      groupId,
      signal: options.signal,
      find: async (jobId) => (await findJob(query, { topic: groupId, jobId })).status,
      send: (record) => parts.retryProducer.send(record),
      warn: (text) => client.runtime.logger.warn({ queue: groupId, jobId: id }, text),
    },
    id,
  );
  // A close must not come between the job's record and the mark of its letter.
  parts.lookUps.add(Promise.allSettled([outcome]).then(() => undefined));
  return (await underSignal(outcome, options.signal)) === "retried";
}
