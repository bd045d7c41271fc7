// Counts a queue's jobs by asking the schedule and the group's coordinator.

import type { ResponseOf } from "@millrace/protocol";
import { describeQueue } from "../../../groups/queues.js";
import { ScheduledAdmin } from "../../scheduled.js";
import type { JobQuery } from "../job-query.js";

export async function countSeparately(
  { context, groupId, options }: JobQuery,
  topic: string,
): Promise<ResponseOf<"countJobs">> {
  // A job moves from the schedule to its topic, so this order cannot miss it.
  const { counts } = await new ScheduledAdmin(() => context).list({ topic, limit: 0, ...options });
  const partitions = (await describeQueue(context, groupId, options)).filter(
    (it) => it.topic === topic,
  );
  const sum = (field: "delayed" | "running" | "waiting"): number =>
    partitions.reduce((total, partition) => total + partition[field], 0);
  return {
    delayed: counts.get(topic) ?? 0,
    waiting: sum("waiting"),
    running: sum("running"),
    retrying: sum("delayed"),
  };
}
