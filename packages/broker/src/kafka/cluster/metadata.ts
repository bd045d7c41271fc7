// Where topics are. Unlike a Millrace client, a Kafka client may create a topic by asking for it.

import type { TopicImage } from "@millrace/controller";
import { NO_UUID } from "@millrace/kafka-protocol";
import { errorCode, topicNameProblem } from "@millrace/protocol";
import { printable } from "@millrace/runtime";
import type { Needs } from "../../broker-services.js";
import { createTopics } from "../../handlers/admin/create-topics.js";
import type { CallConnection } from "../../handlers/base/handler.js";
import { topicText } from "../../requests/audit-texts.js";
import { handleSliced } from "../../requests/sliced-handler.js";
import { mapSliced } from "../../requests/slices.js";
import { brokerAddresses } from "../translation/addresses.js";
import { authorizedOperations } from "../translation/authorized-operations.js";
import { kafkaCode } from "../translation/errors.js";
import type { KafkaCall, KafkaOperation } from "../translation/handler.js";
import { topicOf, UNKNOWN_TOPIC } from "../translation/topics.js";

type Services = Needs<
  | "advertisedUrl"
  | "audit"
  | "clusterId"
  | "config"
  | "controller"
  | "freshMetadata"
  | "nodeId"
  | "partitions"
  | "runtime"
>;

const CREATION_TIMEOUT_MS = 10_000;
const LEADER_NOT_AVAILABLE = errorCode("LEADER_NOT_AVAILABLE");
const FORBIDDEN = errorCode("TOPIC_AUTHORIZATION_FAILED");

function describe({ name, topicId, isInternal, partitions }: TopicImage) {
  return {
    errorCode: 0,
    name,
    topicId,
    isInternal,
    partitions: partitions.map(({ partition, leader, leaderEpoch, replicas, isr }) => ({
      errorCode: leader < 0 ? LEADER_NOT_AVAILABLE : 0,
      partitionIndex: partition,
      leaderId: leader,
      leaderEpoch,
      replicaNodes: replicas,
      isrNodes: isr,
    })),
  };
}

const missing = (name: string | null, code: number, topicId = NO_UUID) => ({
  errorCode: code,
  name,
  topicId,
  partitions: [],
});

type Described = ReturnType<typeof describe> | ReturnType<typeof missing>;

/** The result names the reason for each topic that could not be created. */
async function create(
  broker: Services,
  names: readonly string[],
  call: KafkaCall,
): Promise<Map<string, number>> {
  const topics = names.map((name) => ({
    name,
    partitions: -1,
    replicationFactor: -1,
    config: {},
  }));
  const request = { topics, validateOnly: false, timeoutMs: CREATION_TIMEOUT_MS };
  // A metadata request has no audit entry of its own, so this change gets that of `createTopics`.
  const { body } = await broker.audit.watch(
    () => handleSliced(broker, createTopics, request, call),
    {
      name: "createTopics",
      asking: call.caller,
      changes: () => names.map(topicText),
      bodyOf: (response) => response.body,
    },
  );
  return new Map(body.topics.map((topic) => [topic.name, kafkaCode(topic.errorCode)]));
}

/** Connections about which the log has a line. */
const explained = new WeakSet<CallConnection>();

/** The client only learns that the topic does not exist, and retries for a while. */
function explainMissing({ runtime }: Services, topic: string, { caller }: KafkaCall): void {
  if (!explained.has(caller)) {
    explained.add(caller);
    const { clientId } = caller;
    runtime.logger.warn(
      { topic: printable(topic), clientId: printable(clientId ?? "") },
      "a Kafka client expects a topic that does not exist to be created: create it, or start the broker with --set auto.create.topics.enable=true",
    );
  }
}

export const metadata: KafkaOperation<"metadata", Services> = {
  authorize: { topic: "describe" },
  audit: "none",
  quota: "time",
  async handle(broker, request, call) {
    const { image } = broker.controller;
    const wantsAll = request.topics === null || (call.version === 0 && request.topics.length === 0);
    const { access } = call;
    const asked = new Set(request.topics?.flatMap(({ name }) => name ?? []));
    const names: string[] = [];
    const forbidden: string[] = [];
    await mapSliced([...asked], call.caller, (name) =>
      (access.problem("topic", name) === undefined ? names : forbidden).push(name),
    );
    if (names.some((name) => topicOf(broker, name) === undefined)) {
      await broker.freshMetadata.whenCurrent();
    }
    const isCreatable = await mapSliced(
      names,
      call.caller,
      (name) =>
        topicOf(broker, name) === undefined &&
        topicNameProblem(name) === undefined &&
        access.problemOf("create", "topic", name) === undefined,
    );
    const creatable = names.filter((_, index) => isCreatable[index]);
    const mayCreate =
      broker.config["auto.create.topics.enable"] === 1 && request.allowAutoTopicCreation;
    const problems =
      mayCreate && creatable.length > 0 ? await create(broker, creatable, call) : new Map();
    const [first] = creatable;
    if (first !== undefined && !mayCreate && request.allowAutoTopicCreation) {
      explainMissing(broker, first, call);
    }
    const { includeClusterAuthorizedOperations, includeTopicAuthorizedOperations } = request;
    const answers = <Entry>(entries: readonly Entry[], topicFor: (entry: Entry) => Described) =>
      mapSliced(entries, call.caller, (entry) => {
        const topic = topicFor(entry);
        const topicAuthorizedOperations = authorizedOperations(
          access,
          { type: "topic", name: topic.name ?? "" },
          includeTopicAuthorizedOperations && topic.name !== null,
        );
        return Object.assign(topic, { topicAuthorizedOperations });
      });
    const byName = (name: string): Described => {
      const topic = topicOf(broker, name);
      const isLegal = topicNameProblem(name) === undefined;
      const code = isLegal ? UNKNOWN_TOPIC : errorCode("INVALID_TOPIC_EXCEPTION");
      return topic === undefined ? missing(name, problems.get(name) || code) : describe(topic);
    };
    const byId = (topicId: string): Described => {
      const topic = image.topicsById.get(topicId);
      return topic === undefined || !access.shows("topic", topic.name)
        ? missing(null, errorCode("UNKNOWN_TOPIC_ID"), topicId)
        : describe(topic);
    };
    const ids = new Set(request.topics?.flatMap((one) => (one.name === null ? one.topicId : [])));
    const isShown = ({ name }: TopicImage): boolean => access.shows("topic", name);
    const topics = wantsAll
      ? await answers([...image.topicsById.values()].filter(isShown), describe)
      : [
          ...(await answers(names, byName)),
          ...(await answers([...ids], byId)),
          ...(await answers(forbidden, (name) => missing(name, FORBIDDEN))),
        ];
    return {
      brokers: brokerAddresses(broker, call),
      clusterId: broker.clusterId,
      controllerId: broker.controller.controllerId,
      topics,
      clusterAuthorizedOperations: authorizedOperations(
        access,
        { type: "cluster", name: "" },
        includeClusterAuthorizedOperations,
      ),
    };
  },
  refuse: ({ topics }, problem) => ({
    brokers: [],
    topics: (topics ?? []).map(({ name, topicId }) => missing(name, problem.errorCode, topicId)),
  }),
};
