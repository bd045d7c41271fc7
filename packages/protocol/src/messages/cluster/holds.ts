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

const idleHolder = tuple({ index: count, groupId: text(), offset: safeInteger });

export const describeHoldsResponse = /* @__PURE__ */ withOptional<"idle">()(
  map({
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
    /** Some of the groups without readers in each partition, so that health can name them together. */
    idle: sparse<readonly Infer<typeof idleHolder>[] | undefined>(array(idleHolder), undefined),
  }),
);

/** The position that keeps a partition's expired records. */
export const holdFields = {
  /** The queue or the group; empty for `unanswered`, for `letters` in their own topic, or if the caller may not describe it. */
  holder: text(),
  /** The offset of the first record that the holder needs. */
  offset: safeInteger,
  /** With `jobs`, and with steps: that job. null if the caller may not read the topic, or the job could not be read. */
  jobId: nullable(text()),
  /** The bytes that retention would delete without the holder. */
  heldBytes: safeInteger,
  kind: optional(holdKind, "jobs"),
  /** When the hold ends at the latest; null if it is firm. `jobs` has an end if the job has expired, and `letters` if it keeps steps. */
  untilMs: optional(nullable(safeInteger), null),
  /** It keeps tombstones beyond `delete.retention.ms`. */
  isOfTombstones: optional(boolean, false),
  /** It keeps the steps of a queue beyond their `keepMs`. */
  isOfSteps: optional(boolean, false),
  /** Some further groups without readers that keep expired records there too. */
  others: optional(array(text()), []),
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
