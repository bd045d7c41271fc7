// Offsets by timestamp and by leader epoch, and deleting the head of a log.

import type { RequestOf, ResponseInput } from "@millrace/kafka-protocol";
import { errorCode, type TopicId, type WireErrorName } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { deleteRecords as deleteNatively } from "../../handlers/records/delete-records.js";
import { listAll } from "../../handlers/records/list-offsets.js";
import type { Isolation, Partition } from "../../partitions/partition.js";
import { topicText } from "../../requests/audit-texts.js";
import { namedTopic, topicResource } from "../../requests/authorization.js";
import { handleSliced } from "../../requests/sliced-handler.js";
import { kafkaCode } from "../translation/errors.js";
import type { KafkaOperation } from "../translation/handler.js";
import {
  forAllPartitions,
  logReady,
  topicOf,
  translated,
  UNKNOWN_TOPIC,
} from "../translation/topics.js";

type Services = Needs<"controller" | "leaderCheck" | "partitions" | "runtime">;

/** The last stable offset or the high watermark. Kafka's clients read markers, and so reach it. */
const latest = (partition: Partition, isolation: Isolation): number =>
  partition.readableEnd(isolation);

/** Kafka's queries about tiered storage. -1: there is no such offset. */
const sentinels = new Map<number, (partition: Partition) => number>([
  // The earliest local offset (KIP-405).
  [-4, ({ wholeLog }) => wholeLog.localStartOffset],
  // The latest tiered offset (KIP-1005).
  [-5, ({ wholeLog: { copy } }) => (copy?.tier.oldest ? copy.tier.endOffset - 1 : -1)],
  // The earliest offset that awaits its upload (KIP-1023).
  [-6, ({ wholeLog }) => wholeLog.copy?.tier.endOffset ?? -1],
]);

export const listOffsets: KafkaOperation<"listOffsets", Services> = {
  authorize: {
    topic: "describe",
    entries: [{ list: "topics", answers: "topics", resource: namedTopic }],
  },
  audit: "none",
  quota: "time",
  handle: async (broker, { isolationLevel, topics }, call) => ({
    topics: await translated(
      broker,
      { topics, caller: call.caller },
      {
        ask: (topicId, { partitionIndex, currentLeaderEpoch, timestamp }) => ({
          topicId,
          partition: partitionIndex,
          timestamp,
          currentLeaderEpoch,
        }),
        request: async (partitions) => {
          await Promise.all(partitions.flatMap((entry) => logReady(broker, entry) ?? []));
          const question = { isolationLevel, partitions, latest, sentinels };
          return await call.caller.inTurn(() => listAll(broker, question, call));
        },
        answer: ({ partition, errorCode: code, timestamp, offset, leaderEpoch }) => ({
          partitionIndex: partition,
          errorCode: kafkaCode(code),
          timestamp,
          offset,
          leaderEpoch,
        }),
        unknown: ({ partitionIndex }) => ({ partitionIndex, errorCode: UNKNOWN_TOPIC }),
      },
    ),
  }),
  refuse: ({ topics }, { errorCode }) => ({ topics: forAllPartitions(topics, { errorCode }) }),
};

type EpochRequest = RequestOf<"offsetForLeaderEpoch">["topics"][number]["partitions"][number];
type EpochResponse = ResponseInput<"offsetForLeaderEpoch">["topics"][number]["partitions"][number];

/**
 * Consumers ask it after a change of leaders: what they read beyond the response was lost
 * (KIP-320).
 */
export const offsetForLeaderEpoch: KafkaOperation<"offsetForLeaderEpoch", Services> = {
  authorize: {
    topic: "describe",
    entries: [
      {
        list: "topics",
        answers: "topics",
        resource: (entry: { readonly topic: string }) => topicResource(entry.topic),
      },
    ],
  },
  audit: "none",
  quota: "time",
  sliced: { lists: [{ list: "topics", inner: "partitions" }], overlaps: true },
  handle: async (broker, { topics }) => ({
    topics: await Promise.all(
      topics.map(async ({ topic, partitions }) => {
        const topicId = topicOf(broker, topic)?.topicId;
        return {
          topic,
          partitions: await Promise.all(
            partitions.map((asked) => epochEnd(broker, topicId, asked)),
          ),
        };
      }),
    ),
  }),
  refuse: ({ topics }, { errorCode }) => ({
    topics: topics.map(({ topic, partitions }) => ({
      topic,
      partitions: partitions.map(({ partition }) => ({ partition, errorCode })),
    })),
  }),
};

async function epochEnd(
  broker: Services,
  topicId: TopicId | undefined,
  { currentLeaderEpoch, leaderEpoch, partition }: EpochRequest,
): Promise<EpochResponse> {
  const refused = (error: WireErrorName): EpochResponse => ({
    partition,
    errorCode: kafkaCode(errorCode(error)),
  });
  if (topicId === undefined) {
    return refused("UNKNOWN_TOPIC_OR_PARTITION");
  }
  await logReady(broker, { topicId, partition });
  const lookup = broker.partitions.find(topicId, partition);
  if (!lookup.ok) {
    return refused(lookup.error);
  }
  const problem = lookup.partition.epochProblem(currentLeaderEpoch);
  if (problem !== undefined) {
    return refused(problem);
  }
  const { leaderEpoch: current, wholeLog: log } = lookup.partition;
  if (leaderEpoch > log.latestEpoch && leaderEpoch <= current) {
    // The log knows an epoch from its first record on. Epochs without a record end where it does.
    const epoch = leaderEpoch === current || log.latestEpoch < 0 ? leaderEpoch : log.latestEpoch;
    return { partition, errorCode: 0, leaderEpoch: epoch, endOffset: log.logEndOffset };
  }
  const { endOffset, epoch } = log.endOffsetForEpoch(leaderEpoch);
  return { partition, errorCode: 0, leaderEpoch: epoch, endOffset };
}

export const deleteRecords: KafkaOperation<"deleteRecords", Services> = {
  authorize: {
    topic: "delete",
    entries: [{ list: "topics", answers: "topics", resource: namedTopic }],
  },
  audit: ({ topics }) =>
    topics.flatMap(({ name, partitions }) =>
      partitions.map(
        ({ offset, partitionIndex }) =>
          `${topicText(name)}-${partitionIndex} ${offset < 0 ? "all" : `before ${offset}`}`,
      ),
    ),
  quota: "time",
  handle: async (broker, { topics, timeoutMs }, call) => ({
    topics: await translated(
      broker,
      { topics, caller: call.caller },
      {
        ask: (topicId, { partitionIndex, offset }) => ({
          topicId,
          partition: partitionIndex,
          beforeOffset: offset,
        }),
        request: async (partitions) =>
          (await handleSliced(broker, deleteNatively, { partitions, timeoutMs }, call)).body
            .partitions,
        answer: ({ partition, errorCode: code, lowWatermark }) => ({
          partitionIndex: partition,
          errorCode: kafkaCode(code),
          lowWatermark,
        }),
        unknown: ({ partitionIndex }) => ({
          partitionIndex,
          errorCode: UNKNOWN_TOPIC,
          lowWatermark: -1,
        }),
      },
    ),
  }),
  refuse: ({ topics }, { errorCode }) => ({
    topics: forAllPartitions(topics, { errorCode, lowWatermark: -1 }),
  }),
};
