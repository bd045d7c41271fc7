// The result of sending a record.

import type { Duplicates, Offset, TimestampMs } from "@millrace/protocol";

export type { ProducerRecord } from "@millrace/client-core";

/** Where a record is, and what was promised about it. */
export interface RecordMetadata {
  readonly topic: string;
  readonly partition: number;
  /**
   * -1 for a delayed record, with `acks: 0`, or when the broker knows only that it has the record
   * (written before, long ago).
   */
  readonly offset: Offset;
  /**
   * The record's own, or the broker's when the topic has `message.timestamp.type=LogAppendTime`.
   * For a delayed record, the time at which it is due.
   */
  readonly timestamp: TimestampMs;
  /** On how many replicas the record was when it was acknowledged; 0 with `acks: 0`. */
  readonly replicas: number;
  /** Whether each of those replicas had the record on disk (`fdatasync`). */
  readonly fsynced: boolean;
  /**
   * For a record with a `recordId`: true if the topic had that id, and has not stored this record.
   * `partition`, `offset` and `timestamp` are then the first record's. Absent with `acks: 0`.
   */
  readonly duplicate?: boolean | undefined;
  /** True for a duplicate whose key or value differs from the first record's; else absent. */
  readonly differs?: boolean | undefined;
  /** True for a delayed record with `duplicate: false` whose topic may have its id nevertheless; else absent. */
  readonly unchecked?: boolean | undefined;
  /** The id of a delayed record, for `admin.scheduled.cancel`. */
  readonly id?: string | undefined;
}

/** The broker's acknowledgement of a batch. */
export interface BatchAcknowledgement {
  /** Offset of the batch's first record; -1 when unknown. */
  readonly baseOffset: Offset;
  /** -1: the records keep their own timestamps. */
  readonly logAppendTime: TimestampMs;
  /** Present for a batch with record ids. */
  readonly duplicates?: Duplicates | undefined;
  readonly replicas: number;
  readonly fsynced: boolean;
}
