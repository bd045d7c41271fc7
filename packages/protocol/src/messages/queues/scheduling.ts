// Delayed records. They travel by `produce`, in envelopes; these requests are about them.

import {
  array,
  boolean,
  bytes,
  type Infer,
  integer,
  map,
  nullable,
  optional,
  sparse,
  text,
  tuple,
  withOptional,
} from "../../schema.js";
import { envelopeName } from "../../stored/envelope-label.js";
import { count, safeInteger, topicId, topicName } from "../fields.js";
import { ifAny } from "./queue-control.js";

/** The most records in one response of `listScheduled`. */
export const LISTED_SCHEDULED_MAX = 1_000;

/**
 * Checks that the caller may write to a topic, and creates `__millrace_scheduled` if it is missing.
 */
export const prepareScheduleRequest = map({ topicId });

export const prepareScheduleResponse = map({
  /** The topic is compacted, so each record needs a key. */
  requiresKey: boolean,
});

export const listScheduledRequest = /* @__PURE__ */ withOptional<"countsStranded">()(
  map({
    /** A partition of `__millrace_scheduled` that this node leads. */
    partition: count,
    /** null: all topics that the caller may read. */
    topicId: optional(nullable(topicId), null),
    /** `[deliverAt, offset]`: list only what follows this place in the order of delivery. */
    after: optional(nullable(tuple({ deliverAt: safeInteger, offset: safeInteger })), null),
    limit: integer(0, LISTED_SCHEDULED_MAX),
    /** Asks for `stranded`, which takes a look at every copy of a mirror. */
    countsStranded: sparse(boolean, false),
  }),
);

const scheduledRecord = /* @__PURE__ */ withOptional<"priority">()(
  map({
    /** The envelope's offset. */
    offset: integer(0),
    /** The last part of the record's id; empty if its id is only a place. */
    token: sparse(text(16), ""),
    topic: topicName,
    partition: count,
    deliverAt: safeInteger,
    /** The first 256 bytes of the key and of the value. */
    key: nullable(bytes()),
    value: nullable(bytes()),
    valueBytes: count,
    /** Empty if the record has none. */
    recordId: sparse(envelopeName, ""),
    /** The header `__job.priority`. */
    priority: sparse<number | undefined>(count, undefined),
  }),
);

export const listScheduledResponse = /* @__PURE__ */ withOptional<"stranded" | "unlisted">()(
  map({
    /** The number of waiting records, by topic. */
    topics: array(tuple({ topic: topicName, records: count })),
    /** In the order of delivery. */
    records: array(scheduledRecord),
    /** The waiting records that a promoted mirror never saw, by topic. They wait for a failback. */
    stranded: sparse(array(tuple({ topic: topicName, records: count })), []),
    /** The part of `topics` that no list has yet, because it lies behind an open transaction. */
    unlisted: ifAny(array(tuple({ topic: topicName, records: count }))),
  }),
);

export const findScheduledRequest = /* @__PURE__ */ withOptional<"id" | "withValue">()(
  map({
    topicId,
    recordId: envelopeName,
    /** `[partition, offset, token]`: the broker's id of the record, in place of `recordId`. A job's token needs no offset. */
    id: sparse(nullable(tuple({ partition: count, offset: integer(0), token: text(16) })), null),
    /** Asks for `value`. */
    withValue: sparse<boolean | undefined>(boolean, undefined),
  }),
);

const successor = /* @__PURE__ */ map({
  /** The generated id of the job that it follows. */
  follows: text(64),
  /** A hash of its header `__send.id`, by which it is recognized in its topic. */
  sendHash: text(16),
});

export const findScheduledResponse = /* @__PURE__ */ withOptional<
  "isNewVersion" | "sentAt" | "successor" | "topicEnds" | "value"
>()(
  map({
    /** null: no record waits under this id. */
    record: nullable(scheduledRecord),
    /** When a record with this id was removed, if that was within the last hour; else 0. */
    removedAt: sparse(integer(0), 0),
    /** The token in the record's header `__job.token`, by which it is recognized in its topic; empty without one. */
    jobToken: sparse(text(16), ""),
    /** The end of each partition of the topic at that removal, or -1 where it is unknown. Empty if none is known. */
    topicEnds: sparse(array(integer(-1)), []),
    /** Present if the record is a successor. */
    successor: sparse<Infer<typeof successor> | undefined>(successor, undefined),
    /** The record is a replacement, and no successor. */
    isNewVersion: sparse<boolean | undefined>(boolean, undefined),
    /** The header `__send.at`. */
    sentAt: ifAny(integer(0)),
    /** The record's whole value. */
    value: sparse<Uint8Array | null | undefined>(nullable(bytes(0x7fffffff)), undefined),
  }),
);

export const confirmScheduledRequest = /* @__PURE__ */ withOptional<"offsets">()(
  map({
    /** The partition of `__millrace_scheduled` that has acknowledged the envelopes. */
    partition: count,
    topicId,
    recordIds: array(envelopeName, LISTED_SCHEDULED_MAX),
    /** The offset of each id's envelope, or -1. With it, a holder that has since been replaced or cancelled still counts, and a later one does not. */
    offsets: sparse(array(integer(-1), LISTED_SCHEDULED_MAX), []),
  }),
);

export const confirmScheduledResponse = /* @__PURE__ */ withOptional<"isUnchecked">()(
  map({
    /** For each id, the first envelope of the record that has it, with the checksum of its key and value; null if the id is free. `deliverAt` is -1 if that record was not delayed, or is hidden from the caller. */
    holders: array(
      nullable(
        tuple({
          offset: integer(0),
          token: text(16),
          partition: count,
          deliverAt: safeInteger,
          checksum: optional(nullable(integer(0)), null),
        }),
      ),
    ),
    /** A leader of the topic has not told in time whether it has one of the ids, or the delay log no longer shows the outcome of an envelope. */
    isUnchecked: sparse(boolean, false),
  }),
);

export const changeScheduledRequest = /* @__PURE__ */ withOptional<
  "isRemoval" | "callId" | "attemptedAt"
>()(
  map({
    /** A partition of `__millrace_scheduled` that this node leads. */
    partition: count,
    /** The record by the broker's id; null if `name` has its record id. With both, `name` only gives the topic that the record must have. */
    id: nullable(tuple({ offset: integer(0), token: text(16) })),
    name: nullable(tuple({ topicId, recordId: envelopeName })),
    /** The new time, as in an envelope; null cancels the record. */
    time: nullable(tuple({ isDelay: boolean, timeMs: integer(0) })),
    /** A cancellation is remembered for an hour, as the removal of a job. */
    isRemoval: sparse(boolean, false),
    /** A random text that all attempts of one call share. Together they cancel or reschedule at most one record. */
    callId: sparse<string | undefined>(text(16), undefined),
    /** The time of an earlier attempt of this removal. A newer job gives `REMOVAL_OUTCOME_UNKNOWN`. */
    attemptedAt: sparse<number | undefined>(integer(0), undefined),
  }),
);

export const changeScheduledResponse = map({
  /** False: no such record waits, or its delivery has begun. */
  isChanged: boolean,
});

const duePlace = /* @__PURE__ */ tuple({ deliverAt: safeInteger, offset: safeInteger });

/** Removes the next delayed jobs of a topic, in the order of delivery. */
export const removeScheduledRequest = map({
  /** A partition of `__millrace_scheduled` that this node leads. */
  partition: count,
  topicId,
  /** `[deliverAt, offset]`: only the jobs that follow this place. */
  after: nullable(duePlace),
  /** The time of an earlier attempt of this removal. Newer jobs stay. */
  attemptedAt: nullable(integer(0)),
});

export const removeScheduledResponse = map({
  /** The number of removed jobs. */
  count,
  /** The place up to which all jobs are removed; null if no job follows, or one has stayed. */
  last: nullable(duePlace),
});
