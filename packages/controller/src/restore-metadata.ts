// The metadata of a backup: its export from an image, and its import as a new cluster of one node.

import { MillraceError, type NodeId, RecordBatchBuilder, type TopicId } from "@millrace/protocol";
import {
  Budget,
  type Compute,
  joined,
  type Random,
  randomUuid,
  type ServerRuntime,
} from "@millrace/runtime";
import type { LogManager } from "@millrace/storage";
import { isBackupRecord } from "./backups/backup-entries.js";
import { isRestoreRecord } from "./backups/restore-entries.js";
import { tableOf } from "./commands/stored-tables.js";
import { noteCopiedIds } from "./commands/topics/record-ids.js";
import { applyRecord, type NewConfigs } from "./image/apply.js";
import { isSettingRecord } from "./image/cluster-settings.js";
import { freezeImage, imageRecords } from "./image/image-records.js";
import { copyImage, emptyImage, type MetadataImage } from "./image/metadata-image.js";
import {
  decodeMetadataRecord,
  encodeMetadataRecord,
  type MetadataRecord,
} from "./image/metadata-record.js";
import { foundingRecords } from "./image/metadata-version.js";
import { openMetadataLog } from "./log/metadata-log.js";
import { visibleTopic } from "./mirrors/hidden-topics.js";
import {
  type MirroredTopic,
  mirroredTopicRecord,
  mirroredTopics,
  withoutLogin,
} from "./mirrors/mirror-entries.js";
import { schemaIdRangeRecord } from "./mirrors/schema-id-range.js";
import { restoredReplicas, wantedReplicasRecord } from "./partitions/wanted-replicas.js";
import { tokenTables } from "./security/tokens.js";

/** The old cluster's epochs after the backup stay below the new ones, so that clients notice. */
export const RESTORED_EPOCH_STEP = 1_000_000;
/** A single broker with the old values of these keys would refuse writes. */
export const REPLICATION_KEYS: readonly string[] = [
  "default.replication.factor",
  "min.insync.replicas",
];
const BATCH_BYTES = new Budget("metadata.restore.bytes", 1024 * 1024);

/**
 * Tokens stay out of a backup, because a restore must not revive a revoked one. So does a topic that
 * is being restored, because it is incomplete. A restore drops mirrors, and needs no login of theirs.
 */
export function exportMetadata(image: MetadataImage): Uint8Array[] {
  const whole = withTopics(image, (name) => visibleTopic(image, name) !== undefined);
  return [...imageRecords(freezeImage(whole))]
    .filter(
      (record) => !isBackupRecord(record) && !isRestoreRecord(record) && !tokenTables.owns(record),
    )
    .map(withoutLogin)
    .map(encodeMetadataRecord);
}

/** @throws ProtocolError `UNSUPPORTED_VERSION`, `CORRUPT_MESSAGE` */
export function importMetadata(records: readonly Uint8Array[]): MetadataImage {
  const image = emptyImage();
  const newConfigs: NewConfigs = new Set();
  for (const bytes of records) {
    applyRecord(image, decodeMetadataRecord(bytes), { newConfigs });
  }
  return image;
}

/** Returns the new cluster's form of a record; undefined if the record stays behind. */
function restoredRecord(record: MetadataRecord, nodeId: NodeId): MetadataRecord | undefined {
  switch (record.kind) {
    case "registerBroker":
    case "voters":
    case "producerIds":
      return undefined;
    case "partition": {
      const { leaderEpoch, partition, topicId } = record.body;
      const self = [nodeId];
      const body = {
        topicId,
        partition,
        replicas: self,
        isr: self,
        replicasWithLog: self,
        leader: nodeId,
        leaderEpoch: leaderEpoch + RESTORED_EPOCH_STEP,
        partitionEpoch: 0,
        eligibleLeaderReplicas: [],
        addingReplicas: [],
        removingReplicas: [],
      };
      return { kind: "partition", body };
    }
    case "config": {
      // The only replica would refuse writes.
      const { key, resourceType } = record.body;
      const isSetting = resourceType === "topic" || isSettingRecord(record);
      const needsReplicas = isSetting && REPLICATION_KEYS.includes(key);
      const staysBehind = resourceType === "broker" || tableOf(record)?.isRestored === false;
      return needsReplicas || staysBehind ? undefined : record;
    }
    default:
      return record;
  }
}

function* restoredRecords(
  image: MetadataImage,
  { nodeId, random }: { readonly nodeId: NodeId; readonly random: Random },
): Generator<MetadataRecord> {
  for (const record of imageRecords(freezeImage(image))) {
    const restored = restoredRecord(record, nodeId);
    if (restored !== undefined) {
      yield restored;
    }
  }
  for (const topic of image.topicsById.values()) {
    const wanted = topic.isInternal ? null : restoredReplicas(image, topic);
    if (wanted !== null) {
      yield wantedReplicasRecord(topic.topicId, wanted);
    }
  }
  yield* foundingRecords(random).filter(({ kind }) => kind === "producerIds");
  yield schemaIdRangeRecord(randomUuid(random));
}

function inBatches(records: Iterable<MetadataRecord>, timestamp: number, compute: Compute) {
  const batches: Uint8Array[] = [];
  let builder = new RecordBatchBuilder();
  let sizeBytes = 0;
  for (const record of records) {
    if (sizeBytes >= BATCH_BYTES.limit) {
      batches.push(builder.build({ compute }));
      builder = new RecordBatchBuilder();
      sizeBytes = 0;
    }
    const value = encodeMetadataRecord(record);
    builder.append({ key: null, value, timestamp });
    sizeBytes += value.length;
  }
  return joined([...batches, builder.build({ compute })]);
}

/** Returns a copy of the image without the topics that `keeps` refuses. */
export function withTopics(image: MetadataImage, keeps: (name: string) => boolean): MetadataImage {
  const copy = copyImage(image, () => new Map());
  for (const { isInternal, name, topicId } of image.topicsById.values()) {
    if (!isInternal && !keeps(name)) {
      applyRecord(copy, { kind: "removeTopic", body: { topicId } });
    }
  }
  return copy;
}

/** Writes the metadata log of a new data directory, whose node has every partition of the image. */
export async function restoreMetadata(
  logs: LogManager,
  image: MetadataImage,
  { clock, compute, random }: Pick<ServerRuntime, "clock" | "compute" | "random">,
  histories: ReadonlyMap<TopicId, MirroredTopic> = new Map(),
): Promise<void> {
  const records = [
    ...restoredRecords(image, { nodeId: logs.nodeId, random }),
    ...Array.from(histories, ([topicId, entry]) => mirroredTopicRecord(topicId, entry)),
    ...[...mirroredTopics(image)]
      .filter(([, { phase }]) => phase !== "writable")
      .flatMap(([topicId]) => noteCopiedIds(image, topicId, clock.nowMs())),
  ];
  const log = await openMetadataLog(logs);
  const outcome = log.append(inBatches(records, clock.nowMs(), compute), { leaderEpoch: 0 });
  if (!outcome.ok) {
    throw new MillraceError(outcome.error, outcome.message);
  }
  await log.whenFlushed(outcome.lastOffset);
}
