// The label of a version 1 envelope: the name under which the broker finds it, and its role.

import { RECORD_ID_BYTES_MAX } from "../headers/record-id.js";
import {
  array,
  boolean,
  type Infer,
  integer,
  map,
  nullable,
  oneOf,
  sparse,
  text,
  tuple,
  withOptional,
} from "../schema.js";

export const SCHEDULE_INTERVAL_MS_MIN = 100;
/** The longest cron expression or name of a time zone. */
export const RECURRENCE_LENGTH_MAX = 256;

/** A record id, or the id of a schedule. */
export const envelopeName = text(RECORD_ID_BYTES_MAX);

/** A schedule has either `cron` and `timeZone`, or `everyMs`. */
export const recurrence = map({
  cron: sparse(text(RECURRENCE_LENGTH_MAX), ""),
  timeZone: sparse(text(RECURRENCE_LENGTH_MAX), ""),
  everyMs: sparse(integer(0), 0),
});
export type Recurrence = Infer<typeof recurrence>;

/** The most periods without runs that a schedule remembers. */
export const SKIPPED_PERIODS_MAX = 8;

export const envelopeLabel = /* @__PURE__ */ withOptional<"topicEnds" | "isDuplicate">()(
  map({
    /** Only a record and a run are delivered. Clients send only records and cancellations. */
    kind: oneOf("record", "cancellation", "receipt", "schedule", "run"),
    /** Empty for a rescheduled record without a record id. */
    name: envelopeName,
    /** For a rescheduled record and a receipt: the envelope that the producer sent. */
    origin: sparse(
      nullable(tuple({ offset: integer(0), token: text(16), isIdPlace: boolean })),
      null,
    ),
    /** For a receipt: the time at which its record was due. */
    wasDueAt: sparse(integer(0), 0),
    /** For a receipt: the checksum of its record's key and value. */
    checksum: sparse(nullable(integer(0)), null),
    /** For a replacement with a longest wait: when the first of the records that it stands for was sent. */
    waitsSince: sparse(integer(0), 0),
    /** For a receipt: its job was removed at `wasDueAt`, and never delivered. */
    isRemoval: sparse(boolean, false),
    /** For a removal: the high watermark of each partition of its topic, or -1 if unknown. The jobs before those offsets are older than the removal. */
    topicEnds: sparse(array(integer(-1)), []),
    /** For a receipt: its record was dropped, because the topic had its id. */
    isDuplicate: sparse(boolean, false),
    /** For a schedule. */
    recurrence: sparse(nullable(recurrence), null),
    /** For a schedule: the latest periods whose runs did not take place. A clock that goes back may still run them. */
    skipped: sparse(
      array(tuple({ afterMs: integer(0), untilMs: integer(0) }), SKIPPED_PERIODS_MAX),
      [],
    ),
    /** For a schedule whose next run lies in such a period: the first run behind all that took place. */
    resumesAt: sparse(integer(0), 0),
  }),
);
export type EnvelopeLabel = Infer<typeof envelopeLabel>;

export function labelOf(kind: EnvelopeLabel["kind"], name: string): EnvelopeLabel {
  return {
    kind,
    name,
    origin: null,
    wasDueAt: 0,
    checksum: null,
    waitsSince: 0,
    isRemoval: false,
    topicEnds: [],
    isDuplicate: false,
    recurrence: null,
    skipped: [],
    resumesAt: 0,
  };
}
