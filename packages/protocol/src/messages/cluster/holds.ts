// Holds: the stored positions that keep retention from deleting records (ADR 64).

import {
  array,
  boolean,
  type Infer,
  map,
  nullable,
  oneOf,
  optional,
  sparse,
  text,
  tuple,
  withOptional,
} from "../../schema.js";
import { count, int32, safeInteger, topicId } from "../fields.js";
import { offsetProgressBytes } from "../groups/groups.js";

/**
 * `jobs` and `letters` are firm. The others give way: a group whose members read the topic, one whose
 * members read only others, one without members, and the groups of a coordinator that does not answer.
 */
export const holdKind = oneOf(
  "jobs",
  "letters",
  "reading-group",
  "unsubscribed-group",
  "idle-group",
  "unanswered",
);

export type HoldKind = Infer<typeof holdKind>;

export const describeHoldsRequest = /* @__PURE__ */ withOptional<"beside">()(
  map({
    partitions: array(tuple({ topicId, partition: count })),
    /** A group that is listed beside the lowest holders, and hides none of them. */
    beside: sparse<string | undefined>(text(), undefined),
  }),
);

export const describeHoldsResponse = map({
  /** The partitions of `__consumer_offsets` whose groups the response covers. */
  shards: array(count),
  /** Every firm holder. Of each other kind, those with the lowest offset and the lowest epoch. */
  holders: array(
    tuple({
      /** The partition's place in the request. */
      index: count,
      kind: holdKind,
      groupId: text(),
      offset: safeInteger,
      /** The position knows no record of a later leader epoch; -1 if that is unknown. */
      leaderEpoch: int32,
      /** The marks of `letters`. */
      progress: offsetProgressBytes,
    }),
  ),
});

/** The position that keeps a partition's expired records. */
export const holdFields = {
  /** The queue or the group; empty for `letters` and `unanswered`, or if the caller may not describe it. */
  holder: text(),
  /** The offset of the first record that the holder needs. */
  offset: safeInteger,
  /** With `jobs`: that job. null if the caller may not read the topic, or the job could not be read. */
  jobId: nullable(text()),
  /** The bytes that retention would delete without the holder. */
  heldBytes: safeInteger,
  kind: optional(holdKind, "jobs"),
  /** When the hold ends at the latest; null if it is firm. */
  untilMs: optional(nullable(safeInteger), null),
  /** It keeps tombstones beyond `delete.retention.ms`, whose bytes are not counted. */
  isOfTombstones: optional(boolean, false),
};

export const partitionHold = tuple(holdFields);

/** A partition's expired records, and who needs them. */
export const heldPartition = tuple({
  partition: count,
  /** Without holders, retention would delete the records before this offset. */
  expiredOffset: safeInteger,
  /** The firm holders, the lowest of each other kind, and the request's group. */
  holders: array(tuple({ kind: holdKind, holder: holdFields.holder, offset: holdFields.offset })),
});

export type HeldPartition = Infer<typeof heldPartition>;

export type PartitionHold = Infer<typeof partitionHold>;
