// The records by which a coordinator remembers transactions. They share their log with those of groups, so that the end of a
// transaction and the positions that it commits can be one batch. Encoded as group-records.ts says.

import { array, boolean, integer, map, nullable, sparse, text, tuple } from "../../schema.js";
import { milliseconds } from "../fields.js";
import { topicPartitions } from "../groups/groups.js";

/** A producer that writes transactions, one after the other. */
export const transactionRecordKey = tuple({ type: integer(100, 100), producerId: integer(0) });
export const transactionRecord = map({
  /**
   * The epoch of the open transaction, or else of the next one. It grows by one with each
   * transaction that ends.
   */
  epoch: integer(0, 32_767),
  /** "idle", "open", "committing" or "aborting": the last two while partitions have to hear how the transaction ended. */
  state: text(64),
  /** How the last one ended, the one with the epoch before. It answers an end that is repeated. */
  wasCommitted: boolean,
  /** An open transaction is rolled back after this time. */
  timeoutMs: milliseconds,
  /** When the transaction was opened, in milliseconds since 1970; 0 when none is. */
  openedAtMs: integer(0),
  /** Those that the transaction writes to. */
  partitions: array(topicPartitions),
  /** The principal that the producer belongs to. */
  owner: text(),
  /** The name that the user gave the producer's client; null: none. */
  clientId: sparse(nullable(text(249)), null),
  /**
   * The `transactional.id` of a Kafka client, which a later client with that id takes over; null
   * for none.
   */
  transactionalId: sparse(nullable(text()), null),
  /** Its client has one epoch for all its transactions, and says which partitions it writes to before it does (`EndTxn` up to version 4). */
  keepsEpoch: sparse(boolean, false),
  /** The id that the same client had before, until its epochs were used up; null: none. */
  formerId: sparse(nullable(integer(0)), null),
});
