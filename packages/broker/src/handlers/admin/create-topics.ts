// Creating topics. The response comes when the topics are committed and their leaders have the
// logs, so that a produce that follows finds them; or when half of the client's time is over.

import type { CreatedTopic, NewTopic } from "@millrace/controller";
import type { RequestOf } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { settingsText, topicText } from "../../requests/audit-texts.js";
import { namedTopic } from "../../requests/authorization.js";
import { byName } from "../../requests/division.js";
import { within } from "../../util/within.js";
import { type NativeOperation, wireResult } from "../base/handler.js";
import { warnOfRetention } from "./history-retention.js";
import { brokersJoined, logsReady } from "./metadata-waits.js";

type Services = Needs<"config" | "controller" | "partitions" | "runtime">;

/** Clients of Kafka's protocol may choose the replicas. */
type Request = Omit<RequestOf<"createTopics">, "topics"> & { readonly topics: readonly NewTopic[] };

export const createTopics: NativeOperation<"createTopics", Services> = {
  authorize: { topic: "create", whole: ({ topics }) => topics.map(namedTopic) },
  audit: ({ topics, validateOnly }) =>
    validateOnly
      ? []
      : topics.map(({ config, name }) =>
          settingsText(
            topicText(name),
            Object.entries(config).map(([key, value]) => ({ key, value })),
          ),
        ),
  quota: "time",
  sliced: { lists: [{ list: "topics", nameOf: byName }] },
  async handle(broker, request: Request) {
    const topics = await within(broker.runtime.clock, request.timeoutMs, create(broker, request));
    return {
      body: {
        topics: topics.map((topic) => ({
          name: topic.name,
          topicId: topic.topicId,
          ...wireResult(topic),
          partitions: topic.partitions,
          replicationFactor: topic.replicationFactor,
          ...(topic.error === "NONE" &&
            !request.validateOnly &&
            warnOfRetention(broker, topic.name)),
        })),
      },
    };
  },
};

async function create(
  broker: Services,
  { timeoutMs, topics, validateOnly }: Request,
): Promise<readonly CreatedTopic[]> {
  if (topics.some(({ replicationFactor }) => replicationFactor === -1)) {
    await brokersJoined(broker);
  }
  const created = await broker.controller.submit("createTopics", { topics, validateOnly });
  return Promise.all(created.map((topic) => ready(broker, topic, { timeoutMs })));
}

async function ready(
  broker: Services,
  topic: CreatedTopic,
  readyTimeout: { readonly timeoutMs: number },
): Promise<CreatedTopic> {
  if (topic.topicId === null) {
    return topic;
  }
  if (topic.name.startsWith("__")) {
    broker.runtime.logger.warn(
      { topic: topic.name },
      "topic names that begin with __ are reserved for internal topics; prefer another name",
    );
  }
  const problem = await logsReady(broker, topic.topicId, readyTimeout);
  if (problem === undefined) {
    return topic;
  }
  if (problem.error === "INVALID_TOPIC_EXCEPTION") {
    // Its directory is another topic's, where the file system ignores case: it can never have a
    // log.
    await broker.controller.submit("deleteTopics", { names: [], topicIds: [topic.topicId] });
    return { ...topic, topicId: null, ...problem };
  }
  // Not the reason's own code: to try again would only find that the topic exists.
  const message = `the topic is created, but its logs are not yet: ${problem.error}: ${problem.message}`;
  return { ...topic, error: "KAFKA_STORAGE_ERROR", message };
}
