// Deleting topics. The response comes when the deletion is committed and the logs are gone from
// their names; from the commit on the topic's id is unknown to every request.

import type { Needs } from "../../broker-services.js";
import { topicIdText, topicText } from "../../requests/audit-texts.js";
import { topicResource } from "../../requests/authorization.js";
import { byItself } from "../../requests/division.js";
import { within } from "../../util/within.js";
import { type NativeOperation, wireResult } from "../base/handler.js";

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
  sliced: {
    lists: [
      { list: "topics", nameOf: byItself },
      { list: "topicIds", answers: "topics", nameOf: byItself },
    ],
  },
  async handle(broker, { timeoutMs, topicIds, topics: names }) {
    const work = async () => [
      ...(await remove(broker, { names, topicIds: [] })),
      ...(await remove(broker, { names: [], topicIds })),
    ];
    return { body: { topics: await within(broker.runtime.clock, timeoutMs, work()) } };
  },
};

async function remove(
  broker: Services,
  wanted: { readonly names: readonly string[]; readonly topicIds: readonly string[] },
) {
  const isEmpty = wanted.names.length + wanted.topicIds.length === 0;
  const deleted = isEmpty ? [] : await broker.controller.submit("deleteTopics", wanted);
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
