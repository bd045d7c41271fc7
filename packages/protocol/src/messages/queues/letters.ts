// The requests about dead letters. The leader of a dead-letter topic's first partition answers for the whole topic (ADR 72).

import { RECORD_ID_BYTES_MAX } from "../../headers/record-id.js";
import {
  array,
  boolean,
  bytes,
  integer,
  map,
  nullable,
  oneOf,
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
  safeInteger,
  topicId,
  topicName,
} from "../fields.js";
import { ifAny } from "./queue-control.js";

/** The most `places`, and the most `jobIds`, of one filter. */
export const LETTER_PLACES_MAX = 10_000;
/** The most characters of a name or a cause that a response repeats from a letter. */
export const LETTER_TEXT_MAX = 2_000;

const ANY_LENGTH = 0x7fffffff;
const offset = integer(0);
const jobId = text(RECORD_ID_BYTES_MAX);

/** `from` also covers the offsets without a record just before the letter. */
const letterPlace = tuple({ partition: count, from: offset, offset, timestamp: safeInteger });

/** A letter is chosen if it is open and meets every field. */
export const letterFilter = /* @__PURE__ */ withOptional<
  | "cause"
  | "kind"
  | "group"
  | "source"
  | "key"
  | "jobIds"
  | "text"
  | "sinceMs"
  | "olderThanMs"
  | "places"
>()(
  map({
    /** A part of the cause, or of its kind. */
    cause: ifAny(text()),
    /** The whole kind of the cause. */
    kind: ifAny(text()),
    /** The group that has failed. */
    group: ifAny(text()),
    /** The topic of the record that has failed. */
    source: ifAny(topicName),
    key: ifAny(bytes(ANY_LENGTH)),
    jobIds: ifAny(array(jobId, LETTER_PLACES_MAX)),
    /** A part of the cause, the key, the value or the job's id, in any case. */
    text: ifAny(text()),
    /** The earliest time of the failure. */
    sinceMs: ifAny(safeInteger),
    /** The least age of the failure at the first request, by the broker's clock. */
    olderThanMs: ifAny(integer(0)),
    /** `[partition, from, offset, timestamp]`: letters as `listLetters` has given them. */
    places: ifAny(array(letterPlace, LETTER_PLACES_MAX)),
  }),
);

/** `[startedAt, from, to]`: the time of the first request, and for each partition the offsets that are left. */
const letterCursor = tuple({ startedAt: safeInteger, from: array(offset), to: array(offset) });

export const listLettersRequest = map({
  /** A dead-letter topic whose first partition this broker leads. */
  topicId,
  filter: letterFilter,
  /** The `next` of the previous response; null at first. */
  cursor: nullable(letterCursor),
  /** The most letters to return. 0 asks for `causes` in their place. */
  limit: count,
});

export const listLettersResponse = map({
  /** `[place, groupKind]` of each record in the batch that follows the body, oldest first. */
  letters: array(tuple({ place: letterPlace, groupKind: oneOf("queue", "group", "gone") })),
  /** `[kind, cause, source, group, count, lastMs]`. `cause` is the kind too, unless all the letters have one cause. */
  causes: array(
    tuple({
      kind: text(),
      cause: text(),
      source: nullable(topicName),
      group: nullable(text()),
      count,
      lastMs: safeInteger,
    }),
  ),
  /** Whether none of the examined records names a source; null if there were none. */
  isForeign: nullable(boolean),
  /** null at the end. A response may have no letters although more follow. */
  next: nullable(letterCursor),
});

export const settleLettersRequest = /* @__PURE__ */ withOptional<
  | "jobId"
  | "from"
  | "to"
  | "allow"
  | "isForAll"
  | "withHeld"
  | "startsAfresh"
  | "isDryRun"
  | "hasRetries"
  | "repeatAgeMs"
>()(
  map({
    /** A dead-letter topic whose first partition this broker leads. */
    topicId,
    /** `dropSuperseded` drops only the letters of superseded jobs. */
    action: oneOf("replay", "drop", "dropSuperseded"),
    filter: letterFilter,
    /** The `next` of the previous response, or the `start` of a dry run. With null, a repeated replay also takes the letters of its own records. */
    cursor: nullable(letterCursor),
    /** A random text, which stays the same until the client gets a response with outcomes. */
    requestId: text(16),
    /** The time since the first attempt, if an earlier one may have sent records. */
    repeatAgeMs: ifAny(integer(0)),
    /** Chooses the job that `findJob` gives for this id, if it has failed. The filter names its `group` and `source`. */
    jobId: ifAny(jobId),
    /** With `jobId`: the step from which the job goes on. The retry has it in the header `__dlq.replay.from`. */
    from: ifAny(text(150)),
    /** The topic for all records, in place of each letter's source. */
    to: ifAny(topicName),
    /** The sources that the caller vouches for. */
    allow: ifAny(array(topicName)),
    /** Every reader gets the records, and not only the group that has failed. */
    isForAll: ifAny(boolean),
    /** Also sends the jobs that have a `hold`. */
    withHeld: ifAny(boolean),
    /** With `jobId`: a job that has lost its steps runs them again. Without it, its outcome has an `error`. */
    startsAfresh: ifAny(boolean),
    /** Only reports the outcomes. */
    isDryRun: ifAny(boolean),
    /** With `drop`: the client has sent a job again under its generated id. */
    hasRetries: ifAny(boolean),
  }),
);

/** The letters that have met one fate for the same reasons. */
export const letterOutcome = /* @__PURE__ */ withOptional<
  "hold" | "doubt" | "isShared" | "error"
>()(
  map({
    /** The readers that got their records, or else `dropped` or `open`. */
    fate: oneOf("group", "all", "dropped", "open"),
    /** The target of the records; empty if there is none. */
    topic: topicName,
    group: nullable(text()),
    /** Why the jobs may put old data over new. */
    hold: ifAny(oneOf("superseded", "busy", "outlived")),
    /** Why not all of the wanted readers may get the records. */
    doubt: ifAny(oneOf("sourceless", "unproven", "outdated", "unchecked", "history", "orphaned")),
    /** Each record stands for the letters of several groups. */
    isShared: ifAny(boolean),
    /** `[errorCode, errorMessage]`: why the first of them could not be sent. */
    error: ifAny(tuple({ errorCode: errorNumber, errorMessage })),
    count,
    /** The first few, by their job's id, or else as `PARTITION@OFFSET`. */
    examples: array(jobId),
  }),
);

export const settleLettersResponse = /* @__PURE__ */ withOptional<"marks">()(
  map({
    outcomes: array(letterOutcome),
    /** As in `listLetters`. */
    isForeign: nullable(boolean),
    /** The cursor at which this request has begun. */
    start: letterCursor,
    /** null at the end. After an error it is `start`, and `outcomes` has only the finished letters. */
    next: nullable(letterCursor),
    errorCode: errorNumber,
    errorMessage,
    /** In a dry run, `[partition, addedBytes, freeBytes]`: the room that this page's marks need, and the room that is left now. */
    marks: ifAny(array(tuple({ partition: count, addedBytes: int32, freeBytes: int32 }))),
  }),
);

export const readBatchesRequest = map({
  topicId,
  /** A partition that this node leads. */
  partition: count,
  offset,
  /** The size of the committed batches that follow the response, which has at least one. 0 asks for none. */
  maxBytes: count,
});

export const readBatchesResponse = map({
  /** The offset of the first record. */
  start: offset,
  /** The last stable offset. */
  end: offset,
  leaderEpoch: int32,
});

export const findNamesRequest = /* @__PURE__ */ withOptional<
  "jobIds" | "failedOffsets" | "keys" | "places"
>()(
  map({
    topicId,
    /** A partition that this node leads. */
    partition: count,
    /** Record ids, or the tokens of delayed jobs. */
    jobIds: sparse(array(jobId, ANY_LENGTH), []),
    /** The offsets of failed records, whose letters are wanted. */
    failedOffsets: sparse(array(offset, ANY_LENGTH), []),
    /** Keys of a topic with `key.index`. */
    keys: sparse(array(jobId, ANY_LENGTH), []),
    /** `[offset, timestamp]` of records that the partition once had. */
    places: sparse(array(tuple({ offset, timestamp: safeInteger }), ANY_LENGTH), []),
  }),
);

export const findNamesResponse = map({
  /** For each of `jobIds`, and then of `failedOffsets`, the offsets whose records may have it. The first offset of each of `keys` follows. */
  offsets: array(array(offset, ANY_LENGTH), ANY_LENGTH),
  /** For each of `places`, whether the log has lost the record, so that another one can have its offset. */
  areLost: array(boolean, ANY_LENGTH),
});

export const appendReplaysRequest = map({
  topicId,
  /** A partition that this node leads. One batch follows the body; without one, only the guards are checked. */
  partition: count,
  /** `[jobId, from]`: the batch is stored only if no record from that offset on has the id. */
  guards: array(tuple({ jobId, from: offset })),
});

export const appendReplaysResponse = map({
  /** The ids that have such a record. */
  taken: array(jobId),
  /** The offset behind the batch; 0 if it is not stored. */
  end: offset,
});
