// Deleting topics. The response comes when the deletion is committed and the logs are gone from
// their names; from the commit on the topic's id is unknown to every request.

import type { Needs } from "../../broker-services.js";
import { topicIdText, topicText } from "../../requests/audit-texts.js";
import { topicResource } from "../../requests/authorization.js";
import { within } from "../../util/within.js";
import { type NativeOperation, wireResult } from "../base/handler.js";
import { inParts } from "../base/in-parts.js";

type Services = Needs<"controller" | "partitions" | "runtime">;

export const deleteTopics: NativeOperation<"deleteTopics", Services> = {
  authorize: {
    topic: "delete",
    whole: ({ topicIds, topics }) => [
      ...topics.map(topicResource),
      ...topicIds.map((topicId) => ({ topicId })),
    ],
  },
  audit: ({ topicIds, topics }, image) => [
    ...topics.map(topicText),
    ...topicIds.map((topicId) => topicIdText(image, topicId)),
  ],
  quota: "time",
  async handle(broker, { timeoutMs, topicIds, topics: names }, { caller }) {
    const work = async () => [
      ...(await inParts(names, caller, (part) => remove(broker, { names: part, topicIds: [] }))),
      ...(await inParts(topicIds, caller, (part) => remove(broker, { names: [], topicIds: part }))),
    ];
    return { body: { topics: await within(broker.runtime.clock, timeoutMs, work()) } };
  },
};

async function remove(
  broker: Services,
  wanted: { readonly names: readonly string[]; readonly topicIds: readonly string[] },
) {
  const deleted = await broker.controller.submit("deleteTopics", wanted);
  return Promise.all(
    deleted.map(async (topic) => {
      const { name, topicId } = topic;
      const isDeleted = topic.error === "NONE" && topicId !== null;
      const problem = isDeleted ? await broker.partitions.whenRemoved(topicId) : undefined;
      if (problem === undefined) {
        return { name, topicId, ...wireResult(topic) };
      }
      const message = `the topic is deleted, its files are not yet: ${problem.message}`;
      return { name, topicId, ...wireResult({ ...problem, message }) };
    }),
  );
}
