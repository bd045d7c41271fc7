// The rules by which an acknowledged record can miss its readers.

/** The meaning of each value of the label `reason` in `millrace_undelivered_records_total`. */
export const undeliveredReasons = {
  duplicate: "The topic had the record's id, with the same key and value.",
  differing_duplicate: "The topic had the record's id, with another key or value.",
  cancelled: "The delayed record was cancelled.",
  replaced: "A later record with the same id replaced the delayed record.",
  expired: "A consumer skipped the record, because its ttlMs had passed.",
  retention: "Retention deleted the record, whether or not it was read.",
  trimmed: "A trim deleted the record, whether or not it was read.",
  compacted: "Compaction removed the record, whether or not it was read.",
} as const;

export type UndeliveredReason = keyof typeof undeliveredReasons;
