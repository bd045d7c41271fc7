// The rules by which an acknowledged record can miss its readers.

/** The label `reason` of `millrace_undelivered_records_total`. */
export type UndeliveredReason =
  /** The topic had the record's id, with the same key and value. */
  | "duplicate"
  /** The topic had the record's id, with another key or value. */
  | "differing_duplicate"
  /** A delayed record was cancelled. */
  | "cancelled"
  /** A later record with its id replaced a delayed record. */
  | "replaced"
  /** A consumer skipped the record, because its `ttlMs` had passed. */
  | "expired"
  /** Retention, a trim or compaction removed the record, whether or not it was read. */
  | "retention"
  | "trimmed"
  | "compacted";
