// Transactions. A producer gets its id and its first epoch from `initProducerId`, produces transactional batches, and ends each
// transaction with `endTxn`. Any broker takes these requests.

import { array, boolean, bytes, integer, map, nullable, sparse, text } from "../../schema.js";
import { count, int32, milliseconds, safeInteger, topicId } from "../fields.js";
import { offsetCommitRequest, topicPartitions } from "../groups/groups.js";

const producerEpoch = integer(0, 32_767);

export const endTxnRequest = map({
  producerId: integer(0),
  /** The epoch of this transaction. */
  producerEpoch,
  /** False: its records count as never written. */
  committed: boolean,
  /**
   * Where a group is once the transaction is committed: both are stored, or neither. The producer's id must have been asked for
   * with this group. When the group refuses a position, the transaction is rolled back.
   */
  offsets: sparse(nullable(offsetCommitRequest), null),
});
export const endTxnResponse = map({
  /** The epoch of the producer's next transaction; -1 if it needs a new id. */
  producerEpoch: integer(-1, 32_767),
});

/** Those that this broker coordinates, and that have not ended in each of their partitions; of more than 1,000 the oldest. */
export const listTransactionsRequest = map({
  /** Only those of these producers, each by its id in digits or by its transactional id; none: of all. */
  producers: sparse(array(text()), []),
});
export const listTransactionsResponse = map({
  transactions: array(
    map({
      producerId: integer(0),
      producerEpoch,
      /** "open", "committing" or "aborting". */
      state: text(64),
      openedAtMs: safeInteger,
      /** It is rolled back when it is open for longer. */
      timeoutMs: milliseconds,
      /** The principal that it belongs to. */
      owner: text(),
      /** The name that the user gave the client; null: none. */
      clientId: nullable(text(249)),
      /** The `transactional.id` of a Kafka client; otherwise null. */
      transactionalId: nullable(text()),
      partitions: array(topicPartitions),
    }),
  ),
});

/** Starts the timeout of an open transaction again, because its records are still on their way. */
export const renewTxnRequest = map({ producerId: integer(0), producerEpoch });
export const renewTxnResponse = map({});

/** For operators: aborts an open transaction of any producer. */
export const abortTransactionRequest = map({ producerId: integer(0), producerEpoch });
export const abortTransactionResponse = map({});

/** Forwards a command of a state machine to the leader of its partition. */
export const coordinateTxnRequest = map({
  /** The internal topic of the state machine. Transactions use the default. */
  topic: sparse(text(249), "__consumer_offsets"),
  /** CBOR in the state machine's own schema. */
  command: bytes(0x7fffffff),
});
export const coordinateTxnResponse = map({ answer: bytes(0x7fffffff) });

/** To the leader of a partition: how a transaction with records in it ended. */
export const writeTxnMarkersRequest = map({
  producerId: safeInteger,
  /** One more than that of the transaction. */
  producerEpoch,
  committed: boolean,
  topicId,
  partition: count,
  coordinatorEpoch: int32,
  /** Where the coordinator's log has the decision. */
  decidedAt: safeInteger,
  /** The marker has the epoch of its transaction, as the producer's next one will. */
  keepsEpoch: sparse(boolean, false),
});
export const writeTxnMarkersResponse = map({});
