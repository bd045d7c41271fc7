// Flags the topics whose `retention.ms` a queue's definition has set. Unlike an operator's, such a
// retention waits for holders, and a later definition can raise it. A flag has the value that was set. It counts only while the topic
// has that value, because a broker of 0.10.0 may have changed the setting after a rollback.

import { type MetadataImage, type TopicImage, topicConfig } from "../../image/metadata-image.js";
import type { MetadataRecord } from "../../image/metadata-record.js";
import { plainText, type Rows, storedTables } from "../../image/stored-table.js";

export const RETENTION_KEY = "retention.ms";

export const definedRetentions = storedTables({
  prefix: "defined-retention:",
  rows: plainText,
  subject: "the flag of a definition's retention",
  isRestored: true,
});

/** By topic id. A change copies its table, so the topics are spread over several. */
const flagsOf = (topicId: string): Rows<string> => definedRetentions.of(topicId.slice(0, 1));

/** Whether a definition is known to have set the topic's own retention. */
export function hasDefinedRetention(image: MetadataImage, { name, topicId }: TopicImage): boolean {
  const own = topicConfig(image, name).get(RETENTION_KEY);
  return own !== undefined && own === flagsOf(topicId).get(image, topicId);
}

export const hasOperatorsRetention = (image: MetadataImage, topic: TopicImage): boolean =>
  topicConfig(image, topic.name).has(RETENTION_KEY) && !hasDefinedRetention(image, topic);

export const flagDefinedRetention = (topicId: string, retentionMs: number): MetadataRecord =>
  flagsOf(topicId).record(topicId, String(retentionMs));

export const forgetDefinedRetention = (image: MetadataImage, topicId: string): MetadataRecord[] =>
  flagsOf(topicId).has(image, topicId) ? [flagsOf(topicId).record(topicId, null)] : [];
