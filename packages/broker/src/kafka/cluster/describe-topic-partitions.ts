// DescribeTopicPartitions (KIP-966): topics in the order of their names, in pages of partitions.

import type { MetadataImage, PartitionImage } from "@millrace/controller";
import { NO_UUID, type RequestOf } from "@millrace/kafka-protocol";
import { errorCode, MillraceError, topicNameProblem } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { mapSliced } from "../../requests/slices.js";
import type { Access } from "../../security/access.js";
import type { KafkaOperation } from "../translation/handler.js";
import { topicOf, UNKNOWN_TOPIC } from "../translation/topics.js";

type Services = Needs<"controller" | "freshMetadata" | "partitions">;
type Request = RequestOf<"describeTopicPartitions">;

/** The default of Kafka's `max.request.partition.size.limit`. */
const PAGE_PARTITIONS_MAX = 2_000;

const missing = (name: string, code: number) => ({
  errorCode: code,
  name,
  topicId: NO_UUID,
  partitions: [],
});

const describePartition = ({ brokers }: MetadataImage, partition: PartitionImage) => ({
  errorCode: 0,
  partitionIndex: partition.partition,
  leaderId: partition.leader,
  leaderEpoch: partition.leaderEpoch,
  replicaNodes: partition.replicas,
  isrNodes: partition.isr,
  eligibleLeaderReplicas: partition.eligibleLeaderReplicas,
  lastKnownElr: [],
  offlineReplicas: partition.replicas.filter((nodeId) => brokers.get(nodeId)?.isFenced !== false),
});

function describeTopic(broker: Services, name: string, start: number, count: number) {
  const topic = topicOf(broker, name);
  if (topic === undefined) {
    const isLegal = topicNameProblem(name) === undefined;
    return missing(name, isLegal ? UNKNOWN_TOPIC : errorCode("INVALID_TOPIC_EXCEPTION"));
  }
  const partitions = topic.partitions
    .slice(start, start + count)
    .map((partition) => describePartition(broker.controller.image, partition));
  return { ...topic, errorCode: 0, partitions };
}

function page(broker: Services, names: readonly string[], request: Request, access: Access) {
  const { cursor, responsePartitionLimit } = request;
  const topics = [];
  let room = Math.max(1, Math.min(responsePartitionLimit, PAGE_PARTITIONS_MAX));
  for (const name of names) {
    if (room === 0) {
      return { topics, nextCursor: { topicName: name, partitionIndex: 0 } };
    }
    const start = name === cursor?.topicName ? cursor.partitionIndex : 0;
    const topic = describeTopic(broker, name, start, room);
    topics.push({ ...topic, topicAuthorizedOperations: access.operationsOn("topic", name) });
    if (start + room < (topicOf(broker, name)?.partitions.length ?? 0)) {
      return { topics, nextCursor: { topicName: name, partitionIndex: start + room } };
    }
    room -= topic.partitions.length;
  }
  return { topics, nextCursor: null };
}

export const describeTopicPartitions: KafkaOperation<"describeTopicPartitions", Services> = {
  authorize: { topic: "describe" },
  audit: "none",
  quota: "time",
  async handle(broker, request, { access, caller }) {
    const { cursor } = request;
    const asked = new Set(request.topics.map(({ name }) => name));
    const wantsAll = asked.size === 0;
    if (cursor && (cursor.partitionIndex < 0 || !(wantsAll || asked.has(cursor.topicName)))) {
      throw new MillraceError("INVALID_REQUEST", "the cursor names no requested partition");
    }
    const { topicsByName } = broker.controller.image;
    const all = () => [...topicsByName.keys()].filter((name) => access.shows("topic", name));
    const names = (wantsAll ? all() : [...asked])
      .filter((name) => name >= (cursor?.topicName ?? ""))
      .sort();
    const isAllowed = await mapSliced(names, caller, (name) => !access.problem("topic", name));
    const allowed = names.filter((_, index) => isAllowed[index]);
    if (allowed.some((name) => topicOf(broker, name) === undefined)) {
      await broker.freshMetadata.whenCurrent();
    }
    const { nextCursor, topics } = page(broker, allowed, request, access);
    const forbidden = names
      .filter((_, index) => !isAllowed[index])
      .map((name) => missing(name, errorCode("TOPIC_AUTHORIZATION_FAILED")));
    return { topics: [...topics, ...forbidden], nextCursor };
  },
  refuse: ({ topics }, problem) => ({
    topics: topics.map(({ name }) => missing(name, problem.errorCode)),
  }),
};
