// Creating, deleting and extending topics.

import type { ChosenReplicas } from "@millrace/controller";
import { NO_UUID, type RequestOf } from "@millrace/kafka-protocol";
import { errorCode, MillraceError, type TopicId } from "@millrace/protocol";
import { randomUuid } from "@millrace/runtime";
import { isTopicConfigKey } from "@millrace/storage";
import type { Needs } from "../../broker-services.js";
import { settingsText, topicIdText, topicText } from "../../requests/audit-texts.js";
import { namedTopic, topicResource } from "../../requests/authorization.js";
import { byItself, byName } from "../../requests/division.js";
import { refuseTooMany } from "../allowed-entries.js";
import { kafkaCode, problemOf } from "../translation/errors.js";
import type { KafkaOperation, Problem } from "../translation/handler.js";
import { ask } from "../translation/native.js";
import { topicConfigEntries } from "./config-entries.js";

type Services = Needs<
  | "advertisedUrl"
  | "config"
  | "controller"
  | "extensions"
  | "logins"
  | "nodeId"
  | "partitions"
  | "runtime"
>;

type RequestedTopic = RequestOf<"createTopics">["topics"][number];

/** The brokers of each partition, where the client chose them. */
function chosenReplicas(assignments: RequestedTopic["assignments"]): ChosenReplicas | undefined {
  const sorted = [...assignments].sort((one, other) => one.partitionIndex - other.partitionIndex);
  if (sorted.some(({ partitionIndex }, index) => partitionIndex !== index)) {
    throw new MillraceError(
      "INVALID_REPLICA_ASSIGNMENT",
      "the assignments must name each partition once, from 0 on",
    );
  }
  return sorted.length === 0 ? undefined : sorted.map(({ brokerIds }) => brokerIds);
}

/** The first unknown key refuses the topic. A request can have 40,000, so the others are left out. */
function configOf(configs: RequestedTopic["configs"]): Record<string, string> {
  const unknown = configs.find(({ name, value }) => value !== null && !isTopicConfigKey(name));
  return Object.fromEntries(
    configs.flatMap((entry) =>
      entry.value !== null && (entry === unknown || isTopicConfigKey(entry.name))
        ? [[entry.name, entry.value]]
        : [],
    ),
  );
}

function nativeTopic({ assignments, configs, ...topic }: RequestedTopic) {
  const fits = (count: number, { length }: readonly unknown[]): boolean =>
    count === -1 || count === length;
  const isConsistent = assignments.every(
    ({ brokerIds }) =>
      fits(topic.numPartitions, assignments) && fits(topic.replicationFactor, brokerIds),
  );
  if (!isConsistent) {
    throw new MillraceError(
      "INVALID_REQUEST",
      "the assignments contradict the partition count or the replication factor; set both to -1",
    );
  }
  return {
    name: topic.name,
    partitions: topic.numPartitions,
    replicationFactor: topic.replicationFactor,
    replicas: chosenReplicas(assignments),
    config: configOf(configs),
  };
}

type NativeTopic = ReturnType<typeof nativeTopic>;

const REPEATED: Problem = {
  errorCode: errorCode("INVALID_REQUEST"),
  errorMessage: "the request names this topic more than once",
};

/** Returns each name once, with the topic to create or with the reason why it is not. */
function wishesOf(topics: readonly RequestedTopic[]): Map<string, NativeTopic | Problem> {
  const found = new Map<string, NativeTopic | Problem>();
  for (const topic of topics) {
    try {
      found.set(topic.name, found.has(topic.name) ? REPEATED : nativeTopic(topic));
    } catch (error) {
      found.set(topic.name, problemOf(error));
    }
  }
  return found;
}

export const createTopics: KafkaOperation<"createTopics", Services> = {
  authorize: {
    topic: "create",
    entries: [{ list: "topics", answers: "topics", resource: namedTopic }],
  },
  audit: ({ topics, validateOnly }) =>
    validateOnly
      ? []
      : topics.map(({ configs, name }) =>
          settingsText(
            topicText(name),
            configs.map(({ name: key, value }) => ({ key, value })),
          ),
        ),
  quota: "time",
  check: ({ topics }, access) =>
    refuseTooMany(topics, { access, nameOf: byName, resource: namedTopic }),
  sliced: { lists: [{ list: "topics", nameOf: byName }] },
  async handle(broker, { topics, timeoutMs, validateOnly }, call) {
    const wishes = wishesOf(topics);
    const valid = [...wishes.values()].filter((wish) => "name" in wish);
    const request = { topics: valid, validateOnly, timeoutMs };
    const created =
      valid.length === 0 ? [] : (await ask(broker, "createTopics", request, call)).topics;
    const results = new Map(created.map((topic) => [topic.name, topic]));
    return {
      topics: [...wishes].map(([name, wish]) => {
        const topic = results.get(name);
        if (topic === undefined || !("name" in wish)) {
          return { name, ...(wish as Problem), configs: [] };
        }
        const isAccepted = topic.errorCode === 0;
        const planned = validateOnly ? new Map(Object.entries<string>(wish.config)) : undefined;
        // Kafka draws an id for a topic that it only validates, too.
        const topicId = topic.topicId ?? (isAccepted ? randomUuid(broker.runtime.random) : NO_UUID);
        return {
          name,
          topicId,
          errorCode: kafkaCode(topic.errorCode),
          errorMessage: topic.errorMessage,
          numPartitions: topic.partitions,
          replicationFactor: topic.replicationFactor,
          configs: isAccepted ? topicConfigEntries(broker, name, planned) : [],
        };
      }),
    };
  },
  refuse: ({ topics }, problem) => ({
    topics: topics.map(({ name }) => ({ name, ...problem, configs: [] })),
  }),
};

type DeletedTopic = RequestOf<"deleteTopics">["topics"][number];

export const deleteTopics: KafkaOperation<"deleteTopics", Services> = {
  authorize: {
    topic: "delete",
    entries: [
      { list: "topicNames", answers: "responses", resource: topicResource },
      {
        list: "topics",
        answers: "responses",
        resource: (entry: DeletedTopic) =>
          entry.name === null ? { topicId: entry.topicId } : topicResource(entry.name),
      },
    ],
  },
  audit: ({ topicNames, topics }, image) => [
    ...topicNames.map(topicText),
    ...topics.map(({ name, topicId }) =>
      name === null ? topicIdText(image, topicId) : topicText(name),
    ),
  ],
  quota: "time",
  sliced: {
    lists: [
      { list: "topicNames", answers: "responses", nameOf: byItself },
      {
        list: "topics",
        answers: "responses",
        nameOf: ({ name, topicId }: DeletedTopic) => name ?? topicId,
      },
    ],
  },
  async handle(broker, { topicNames, topics, timeoutMs }, call) {
    const names = topics.flatMap(({ name }) => name ?? []);
    const topicIds = topics.flatMap(({ name, topicId }): TopicId[] =>
      name === null ? [topicId] : [],
    );
    const request = { topics: [...topicNames, ...names], topicIds, timeoutMs };
    const { topics: deleted } = await ask(broker, "deleteTopics", request, call);
    // In the order asked. The next one is the last.
    const named = deleted.slice(0, request.topics.length).reverse();
    const byId = deleted.slice(request.topics.length).reverse();
    const inOrder = [...topicNames, ...topics].flatMap((wanted) =>
      (typeof wanted === "string" || wanted.name !== null ? named : byId).splice(-1),
    );
    return {
      responses: inOrder.map(({ name, topicId, errorCode: code, errorMessage }) => ({
        name,
        topicId: topicId ?? NO_UUID,
        errorCode: name === null ? code : kafkaCode(code),
        errorMessage,
      })),
    };
  },
  refuse: ({ topicNames, topics }, problem) => ({
    responses: [
      ...topicNames.map((name) => ({ name, ...problem })),
      ...topics.map(({ name, topicId }) => ({ name, topicId, ...problem })),
    ],
  }),
};

export const createPartitions: KafkaOperation<"createPartitions", Services> = {
  authorize: {
    topic: "alter",
    entries: [{ list: "topics", answers: "results", resource: namedTopic }],
  },
  audit: ({ topics, validateOnly }) =>
    validateOnly ? [] : topics.map(({ count, name }) => `${topicText(name)} to ${count}`),
  quota: "time",
  sliced: { lists: [{ list: "topics", answers: "results", nameOf: byName }] },
  async handle(broker, { topics, timeoutMs, validateOnly }, call) {
    const request = {
      topics: topics.map(({ assignments, count, name }) => ({
        name,
        totalCount: count,
        replicas: assignments?.map(({ brokerIds }) => brokerIds),
      })),
      validateOnly,
      timeoutMs,
      keepsOrder: true,
      checksGroups: false,
    };
    const { topics: extended } = await ask(broker, "createPartitions", request, call);
    return {
      results: extended.map(({ name, errorCode: code, errorMessage }) => ({
        name: name ?? "",
        errorCode: kafkaCode(code),
        errorMessage,
      })),
    };
  },
  refuse: ({ topics }, problem) => ({
    results: topics.map(({ name }) => ({ name, ...problem })),
  }),
};
