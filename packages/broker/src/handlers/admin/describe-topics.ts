// Topics in full: configuration with its sources, and every partition's state on this node.

import {
  copyOf,
  goalOf,
  type PartitionImage,
  readOnlyReason,
  roundsOf,
  type TopicImage,
  visibleTopic,
} from "@millrace/controller";
import { encodeCbor, errorCode, type ResponseOf, topicDescription } from "@millrace/protocol";
import type { Log } from "@millrace/storage";
import type { Needs } from "../../broker-services.js";
import { evictionWaitOf } from "../../partitions/log-life/eviction-wait.js";
import { topicConfigValues } from "../../partitions/topic-config-values.js";
import { topicResource } from "../../requests/authorization.js";
import type { Access } from "../../security/access.js";
import { shownRoleOf } from "../../security/shown-role.js";
import { distinct } from "../../util/distinct.js";
import type { NativeOperation } from "../base/handler.js";
import { heldPartitionsOf, outlookOf, shownHold } from "./topic-retention.js";

type Services = Needs<
  "config" | "controller" | "extensions" | "freshMetadata" | "nodeId" | "partitions" | "runtime"
>;

type Described = ResponseOf<"describeTopics">["topics"][number];

export const describeTopics: NativeOperation<"describeTopics", Services> = {
  authorize: { topic: "describe", whole: ({ topics }) => (topics ?? []).map(topicResource) },
  audit: "none",
  quota: "time",
  async handle(broker, request, call) {
    const { image } = broker.controller;
    const { topicsById } = image;
    if (request.topics?.every((name) => visibleTopic(image, name)) === false) {
      await broker.freshMetadata.whenCurrent();
    }
    const wanted: Iterable<TopicImage | string> =
      request.topics === null
        ? [...topicsById.values()].filter(({ name }) => call.access.shows("topic", name))
        : distinct(request.topics);
    const items: Uint8Array[] = [];
    const steps = call.caller.steps();
    for (const given of wanted) {
      const topic = typeof given === "string" ? (visibleTopic(image, given) ?? given) : given;
      const described =
        typeof topic === "string"
          ? unknown(topic)
          : {
              ...(await found(broker, topic, call.access)),
              ...(request.retention && (await outlookOf(broker, topic, request.retention))),
              ...(request.holdsBeside !== undefined && {
                held: await heldPartitionsOf(broker, topic, request.holdsBeside, call.access),
              }),
            };
      items.push(encodeCbor(described, topicDescription));
      await steps.next();
    }
    return { body: { topics: [] }, items };
  },
};

async function found(broker: Services, topic: TopicImage, access: Access): Promise<Described> {
  const showsConfig = access.problemOf("describeConfigs", "topic", topic.name) === undefined;
  const config = showsConfig ? topicConfigValues(broker, topic.name) : [];
  return {
    name: topic.name,
    topicId: topic.topicId,
    errorCode: 0,
    errorMessage: null,
    isInternal: topic.isInternal,
    role: shownRoleOf(broker.controller.image, topic.topicId, access),
    readOnlyReason: readOnlyReason(broker.controller.image, topic.topicId),
    replicationFactor: topic.partitions[0] === undefined ? 0 : goalOf(topic.partitions[0]).length,
    config: config.map(({ key, value, source }) => ({ key, value, source })),
    partitions: await Promise.all(
      topic.partitions.map((it) => describePartition(broker, it, access)),
    ),
    backup: backupOf(broker, topic),
  };
}

function backupOf({ controller: { image } }: Services, topic: TopicImage): Described["backup"] {
  const timeMs = roundsOf(image).completeMs;
  const copies = timeMs < 0 ? [] : topic.partitions.flatMap((it) => copyOf(image, it) ?? []);
  const sizeBytes = copies.reduce((sum, copy) => sum + copy.sizeBytes, 0);
  return copies.length === 0 ? undefined : { sizeBytes, timeMs };
}

async function describePartition(
  broker: Services,
  image: PartitionImage,
  access: Access,
): Promise<Described["partitions"][number]> {
  const lookup = broker.partitions.find(image.topicId, image.partition);
  const here = lookup.ok ? lookup.partition : undefined;
  const log = here?.log;
  const isElsewhere = ![broker.nodeId, -1].includes(image.leader);
  return {
    partition: image.partition,
    leaderId: image.leader,
    leaderEpoch: image.leaderEpoch,
    replicas: image.replicas,
    isr: image.isr,
    eligibleLeaderReplicas: image.eligibleLeaderReplicas,
    addingReplicas: image.addingReplicas,
    removingReplicas: image.removingReplicas,
    logStartOffset: here?.logStartOffset ?? -1,
    highWatermark: here?.highWatermark ?? -1,
    logEndOffset: log?.logEndOffset ?? -1,
    flushedOffset: log?.syncedOffset ?? -1,
    sizeBytes: log?.sizeBytes ?? -1,
    segmentCount: log?.segmentCount ?? -1,
    openTransaction: openTransactionOf(log),
    evictionWaitsFor: here === undefined ? null : evictionWaitOf(here),
    state: log?.state ?? (isElsewhere ? "online" : "offline"),
    hold: here && (await shownHold(broker, here, access)),
  };
}

type OpenTransaction = Described["partitions"][number]["openTransaction"];

function openTransactionOf(log: Log | undefined): OpenTransaction {
  for (const [producerId, transaction] of log?.producers.transactions.open ?? []) {
    const { firstOffset, producerEpoch, sinceMs } = transaction;
    return { producerId, producerEpoch, firstOffset, sinceMs };
  }
  return null;
}

function unknown(name: string): Described {
  return {
    name,
    topicId: null,
    errorCode: errorCode("UNKNOWN_TOPIC_OR_PARTITION"),
    errorMessage: "no topic of this name",
    isInternal: false,
    replicationFactor: 0,
    config: [],
    partitions: [],
  };
}
