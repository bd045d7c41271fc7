// The role and the owner of each topic (ADR 74). The previous release keeps the rows, and ignores them.

import { type TopicId, type TopicRole, topicRole } from "@millrace/protocol";
import type { MetadataImage } from "./metadata-image.js";
import type { MetadataRecord } from "./metadata-record.js";
import { json, type Rows, storedTables } from "./stored-table.js";

export const topicRoles = storedTables({
  prefix: "topic-roles:",
  rows: json(topicRole),
  subject: "the role of a topic",
  isRestored: true,
});

/** By topic id. A change copies its table, so the topics are spread over several. */
const rowsOf = (topicId: TopicId): Rows<TopicRole> => topicRoles.of(topicId.slice(0, 1));

export const roleOf = (image: MetadataImage, topicId: TopicId): TopicRole | undefined =>
  rowsOf(topicId).get(image, topicId);

export const roleRecord = (topicId: TopicId, role: TopicRole | null): MetadataRecord =>
  rowsOf(topicId).record(topicId, role);

export const forgetRole = (image: MetadataImage, topicId: TopicId): MetadataRecord[] =>
  rowsOf(topicId).has(image, topicId) ? [roleRecord(topicId, null)] : [];

/**
 * Tells whether a topic has dead letters. With "guessed", its records decide, because a reader of 0.11.0
 * declares nothing. That includes a queue's topic, whose jobs may be the letters of another reader.
 */
export function letterStanding(
  image: MetadataImage,
  topicId: TopicId,
): "declared" | "guessed" | "none" {
  const { role = "jobs" } = roleOf(image, topicId) ?? {};
  return role === "letters" ? "declared" : role === "jobs" ? "guessed" : "none";
}
