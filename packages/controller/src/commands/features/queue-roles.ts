// The topics of a defined queue, and the roles that those of earlier releases get.

import { queueTopicNames, type TopicRoleName, topicRoleNames } from "@millrace/protocol";
import { type MetadataImage, type TopicImage, topicConfig } from "../../image/metadata-image.js";
import type { MetadataRecord } from "../../image/metadata-record.js";
import { roleOf, roleRecord, topicRoles } from "../../image/topic-roles.js";
import { mirroredTopics } from "../../mirrors/mirror-entries.js";
import { KEY_INDEX_KEY } from "../topics/key-index.js";
import { declarationRecords, type RoleChange } from "../topics/topic-roles.js";
import { definedTopicOf, queueObjects } from "./queue-objects.js";

/** Returns the queue's topic with that role, if the metadata says that it has one. */
export function topicOfQueue(
  image: MetadataImage,
  queue: string,
  role: TopicRoleName,
): TopicImage | undefined {
  const topic = image.topicsByName.get(queueTopicNames(queue)[role]);
  const stored = topic && roleOf(image, topic.topicId);
  // A queue's jobs may be the letters of another reader.
  const isOwn =
    stored?.role === "letters"
      ? role === "letters" || (role === "jobs" && definedTopicOf(image, queue) !== undefined)
      : stored?.role === role && stored.owner === queue;
  return isOwn ? topic : undefined;
}

/** Returns the role of a topic that a queue's definition names. */
export function definedRole(
  image: MetadataImage,
  queue: string,
  { name, topicId }: Pick<TopicImage, "name" | "topicId">,
): RoleChange {
  const role = topicRoleNames.find((it) => queueTopicNames(queue)[it] === name) ?? "none";
  // Clients use a queue's wake jobs as a queue of their own.
  const waking = queue.slice(0, -queueTopicNames("").wakes.length);
  return queueTopicNames(waking).wakes === name && topicOfQueue(image, waking, "steps")
    ? { topicId, role: "wakes", owner: waking }
    : { topicId, role, owner: queue };
}

/**
 * Returns the roles of a defined queue's existing topics. Its other topics count if it has created them.
 * @param used the topics that a client is known to use for the queue
 */
export function rolesOfQueue(
  image: MetadataImage,
  queue: string,
  used: readonly string[] = [],
): RoleChange[] {
  const { createdTopicIds = [], subscriptions = [] } = queueObjects.get(image, queue) ?? {};
  const names = queueTopicNames(queue);
  const isOwn = (role: TopicRoleName): boolean => {
    const { name = "", topicId = "" } = image.topicsByName.get(names[role]) ?? {};
    const isProven = {
      jobs: subscriptions.includes(queue),
      steps: topicConfig(image, name).get(KEY_INDEX_KEY) === "true",
      wakes: role === "wakes" && isOwn("steps"),
      results: false,
      letters: false,
    };
    return (
      name !== "" && (isProven[role] || used.includes(name) || createdTopicIds.includes(topicId))
    );
  };
  return (isOwn("jobs") ? topicRoleNames.filter(isOwn) : []).flatMap((role) => {
    const topic = image.topicsByName.get(names[role]);
    const change = topic && { topicId: topic.topicId, role, owner: queue };
    return (topic && role === "jobs" ? definedRole(image, queue, topic) : change) ?? [];
  });
}

/** Gives the queues of earlier releases their roles, and deletes the rows of topics that such a release has deleted. */
export function roleMigrations(image: MetadataImage, nowMs: number): MetadataRecord[] {
  const roles = queueObjects
    .keys(image)
    .flatMap((queue) => rolesOfQueue(image, queue))
    // A mirror's copy gets its source's role.
    .filter(({ topicId }) => mirroredTopics(image).get(topicId)?.phase !== "copying")
    // The role as a part of another queue comes last, and wins.
    .sort((one, other) => Number(one.role !== "jobs") - Number(other.role !== "jobs"));
  const stale = topicRoles
    .tables(image)
    .flatMap((rows) => [...rows.keys()])
    .filter((topicId) => !image.topicsById.has(topicId));
  return [
    ...declarationRecords(image, roles, nowMs),
    ...stale.map((topicId) => roleRecord(topicId, null)),
  ];
}

/** Returns the topics beside a queue's own. Workers write to a topic of letters whether or not it is declared. */
export function otherTopicsOf(image: MetadataImage, queue: string): TopicImage[] {
  const implied = rolesOfQueue(image, queue);
  const isQueue = implied.length > 0 || topicOfQueue(image, queue, "jobs") !== undefined;
  return (isQueue ? topicRoleNames.filter((role) => role !== "jobs") : []).flatMap((role) => {
    const topic = image.topicsByName.get(queueTopicNames(queue)[role]);
    if (topic === undefined || roleOf(image, topic.topicId) !== undefined) {
      return topicOfQueue(image, queue, role) ?? [];
    }
    return role === "letters" || implied.some((it) => it.topicId === topic.topicId) ? topic : [];
  });
}
