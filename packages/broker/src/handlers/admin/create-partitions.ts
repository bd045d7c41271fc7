// Adding partitions. The response comes when the new partitions' leaders have the logs.

import type { CreatePartitionsRequest, ExtendedTopic } from "@millrace/controller";
import { queueObjects } from "@millrace/controller";
import type { MillraceError } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { inParallel } from "../../partitions/in-parallel.js";
import { topicText } from "../../requests/audit-texts.js";
import { namedTopic } from "../../requests/authorization.js";
import { byName } from "../../requests/division.js";
import type { Access } from "../../security/access.js";
import { itemError } from "../../util/wire-error.js";
import { within } from "../../util/within.js";
import { type NativeOperation, wireResult } from "../base/handler.js";
import { logsReady } from "./metadata-waits.js";

type Services = Needs<"config" | "controller" | "extensions" | "partitions" | "runtime">;

/** Clients of Kafka's protocol may choose the replicas. */
type Request = CreatePartitionsRequest & {
  readonly timeoutMs: number;
  readonly keepsOrder?: boolean | undefined;
  /** False for Kafka's tools, which add partitions under running producers and cannot allow reordering. */
  readonly checksGroups?: boolean | undefined;
};

export const createPartitions: NativeOperation<"createPartitions", Services> = {
  authorize: { topic: "alter", whole: ({ topics }) => topics.map(namedTopic) },
  audit: ({ topics, validateOnly }) =>
    validateOnly ? [] : topics.map(({ name, totalCount }) => `${topicText(name)} to ${totalCount}`),
  quota: "time",
  sliced: { lists: [{ list: "topics", nameOf: byName }] },
  async handle(broker, request: Request, { access }) {
    const queues = new Set(
      request.topics.map(({ name }) => name).filter((name) => isSingleQueue(broker, name)),
    );
    const work = extend(broker, request, access);
    const topics = await within(broker.runtime.clock, request.timeoutMs, work);
    const warnings = topics
      .filter(({ errorCode, name }) => errorCode === 0 && queues.has(name))
      .map(({ name }) => ({
        name,
        message: `a second partition permanently ends the unique jobs and unique schedules of queue ${name}: each later add or schedule with unique is refused`,
      }));
    // Kafka's protocol has no place for a warning.
    for (const { message, name } of request.validateOnly ? [] : warnings) {
      broker.runtime.logger.warn({ topic: name }, message);
    }
    return {
      body: {
        topics,
        keepsOrder: request.keepsOrder,
        warnings: warnings.length > 0 ? warnings : undefined,
      },
    };
  },
};

/** Whether the topic has one partition, and is that of a defined queue. */
function isSingleQueue({ controller: { image } }: Services, name: string): boolean {
  const topic = image.topicsByName.get(name);
  if (topic?.partitions.length !== 1) {
    return false;
  }
  const queue = queueObjects.get(image, name);
  return (
    queue !== undefined &&
    (queue.subscriptions.includes(name) || queue.createdTopicIds.includes(topic.topicId))
  );
}

async function obstaclesOf(
  { controller, extensions }: Services,
  { checksGroups = true, keepsOrder, topics }: Request,
  access: Access,
): Promise<Map<string, MillraceError | undefined>> {
  const obstacles = new Map<string, MillraceError | undefined>();
  const once = new Map(topics.map((wanted) => [wanted.name, wanted]));
  await inParallel([...once.values()], async (wanted) => {
    const { name, totalCount } = wanted;
    const topic = controller.image.topicsByName.get(name);
    if (topic?.partitions.length === 1 && totalCount > 1) {
      obstacles.set(name, await extensions.partitionObstacle?.(topic));
    }
    if (topic !== undefined && keepsOrder === true && obstacles.get(name) === undefined) {
      // A refusal that no option lifts comes first.
      const [trial] = await controller.submit("createPartitions", {
        topics: [wanted],
        validateOnly: true,
      });
      const showsGroup = (groupId: string): boolean => access.shows("group", groupId);
      const check = { checksGroups, showsGroup };
      obstacles.set(
        name,
        trial?.error === "NONE" ? await extensions.reorderObstacle?.(topic, check) : undefined,
      );
    }
  });
  return obstacles;
}

async function extend(broker: Services, request: Request, access: Access) {
  const { timeoutMs, topics, validateOnly } = request;
  const obstacles = await obstaclesOf(broker, request, access);
  const free = topics.filter(({ name }) => obstacles.get(name) === undefined);
  const extended = await broker.controller.submit("createPartitions", {
    topics: free,
    validateOnly,
  });
  let next = 0;
  const results = topics.map(async ({ name }) => {
    const obstacle = obstacles.get(name);
    return obstacle === undefined
      ? await ready(broker, extended[next++] as ExtendedTopic, { timeoutMs })
      : { name, topicId: null, ...itemError(obstacle) };
  });
  return Promise.all(results);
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
