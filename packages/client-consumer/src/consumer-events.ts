// The consumer's events.

import type { MillraceError, Offset, TopicPartition } from "@millrace/protocol";
import type { ExpiredRecord } from "./expiry.js";
import type { ConsumerHealth } from "./partitions/consumer-health.js";

/**
 * The consumer goes on elsewhere than behind the last record it handed out. The records in between
 * were not delivered: they are unreadable, or were skipped.
 */
export interface Gap extends TopicPartition {
  /**
   * `"deleted"`: the log begins later now. `"recreated"`: the topic was deleted and created again.
   * `"beyond-end"`: the log ends before the position. `"truncated"`: the log lost records that were
   * handed out (an unclean election); reading goes on with what took their place. `"corrupt"`: a
   * record batch, a segment or a tiered object is damaged, and `onCorrupt` is `"skip"`.
   */
  readonly reason: "deleted" | "recreated" | "beyond-end" | "truncated" | "corrupt";
  /** The first missing offset. For `"truncated"`, the offset after the last lost record. */
  readonly fromOffset: Offset;
  /** The offset at which the consumer continues. Earlier records may still be unfinished, and a `seek` drops them. */
  readonly toOffset: Offset;
  /** At most this many records were passed over; null: unknown, the topic they were in is gone. */
  readonly lostRecords: number | null;
  /** All of this in a sentence. */
  readonly message: string;
}

/** A handler of `run` threw, or took longer than `timeoutMs`. */
export interface RecordFailure extends TopicPartition {
  /** For a list of `runBatches`, that of its first record. */
  readonly offset: Offset;
  /** How often the record was tried by now. */
  readonly attempts: number;
  /** It is not tried again: it becomes a dead letter, or ends the run. */
  readonly isFinal: boolean;
  /** The error that the handler threw. */
  readonly error: unknown;
}

/** The events of a consumer by name, with what their listeners get. */
export interface ConsumerEvents {
  readonly gap: Gap;
  readonly failed: RecordFailure;
  readonly expired: ExpiredRecord;
  /** A partition could not be read for two seconds; `health()` of that moment, with the reasons. */
  readonly stalled: ConsumerHealth;
  /** All partitions can be read again. */
  readonly recovered: ConsumerHealth;
  /**
   * A topic was deleted while it was read. The error has the code `UNKNOWN_TOPIC_OR_PARTITION` and
   * `details.topic`. A group or a queue waits for the topic's return, and other readers stop.
   */
  readonly topicDeleted: MillraceError;
}
