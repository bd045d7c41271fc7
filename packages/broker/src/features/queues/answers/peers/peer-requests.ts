// The requests that a broker sends to the others for a client. They have a node's rights, so the
// code that sends one checks the client's rights first.

import { type Answer, errorFromItem, textBytes } from "@millrace/client-core";
import type { TopicImage } from "@millrace/controller";
import { visibleTopic } from "@millrace/controller";
import {
  type ApiName,
  isMillraceError,
  MillraceError,
  type NodeId,
  partitionForKey,
  type RequestOf,
  type ResponseOf,
  reasonOf,
  SCHEDULED_TOPIC,
  type TopicId,
  wireErrors,
} from "@millrace/protocol";
import type { QueueBroker } from "../../services.js";

type PeerServices = Pick<QueueBroker, "controller" | "nodes">;

const options = { channel: "clients", timeoutMs: 8_000 } as const;

/** @throws MillraceError the node's error, or one that makes the client try again */
export async function exchangeWith<Name extends ApiName>(
  { nodes }: PeerServices,
  nodeId: NodeId,
  api: Name,
  request: RequestOf<Name>,
  records?: Uint8Array,
): Promise<Answer<Name>> {
  try {
    return await nodes.request(nodeId, api, request, records ? { ...options, records } : options);
  } catch (cause) {
    // One of the two nodes may not know yet of a topic's creation, growth or deletion.
    const isAnswer =
      isMillraceError(cause) && cause.code in wireErrors && !cause.code.startsWith("UNKNOWN_TOPIC");
    throw isAnswer
      ? cause
      : new MillraceError("LEADER_NOT_AVAILABLE", `broker ${nodeId}: ${reasonOf(cause)}`, {
          cause,
        });
  }
}

/** Like `exchangeWith`, for a response without records. */
export async function askNode<Name extends ApiName>(
  ...parameters: Parameters<typeof exchangeWith<Name>>
): Promise<ResponseOf<Name>> {
  return (await exchangeWith(...parameters)).body;
}

/** @throws MillraceError `LEADER_NOT_AVAILABLE` */
export function leaderOf(
  { controller }: PeerServices,
  { name, topicId }: TopicImage,
  partition: number,
): NodeId {
  const nodeId = controller.image.topicsById.get(topicId)?.partitions[partition]?.leader ?? -1;
  if (nodeId < 0) {
    throw new MillraceError("LEADER_NOT_AVAILABLE", `${name}-${partition} has no leader`);
  }
  return nodeId;
}

/** @throws MillraceError `UNKNOWN_TOPIC_OR_PARTITION` */
export function demandTopic({ controller }: QueueBroker, name: string): TopicImage {
  const topic = visibleTopic(controller.image, name);
  if (topic === undefined) {
    throw new MillraceError("UNKNOWN_TOPIC_OR_PARTITION", `there is no topic ${name}`);
  }
  return topic;
}

/** Returns undefined before the first delayed record. */
export function delayLogTopic({ controller }: PeerServices): TopicImage | undefined {
  const topic = controller.image.topicsByName.get(SCHEDULED_TOPIC);
  return topic?.isInternal === true ? topic : undefined;
}

/** Resolves to undefined unless a delayed record of the topic has this id. */
export async function delayedJobOf(
  broker: PeerServices,
  topicId: TopicId,
  recordId: string,
): Promise<ResponseOf<"findScheduled"> | undefined> {
  const schedule = delayLogTopic(broker);
  if (schedule === undefined) {
    return undefined;
  }
  const partition = partitionForKey(textBytes(recordId), schedule.partitions.length);
  const leader = leaderOf(broker, schedule, partition);
  const found = await askNode(broker, leader, "findScheduled", { topicId, recordId });
  return found.record ? found : undefined;
}

/** Resolves when this node knows every partition to which the client may have added a job. */
export async function catchUp({ controller, freshMetadata }: QueueBroker): Promise<void> {
  if (controller.image.brokers.size > 1) {
    await freshMetadata.whenCurrent();
  }
}

/** Resolves to the first offset at or after the time, or to -1. */
export async function offsetAt(
  broker: QueueBroker,
  topic: TopicImage,
  partition: number,
  timestamp: number,
): Promise<number> {
  const partitions = [{ topicId: topic.topicId, partition, timestamp, currentLeaderEpoch: -1 }];
  const leader = leaderOf(broker, topic, partition);
  const response = await askNode(broker, leader, "listOffsets", { isolationLevel: 0, partitions });
  const [found] = response.partitions;
  if (found?.errorCode !== 0) {
    throw found ? errorFromItem(found) : new MillraceError("PROTOCOL_VIOLATION");
  }
  return found.offset;
}
