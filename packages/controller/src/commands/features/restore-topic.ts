// The restore of one topic. It begins with a hidden topic, and the report of its last part makes the
// topic visible. No node directs it, so it survives any change of the controller or a leader.

import type { LeaderEpoch, TopicId } from "@millrace/protocol";
import {
  isRestoring,
  type PartName,
  partRemovals,
  type RestorePart,
  restorePartOf,
  restorePartRecord,
  restoreRecord,
  restoresOf,
  type TopicRestore,
} from "../../backups/restore-entries.js";
import type { MetadataImage } from "../../image/metadata-image.js";
import type { MetadataRecord } from "../../image/metadata-record.js";
import {
  type MirroredTopic,
  mirroredTopicRecord,
  mirroredTopics,
} from "../../mirrors/mirror-entries.js";
import { replicasMax } from "../../partitions/placement.js";
import { wantedReplicasRecord } from "../../partitions/wanted-replicas.js";
import { type CommandContext, type CommandOutcome, refusal } from "../command.js";
import { createTopics } from "../topics/create-topics.js";
import { flagDefinedRetention, RETENTION_KEY } from "../topics/defined-retention.js";
import { noteCopiedIds } from "../topics/record-ids.js";
import { type RoleChange, roleChangeRecord } from "../topics/topic-roles.js";
import { alterQueue } from "./queue-objects.js";

/** The metadata keeps the outcomes of this many restores, for the clients that wait for them. */
const ENDED_MAX = 100;

export interface BeginRestoreRequest {
  readonly restore: Omit<TopicRestore, "openParts" | "problem" | "state">;
  readonly partitions: number;
  /** It is lowered if the cluster has fewer brokers. */
  readonly replicationFactor: number;
  /** The number up to which the topic grows, as it is stored. */
  readonly wantedReplicas?: number | null;
  readonly config: Readonly<Record<string, string>>;
  /** The `retention.ms` in `config` is that of a queue's definition. */
  readonly isRetentionDefined?: boolean;
  readonly role?: Omit<RoleChange, "topicId"> | undefined;
  /** The queue that had created the topic, and may delete it. */
  readonly creator?: string | undefined;
  /** The topic's history. Its last branch is the restore's, and gets its starts from the parts. */
  readonly origin: MirroredTopic;
}

/** Creates the hidden topic, and responds with its id. */
export function beginRestore(
  image: MetadataImage,
  {
    config,
    creator,
    isRetentionDefined,
    origin,
    partitions,
    replicationFactor: wanted,
    restore,
    role,
    wantedReplicas = null,
  }: BeginRestoreRequest,
  context: CommandContext,
): CommandOutcome<TopicId> {
  const { name, requestId } = restore;
  const existing = image.topicsByName.get(name)?.topicId;
  if (existing !== undefined && restoresOf(image).get(existing)?.requestId === requestId) {
    return { ok: true, records: [], response: existing };
  }
  const replicationFactor = Math.min(wanted, replicasMax(image));
  const topics = [{ name, partitions, replicationFactor, config, isCopy: true }];
  const created = createTopics(image, { topics, validateOnly: false }, context);
  if (!created.ok) {
    return created;
  }
  const { error = "NONE", message, topicId } = created.response[0] ?? {};
  if (typeof topicId !== "string") {
    return refusal(error, `cannot restore the topic as ${name}: ${message}`);
  }
  const openParts = partitions + restore.internalParts.length;
  const entry = restoreRecord(topicId, { ...restore, openParts, state: "running", problem: null });
  const claim =
    creator === undefined
      ? undefined
      : alterQueue(image, { groupId: creator, newTopicIds: [topicId] });
  const records = [
    entry,
    mirroredTopicRecord(topicId, origin),
    ...created.records,
    wantedReplicasRecord(topicId, wantedReplicas),
    ...(role ? [roleChangeRecord({ ...role, topicId }, context.nowMs)] : []),
    ...(claim?.ok ? claim.records : []),
    ...(isRetentionDefined ? [flagDefinedRetention(topicId, Number(config[RETENTION_KEY]))] : []),
  ];
  return { ok: true, records, response: topicId };
}

export interface ReportRestoreRequest {
  /** The new topic's id. */
  readonly restoreId: TopicId;
  readonly name: PartName;
  readonly leaderEpoch: LeaderEpoch;
  readonly part: RestorePart;
  /** No repetition can solve the part's problem, so the hidden topic is deleted. */
  readonly isFatal: boolean;
}

/** Takes the report of a part's leader. */
export function reportRestore(
  image: MetadataImage,
  request: ReportRestoreRequest,
  { nowMs }: CommandContext,
): CommandOutcome<null> {
  const { isFatal, leaderEpoch, name, part, restoreId } = request;
  const restore = restoresOf(image).get(restoreId);
  const isOpen = isRestoring(image, restoreId) && !restorePartOf(image, restoreId, name)?.isDone;
  if (restore === undefined || !isOpen) {
    return { ok: true, records: [], response: null };
  }
  if (image.topicsById.get(name.topicId)?.partitions[name.partition]?.leaderEpoch !== leaderEpoch) {
    return refusal("FENCED_LEADER_EPOCH", "the partition's leader changed during the restore");
  }
  const openParts = restore.openParts - Number(part.isDone);
  if (!isFatal && openParts > 0) {
    const counted = part.isDone ? [restoreRecord(restoreId, { ...restore, openParts })] : [];
    const records = [restorePartRecord(restoreId, name, part), ...counted];
    return { ok: true, records, response: null };
  }
  // The order matters: an incomplete topic is gone before its restore ends.
  const ending: MetadataRecord[] = isFatal
    ? [
        { kind: "removeTopic", body: { topicId: restoreId } },
        restoreRecord(restoreId, { ...restore, state: "failed", problem: part.problem }),
      ]
    : [
        ...branchRecords(image, request),
        ...noteCopiedIds(image, restoreId, nowMs),
        restoreRecord(restoreId, { ...restore, openParts, state: "done" }),
      ];
  const records = [...ending, ...partRemovals(image, restoreId), ...leftovers(image)];
  return { ok: true, records, response: null, isDivisible: true };
}

/** Returns the record that gives the restore's branch its starts, at the report of the last part. */
function branchRecords(image: MetadataImage, last: ReportRestoreRequest): MetadataRecord[] {
  const { restoreId } = last;
  const entry = mirroredTopics(image).get(restoreId);
  const branch = entry?.history.branches.at(-1);
  if (entry === undefined || branch === undefined) {
    return [];
  }
  const starts = (image.topicsById.get(restoreId)?.partitions ?? []).map((name) => {
    const isLast = last.name.topicId === restoreId && last.name.partition === name.partition;
    return (isLast ? last.part : restorePartOf(image, restoreId, name))?.forkOffset ?? 0;
  });
  const branches = [...entry.history.branches.slice(0, -1), { ...branch, starts }];
  return [mirroredTopicRecord(restoreId, { ...entry, history: { ...entry.history, branches } })];
}

/** Returns the records that remove the parts of ended restores, and the oldest outcomes. */
function leftovers(image: MetadataImage): MetadataRecord[] {
  const ended = [...restoresOf(image).keys()].filter((id) => !isRestoring(image, id));
  return [
    ...ended.flatMap((id) => partRemovals(image, id)),
    ...ended.slice(0, -ENDED_MAX).map((id) => restoreRecord(id, null)),
  ];
}
