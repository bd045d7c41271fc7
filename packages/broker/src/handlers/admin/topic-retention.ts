// Compares what the partitions that this broker leads hold with a retention.

import type { TopicImage } from "@millrace/controller";
import { segmentsFollowRetention } from "@millrace/controller";
import type { HeldPartition, PartitionHold, RequestOf, ResponseOf } from "@millrace/protocol";
import { retentionRolls } from "@millrace/storage";
import type { Needs } from "../../broker-services.js";
import type { Partition } from "../../partitions/partition.js";
import type { Access } from "../../security/access.js";

type Services = Needs<"controller" | "extensions" | "nodeId" | "partitions" | "runtime">;

/** A topic keeps far more than its limit when it exceeds this multiple, plus a margin. */
const FAR_FACTOR = 3;
const MARGIN_MS = 3_600_000;
const MARGIN_BYTES = 16 * 1024 * 1024;

type Limits = NonNullable<RequestOf<"describeTopics">["retention"]>;
type Outlook = Pick<ResponseOf<"describeTopics">["topics"][number], "forecast" | "keptJobs">;

/** Resolves to the space that the limits would free now, and to the jobs that would stay. */
export async function outlookOf(
  broker: Services,
  topic: TopicImage,
  limits: Limits,
): Promise<Outlook> {
  const jobs = (await broker.extensions.holds?.keptJobs(broker.partitions.ledOf(topic))) ?? [];
  const kept = Array.from(jobs, ([{ partition }, { groupId, offset }]) => ({
    partition,
    queue: groupId,
    offset,
  }));
  const byPartition = new Map(kept.map((job) => [job.partition, job]));
  return {
    forecast: forecastOf(broker, topic, limits, byPartition),
    keptJobs: kept.length > 0 ? kept : undefined,
  };
}

/** A tiered topic's records also lie elsewhere, so it has no forecast. */
function forecastOf(
  { nodeId, partitions, runtime }: Services,
  topic: TopicImage,
  limits: Limits,
  kept: ReadonlyMap<number, { readonly offset: number }>,
): Outlook["forecast"] {
  const nowMs = runtime.clock.nowMs();
  return topic.partitions.flatMap(({ leader, partition }) => {
    const lookup = partitions.find(topic.topicId, partition);
    if (!lookup.ok || leader !== nodeId || lookup.partition.log.config.localRetention) {
      return [];
    }
    const { lastStableOffset: highWatermark, log } = lookup.partition;
    const { logStartOffset } = log;
    const keptOffset = kept.get(partition)?.offset;
    const rules = { ...limits, highWatermark, keptOffset, logStartOffset, nowMs };
    return { partition, ...log.forecastRetention(rules) };
  });
}

/**
 * Returns the limit that a topic exceeds by far because its segments are too large, if it is from
 * before segments followed the retention.
 */
export function exceededLimits(
  { controller, partitions, runtime }: Services,
  led: readonly Partition[],
): { topic: string; key: string }[] {
  const [first] = led;
  if (
    first === undefined ||
    first.log.config.localRetention !== undefined ||
    controller.image.topicsByName.get(first.topic)?.isInternal !== false ||
    segmentsFollowRetention(controller.image, first.topic)
  ) {
    return [];
  }
  const { config } = first.log;
  const { rollBytes, rollMs } = retentionRolls(config, partitions.configEntries(first.topic));
  const bytesMax = FAR_FACTOR * config.retentionBytes + MARGIN_BYTES;
  if (rollBytes !== undefined && led.some(({ log }) => log.sizeBytes > bytesMax)) {
    return [{ topic: first.topic, key: "retention.bytes" }];
  }
  const nowMs = runtime.clock.nowMs();
  const oldestMs = nowMs - FAR_FACTOR * config.retentionMs - MARGIN_MS;
  const keepsOld = ({ log }: Partition): boolean =>
    log.firstTimestamp >= 0 &&
    log.firstTimestamp < oldestMs &&
    // Otherwise the next check deletes that segment.
    nowMs - log.oldestSegmentTimestamp <= config.retentionMs;
  return rollMs !== undefined && led.some(keepsOld)
    ? [{ topic: first.topic, key: "retention.ms" }]
    : [];
}

/** Resolves to a partition's hold, without the names that the caller may not know. */
export async function shownHold(
  { extensions }: Services,
  partition: Partition,
  access: Access,
): Promise<PartitionHold | undefined> {
  const showsJob = access.may("read", "topic", partition.topic);
  const ofSteps = extensions.stepHolds?.holdOf(partition);
  const hold =
    (await extensions.holds?.holdOf(partition, showsJob)) ??
    extensions.tombstoneHolds?.holdOf(partition) ??
    (ofSteps && (showsJob ? ofSteps : { ...ofSteps, jobId: null }));
  const others = hold?.others.filter((groupId) => access.shows("group", groupId)) ?? [];
  return hold?.holder && !access.shows("group", hold.holder)
    ? { ...hold, holder: "", jobId: null, others }
    : hold && { ...hold, others };
}

/** Resolves to the present holders of a topic's expired records, without the names that the caller may not know. */
export async function heldPartitionsOf(
  { extensions, partitions }: Services,
  topic: TopicImage,
  beside: string,
  access: Access,
): Promise<HeldPartition[]> {
  const shown = (group: string): string => (access.shows("group", group) ? group : "");
  const held = await extensions.holds?.heldPartitions(partitions.ledOf(topic), shown(beside));
  return (held ?? []).map((each) => ({
    ...each,
    holders: each.holders.map((it) => ({ ...it, holder: shown(it.holder) })),
  }));
}

/** Resolves to the partitions in which a stored position holds retention back. */
export async function heldLogsOf(
  broker: Services,
  led: readonly Partition[],
  access: Access,
): Promise<NonNullable<ResponseOf<"describeStats">["heldLogs"]>> {
  const asked = led.map(async (each) => {
    const hold = await shownHold(broker, each, access);
    return hold === undefined ? [] : { ...hold, topic: each.topic, partition: each.partition };
  });
  return (await Promise.all(asked)).flat();
}
