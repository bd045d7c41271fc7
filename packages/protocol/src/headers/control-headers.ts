// The headers that Millrace gives a meaning. Each begins with two underscores, and is stored with users'
// records, so a name never changes. A new one needs a row in inheritance.ts, and a column in
// tests/src/integration/tables/reads.

// Record ids

export const RECORD_ID_HEADER = "__record.id";
/** Marks a record that has inherited its id from another record. It is never deduplicated. */
export const RECORD_COPY_HEADER = "__record.copy";
/**
 * Holds the mark of an id that the SDK or HTTP has stored. The name is as long as that of a copy's
 * header, so the broker can turn one into the other in place.
 */
export const RECORD_MARK_HEADER = "__record.mark";

/** Names one send of a record, in the topic for which it was issued (send-id.ts). */
export const SEND_ID_HEADER = "__send.id";
/** Holds when a job with an id of its sender's was added, in decimal microseconds, if it was delayed or an outbox's row. A row's is by the database's clock. */
export const SEND_TIME_HEADER = "__send.at";

// Appends

/** The header in which the last record of an append has the append's id. */
export const APPEND_ID_HEADER = "__append.id";
/** Says whether that id is the record's own, or a copy. */
export const APPEND_MARK_HEADER = "__append.mark";

// Lost records

/** Holds the identity that a record had before `log resend` sent it again. */
export const RESENT_HEADER = "__resent.as";

// Jobs

/** Holds the id of a delayed job. The name is as long as that of a record id's header. */
export const JOB_TOKEN_HEADER = "__job.token";
/** The header of a result that names its job's record, in the form of `jobIdAt`. */
export const JOB_RECORD_HEADER = "__job.record";
/** The header of a result with the number, start and end of its attempt (job-run.ts). */
export const JOB_RUN_HEADER = "__job.run";
/** The header of a result or a failure's note with the key of its job; null for a job without one. */
export const JOB_KEY_HEADER = "__job.key";
/** Marks a record in a topic of results as the note of a failure, and holds the error's text. */
export const JOB_ERROR_HEADER = "__job.error";
/** Marks a successor, and names the job whose handler has added it, in the form of `jobIdAt`. */
export const JOB_FOLLOWS_HEADER = "__job.follows";
/** Holds a job's priority, in decimal. Only a prioritized queue obeys it. */
export const JOB_PRIORITY_HEADER = "__job.priority";

// Delays and expiry

/** The header that holds a record's expiry, as decimal milliseconds since 1970. */
export const EXPIRY_HEADER = "__expires.at";
/**
 * The header of an envelope whose partition follows from its key or id. The broker places such a
 * record again if its topic gets partitions, and removes the header at the delivery.
 */
export const PLACED_BY_KEY_HEADER = "__placed.by.key";
/** The header of an envelope with its record's `ttlMs`, in decimal. The delivery turns it into the expiry. */
export const TTL_HEADER = "__expires.after";
/** The header of a replacement with its debounce's longest wait, in decimal milliseconds. The delivery removes it. */
export const MAX_DELAY_HEADER = "__delay.max";

// Schedules

/** The header with the id of the schedule that a record is a run of. */
export const SCHEDULE_ID_HEADER = "__schedule.id";
/** The header with the time at which a run was due, as decimal milliseconds since 1970. */
export const SCHEDULE_TIME_HEADER = "__schedule.at";

// Replays

/** Names the topic and the one group that a replay is for. */
export const REPLAY_TARGET_HEADER = "__dlq.replay.for";
/** Names the failed record of a replay, so that a job keeps its id when its data is corrected. */
export const REPLAY_ORIGIN_HEADER = "__dlq.replay.of";
/** Names the record that failed first, in every replay to its topic. The replay's dead letter and its result inherit it. */
export const REPLAY_FIRST_HEADER = "__dlq.replay.first";
/** Names the request that has stored a replay, so that its repetition finds the record. */
export const REPLAY_REQUEST_HEADER = "__dlq.replay.request";
/** Names the step from which the retry of a job goes on. */
export const REPLAY_FROM_HEADER = "__dlq.replay.from";
/** Ties the target to the replay's key and value. */
export const REPLAY_SEAL_HEADER = "__dlq.replay.seal";

// Dead letters

/** The header in which a dead letter has the offset of the record that failed. */
export const LETTER_OFFSET_HEADER = "__dlq.errors.offset";
/** Names the store in the dead letter of a stream's window or timer. */
export const LETTER_STORE_HEADER = "__dlq.errors.store";

/** Headers of a dead letter. All values are text. */
export const deadLetterHeaders = {
  topic: "__dlq.errors.topic",
  partition: "__dlq.errors.partition",
  offset: LETTER_OFFSET_HEADER,
  /** The consumer group; absent without one. */
  group: "__dlq.errors.group",
  /** How often the record was tried. */
  attempts: "__dlq.errors.delivery.count",
  /** The error of the last attempt. */
  message: "__dlq.errors.message",
  /** The stack of that error, with its causes; absent if it has none. */
  stack: "__dlq.errors.stack",
  /** Milliseconds since 1970. */
  failedAt: "__dlq.errors.timestamp",
  /**
   * That of the record. A dead letter has a new one: its topic's retention begins when it is
   * written.
   */
  recordTimestamp: "__dlq.record.timestamp",
} as const;

// Schemas

/** The headers with the ids of a record's schemas, which Confluent's clients know too. */
export const schemaIdHeaders = { key: "__key_schema_id", value: "__value_schema_id" } as const;

const UNDERSCORE = 0x5f;

/**
 * Looks among encoded headers for the first three characters of a control header's name. That spares
 * nearly all records the parsing.
 */
export function mayHaveHeader(
  name: string,
  bytes: Uint8Array,
  start: number,
  end: number,
): boolean {
  for (let at = start; at < end - name.length; at++) {
    if (
      bytes[at] === UNDERSCORE &&
      bytes[at + 1] === UNDERSCORE &&
      bytes[at + 2] === name.charCodeAt(2)
    ) {
      return true;
    }
  }
  return false;
}

// Steps

/** Describes a record of a job's steps, as JSON. */
export const STEP_HEADER = "__step";
/** Names the queue of a child job's parent. */
export const JOB_PARENT_HEADER = "__job.parent";
