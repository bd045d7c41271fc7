// Creates what a defined queue lacks, and applies its definition. Any broker takes the request, because a
// sender may have no right to find the queue's coordinator. Each part needs the rights of its own request,
// and has that request's entry in the audit log.

import { isHidden, readOnlyReason, roleOf, rolesOfQueue, visibleTopic } from "@millrace/controller";
import {
  deadLetterTopicOf,
  letterTopicConfig,
  MillraceError,
  pasteable,
  queueTopicNames,
  type RequestOf,
} from "@millrace/protocol";
import { type TopicConfigKeyName, topicConfigKeys } from "@millrace/storage";
import { createTopics } from "../../../../handlers/admin/create-topics.js";
import type { NativeOperation } from "../../../../handlers/base/handler.js";
import { topicResource } from "../../../../requests/authorization.js";
import { asPart } from "../../../../requests/execute.js";
import type { Call } from "../../../../requests/operation.js";
import { demandSuccess } from "../../../cluster-requests.js";
import type { QueueBroker } from "../../services.js";
import { declareRoles } from "../../settings/declare-roles.js";
import { applySettings } from "./defined-settings.js";
import { askCoordinator } from "./operations.js";
import { raiseRetention } from "./raise-retention.js";

type Request = RequestOf<"ensureQueue">;
type DefinedTopic = Request["topics"][number];

const CREATION_TIMEOUT_MS = 20_000;

/** @throws MillraceError `INVALID_REQUEST` */
export function demandOwnTopics(queue: string, names: readonly string[]): void {
  const { wakes: _aQueueOfItsOwn, ...own } = queueTopicNames(queue);
  const foreign = names.find((name) => !Object.values(own).includes(name));
  if (foreign !== undefined) {
    throw new MillraceError(
      "INVALID_REQUEST",
      `queue ${queue} has no topic with the name ${foreign}`,
    );
  }
}

export const ensureQueue: NativeOperation<"ensureQueue", QueueBroker> = {
  authorize: {
    topic: "describe",
    whole: ({ queue, topics }) => [queue, ...topics.map(({ name }) => name)].map(topicResource),
  },
  audit: "none",
  quota: "time",
  async handle(broker, request, call) {
    const { queue, role, topics } = request;
    const { access } = call;
    demandOwnTopics(
      queue,
      topics.map(({ name }) => name),
    );
    demandVisible(broker, request);
    await createMissing(broker, request, call);
    const topicId = visibleTopic(broker.controller.image, queue)?.topicId;
    if (topicId === undefined) {
      throw new MillraceError("UNKNOWN_TOPIC_ID", `the topic ${queue} has just been deleted`);
    }
    // A sender needs no permission to read.
    if (!access.problemOf("read", "group", queue) && !access.problemOf("read", "topic", queue)) {
      await askCoordinator(broker, "createQueue", { groupId: queue, topicId, partitions: null });
    }
    // This precedes a raise of the retention, which is compared with that of the letters.
    await declareUsed(broker, request, call);
    const warnings = await applySettings(broker, request, call);
    for (const topic of role === "sender" ? [] : topics) {
      const conflict = conflictOf(broker, queue, topic, call);
      if (conflict !== undefined) {
        return { body: { topicId, warnings, conflict } };
      }
      warnings.push(...(await applyRetention(broker, topic, call)));
      // The worker would do a job in vain.
      const forbidden = access.problemOf("write", "topic", topic.name);
      if (role === "worker" && topic.name !== queue && forbidden !== undefined) {
        throw forbidden;
      }
    }
    if (role === "owner") {
      await createLetterTopic(broker, { request, topicId }, call);
    }
    return { body: { topicId, warnings, conflict: null } };
  },
};

/** Spares the workers the right to create it. An owner without that right leaves it to them. Wake jobs never fail. */
async function createLetterTopic(
  broker: QueueBroker,
  { request, topicId }: { readonly request: Request; readonly topicId: string },
  call: Call,
): Promise<void> {
  const { image } = broker.controller;
  const name = deadLetterTopicOf(request.queue);
  const isNeeded =
    !image.topicsByName.has(name) &&
    roleOf(image, topicId)?.role !== "wakes" &&
    readOnlyReason(image, topicId) === undefined;
  if (isNeeded && call.access.may("create", "topic", name)) {
    const config = letterTopicConfig([broker.partitions.maxBatchBytes(request.queue)]);
    const topics = [{ name, partitions: -1, config, needs: [], retentionOption: null }];
    await createMissing(broker, { ...request, topics }, call);
    await declareUsed(broker, { ...request, topics }, call);
  }
}

/** Gives the queue's existing topics their roles, as far as the caller may use them for it. */
function declareUsed(broker: QueueBroker, { queue, topics }: Request, call: Call): Promise<void> {
  const { image } = broker.controller;
  const mayUse = (name: string): boolean =>
    call.access.may("write", "topic", name) ||
    (name === queue && call.access.may("read", "topic", name));
  const used = topics
    .filter((topic) => mayUse(topic.name) && conflictOf(broker, queue, topic, call) === undefined)
    .map(({ name }) => name);
  const roles = rolesOfQueue(image, queue, used);
  return declareRoles(
    broker,
    roles.filter(({ topicId }) => readOnlyReason(image, topicId) === undefined),
  );
}

/** A start that is stored during a restore would replace the restored one, and finished jobs would run again. */
function demandVisible({ controller: { image } }: QueueBroker, { topics }: Request): void {
  const hidden = topics.find(({ name }) => isHidden(image, image.topicsByName.get(name)?.topicId));
  if (hidden !== undefined) {
    const message = `the topic ${hidden.name} is being restored or copied`;
    throw new MillraceError("LEADER_NOT_AVAILABLE", message);
  }
}

/** An existing topic needs neither the controller, nor a permission to create it. */
async function createMissing(
  broker: QueueBroker,
  { queue, topics }: Request,
  call: Call,
): Promise<void> {
  const isMissing = ({ name }: DefinedTopic): boolean =>
    !broker.controller.image.topicsByName.has(name);
  if (topics.some(isMissing)) {
    await broker.freshMetadata.whenCurrent();
  }
  const missing = topics.filter(isMissing).map(({ config, name, partitions }) => ({
    name,
    partitions,
    replicationFactor: -1,
    config,
    queue,
  }));
  if (missing.length > 0) {
    const request = { topics: missing, validateOnly: false, timeoutMs: CREATION_TIMEOUT_MS };
    const { body } = await asPart(broker, call, {
      name: "createTopics",
      operation: createTopics,
      request,
    });
    await broker.freshMetadata.resolveTopic(() => topics.some(isMissing));
    demandSuccess(
      body.topics.filter(
        ({ name, topicId }) => topicId !== null || !broker.controller.image.topicsByName.has(name),
      ),
    );
  }
}

/** The topic may have another purpose, so nothing but its retention is changed. */
function conflictOf(
  { partitions }: QueueBroker,
  queue: string,
  { config, name, needs }: DefinedTopic,
  { access }: Call,
): string | undefined {
  const entries = partitions.configEntries(name);
  const actualOf = (key: string): string =>
    entries[key] ?? String(topicConfigKeys[key as TopicConfigKeyName]?.default);
  const key = needs.find((it) => actualOf(it) !== config[it]);
  const maySee = access.may("describeConfigs", "topic", name);
  return (
    key &&
    `queue ${queue} stores its ${name.slice(queue.length + 1)} in topic ${name}, which needs ${key}=${config[key]} and has ${maySee ? actualOf(key) : "another value"}; if the topic has another purpose, give the queue another name`
  );
}

/** Raises a retention that no operator has set, and resolves to the warnings about any other difference. */
async function applyRetention(
  broker: QueueBroker,
  { config, name: topic, retentionOption: option }: DefinedTopic,
  call: Call,
): Promise<string[]> {
  const [retentionMs, actual] = [
    Number(config["retention.ms"]),
    broker.partitions.config(topic).retentionMs,
  ];
  if (option === null || retentionMs === actual) {
    return [];
  }
  if (!Number.isSafeInteger(retentionMs) || retentionMs < -1) {
    throw new MillraceError("INVALID_REQUEST", `${option} needs a retention.ms from -1 on`);
  }
  const command = pasteable`millrace topics alter ${topic} --set ${`retention.ms=${retentionMs}`}`;
  if (actual < 0 || (retentionMs >= 0 && actual > retentionMs)) {
    return call.access.problemOf("describeConfigs", "topic", topic)
      ? []
      : [
          `${option} never lowers a retention, and ${topic} has retention.ms=${actual}; to lower it, run: ${command}`,
        ];
  }
  const raise = async (validateOnly: boolean): Promise<string> => {
    const request = { topic, retentionMs, validateOnly };
    return (
      await asPart(broker, call, { name: "raiseRetention", operation: raiseRetention, request })
    ).body.outcome;
  };
  let outcome = await raise(true);
  if (outcome === "raised") {
    outcome = await raise(false).catch((cause: unknown) => {
      const message = `${option} is longer than the retention of ${topic}, which this client may not raise; grant it alterConfigs on the topic, call ready() as a user who has that right, or run: ${command}`;
      const isForbidden =
        cause instanceof MillraceError && cause.code === "TOPIC_AUTHORIZATION_FAILED";
      throw isForbidden ? new MillraceError(cause.code, message) : cause;
    });
  }
  return outcome === "kept"
    ? [
        `${topic} has a shorter retention.ms of its own, which ${option} does not change; to raise it, run: ${command}`,
      ]
    : [];
}
