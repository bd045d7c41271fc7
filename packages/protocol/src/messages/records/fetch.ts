// Reading: fetch (long poll over many partitions, incremental sessions as in KIP-227), offsets by timestamp,
// deleting the head of a log.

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
  withOptional,
} from "../../schema.js";
import {
  count,
  errorMessage,
  errorNumber,
  int32,
  milliseconds,
  safeInteger,
  topicId,
  topicIdPartition,
} from "../fields.js";

export const fetchRequest = /* @__PURE__ */ withOptional<"takesPushes">()(
  map({
    /** -1: a consumer; else the node id of a follower. */
    replicaId: optional(int32, -1),
    maxWaitMs: milliseconds,
    minBytes: count,
    /** At least one whole batch comes, however large. */
    maxBytes: count,
    /**
     * 0: all records, up to the high watermark; 1: committed ones, up to the last stable offset;
     * 2: as 0, with the transaction markers, for mirrors.
     */
    isolationLevel: optional(integer(0, 2), 0),
    /** 0: none; a new session is asked for with `sessionEpoch` 0, none with -1. */
    sessionId: optional(count, 0),
    sessionEpoch: optional(integer(-1, 0x7fffffff), -1),
    /** Without a session: all; within one: those that are new or changed. Each partition at most once. */
    partitions: array(
      tuple({
        topicId,
        partition: count,
        fetchOffset: safeInteger,
        maxBytes: count,
        /** The leader epoch the reader knows; -1: unchecked (KIP-320). */
        currentLeaderEpoch: optional(int32, -1),
        /** Followers: epoch of the last record they have; -1: unchecked. */
        lastFetchedEpoch: optional(int32, -1),
        /** Followers: everything below is fsynced there; -1 for consumers. */
        flushedOffset: optional(safeInteger, -1),
        /** Followers: their log start; -1 for consumers. */
        logStartOffset: optional(safeInteger, -1),
      }),
    ),
    /** Partitions to leave out of the session from now on. */
    forgotten: optional(array(topicIdPartition), []),
    rack: optional(nullable(text()), null),
    /** The broker may send records in pushes before its response, and hold the fetch for longer. */
    takesPushes: sparse<boolean | undefined>(boolean, undefined),
  }),
);

export const fetchResponse = map({
  sessionId: count,
  /** Within a session: those with something new, in the order of their bytes in `records`. */
  partitions: array(
    tuple({
      topicId,
      partition: count,
      errorCode: errorNumber,
      /** Next offset after the last one that consumers may see; -1 with an error. */
      highWatermark: safeInteger,
      /** Like the high watermark, without open transactions. */
      lastStableOffset: safeInteger,
      logStartOffset: safeInteger,
      /** Bytes of `records` that are this partition's. */
      recordsLength: count,
      /** With `NOT_LEADER_OR_FOLLOWER`: who leads now, as far as known; else -1 or this broker. */
      leaderId: int32,
      leaderEpoch: int32,
      /**
       * Set when the follower's log diverges: truncate to it and ask again (KIP-595). For the
       * metadata log: the snapshot to fetch first, because the log begins later.
       */
      divergingEpoch: optional(int32, -1),
      divergingEndOffset: optional(safeInteger, -1),
      errorMessage,
      /** With `PARTITION_QUARANTINED`: the first offset behind the damage; -1 if it is unknown. */
      damageEndOffset: optional(safeInteger, -1),
    }),
  ),
});

/**
 * A follower tells its leader how far its logs are flushed, on the connection on which it fetches; first of all who it is.
 * Never waits, so that a fetch can: the high watermark follows at once.
 */
export const replicaProgressRequest = map({
  /** The follower's node id. */
  replicaId: int32,
  /** Its broker epoch (KIP-903): what an earlier incarnation had flushed says nothing about this one. */
  replicaEpoch: safeInteger,
  /** The follower has more to ask for: the leader answers the fetch that waits on this connection. */
  endFetch: optional(boolean, false),
  /** Each partition at most once. */
  partitions: array(
    tuple({
      topicId,
      partition: count,
      leaderEpoch: int32,
      /** Everything below is fsynced there; -1: the follower's log is damaged and counts no more. */
      flushedOffset: safeInteger,
    }),
  ),
});

export const replicaProgressResponse = map({
  /**
   * Corrupt replicas that nothing depends on any more: the follower may drop their logs and fetch
   * them again.
   */
  startAnew: array(topicIdPartition),
});

export const listOffsetsRequest = /* @__PURE__ */ withOptional<"isReadEnd">()(
  map({
    /**
     * With the isolation level 0: the latest offset is the bound of a read of committed records. That is the
     * high watermark while a transaction is open below it, and else the offset behind the last committed record.
     */
    isReadEnd: sparse<boolean | undefined>(boolean, undefined),
    /** 1: the latest offset is behind the last committed record; 0: it is the high watermark. */
    isolationLevel: optional(integer(0, 1), 0),
    /** A partition may occur several times. The response has one entry for each, in this order. */
    partitions: array(
      withOptional<"fromOffset">()(
        tuple({
          topicId,
          partition: count,
          /** Milliseconds, or -1 latest, -2 earliest, -3 largest timestamp, -1000 by `fromOffset`. */
          timestamp: safeInteger,
          currentLeaderEpoch: optional(int32, -1),
          /** With the timestamp -1000: finds the first committed record from this offset on. */
          fromOffset: sparse<number | undefined>(safeInteger, undefined),
        }),
      ),
    ),
  }),
);

const openTransaction = map({
  topicId,
  partition: count,
  producerId: integer(0),
  firstOffset: integer(0),
  /** The partition is a mirror's copy, and gets no records for this reason. */
  mirrorProblem: nullable(text()),
});

export const listOffsetsResponse = /* @__PURE__ */ withOptional<"openTransactions">()(
  map({
    /** With `isReadEnd`: the oldest open transaction of each partition that has one. */
    openTransactions: sparse<readonly Infer<typeof openTransaction>[] | undefined>(
      array(openTransaction),
      undefined,
    ),
    partitions: array(
      withOptional<"isUnconfirmed" | "futureTimestamp">()(
        tuple({
          topicId,
          partition: count,
          errorCode: errorNumber,
          /** The timestamp of the record found; -1 for none. */
          timestamp: safeInteger,
          /** -1 when no record is that young. */
          offset: safeInteger,
          leaderEpoch: int32,
          errorMessage,
          /** The broker cannot confirm that it still leads, so another one may have newer records. */
          isUnconfirmed: sparse(boolean, false),
          /** The log's newest timestamp, if that is ahead of the broker's clock. */
          futureTimestamp: sparse<number | undefined>(safeInteger, undefined),
        }),
      ),
    ),
  }),
);

export const deleteRecordsRequest = map({
  /** `beforeOffset` -1: up to the high watermark. Each partition at most once. */
  partitions: array(tuple({ topicId, partition: count, beforeOffset: safeInteger })),
  timeoutMs: milliseconds,
});

export const deleteRecordsResponse = map({
  partitions: array(
    tuple({
      topicId,
      partition: count,
      errorCode: errorNumber,
      lowWatermark: safeInteger,
      errorMessage,
    }),
  ),
});
