// Changes a mirror and its topics in one step, unless the mirror has changed since the caller read
// it. The brokers decide the changes; a former controller's late decision is refused here.

import type { TopicId } from "@millrace/protocol";
import type { MetadataImage } from "../../image/metadata-image.js";
import type { MetadataRecord } from "../../image/metadata-record.js";
import {
  DELETED_ENTRIES_MAX,
  deletedMirroredTopics,
  type Mirror,
  type MirroredTopic,
  mirroredTopicRecord,
  mirroredTopics,
  mirrorRecord,
  mirrorsOf,
} from "../../mirrors/mirror-entries.js";
import { schemaIdRangeRecord } from "../../mirrors/schema-id-range.js";
import { partitionChanges } from "../../partitions/partition-state.js";
import { type CommandContext, type CommandOutcome, refusal } from "../command.js";
import { createTopics } from "../topics/create-topics.js";
import { noteCopiedIds } from "../topics/record-ids.js";

export interface AlterMirrorRequest {
  readonly name: string;
  /** The revision that the caller read; -1: the mirror does not exist. */
  readonly revision: number;
  /** null deletes the mirror. */
  readonly mirror: Mirror | null;
  readonly topics: readonly { readonly topicId: TopicId; readonly entry: MirroredTopic }[];
  /** A topic that is read-only from its first moment. */
  readonly newTopic: {
    readonly name: string;
    /** An id that the cluster has never had; null: a random id. */
    readonly topicId: TopicId | null;
    readonly partitions: number;
    readonly config: Readonly<Record<string, string>>;
    readonly entry: MirroredTopic;
  } | null;
  /** The other cluster may have issued schema ids that this one does not know. Default false. */
  readonly leavesSchemaGap?: boolean;
}

/** The entries that one command removes, so that its batch stays small. */
const FORGOTTEN_MAX = 100;

/** Responds with the new revision. */
export function alterMirror(
  image: MetadataImage,
  { leavesSchemaGap = false, mirror, name, newTopic, revision, topics }: AlterMirrorRequest,
  context: CommandContext,
): CommandOutcome<number> {
  if ((mirrorsOf(image).get(name)?.revision ?? -1) !== revision) {
    return refusal("INVALID_UPDATE_VERSION", `the mirror ${name} changed meanwhile; try again`);
  }
  const records = [mirrorRecord(name, mirror && { ...mirror, revision: context.offset })];
  if (leavesSchemaGap) {
    records.push(schemaIdRangeRecord(context.randomUuid()));
  }
  for (const { entry, topicId } of topics) {
    records.push(...topicRecords(image, { entry, topicId }, context.nowMs));
  }
  if (newTopic !== null) {
    const { config, entry, partitions, topicId: wanted } = newTopic;
    // An offline broker may still have the logs of an earlier topic with this id.
    const isFree =
      wanted !== null && !image.topicsById.has(wanted) && !mirroredTopics(image).has(wanted);
    const topicId = isFree ? wanted : context.randomUuid();
    const topic = { name: newTopic.name, partitions, replicationFactor: -1, config, isCopy: true };
    const request = { topics: [topic], validateOnly: false };
    const created = createTopics(image, request, { ...context, randomUuid: () => topicId });
    if (!created.ok) {
      return created;
    }
    const [result] = created.response;
    if (result !== undefined && result.error !== "NONE") {
      return refusal(result.error, `cannot create the topic ${topic.name}: ${result.message}`);
    }
    records.push(mirroredTopicRecord(topicId, entry), ...created.records);
    const forgotten = deletedMirroredTopics(image).slice(0, -DELETED_ENTRIES_MAX);
    records.push(...forgotten.slice(0, FORGOTTEN_MAX).map((id) => mirroredTopicRecord(id, null)));
  }
  return { ok: true, records, response: context.offset };
}

/** Returns a topic's new entry, with the records that its change of phase needs. */
function topicRecords(
  image: MetadataImage,
  { entry, topicId }: AlterMirrorRequest["topics"][number],
  nowMs: number,
): MetadataRecord[] {
  const before = mirroredTopics(image).get(topicId)?.phase ?? "writable";
  const endsCopy = entry.phase === "writable" && before !== "writable" && before !== "blocked";
  return [
    ...(endsCopy ? noteCopiedIds(image, topicId, nowMs) : []),
    mirroredTopicRecord(topicId, entry),
    ...(before === "cutting" && entry.phase !== "cutting" ? newLeaderEpochs(image, topicId) : []),
  ];
}

/** The records that replace truncated ones need a new epoch, so that readers notice the cut. */
const newLeaderEpochs = (image: MetadataImage, topicId: TopicId): MetadataRecord[] =>
  (image.topicsById.get(topicId)?.partitions ?? []).flatMap((partition) =>
    partitionChanges(partition, {
      ...partition,
      leaderEpoch: partition.leaderEpoch + 1,
      partitionEpoch: partition.partitionEpoch + 1,
    }),
  );
