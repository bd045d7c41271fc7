// The work of groups and queues, as their coordinators judge it (ADR 66).

import {
  array,
  boolean,
  type Infer,
  integer,
  map,
  nullable,
  optional,
  sparse,
  text,
  tuple,
} from "../../schema.js";
import { count, errorNumber, safeInteger, topicId, topicName } from "../fields.js";
import { queueActivity } from "../queues/queues.js";
import { groupId } from "./groups.js";

/** One request asks a leader for this many positions. */
export const POSITIONS_MAX = 10_000;

export const describePositionsRequest = map({
  positions: array(tuple({ topicId, partition: count, offset: integer(0) }), POSITIONS_MAX),
});

export const describePositionsResponse = map({
  /** In the order of the request. */
  positions: array(
    tuple({
      errorCode: errorNumber,
      /** The offset behind the last record; the position itself if only markers lie between them. */
      endOffset: integer(0),
      /** The offsets from the position to the end that the log still has. */
      lag: integer(0),
      /** False if those offsets are only markers and rolled-back records. */
      hasRecord: boolean,
      /** The age of the first record by its timestamp; null if it could not be read in time. */
      ageMs: nullable(integer(0)),
      /** The time since that record's arrival. */
      waitMs: integer(0),
    }),
  ),
});

export const describeWorkRequest = map({
  /** null: the groups that this node coordinates, with only the partitions that explain their waits. */
  groupId: optional(nullable(groupId), null),
  /** The `next` of the previous response. */
  after: optional(nullable(groupId), null),
});

const recordWait = map({
  /** A reader ignores the reasons that it does not know. */
  reason: text(32),
  forMs: integer(0),
  /** The record that has failed or is being handled alone; -1 for a list, and null if that is unknown. */
  offset: optional(nullable(safeInteger), null),
  attempts: optional(nullable(count), null),
});

const queueWork = map({
  startOffset: safeInteger,
  waiting: integer(0),
  unreadWaiting: optional(integer(0), 0),
  running: count,
  delayed: count,
  oldestTimestamp: nullable(safeInteger),
  isFull: boolean,
  /** Only for a request that names its group. */
  activity: optional(nullable(queueActivity), null),
});

const partitionWork = map({
  topic: topicName,
  partition: count,
  committedOffset: nullable(integer(0)),
  endOffset: integer(0),
  lag: integer(0),
  memberId: nullable(text()),
  metadata: nullable(text()),
  /** The partition's leader has not answered, so `endOffset` and `lag` are lower bounds. */
  isOffline: optional(boolean, false),
  /** The age of the first unprocessed record; null if there is none or it cannot be read. */
  lagMs: nullable(integer(0)),
  /** For how long that record has waited at the committed offset. */
  waitedMs: nullable(integer(0)),
  /** The first record with committed attempts; null for none, and for a list. */
  failedOffset: nullable(safeInteger),
  attempts: count,
  /** For how long the member has been at work here, and on which record; -1 for a list. */
  busyMs: optional(integer(0), 0),
  busyOffset: optional(safeInteger, -1),
  isPaused: optional(boolean, false),
  queue: optional(nullable(queueWork), null),
  /** The offsets that were deleted before the group had read them. */
  deleted: sparse<number | undefined>(integer(0), undefined),
  waits: array(recordWait),
});

const topicNames = optional(array(topicName), []);

const groupWork = map({
  groupId,
  type: text(32),
  state: text(32),
  memberCount: count,
  /** The topics that the group reads or has offsets for. */
  topics: array(topicName),
  lag: integer(0),
  /** The offsets that were deleted before the group had read them. They are no part of `lag`. */
  deleted: sparse<number | undefined>(integer(0), undefined),
  /** The group also reads topics that the caller may not describe, which no figure includes. */
  hasHiddenTopics: sparse<boolean | undefined>(boolean, undefined),
  /** The sum of the committed offsets, which tells whether the group has advanced. */
  progress: integer(0),
  /** The highest `lagMs` of all partitions. */
  lagMs: nullable(integer(0)),
  /** A partition has had no commit for a minute, and the age of its records is unknown. */
  isUncertain: optional(boolean, false),
  /** Retention has deleted records that the group had not read, so its next run fails. */
  hasEndedHold: optional(boolean, false),
  /** The topics that members subscribe to, and that do not exist. */
  missingTopics: topicNames,
  /** A queue's topics with an unfinished job past half of a `retention.ms` that will delete it. */
  expiringTopics: topicNames,
  /** The compacted topics in which the group is behind by half of a chosen `delete.retention.ms`. */
  expiringTombstones: topicNames,
  /** Set when the group has been idle for half of the time after which its offsets can expire. */
  offsetExpiry: optional(nullable(map({ inMs: integer(0), isByAge: boolean })), null),
  /** The late records of a stream application. */
  late: optional(array(map({ topic: topicName, count: integer(0), lastAtMs: integer(0) })), []),
  partitions: array(partitionWork),
});

export const describeWorkResponse = map({
  /** In the order of their ids. */
  groups: array(groupWork),
  /** Set if more groups follow. */
  next: nullable(groupId),
});

export type GroupWork = Infer<typeof groupWork>;
export type PartitionWork = Infer<typeof partitionWork>;
