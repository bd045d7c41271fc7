// Deleting topics, by name or by id. Internal topics stay.

import { MillraceError, reasonOf } from "@millrace/protocol";
import type { MetadataImage, TopicImage } from "../../image/metadata-image.js";
import type { MetadataRecord } from "../../image/metadata-record.js";
import { forgetRole } from "../../image/topic-roles.js";
import { pinnedPartitions, unpinRecords } from "../../partitions/pins.js";
import { forgetWantedReplicas } from "../../partitions/wanted-replicas.js";
import { type CommandOutcome, failure, type ItemResult, success } from "../command.js";
import { forgetDefinedRetention } from "./defined-retention.js";
import { forgetHolds } from "./holds.js";
import { forgetIndexedTopic } from "./indexed-topics.js";
import { forgetKeyCheck } from "./key-index.js";
import { forgetPartitionsAdded } from "./record-ids.js";
import { forgetRetentionFlag } from "./retention-segments.js";

export interface DeleteTopicsRequest {
  readonly names: readonly string[];
  readonly topicIds: readonly string[];
}

export interface DeletedTopic extends ItemResult {
  readonly name: string | null;
  readonly topicId: string | null;
}

/** Answers in the order of `names`, then of `topicIds`. */
export function deleteTopics(
  image: MetadataImage,
  request: DeleteTopicsRequest,
): CommandOutcome<readonly DeletedTopic[]> {
  const records: MetadataRecord[] = [];
  const removed = new Set<string>();
  const remove = (topic: TopicImage | undefined, missing: DeletedTopic): DeletedTopic => {
    if (topic === undefined || removed.has(topic.topicId)) {
      return missing;
    }
    const { name, topicId } = topic;
    if (topic.isInternal) {
      return { ...failure("POLICY_VIOLATION", `${name} is an internal topic`), name, topicId };
    }
    removed.add(topicId);
    records.push(
      { kind: "removeTopic", body: { topicId } },
      ...forgetPartitionsAdded(image, topicId),
      ...forgetRole(image, topicId),
      ...forgetHolds(image, topicId),
      ...forgetKeyCheck(image, topicId),
      ...forgetIndexedTopic(image, topicId),
      ...forgetDefinedRetention(image, topicId),
      ...forgetRetentionFlag(image, topicId),
      ...forgetWantedReplicas(image, topicId),
      ...unpinRecords(topicId, pinnedPartitions(image, topicId)),
    );
    return { ...success, name, topicId };
  };
  const byName = request.names.map((name) =>
    remove(image.topicsByName.get(name), {
      ...failure("UNKNOWN_TOPIC_OR_PARTITION", `no topic ${name}`),
      name,
      topicId: null,
    }),
  );
  // The id of a topic that the caller may not see gets this message too.
  const unknownId = failure("UNKNOWN_TOPIC_ID", reasonOf(new MillraceError("UNKNOWN_TOPIC_ID")));
  const byId = request.topicIds.map((topicId) =>
    remove(image.topicsById.get(topicId), {
      ...unknownId,
      name: null,
      topicId,
    }),
  );
  return { ok: true, records, response: [...byName, ...byId] };
}
