// The broker's part in the expiry of idle groups' offsets: it chooses the rule, and asks the
// partitions' leaders which records are left.

import { storedSettings } from "@millrace/controller";
import { groupsConfigDefaults } from "@millrace/groups";
import { EARLIEST_TIMESTAMP, type TopicId } from "@millrace/protocol";
import type { BrokerConfig } from "../config/broker-config.js";
import type { InternalTopicServices } from "../partitions/internal-topic.js";

const KEY = "offsets.retention.minutes";
const REQUEST_TIMEOUT_MS = 10_000;

interface Services extends Pick<InternalTopicServices, "controller" | "nodes"> {
  readonly config: BrokerConfig;
}

/** Whether an operator has chosen the retention of offsets, even if it equals the default. */
export const expiresByAge = ({ config, controller }: Services): boolean =>
  KEY in config.entries ||
  storedSettings(controller.image).has(KEY) ||
  config.groups.offsetsRetentionMs !== groupsConfigDefaults.offsetsRetentionMs;

/** Returns the first offset of each partition whose leader answers. */
export async function logStartsOf(
  { controller, nodes }: Services,
  wanted: ReadonlyMap<TopicId, ReadonlySet<number>>,
): Promise<Map<TopicId, Map<number, number>>> {
  const all = [...wanted].flatMap(([topicId, numbers]) =>
    Array.from(numbers, (partition) => ({
      topicId,
      partition,
      timestamp: EARLIEST_TIMESTAMP,
      currentLeaderEpoch: -1,
    })),
  );
  const byLeader = [
    ...Map.groupBy(
      all,
      ({ partition, topicId }) =>
        controller.image.topicsById.get(topicId)?.partitions[partition]?.leader ?? -1,
    ),
  ];
  const starts = new Map<TopicId, Map<number, number>>();
  for (const [leader, partitions] of byLeader.filter(([leader]) => leader >= 0)) {
    const options = { channel: "control", timeoutMs: REQUEST_TIMEOUT_MS } as const;
    const answer = await nodes
      .request(leader, "listOffsets", { isolationLevel: 0, partitions }, options)
      .catch(() => undefined);
    for (const { errorCode, offset, partition, topicId } of answer?.body.partitions ?? []) {
      if (errorCode === 0) {
        starts.set(topicId, (starts.get(topicId) ?? new Map()).set(partition, offset));
      }
    }
  }
  return starts;
}
