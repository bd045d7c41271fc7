// The facts about its logs that a broker sends to the controller when it registers.

import {
  type ClusterMetadata,
  isStrandedOn,
  type LogEndsOfTopic,
  METADATA_TOPIC,
  type PartitionImage,
  type PartitionsOfTopic,
} from "@millrace/controller";
import type { LogManager } from "@millrace/storage";

/** Returns the partitions that the controller assigns to this node and whose logs are missing. */
export function missingLogs(
  { image, nodeId }: ClusterMetadata,
  logs: Pick<LogManager, "directoryId" | "getLog">,
): readonly PartitionsOfTopic[] {
  const disk = { nodeId, directoryId: logs.directoryId };
  const isExpected = (partition: PartitionImage): boolean =>
    partition.replicasWithLog.includes(nodeId) || isStrandedOn(image, disk, partition);
  const missing: PartitionsOfTopic[] = [];
  for (const { name, topicId, partitions } of image.topicsById.values()) {
    const gone = partitions.filter(
      (partition) => isExpected(partition) && logs.getLog(name, partition.partition) === undefined,
    );
    if (gone.length > 0) {
      missing.push({ topicId, partitions: gone.map(({ partition }) => partition) });
    }
  }
  return missing;
}

/** Returns the partitions whose logs are quarantined or doubtful. One that lost its topic id is matched by name. */
export function damagedLogs(
  { image }: ClusterMetadata,
  logs: Pick<LogManager, "logs">,
): readonly PartitionsOfTopic[] {
  const topics = new Map<string, number[]>();
  for (const log of logs.logs()) {
    const topicId = log.isTopicIdLost ? image.topicsByName.get(log.topic)?.topicId : log.topicId;
    if ((log.damage ?? log.doubt) !== undefined && topicId !== undefined) {
      const partitions = topics.get(topicId) ?? [];
      partitions.push(log.partition);
      topics.set(topicId, partitions);
    }
  }
  return Array.from(topics, ([topicId, partitions]) => ({ topicId, partitions }));
}

/**
 * Returns the ends of the logs that could lead. It goes by the disk, because this node's metadata
 * may be out of date. A node that is alone has no logs to compare with, and names only the doubtful.
 */
export function logEnds(
  { image }: ClusterMetadata,
  logs: Pick<LogManager, "logs">,
): readonly LogEndsOfTopic[] {
  const topics = new Map<string, LogEndsOfTopic["partitions"][number][]>();
  for (const log of logs.logs()) {
    const isWanted = image.brokers.size > 1 || log.doubt !== undefined;
    if (isWanted && log.state === "online" && log.topic !== METADATA_TOPIC) {
      const { epoch = -1, startOffset = -1 } = log.leaderEpochs.at(-1) ?? {};
      const partitions = topics.get(log.topicId) ?? [];
      const { logEndOffset: endOffset, partition } = log;
      partitions.push({ partition, endOffset, epoch, epochStartOffset: startOffset });
      topics.set(log.topicId, partitions);
    }
  }
  return Array.from(topics, ([topicId, partitions]) => ({ topicId, partitions }));
}

/** Returns the number of records that the partitions' logs have ever got. */
export function storedRecords(logs: Pick<LogManager, "logs">): number {
  const partitions = logs.logs().filter(({ topic }) => topic !== METADATA_TOPIC);
  return partitions.reduce((sum, { logEndOffset }) => sum + logEndOffset, 0);
}
