// The requests that give a topic its role (ADR 74).

import {
  queueObjects,
  readOnlyReason,
  roleOf,
  type TopicImage,
  visibleTopic,
} from "@millrace/controller";
import { deadLetterTopicOf, MillraceError, queueTopicNames } from "@millrace/protocol";
import type { NativeOperation } from "../../../../handlers/base/handler.js";
import { settingsText } from "../../../../requests/audit-texts.js";
import { topicResource } from "../../../../requests/authorization.js";
import type { QueueBroker } from "../../services.js";
import { declareRoles } from "../../settings/declare-roles.js";
import { recordQueue } from "../../settings/queue-object.js";

async function userTopic(
  { controller, freshMetadata }: QueueBroker,
  name: string,
): Promise<TopicImage> {
  if (visibleTopic(controller.image, name) === undefined) {
    await freshMetadata.whenCurrent();
  }
  const topic = visibleTopic(controller.image, name);
  if (topic === undefined) {
    throw new MillraceError("UNKNOWN_TOPIC_OR_PARTITION", `no topic ${name}`);
  }
  if (topic.isInternal) {
    throw new MillraceError("POLICY_VIOLATION", `${name} is an internal topic, which has no role`);
  }
  return topic;
}

export const declareTopicRole: NativeOperation<"declareTopicRole", QueueBroker> = {
  authorize: { topic: "write", whole: ({ topic }) => [topicResource(topic)] },
  audit: "none",
  quota: "time",
  async handle(broker, { isCreated, owner, role, topic: name }, { access }) {
    const forbidden = role === "none" ? access.problemOf("delete", "topic", name) : undefined;
    if (forbidden !== undefined) {
      throw forbidden;
    }
    const { topicId } = await userTopic(broker, name);
    const { image } = broker.controller;
    if (readOnlyReason(image, topicId) === undefined) {
      const isOfQueue = name === deadLetterTopicOf(owner) && queueObjects.has(image, owner);
      if (isCreated && isOfQueue && access.may("create", "topic", name)) {
        await recordQueue(broker, { groupId: owner, createdTopicIds: [topicId] });
      }
      await declareRoles(broker, [{ topicId, role, owner }]);
    }
    return { body: {} };
  },
};

export const alterTopicRole: NativeOperation<"alterTopicRole", QueueBroker> = {
  authorize: { topic: "alterConfigs", whole: ({ topic }) => [topicResource(topic)] },
  audit: ({ role, topic }) => [settingsText(`topic:${topic}`, [{ key: "role", value: role }])],
  quota: "time",
  async handle(broker, { owner, role, topic: name }) {
    await broker.freshMetadata.whenCurrent();
    const { topicId } = await userTopic(broker, name);
    const { image } = broker.controller;
    const reason = readOnlyReason(image, topicId);
    if (reason !== undefined) {
      throw new MillraceError("POLICY_VIOLATION", `the role cannot be changed here: ${reason}`);
    }
    if (role !== "letters" && role !== "none" && queueTopicNames(owner)[role] !== name) {
      const message = `the role ${role} needs the queue NAME as its owner, and a topic with the name ${queueTopicNames("NAME")[role]}`;
      throw new MillraceError("INVALID_REQUEST", message);
    }
    const known = roleOf(image, topicId);
    const change = { ...(known?.role === role && known), topicId, role, owner };
    await broker.controller.submit("alterTopicRoles", { changes: [change], isDecision: true });
    return { body: {} };
  },
};
