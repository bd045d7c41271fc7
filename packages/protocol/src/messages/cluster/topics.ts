// Topics: metadata, create, delete, describe, add partitions.

import { NAMES_MAX } from "../../limits.js";
import {
  array,
  boolean,
  type Infer,
  integer,
  map,
  nullable,
  optional,
  type Schema,
  sparse,
  text,
  tuple,
  withOptional,
} from "../../schema.js";
import { textMap } from "../../text-map.js";
import {
  brokerEntry,
  count,
  errorMessage,
  errorNumber,
  int32,
  milliseconds,
  safeInteger,
  topicId,
  topicName,
  topicResult,
} from "../fields.js";
import { stamp } from "../records/history.js";
import { type HeldPartition, heldPartition, type PartitionHold, partitionHold } from "./holds.js";
import { type TopicRole, topicRole } from "./topic-roles.js";

export const metadataRequest = map({
  /** By name; null: all topics (if `topicIds` is empty, too). */
  topics: nullable(array(topicName)),
  topicIds: optional(array(topicId), []),
});

/** `[partition, leaderId, leaderEpoch, replicas, isr]`; leaderId -1: none now. */
export const partitionMetadata = tuple({
  partition: count,
  /** -1: none at the moment. */
  leaderId: int32,
  leaderEpoch: int32,
  replicas: array(int32),
  isr: array(int32),
});

export const topicMetadata = /* @__PURE__ */ withOptional<
  "deleteRetentionMs" | "partitionsAddedAtMs" | "hasKeyIndex" | "isReplaced" | "stamps"
>()(
  map({
    name: nullable(topicName),
    topicId: nullable(topicId),
    errorCode: errorNumber,
    errorMessage,
    isInternal: boolean,
    /** The smaller of the topic's `max.message.bytes` and `segment.bytes`: its largest batch. */
    maxMessageBytes: optional(count, 0),
    /** The `delete.retention.ms` of a compacted topic. Absent if the topic is not compacted. */
    deleteRetentionMs: sparse<number | undefined>(safeInteger, undefined),
    /** When the topic last got partitions; -1: never. */
    partitionsAddedAtMs: sparse<number | undefined>(safeInteger, undefined),
    /** The topic has `key.index`, and each of its keys is known to lie in its own partition. */
    hasKeyIndex: sparse<boolean | undefined>(boolean, undefined),
    /** A switch-over has moved the topic to another cluster, which may have newer records. */
    isReplaced: sparse<boolean | undefined>(boolean, undefined),
    /** By partition, the stamp of the positions that are read now. A single one holds for all. */
    stamps: sparse<readonly string[] | undefined>(array(stamp), undefined),
    partitions: array(partitionMetadata),
  }),
);

export const metadataResponse = /* @__PURE__ */ withOptional<"timeMs">()(
  map({
    clusterId: text(249),
    /** The node that takes changes of topics and configurations; -1: none now. */
    controllerId: int32,
    brokers: array(brokerEntry),
    /** The broker's time, by which a client notices that its own clock is wrong. */
    timeMs: sparse<number | undefined>(safeInteger, undefined),
    topics: array(topicMetadata),
  }),
);

export const createTopicsRequest = map({
  topics: array(
    map({
      name: topicName,
      /** -1: the broker's `num.partitions`. */
      partitions: int32,
      /** -1: the broker's `default.replication.factor`. */
      replicationFactor: int32,
      config: textMap,
    }),
    NAMES_MAX,
  ),
  /** Check only; nothing is created. */
  validateOnly: optional(boolean, false),
  timeoutMs: milliseconds,
});

export const createTopicsResponse = map({
  topics: array(
    withOptional<"warning">()(
      map({
        name: topicName,
        topicId: nullable(topicId),
        errorCode: errorNumber,
        errorMessage,
        partitions: int32,
        replicationFactor: int32,
        /** A consequence of the settings that the user should know. */
        warning: sparse<string | undefined>(text(), undefined),
      }),
    ),
  ),
});

export const deleteTopicsRequest = map({
  /** By name. */
  topics: array(topicName, NAMES_MAX),
  topicIds: optional(array(topicId, NAMES_MAX), []),
  timeoutMs: milliseconds,
});

export const deleteTopicsResponse = map({ topics: array(topicResult) });

const retentionLimits = map({
  /** -1: no limit. */
  retentionMs: integer(-1),
  /** -1: no limit. */
  retentionBytes: integer(-1),
});

export const describeTopicsRequest = /* @__PURE__ */ withOptional<"holdsBeside" | "retention">()(
  map({
    /** null: all. */
    topics: nullable(array(topicName)),
    /** Asks for each topic's `forecast` under these limits. */
    retention: sparse<Infer<typeof retentionLimits> | undefined>(retentionLimits, undefined),
    /** Asks for each topic's `held`, which also lists this group. Empty for none. */
    holdsBeside: sparse<string | undefined>(text(), undefined),
  }),
);

/** Where a configuration value comes from. */
export const configSource = text(64);

export const partitionDescription = /* @__PURE__ */ withOptional<"hold">()(
  tuple({
    partition: count,
    leaderId: int32,
    leaderEpoch: int32,
    replicas: array(int32),
    isr: array(int32),
    /** The rest is known to the leader only; -1 where this broker is not it. */
    logStartOffset: safeInteger,
    highWatermark: safeInteger,
    logEndOffset: safeInteger,
    /** Everything below is fsynced on the leader. */
    flushedOffset: safeInteger,
    sizeBytes: safeInteger,
    segmentCount: int32,
    /** "online", or why not: "quarantined", "offline". */
    state: text(64),
    /**
     * Out-of-sync replicas that have every committed record. One of them leads when no in-sync
     * replica can (KIP-966).
     */
    eligibleLeaderReplicas: optional(array(int32), []),
    /** Replicas that a reassignment is adding. */
    addingReplicas: optional(array(int32), []),
    /** Replicas that go when those are in sync. */
    removingReplicas: optional(array(int32), []),
    /** The oldest one that has not ended here: readers of committed records stand in front of it. null: none. */
    openTransaction: optional(
      nullable(
        map({
          producerId: integer(0),
          producerEpoch: integer(0, 32_767),
          firstOffset: integer(0),
          sinceMs: safeInteger,
        }),
      ),
      null,
    ),
    /**
     * The reason that a tiered partition keeps its oldest segment: "retention", "segment-roll",
     * "replication", "transaction", "upload" or "local-retention". null: it has none, or is not tiered.
     */
    evictionWaitsFor: optional(nullable(text(64)), null),
    /** The position that keeps expired records. Absent if none does. */
    hold: sparse<PartitionHold | undefined>(partitionHold, undefined),
  }),
);

const topicBackup = map({
  /** The size of the topic's copy in the object store. */
  sizeBytes: integer(0),
  /** The start of the last complete backup. */
  timeMs: integer(0),
});

const retentionForecast = tuple({
  partition: count,
  freedBytes: integer(0),
  /** The first offset of the oldest segment that would stay. */
  keptOffset: integer(0),
  /** The size of that segment. */
  keptSegmentBytes: integer(0),
});
const keptJob = tuple({
  partition: count,
  queue: text(),
  /** The offset of the queue's oldest unfinished job. */
  offset: integer(0),
});
type KeptJobs = readonly Infer<typeof keptJob>[] | undefined;
type RetentionForecasts = readonly Infer<typeof retentionForecast>[] | undefined;

const topicFields = {
  name: topicName,
  topicId: nullable(topicId),
  errorCode: errorNumber,
  errorMessage,
  isInternal: boolean,
  replicationFactor: int32,
  config: array(tuple({ key: text(), value: text(), source: configSource })),
  partitions: array(partitionDescription),
};
type TopicBackup = Infer<typeof topicBackup> | undefined;
export const topicDescription = map({
  ...topicFields,
  /** `[key, value, source]` of every topic configuration; source: "topic", "broker" or "default". */
  config: topicFields.config,
  /** Absent if the topic has no backup. */
  backup: sparse<TopicBackup>(topicBackup, undefined),
  /** Absent until a client or an operator has said what the topic is for. */
  role: sparse<TopicRole | undefined>(topicRole, undefined),
  /** The reason why a mirror keeps clients from writing; absent if they can write. */
  readOnlyReason: sparse<string | undefined>(text(), undefined),
  /** The data that the request's `retention` would free now, for each partition that this broker leads and that is not tiered. */
  forecast: sparse<RetentionForecasts>(array(retentionForecast), undefined),
  /** With the request's `retention`: the led partitions in which a queue keeps its unfinished jobs. */
  keptJobs: sparse<KeptJobs>(array(keptJob), undefined),
  /** With the request's `holdsBeside`: the led partitions that have expired records and holders. */
  held: sparse<readonly HeldPartition[] | undefined>(array(heldPartition), undefined),
}) as Schema<
  Infer<ReturnType<typeof map<typeof topicFields>>> & {
    readonly forecast?: RetentionForecasts;
    readonly keptJobs?: KeptJobs;
    readonly held?: readonly HeldPartition[] | undefined;
    readonly backup?: TopicBackup;
    readonly role?: TopicRole | undefined;
    readonly readOnlyReason?: string | undefined;
  }
>;

export const describeTopicsResponse = map({ topics: array(topicDescription) });

export const createPartitionsRequest = /* @__PURE__ */ withOptional<"keepsOrder">()(
  map({
    /** `totalCount`: the new total number of partitions. */
    topics: array(map({ name: topicName, totalCount: integer(1, 1_000_000) }), NAMES_MAX),
    validateOnly: optional(boolean, false),
    timeoutMs: milliseconds,
    /** Refuses with `POLICY_VIOLATION` if the change could reorder a key for a group. */
    keepsOrder: sparse<boolean | undefined>(boolean, undefined),
  }),
);

const topicWarning = tuple({ name: topicName, message: text() });

export const createPartitionsResponse = /* @__PURE__ */ withOptional<"keepsOrder" | "warnings">()(
  map({
    topics: array(topicResult),
    /** Repeats the request's field. Only an SDK of 0.11.0 reads it. */
    keepsOrder: sparse<boolean | undefined>(boolean, undefined),
    /** The features that the change ends, also with `validateOnly`. */
    warnings: sparse<readonly Infer<typeof topicWarning>[] | undefined>(
      array(topicWarning),
      undefined,
    ),
  }),
);
