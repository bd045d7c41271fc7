// The cuts that a source takes for its mirrors, and the delayed records that follow with them.

import {
  array,
  boolean,
  bytes,
  integer,
  map,
  nullable,
  oneOf,
  optional,
  sparse,
  text,
  tuple,
  withOptional,
} from "../../schema.js";
import { envelopeLabel, envelopeName } from "../../stored/envelope-label.js";
import { count, int32, safeInteger, topicId, topicName } from "../fields.js";
import { queuePages } from "../groups/groups.js";

const ENTRIES_MAX = 1_000_000;
const cutId = text(64);
const token = text(16);
const tokens = array(token, ENTRIES_MAX);
const topicIds = array(topicId, ENTRIES_MAX);
const content = bytes(0x7fffffff);

export const takeMirrorCutRequest = /* @__PURE__ */ withOptional<"withQueueTopics">()(
  map({
    pattern: text(249),
    /** As in `describeMirrorSource`. */
    withQueueTopics: sparse<boolean | undefined>(boolean, undefined),
  }),
);

export const takeMirrorCutResponse = map({
  cutId,
  /** The cut has every record that was acknowledged before this time. */
  timeMs: safeInteger,
  /** The matching topics that the caller may read, and the coordinators' logs and the delay log. */
  topics: array(
    map({
      name: topicName,
      topicId,
      isInternal: boolean,
      partitions: array(
        /* @__PURE__ */ withOptional<"leaderEpoch">()(
          tuple({
            leaderId: int32,
            startOffset: integer(0),
            stableOffset: integer(0),
            endOffset: integer(0),
            /** Absent in a cut that a release up to 0.9.0 has stored. */
            leaderEpoch: sparse<number | undefined>(int32, undefined),
          }),
        ),
        ENTRIES_MAX,
      ),
    }),
    ENTRIES_MAX,
  ),
});

export const readMirrorCutRequest = map({
  cutId,
  /** Ends the cut on this broker. Only `intactPartitions` is filled in. */
  isRelease: optional(boolean, false),
});

/** A group's position in a partition. */
export const sourceCutPosition = /* @__PURE__ */ withOptional<"pages">()(
  tuple({
    groupId: text(32_767),
    isQueue: boolean,
    topicId,
    partition: count,
    offset: integer(0),
    metadata: nullable(text()),
    progress: nullable(bytes(65_536)),
    /** The parked jobs of a queue. */
    pages: queuePages,
  }),
);

/** A batch of delayed records, by its target and its sequence. */
const deliveryFields = {
  topicId,
  partition: count,
  producerId: integer(0),
  baseSequence: integer(0),
};

export const readMirrorCutResponse = /* @__PURE__ */ withOptional<"shortenedQueues">()(
  map({
    /** The number of partitions that this broker led at the cut, and that have kept its records. */
    intactPartitions: count,
    /** The transactions that had no marker yet. */
    open: array(
      tuple({ topicId, partition: count, producerId: integer(0), firstOffset: integer(0) }),
      ENTRIES_MAX,
    ),
    /** The producers whose last transaction was committed, but lacked markers. */
    committing: array(integer(0), ENTRIES_MAX),
    /** The committed positions of the groups that the caller may describe. */
    positions: array(sourceCutPosition, ENTRIES_MAX),
    /** The positions that count if their producer is committing. */
    pending: array(tuple({ producerId: integer(0), position: sourceCutPosition }), ENTRIES_MAX),
    /** The deliveries that were in flight, with their partition of the delay log. */
    deliveries: array(map({ ...deliveryFields, schedulePartition: count, tokens }), ENTRIES_MAX),
    /** The newest deliveries that the partitions had. */
    delivered: array(tuple(deliveryFields), ENTRIES_MAX),
    /** The queues whose positions lack the end of their backlog, for which the response had no room. */
    shortenedQueues: sparse<readonly string[] | undefined>(
      array(text(32_767), ENTRIES_MAX),
      undefined,
    ),
  }),
);

/** A partition of the delay log at a cut. */
export const scheduleEnd = map({
  stableOffset: integer(0),
  endOffset: integer(0),
  /** The transactions that were not committed at the cut. */
  undecided: array(tuple({ producerId: integer(0), firstOffset: integer(0) }), ENTRIES_MAX),
});

export const readMirrorScheduleRequest = map({
  /** A partition of `__millrace_scheduled` that this node leads. */
  partition: count,
  topicIds,
  offset: integer(0),
  end: scheduleEnd,
});

const waitingRecord = map({
  token,
  /** Its place in the source's schedule. A token returns there with a restore or a promotion. */
  offset: integer(0),
  topicId,
  partition: count,
  deliverAt: safeInteger,
  key: nullable(content),
  value: nullable(content),
  headers: array(tuple({ key: text(0x7fffffff), value: nullable(content) }), ENTRIES_MAX),
  label: sparse(nullable(envelopeLabel), null),
  /** With a label: whether the source has written the entry itself, or copied it; null: unknown. */
  isOwn: sparse(nullable(boolean), null),
});

export const readMirrorScheduleResponse = map({
  nextOffset: integer(0),
  /** The new records of those topics that the caller may read. */
  records: array(waitingRecord, ENTRIES_MAX),
  /** The records of any topic that were delivered or cancelled, with their places. */
  finished: array(tuple({ token, offset: integer(0) }), ENTRIES_MAX),
});

export const followScheduleRequest = map({
  /** A partition of `__millrace_scheduled` that this node leads. */
  partition: count,
  step: oneOf("add", "remove", "listDue", "handOver"),
  /** The topics of the mirror. */
  topicIds,
  /** For "add": the number of the cut. For "remove": the copies of later cuts go too; null: none. */
  cutNumber: optional(nullable(integer(-1)), null),
  /** For "add". */
  records: optional(array(waitingRecord, ENTRIES_MAX), []),
  /** For "remove". The response to "add" names those of them that wait here. */
  tokens: optional(tokens, []),
  /** For "listDue": the latest time of delivery. */
  untilMs: optional(safeInteger, 0),
  /** For "listDue": the delivered runs, which the copies of their schedules must not repeat. */
  runs: sparse(array(tuple({ topicId, id: envelopeName, dueAt: safeInteger }), ENTRIES_MAX), []),
  /** For "handOver": the cut whose records the promoted mirror delivers. */
  end: optional(nullable(scheduleEnd), null),
});

export const followScheduleResponse = map({
  tokens,
  /** For "listDue": a hash of the target and the content of each of `tokens`. */
  digests: array(text(64), ENTRIES_MAX),
});
