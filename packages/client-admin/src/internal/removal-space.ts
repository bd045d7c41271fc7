// Says how much space a stricter retention frees, and what stays because it deletes whole segments.

import type { RequestOf, ResponseOf } from "@millrace/protocol";
import { counted } from "@millrace/runtime/internal";
import type { TopicDescription } from "../topics/topics.js";
import { type Planner, sumOf, type TopicLoss } from "./removal-losses.js";

type Limits = NonNullable<RequestOf<"describeTopics">["retention"]>;
type Forecast = NonNullable<ResponseOf<"describeTopics">["topics"][number]["forecast"]>[number];

async function forecastsOf(
  { client, options }: Planner,
  { name, partitions }: TopicDescription,
  retention: Limits,
): Promise<Forecast[]> {
  const leaders = new Set(partitions.map(({ leaderId }) => leaderId).filter((id) => id >= 0));
  const request = { topics: [name], retention };
  const answers = await Promise.all(
    Array.from(leaders, (nodeId) =>
      client.request({ nodeId }, "describeTopics", request, options).catch(() => undefined),
    ),
  );
  return answers.flatMap((answer) => answer?.body.topics[0]?.forecast ?? []);
}

/**
 * Returns the sentences about a topic's space.
 * @param tooOld the records beyond the limit of age
 */
export async function spaceText(
  planner: Planner,
  topic: TopicDescription,
  limits: Limits,
  tooOld: TopicLoss["ranges"],
): Promise<string> {
  const forecasts = await forecastsOf(planner, topic, limits);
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
