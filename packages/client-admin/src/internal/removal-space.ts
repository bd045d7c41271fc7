// Says how much space a stricter retention frees, and what stays because it deletes whole segments.

import type { RequestOf, ResponseOf } from "@millrace/protocol";
import { counted } from "@millrace/runtime";
import type { TopicDescription } from "../topics/topics.js";
import { type Planner, sumOf, type TopicLoss } from "./removal-losses.js";

type Limits = NonNullable<RequestOf<"describeTopics">["retention"]>;
type Described = ResponseOf<"describeTopics">["topics"][number];

/** The answers of a topic's leaders about a retention. */
export interface Outlook {
  readonly limits: Limits;
  readonly forecasts: NonNullable<Described["forecast"]>;
  readonly keptJobs: NonNullable<Described["keptJobs"]>;
}

export async function outlookOf(
  { client, options }: Planner,
  { name, partitions }: TopicDescription,
  retention: Limits,
): Promise<Outlook> {
  const leaders = new Set(partitions.map(({ leaderId }) => leaderId).filter((id) => id >= 0));
  const request = { topics: [name], retention };
  const answers = await Promise.all(
    Array.from(leaders, (nodeId) =>
      client.request({ nodeId }, "describeTopics", request, options).catch(() => undefined),
    ),
  );
  const described = answers.flatMap((answer) => answer?.body.topics[0] ?? []);
  return {
    limits: retention,
    forecasts: described.flatMap(({ forecast = [] }) => forecast),
    keptJobs: described.flatMap(({ keptJobs = [] }) => keptJobs),
  };
}

/**
 * Returns a sentence about the records that stay for a queue's unfinished jobs; undefined if none does.
 * @param tooOld the records beyond the limit of age
 */
export function keptText(
  topic: string,
  { keptJobs, limits }: Outlook,
  tooOld: TopicLoss["ranges"],
): string | undefined {
  const byPartition = new Map(keptJobs.map((job) => [job.partition, job]));
  const kept = tooOld.flatMap(({ from, partition, to }) => {
    const { offset = to, queue = "" } = byPartition.get(partition) ?? {};
    return offset < to ? { queue, count: to - Math.max(from, offset) } : [];
  });
  const queues = [...new Set(kept.map(({ queue }) => queue))].join(" and ");
  const unless = limits.retentionBytes < 0 ? "" : ", unless retention.bytes deletes them";
  return kept.length === 0
    ? undefined
    : `The queue ${queues} keeps its unfinished jobs, and with them ${counted(sumOf(kept.map(({ count }) => count)), "older record")} of ${topic}${unless}.`;
}

/**
 * Returns the sentences about a topic's space.
 * @param tooOld the records beyond the limit of age
 */
export function spaceText(
  topic: TopicDescription,
  { forecasts, limits }: Outlook,
  tooOld: TopicLoss["ranges"],
): string {
  if (forecasts.length < topic.partitions.length) {
    return "Only whole segments are deleted, so some of them may stay.";
  }
  const youngFrom = new Map(tooOld.map(({ partition, to }) => [partition, to]));
  const sizes = new Map(topic.partitions.map(({ partition, sizeBytes }) => [partition, sizeBytes]));
  const { retentionBytes } = limits;
  const staying = forecasts
    .filter(
      ({ freedBytes, keptOffset, partition }) =>
        keptOffset < (youngFrom.get(partition) ?? 0) ||
        (retentionBytes >= 0 && (sizes.get(partition) ?? 0) - freedBytes > retentionBytes),
    )
    .sort((one, other) => other.keptSegmentBytes - one.keptSegmentBytes);
  const freed = `It frees ${counted(sumOf(forecasts.map(({ freedBytes }) => freedBytes)), "byte")} at the next check.`;
  const [largest, ...others] = staying;
  if (largest === undefined) {
    return freed;
  }
  const { keptOffset, keptSegmentBytes, partition } = largest;
  const more =
    others.length === 0 ? "" : `, as does one in ${counted(others.length, "other partition")}`;
  return `${freed} The segment at offset ${keptOffset} of partition ${partition}, with ${counted(keptSegmentBytes, "byte")}, stays until all its records are beyond the limit${more}.`;
}
