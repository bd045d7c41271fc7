// Where replicas are, and who leads.

import type { PartitionImage } from "@millrace/controller";
import type { RequestOf } from "@millrace/kafka-protocol";
import { errorCode, type ResponseOf as NativeResponseOf } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { topicText } from "../../requests/audit-texts.js";
import { onCluster } from "../../requests/authorization.js";
import { kafkaCode } from "../translation/errors.js";
import type { KafkaOperation } from "../translation/handler.js";
import { ask } from "../translation/native.js";
import { topicOf, UNKNOWN_TOPIC } from "../translation/topics.js";

type Services = Needs<"nodes" | "controller" | "partitions" | "runtime">;

const UNCLEAN = 1;
const noProblem = { errorCode: errorCode("NONE"), errorMessage: null };

const typeNameOf = (electionType: number): "preferred" | "unclean" =>
  electionType === UNCLEAN ? "unclean" : "preferred";

type Elected = NativeResponseOf<"electLeaders">["partitions"][number];

export const electLeaders: KafkaOperation<"electLeaders", Services> = {
  authorize: onCluster("alter"),
  audit: ({ electionType, topicPartitions }) => [
    typeNameOf(electionType),
    ...(topicPartitions ?? []).map(({ topic }) => topicText(topic)),
  ],
  quota: "time",
  async handle(broker, { electionType, timeoutMs, topicPartitions }, call) {
    const request = {
      electionType: typeNameOf(electionType),
      topics: topicPartitions?.map(({ partitions, topic: name }) => ({ name, partitions })) ?? null,
      timeoutMs,
    } as const;
    const { partitions } = await ask(broker, "electLeaders", request, call);
    const result = (elected: Elected) => ({
      partitionId: elected.partition,
      errorCode: kafkaCode(elected.errorCode),
      errorMessage: elected.errorMessage,
    });
    return {
      replicaElectionResults: [...Map.groupBy(partitions, ({ name }) => name)].map(
        ([topic, own]) => ({
          topic,
          partitionResult: own.map(result),
        }),
      ),
    };
  },
  refuse: ({ topicPartitions }, problem) => ({
    errorCode: problem.errorCode,
    replicaElectionResults: (topicPartitions ?? []).map(({ partitions, topic }) => ({
      topic,
      partitionResult: partitions.map((partitionId) => ({ partitionId, ...problem })),
    })),
  }),
};

type Reassignment =
  RequestOf<"alterPartitionReassignments">["topics"][number]["partitions"][number];

const OTHER_REPLICATION_FACTOR = {
  errorCode: errorCode("INVALID_REPLICATION_FACTOR"),
  errorMessage: "the reassignment changes the replication factor, which the request forbids",
};

/** `replicas` null cancels a reassignment. Replicas that are being removed do not count. */
const changesReplicationFactor = (
  partition: PartitionImage | undefined,
  replicas: Reassignment["replicas"],
): boolean =>
  partition !== undefined &&
  replicas !== null &&
  replicas.length !== partition.replicas.length - partition.removingReplicas.length;

export const alterPartitionReassignments: KafkaOperation<"alterPartitionReassignments", Services> =
  {
    authorize: onCluster("alter"),
    audit: ({ topics }) => topics.map(({ name }) => topicText(name)),
    quota: "time",
    async handle(broker, { allowReplicationFactorChange, timeoutMs, topics }, call) {
      const isRefused = (name: string, { partitionIndex, replicas }: Reassignment): boolean =>
        !allowReplicationFactorChange &&
        changesReplicationFactor(topicOf(broker, name)?.partitions[partitionIndex], replicas);
      const allowed = topics
        .map(({ name, partitions }) => ({
          name,
          partitions: partitions.filter((one) => !isRefused(name, one)),
        }))
        .filter(({ partitions }) => partitions.length > 0);
      const refused = new Set(
        topics.flatMap(({ name, partitions }) => partitions.filter((one) => isRefused(name, one))),
      );
      const request = {
        topics: allowed.map(({ name, partitions }) => ({
          name,
          replicationFactor: -1,
          partitions: partitions.map(({ partitionIndex, replicas }) => ({
            partition: partitionIndex,
            replicas,
          })),
        })),
        timeoutMs,
      };
      const { partitions: altered } = await ask(
        broker,
        "alterPartitionReassignments",
        request,
        call,
      );
      const results = new Map(altered.map((one) => [`${one.name} ${one.partition}`, one]));
      return {
        ...noProblem,
        allowReplicationFactorChange,
        responses: topics.map(({ name, partitions }) => ({
          name,
          partitions: partitions.map((asked) => {
            const { partitionIndex } = asked;
            if (refused.has(asked)) {
              return { partitionIndex, ...OTHER_REPLICATION_FACTOR };
            }
            // An error of the whole topic is stored under partition -1.
            const found = results.get(`${name} ${partitionIndex}`) ?? results.get(`${name} -1`);
            return {
              partitionIndex,
              errorCode: kafkaCode(found?.errorCode ?? UNKNOWN_TOPIC),
              errorMessage: found?.errorMessage ?? null,
            };
          }),
        })),
      };
    },
    refuse: (_, problem) => ({ ...problem, responses: [] }),
  };

export const listPartitionReassignments: KafkaOperation<"listPartitionReassignments", Services> = {
  authorize: onCluster("describe"),
  audit: "none",
  quota: "time",
  handle(broker, { topics }, { access }) {
    const { topicsByName } = broker.controller.image;
    const wanted = topics?.flatMap(({ name, partitionIndexes }) => {
      const partitions = topicsByName.get(name)?.partitions ?? [];
      return partitionIndexes.flatMap((index) => {
        const partition = partitions[index];
        return partition === undefined ? [] : [{ name, ...partition }];
      });
    });
    const all = [...topicsByName.values()].flatMap(({ name, partitions }) =>
      partitions.map((partition) => ({ name, ...partition })),
    );
    const moving = (wanted ?? all).filter(
      ({ addingReplicas, name, removingReplicas }) =>
        addingReplicas.length + removingReplicas.length > 0 &&
        access.may("describe", "topic", name),
    );
    return {
      ...noProblem,
      topics: [...Map.groupBy(moving, ({ name }) => name)].map(([name, own]) => ({
        name,
        partitions: own.map((one) => ({ ...one, partitionIndex: one.partition })),
      })),
    };
  },
  refuse: (_, problem) => ({ ...problem, topics: [] }),
};
