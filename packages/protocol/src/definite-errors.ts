// The errors after which a producer may repeat a batch without making a duplicate.

import type { ErrorName } from "./errors.js";

/**
 * Answers that prove that nothing was appended. Everything else leaves it open: a leader that loses
 * its role while it waits for replicas answers `NOT_LEADER_OR_FOLLOWER` about a batch that it did
 * write.
 */
const definiteCodes: ReadonlySet<ErrorName> = new Set<ErrorName>([
  "UNKNOWN_TOPIC_OR_PARTITION",
  "UNKNOWN_TOPIC_ID",
  "INVALID_TOPIC_EXCEPTION",
  "CORRUPT_MESSAGE",
  "MESSAGE_TOO_LARGE",
  "RECORD_TOO_LARGE",
  "RECORD_LIST_TOO_LARGE",
  "INVALID_RECORD",
  "INVALID_TIMESTAMP",
  "INVALID_REQUIRED_ACKS",
  "INVALID_REQUEST",
  "UNSUPPORTED_VERSION",
  "UNSUPPORTED_COMPRESSION_TYPE",
  "UNSUPPORTED_FOR_MESSAGE_FORMAT",
  "NOT_ENOUGH_REPLICAS",
  "LEADER_NOT_AVAILABLE",
  "BROKER_NOT_AVAILABLE",
  "BROKER_OVERLOADED",
  "THROTTLING_QUOTA_EXCEEDED",
  "PARTITION_QUARANTINED",
  "RECORD_ID_PENDING",
  "KEY_PENDING",
  "VERSION_CONFLICT",
  "TOO_MANY_RECORD_IDS",
  "POLICY_VIOLATION",
  "TOPIC_AUTHORIZATION_FAILED",
  "CLUSTER_AUTHORIZATION_FAILED",
  "ILLEGAL_SASL_STATE",
  "OUT_OF_ORDER_SEQUENCE_NUMBER",
  "UNKNOWN_PRODUCER_ID",
  "INVALID_PRODUCER_EPOCH",
  "PRODUCER_FENCED",
  "CONNECTION_FAILED",
]);

/** Whether an attempt that ended with `code` surely appended nothing. */
export function provesNotAppended(code: ErrorName): boolean {
  return definiteCodes.has(code);
}
