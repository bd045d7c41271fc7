// Producing. The frame's byte string holds the partitions' batches back to back, in the order of `partitions`.

import { DUPLICATES_BYTES_MAX } from "../../duplicates.js";
import {
  array,
  boolean,
  bytes,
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
} from "../fields.js";
import { groupId } from "../groups/groups.js";

export const initProducerIdRequest = map({
  /** Refused with `INVALID_REQUEST`: transactions need none. */
  transactionalId: optional(nullable(text()), null),
  /** With a transactional id; without one it is ignored. */
  producerId: optional(safeInteger, -1),
  /** With a transactional id; without one it is ignored. */
  producerEpoch: optional(int32, -1),
  /** Above 0 the producer writes transactions, each of which is rolled back when it is open for longer. */
  transactionTimeoutMs: optional(milliseconds, 0),
  /** The group whose offsets the transactions commit; null for none. */
  groupId: sparse(nullable(groupId), null),
});

export const initProducerIdResponse = map({ producerId: safeInteger, producerEpoch: int32 });

export const produceRequest = /* @__PURE__ */ withOptional<"deduplicate">()(
  map({
    /** 0: answered at once, nothing promised; 1: durable on the leader; -1: durable on every in-sync replica. */
    acks: integer(-1, 1),
    /** How long the broker may wait for the acks. */
    timeoutMs: milliseconds,
    /** `[topicId, partition, recordsLength]`; each partition at most once. */
    partitions: array(tuple({ topicId, partition: count, recordsLength: count })),
    /** Whether the broker drops records whose ids it has. A client that passes ids on unknowingly leaves it out. */
    deduplicate: sparse(boolean, false),
  }),
);

export const produceResponse = map({
  partitions: array(
    withOptional<"duplicates">()(
      tuple({
        topicId,
        partition: count,
        errorCode: errorNumber,
        /** Offset of the first record; -1 with acks 0 or an error. */
        baseOffset: safeInteger,
        /** When the broker stamped the records (LogAppendTime); else -1. */
        logAppendTime: safeInteger,
        /** First offset that is still there; -1 with an error. */
        logStartOffset: safeInteger,
        /** On how many replicas the batch is, as far as this response waited. */
        replicas: count,
        /** Whether each of them had it fsynced. */
        fsynced: boolean,
        /** Without an error: a warning about the stored batch, for the client's log. */
        errorMessage,
        /** With an error that says that this broker does not lead: who does, as far as it knows (KIP-951); else null. */
        currentLeader: optional(nullable(tuple({ leaderId: int32, leaderEpoch: int32 })), null),
        /** For a batch with record ids, 24 bytes for each dropped record: its index (int32), and the first record's partition (int32), offset and timestamp (int64). The index's highest bit is set if the two records differ in key or value. */
        duplicates: optional(nullable(bytes(DUPLICATES_BYTES_MAX)), null),
      }),
    ),
  ),
});
