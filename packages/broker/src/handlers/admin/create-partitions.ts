// Adding partitions. The response comes when the new partitions' leaders have the logs.

import type { CreatePartitionsRequest, ExtendedTopic } from "@millrace/controller";
import type { Needs } from "../../broker-services.js";
import { topicText } from "../../requests/audit-texts.js";
import { namedTopic } from "../../requests/authorization.js";
import { within } from "../../util/within.js";
import { type NativeOperation, wireResult } from "../base/handler.js";
import { inParts } from "../base/in-parts.js";
import { logsReady } from "./metadata-waits.js";

type Services = Needs<"config" | "controller" | "partitions" | "runtime">;

/** Clients of Kafka's protocol may choose the replicas. */
type Request = CreatePartitionsRequest & { readonly timeoutMs: number };

export const createPartitions: NativeOperation<"createPartitions", Services> = {
  authorize: { topic: "alter", whole: ({ topics }) => topics.map(namedTopic) },
  audit: ({ topics, validateOnly }) =>
    validateOnly ? [] : topics.map(({ name, totalCount }) => `${topicText(name)} to ${totalCount}`),
  quota: "time",
  async handle(broker, request: Request, { caller }) {
    const work = inParts(
      request.topics,
      caller,
      (topics) => extend(broker, { ...request, topics }),
      ({ name }) => name,
    );
    return { body: { topics: await within(broker.runtime.clock, request.timeoutMs, work) } };
  },
};

async function extend(broker: Services, { timeoutMs, topics, validateOnly }: Request) {
  const extended = await broker.controller.submit("createPartitions", { topics, validateOnly });
  return Promise.all(extended.map((topic) => ready(broker, topic, { timeoutMs })));
}

async function ready(
  broker: Services,
  topic: ExtendedTopic,
  readyTimeout: { readonly timeoutMs: number },
) {
  const { name, topicId } = topic;
  const isExtended = topic.error === "NONE" && topicId !== null;
  const problem = isExtended ? await logsReady(broker, topicId, readyTimeout) : undefined;
  if (problem === undefined) {
    return { name, topicId, ...wireResult(topic) };
  }
  const message = `the partitions are added, but their logs are not there yet: ${problem.error}: ${problem.message}`;
  return { name, topicId, ...wireResult({ error: "KAFKA_STORAGE_ERROR", message }) };
}
