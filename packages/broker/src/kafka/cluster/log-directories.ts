// Log directories for Kafka's tools. A broker has exactly one.

import type { Needs } from "../../broker-services.js";
import { onCluster } from "../../requests/authorization.js";
import type { KafkaOperation } from "../translation/handler.js";
import { topicOf, UNKNOWN_TOPIC } from "../translation/topics.js";

type Services = Needs<"controller" | "figures" | "partitions">;

/** The directory's name for clients. They are not told its path. */
export const LOG_DIRECTORY = "data";
const REPLICA_NOT_AVAILABLE = 9;
const LOG_DIR_NOT_FOUND = 57;

export const describeLogDirs: KafkaOperation<"describeLogDirs", Services> = {
  authorize: onCluster("describe"),
  audit: "none",
  quota: "time",
  handle(broker, { topics }, { access }) {
    const wanted =
      topics && new Map(topics.map(({ topic, partitions }) => [topic, new Set(partitions)]));
    const found = [...broker.partitions].filter(
      ({ partition, topic }) =>
        (wanted === null || wanted.get(topic)?.has(partition)) &&
        access.may("describe", "topic", topic),
    );
    const { diskCapacityBytes, diskFreeBytes } = broker.figures.platform;
    return {
      results: [
        {
          errorCode: 0,
          logDir: LOG_DIRECTORY,
          totalBytes: diskCapacityBytes,
          usableBytes: diskFreeBytes,
          topics: [...Map.groupBy(found, ({ topic }) => topic)].map(([name, own]) => ({
            name,
            partitions: own.map(({ log, partition }) => ({
              partitionIndex: partition,
              partitionSize: log.sizeBytes,
              offsetLag: 0,
              isFutureKey: false,
            })),
          })),
        },
      ],
    };
  },
  refuse: (_, problem) => ({
    errorCode: problem.errorCode,
    results: [{ errorCode: problem.errorCode, logDir: LOG_DIRECTORY, topics: [] }],
  }),
};

/** Moves nothing. The rollback file of `kafka-reassign-partitions` names the one directory. */
export const alterReplicaLogDirs: KafkaOperation<"alterReplicaLogDirs", Services> = {
  authorize: onCluster("alter"),
  audit: "none",
  quota: "time",
  handle: (broker, { dirs }) => ({
    results: dirs.flatMap(({ path, topics }) =>
      topics.map(({ name, partitions }) => {
        const topicId = topicOf(broker, name)?.topicId;
        const codeOf = (partition: number): number => {
          if (path !== LOG_DIRECTORY) {
            return LOG_DIR_NOT_FOUND;
          }
          if (topicId === undefined) {
            return UNKNOWN_TOPIC;
          }
          // Tools ask again until the replica has arrived.
          return broker.partitions.hosted(topicId, partition) ? 0 : REPLICA_NOT_AVAILABLE;
        };
        return {
          topicName: name,
          partitions: partitions.map((index) => ({
            partitionIndex: index,
            errorCode: codeOf(index),
          })),
        };
      }),
    ),
  }),
  refuse: ({ dirs }, { errorCode }) => ({
    results: dirs.flatMap(({ topics }) =>
      topics.map(({ name, partitions }) => ({
        topicName: name,
        partitions: partitions.map((partitionIndex) => ({ partitionIndex, errorCode })),
      })),
    ),
  }),
};
