// Backups in object storage: their administration, and the controller's request to the leaders.

import {
  array,
  boolean,
  bytes,
  type Infer,
  integer,
  map,
  nullable,
  oneOf,
  optional,
  sparse,
  text,
  tuple,
  withOptional,
} from "../../schema.js";
import { count, int32, safeInteger, topicId, topicName } from "../fields.js";

/** The most partitions in one `uploadPartitions` request. */
export const UPLOADED_PARTITIONS_MAX = 1000;

export const describeBackupsRequest = map({});

export const describeBackupsResponse = map({
  /** This broker's `remote.storage.url`; null: backups are off. */
  url: nullable(text()),
  /** The start of the last complete backup; -1: there is none. */
  completeMs: safeInteger,
  /** Why the last round failed or is incomplete. */
  problem: nullable(text()),
  /** The newest `startBackup` request whose round has ended. */
  served: integer(0),
});

export const listBackupsRequest = map({
  /** Selects the newest backup up to this time; null: the newest of all. */
  atMs: nullable(safeInteger),
});

export const listBackupsResponse = map({
  /** The times of the newest 10,000 backups, oldest first. */
  timesMs: array(safeInteger),
  /** The selected backup; null: there is none. */
  backup: nullable(
    map({
      timeMs: safeInteger,
      state: oneOf("complete", "incomplete", "damaged"),
      /** All partitions end at one moment. */
      isOneMoment: boolean,
      /** The topics that the caller may describe, without internal ones. */
      topics: array(map({ name: topicName, partitions: count, sizeBytes: safeInteger })),
    }),
  ),
});

export const startBackupRequest = map({
  /** Uploads all records again, which replaces damaged objects. */
  isFull: optional(boolean, false),
});

export const startBackupResponse = map({
  /** The round has ended when `served` of `describeBackups` reaches this number. */
  request: integer(0),
});

export const restoreTopicRequest = map({
  /** A repeated request with the same id begins no second restore. */
  requestId: text(64),
  /** The topic's name in the backup. */
  topic: topicName,
  /** The name of the new topic. */
  name: topicName,
  /** Selects the newest backup up to this time that has the topic; null: of any time. */
  atMs: nullable(safeInteger),
});

const restoredTopic = map({ name: topicName, topicId });

export const restoreTopicResponse = /* @__PURE__ */ withOptional<"others">()(
  map({
    /** The new topic's id. */
    topicId,
    /** The time of the backup. */
    timeMs: safeInteger,
    /** Warnings about data that the topic will lack, and about surprising results. */
    warnings: array(text()),
    /** The other topics of a queue, whose restores have begun too. */
    others: sparse<readonly Infer<typeof restoredTopic>[] | undefined>(
      array(restoredTopic),
      undefined,
    ),
  }),
);

export const describeRestoreRequest = map({ topicId });

export const describeRestoreResponse = map({
  state: oneOf("running", "done", "failed"),
  doneBytes: integer(0),
  totalBytes: integer(0),
  /** Why the restore failed, or why it waits. */
  problem: nullable(text()),
});

export const uploadPartitionsRequest = map({
  /** A repeated request with the same id waits for the same work. */
  jobId: text(64),
  /** The store's generation, which the broker must find in the cluster's marker. */
  generation: text(64),
  isFull: boolean,
  partitions: array(tuple({ topicId, partition: count }), UPLOADED_PARTITIONS_MAX),
  /** The cut that waits for these uploads; null: the backup has none. */
  cutId: sparse(nullable(text(64)), null),
});

export const uploadPartitionsResponse = map({
  /** For each partition null, or why its copy is incomplete. No list: the work goes on. */
  problems: nullable(array(nullable(text()), UPLOADED_PARTITIONS_MAX)),
});

export const describeLocalStartRequest = map({
  topicId,
  partition: count,
  currentLeaderEpoch: int32,
});

export const describeLocalStartResponse = map({
  /** The first offset on the leader's disk. */
  offset: integer(0),
  /** The producers' state at that offset, in the format of a `.producer-state` file. */
  producers: bytes(0x7fffffff),
});
