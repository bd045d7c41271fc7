// A topic that returns to a running cluster is hidden from clients until its records and its groups'
// positions are in place. Running workers would otherwise begin at its first record. A restore and
// a mirror's single copy hide a topic in the same way.

import type { TopicId } from "@millrace/protocol";
import { isRestoring, restoredTopicOf } from "../backups/restore-entries.js";
import type { MetadataImage, TopicImage } from "../image/metadata-image.js";
import type { MetadataRecord } from "../image/metadata-record.js";
import { isMirroredTopicRecord, mirroredTopics } from "./mirror-entries.js";

export function isHidden(image: MetadataImage, topicId: TopicId | undefined): boolean {
  const entry = topicId === undefined ? undefined : mirroredTopics(image).get(topicId);
  const isArriving = entry?.phase === "copying" || entry?.phase === "sealing";
  return (isArriving && entry.startsHidden) || isRestoring(image, topicId);
}

/** Returns the topic that clients see under a name. */
export function visibleTopic(image: MetadataImage, name: string): TopicImage | undefined {
  const topic = image.topicsByName.get(name);
  return isHidden(image, topic?.topicId) ? undefined : topic;
}

/** Returns the id of the topic that a record may have made visible. The image has the record. */
export function revealedTopicOf(image: MetadataImage, record: MetadataRecord): TopicId | undefined {
  const copied = record.kind === "config" && isMirroredTopicRecord(record) ? record.body.key : "";
  const topicId = mirroredTopics(image).get(copied)?.startsHidden
    ? copied
    : restoredTopicOf(record);
  return isHidden(image, topicId) ? undefined : topicId;
}
