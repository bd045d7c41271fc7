// The ends of partitions, including the records that an open transaction hides from a task.

import { type ClusterClient, errorFromItem } from "@millrace/client-core";
import { LATEST_TIMESTAMP, MillraceError, type TopicPartition } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";

const UNCOMMITTED = 0;

/**
 * Returns the offsets by `TOPIC-PARTITION`.
 * @throws MillraceError if a leader does not respond, has changed, or may have changed
 */
export async function highWatermarks(
  client: ClusterClient,
  places: readonly TopicPartition[],
  signal: AbortSignalLike,
): Promise<Map<string, number>> {
  const byLeader = new Map<number, (TopicPartition & { readonly topicId: string })[]>();
  for (const place of places) {
    const { partitions, topicId } = await client.metadata.topic(place.topic, { signal });
    const nodeId = partitions[place.partition]?.leaderId ?? -1;
    const led = byLeader.get(nodeId) ?? [];
    led.push({ ...place, topicId });
    byLeader.set(nodeId, led);
  }
  const offsets = new Map<string, number>();
  const asked = Array.from(byLeader, async ([nodeId, led]) => {
    const partitions = led.map(({ partition, topicId }) => ({
      topicId,
      partition,
      currentLeaderEpoch: -1,
      timestamp: LATEST_TIMESTAMP,
    }));
    const request = { isolationLevel: UNCOMMITTED, partitions };
    const { body } = await client.request({ nodeId }, "listOffsets", request, { signal });
    const names = new Map(led.map(({ topic, topicId }) => [topicId, topic]));
    for (const { errorCode, isUnconfirmed, offset, partition, topicId } of body.partitions) {
      if (errorCode !== 0) {
        throw errorFromItem({ errorCode, errorMessage: null });
      }
      if (isUnconfirmed === true) {
        throw new MillraceError("UNCONFIRMED_END");
      }
      offsets.set(`${names.get(topicId)}-${partition}`, offset);
    }
  });
  await Promise.all(asked);
  return offsets;
}
