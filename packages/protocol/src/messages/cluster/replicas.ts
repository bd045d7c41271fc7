// Where replicas are, and who leads: what operators change.

import { NAMES_MAX } from "../../limits.js";
import { boolean, integer, oneOf, sparse, text, withOptional } from "../../schema.js";
import {
  array,
  count,
  errorMessage,
  errorNumber,
  int32,
  map,
  milliseconds,
  nullable,
  optional,
  safeInteger,
  topicId,
  topicName,
  tuple,
} from "../fields.js";

/** The maximum number of partitions of one topic that a request may list. */
const TOPIC_PARTITIONS_MAX = 10_000;

export const electLeadersRequest = map({
  /**
   * "preferred": the first replica of each partition leads, if it is in sync. "unclean": partitions without a leader get any
   * live replica, and lose the records that it lacks.
   */
  electionType: oneOf("preferred", "unclean"),
  /** null: all partitions that need it. `partitions` null: all of the topic. */
  topics: nullable(
    array(
      map({ name: topicName, partitions: nullable(array(int32, TOPIC_PARTITIONS_MAX)) }),
      NAMES_MAX,
    ),
  ),
  timeoutMs: milliseconds,
});

export const electLeadersResponse = map({
  /** `leaderId` is -1 where there is none. */
  partitions: array(
    tuple({
      name: topicName,
      partition: int32,
      errorCode: errorNumber,
      errorMessage,
      leaderId: optional(int32, -1),
    }),
  ),
});

export const alterPartitionReassignmentsRequest = map({
  topics: array(
    map({
      name: topicName,
      /** All partitions get this many replicas, where the controller finds best. -1: see `partitions`. */
      replicationFactor: optional(int32, -1),
      /** `replicas`: the preferred leader first; null cancels what is under way. */
      partitions: optional(
        array(
          tuple({ partition: count, replicas: nullable(array(int32, 1000)) }),
          TOPIC_PARTITIONS_MAX,
        ),
        [],
      ),
    }),
    NAMES_MAX,
  ),
  timeoutMs: milliseconds,
});

export const alterPartitionReassignmentsResponse = map({
  /** `partition` is -1 where the response is about the whole topic. */
  partitions: array(
    tuple({ name: topicName, partition: int32, errorCode: errorNumber, errorMessage }),
  ),
});

export const drainBrokerRequest = map({
  nodeId: int32,
  /** false: it may get replicas again. */
  isDraining: optional(boolean, true),
  timeoutMs: milliseconds,
});

export const drainBrokerResponse = map({
  /** Partitions whose replicas are moving away from now on. */
  partitionCount: count,
});

export const checkBrokersRequest = map({
  nodeIds: array(int32, NAMES_MAX),
  /** "stop": the brokers will return with their disks. "remove": they will not. */
  goal: oneOf("stop", "remove"),
  timeoutMs: milliseconds,
});

export const checkBrokersResponse = map({
  /** The reasons against the goal, each with its remedy. Empty: it is safe. */
  obstacles: array(map({ code: text(64), message: text() })),
});

export const unregisterBrokerRequest = map({ nodeId: int32, timeoutMs: milliseconds });

export const unregisterBrokerResponse = map({});

export const describeCleaningRequest = map({
  partitions: array(
    tuple({
      topicId,
      partition: count,
      /** As the sender's metadata has it. */
      partitionEpoch: int32,
      /** The receiver shall compact its replica up to here, because a tombstone is overdue; or 0. */
      overdueOffset: safeInteger,
    }),
  ),
});

export const describeCleaningResponse = map({
  /** For each partition: the replica is compacted up to here; -1 without one in that epoch. */
  cleanedTo: array(safeInteger),
});

export const compareLogsRequest = map({
  replicaId: int32,
  /** The sender's broker epoch. */
  replicaEpoch: safeInteger,
  partitions: array(
    map({
      topicId,
      partition: count,
      currentLeaderEpoch: int32,
      /** The logs are compared up to here. */
      endOffset: safeInteger,
      /** The sender's batch before `endOffset`; null if it has none. `crc` is -1 for a rewritten batch. */
      lastBatch: nullable(
        tuple({ baseOffset: safeInteger, leaderEpoch: int32, crc: integer(-1, 0xffffffff) }),
      ),
      /** The sender has further records, which the leader lacks, and offers to lead. */
      hasMore: boolean,
    }),
    TOPIC_PARTITIONS_MAX,
  ),
});

export const compareLogsResponse = map({
  /** In the order of the request. */
  partitions: array(
    tuple({
      /** "unknown": the leader has no batch of that epoch there. "handsOver": it takes the offer. */
      verdict: oneOf("equal", "different", "unknown", "handsOver"),
      errorCode: errorNumber,
      errorMessage,
    }),
    TOPIC_PARTITIONS_MAX,
  ),
});

const lossFields = {
  /**
   * "lost": a follower has removed committed records. "unconfirmed": it does not know whether they were committed. "damaged":
   * the last complete replica may have lost its end. "unclean": a replica was elected that may lack committed records.
   */
  kind: oneOf("lost", "unconfirmed", "damaged", "unclean"),
  /** The broker that had the records; with "unclean", the one that was elected. */
  nodeId: int32,
  /** As text, because the metadata stores a loss as JSON. */
  topicId: text(36),
  partition: count,
  /** -1: not known. */
  firstOffset: safeInteger,
  /** -1: not known. */
  lastOffset: safeInteger,
  /** When it was found, in milliseconds since 1970. */
  atMs: safeInteger,
  /** The copy on that broker's disk; null if there is none. */
  file: nullable(text()),
  /** The copy ends before this offset. */
  copiedEndOffset: safeInteger,
  /** When the broker erases the copy. */
  erasesAtMs: safeInteger,
  /** The copy has no record left to send. */
  isSettled: sparse<boolean | undefined>(boolean, undefined),
  /** With "unclean": the leader epoch that the election began. */
  leaderEpoch: sparse<number | undefined>(int32, undefined),
};

export const recordLoss = /* @__PURE__ */ withOptional<"isSettled" | "leaderEpoch">()(
  map(lossFields),
);

const namedLoss = /* @__PURE__ */ withOptional<"isSettled" | "leaderEpoch">()(
  map({ ...lossFields, topic: topicName }),
);

export const listLossesRequest = map({ timeoutMs: milliseconds });

export const listLossesResponse = map({
  losses: array(namedLoss),
});

export const clearLossesRequest = map({ timeoutMs: milliseconds });

/** The losses that were cleared. */
export const clearLossesResponse = map({
  losses: array(namedLoss),
});
