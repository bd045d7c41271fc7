// Finds and lists the jobs of a queue. The leaders of their partitions know their states.

import type { Duration } from "@millrace/client-core";
import { MillraceError, type Offset, type RequestOf, type ResponseOf } from "@millrace/protocol";
import { jobStates } from "@millrace/protocol/internal";
import { type AdminContext, type CallOptions, call } from "../calls/item-outcomes.js";
import { describeQueue, type QueuePartition } from "../groups/queues.js";
import { findRecord } from "../topics/find-record.js";
import type { JobName, JobPosition, JobStatus, ListJobsOptions, QueueJob } from "./queue-types.js";
import { ScheduledAdmin } from "./scheduled.js";

type Query = Omit<RequestOf<"listQueueJobs">, "topicId"> & { readonly topic: string };

function jobOf(
  { partition, topic }: Query,
  { memberId, recordId, retryAt, state, ...rest }: ResponseOf<"listQueueJobs">["jobs"][number],
): QueueJob {
  return {
    state: jobStates[state] as QueueJob["state"],
    topic,
    partition,
    ...rest,
    ...(recordId !== null && { recordId }),
    ...(memberId !== null && { memberId }),
    ...(retryAt !== null && { retryAt }),
  };
}

function askLeader(
  context: AdminContext,
  query: Query,
  options: CallOptions<Duration>,
): Promise<{ readonly jobs: readonly QueueJob[]; readonly nextOffset: Offset | null }> {
  const { client } = context;
  const { topic, ...request } = query;
  return call(context, options, async (attempt) => {
    // The topic may have been widened or created again since it was cached.
    await client.metadata.refresh([topic], attempt);
    const { partitions, topicId } = await client.metadata.topic(topic);
    const nodeId = partitions[query.partition]?.leaderId;
    if (nodeId === undefined) {
      const message = `topic ${topic} has no partition ${query.partition}`;
      throw new MillraceError("UNKNOWN_TOPIC_OR_PARTITION", message, { retriable: false });
    }
    if (nodeId < 0) {
      throw new MillraceError("LEADER_NOT_AVAILABLE", `${topic}-${query.partition} has no leader`);
    }
    const { body } = await client.request(
      { nodeId },
      "listQueueJobs",
      { ...request, topicId },
      attempt,
    );
    return { jobs: body.jobs.map((job) => jobOf(query, job)), nextOffset: body.nextOffset };
  });
}

export async function findJob(
  context: AdminContext,
  groupId: string,
  name: JobName,
  options: CallOptions<Duration>,
): Promise<JobStatus> {
  if ("offset" in name) {
    const { jobs } = await askLeader(context, { ...name, groupId, state: null, limit: 1 }, options);
    return jobs[0] ?? { state: "unknown", attempts: null, ...name };
  }
  const { recordId, topic } = name;
  // A record moves from the schedule to its topic, so this order cannot miss it.
  const delayed = await new ScheduledAdmin(() => context).get(name, options);
  const stored = await findRecord(context, name, options);
  if (stored !== undefined) {
    const { offset, partition } = stored;
    return await findJob(context, groupId, { topic, partition, offset }, options);
  }
  if (delayed !== undefined) {
    const { deliverAt, partition } = delayed;
    return { state: "delayed", attempts: 0, topic, partition, offset: null, recordId, deliverAt };
  }
  return { state: "unknown", attempts: null, topic, partition: null, offset: null };
}

/** Returns where a page begins in the partition; null if earlier pages have passed it. */
function startIn({ partition, topic }: QueuePartition, after?: JobPosition): Offset | null {
  if (topic === after?.topic && partition === after.partition) {
    return after.offset + 1;
  }
  const isAhead =
    after === undefined ||
    (topic === after.topic ? partition > after.partition : topic > after.topic);
  return isAhead ? 0 : null;
}

export async function listJobs(
  context: AdminContext,
  groupId: string,
  given: ListJobsOptions<Duration> & { readonly limit: number },
): Promise<QueueJob[]> {
  const { after, limit, state, topic: onlyTopic, ...options } = given;
  const all = await describeQueue(context, groupId, options);
  const chosen = all.filter(({ topic }) => topic === (onlyTopic ?? topic));
  if (onlyTopic !== undefined && chosen.length === 0) {
    const message = `queue ${groupId} reads no topic ${onlyTopic}`;
    throw new MillraceError("UNKNOWN_TOPIC_OR_PARTITION", message, { retriable: false });
  }
  const jobs: QueueJob[] = [];
  for (const figures of chosen.filter(
    (each) => each[state === "retrying" ? "delayed" : state] > 0,
  )) {
    const { partition, topic } = figures;
    const query = { groupId, topic, partition, state: jobStates.indexOf(state) };
    for (let offset = startIn(figures, after); offset !== null && jobs.length < limit; ) {
      const page = await askLeader(
        context,
        { ...query, offset, limit: limit - jobs.length },
        options,
      );
      jobs.push(...page.jobs);
      offset = page.nextOffset;
    }
  }
  return jobs;
}
