// Control headers travel in one list with the user's, and programs pass such lists on. The table here says
// which of them a new record inherits, for each kind of writer.

import type { RecordInput } from "../record-batch/record.js";
import * as names from "./control-headers.js";

/** A kind of writer, which makes a new record with the headers of another. */
export type Writer =
  /** A producer, a transaction, a schedule, an outbox or a POST. */
  | "send"
  /** `queue.add`. A job has an id and times of its own. */
  | "job"
  /** An append to a key. Nothing may hide its event, or drop a later one. */
  | "append"
  /** The output of a stream, which stands for its input. */
  | "stream"
  /** A dead letter and its replay, which are the failed record once more. */
  | "letter"
  /** The dashboard's copy of a record. Its schema ids follow from its key and value. */
  | "form"
  /** An import and `log resend`, which store the same record again. */
  | "import";

type Header = NonNullable<RecordInput["headers"]>[number];
type Texts<Names> = Names extends string
  ? Names
  : Names extends object
    ? Texts<Names[keyof Names]>
    : never;
/** Every name in control-headers.ts, so a new one does not compile without its row. */
type ControlHeader = Texts<typeof names>;
type Keepers = readonly Writer[];

/** The writer marks an inherited id as a copy, which is never a duplicate. Only an id's headers have this row. */
const ofRecordId: Keepers = ["send", "append", "stream", "letter", "import"];
const ofAppendId: Keepers = ["send", "stream", "letter", "import"];
const ofContent: Keepers = ["send", "job", "append", "stream", "letter", "import"];
const ofRun: Keepers = ["stream", "letter", "import"];
/** With these, another record would pass for this one. */
const ofIdentity: Keepers = ["letter", "import"];
/** Each letter and each replay has its own. */
const ofFailure: Keepers = ["import"];

const table = (): Record<ControlHeader, Keepers> => ({
  [names.RECORD_ID_HEADER]: ofRecordId,
  [names.RECORD_COPY_HEADER]: ofRecordId,
  [names.RECORD_MARK_HEADER]: ofRecordId,
  [names.APPEND_ID_HEADER]: ofAppendId,
  [names.APPEND_MARK_HEADER]: ofAppendId,
  [names.schemaIdHeaders.key]: ofContent,
  [names.schemaIdHeaders.value]: ofContent,
  [names.JOB_PRIORITY_HEADER]: [...ofContent, "form"],
  [names.EXPIRY_HEADER]: ["stream", "import"],
  [names.SCHEDULE_ID_HEADER]: ofRun,
  [names.SCHEDULE_TIME_HEADER]: ofRun,
  // Steps are appends, and the broker cannot tell who has made a header.
  [names.STEP_HEADER]: ["append", "letter", "import"],
  [names.SEND_ID_HEADER]: ofIdentity,
  [names.SEND_TIME_HEADER]: ofIdentity,
  [names.RESENT_HEADER]: ofIdentity,
  [names.JOB_TOKEN_HEADER]: ofIdentity,
  [names.JOB_FOLLOWS_HEADER]: ofIdentity,
  [names.JOB_PARENT_HEADER]: ofIdentity,
  [names.JOB_RECORD_HEADER]: ofIdentity,
  [names.JOB_RUN_HEADER]: ofIdentity,
  [names.JOB_KEY_HEADER]: ofIdentity,
  [names.JOB_ERROR_HEADER]: ofIdentity,
  [names.PLACED_BY_KEY_HEADER]: ofIdentity,
  [names.TTL_HEADER]: ofIdentity,
  [names.MAX_DELAY_HEADER]: ofIdentity,
  [names.REPLAY_TARGET_HEADER]: ofFailure,
  [names.REPLAY_ORIGIN_HEADER]: ofFailure,
  [names.REPLAY_FIRST_HEADER]: ofFailure,
  [names.REPLAY_FROM_HEADER]: ofFailure,
  [names.REPLAY_REQUEST_HEADER]: ofFailure,
  [names.REPLAY_SEAL_HEADER]: ofFailure,
  [names.LETTER_STORE_HEADER]: ofFailure,
  [names.deadLetterHeaders.topic]: ofFailure,
  [names.deadLetterHeaders.partition]: ofFailure,
  [names.deadLetterHeaders.offset]: ofFailure,
  [names.deadLetterHeaders.group]: ofFailure,
  [names.deadLetterHeaders.attempts]: ofFailure,
  [names.deadLetterHeaders.message]: ofFailure,
  [names.deadLetterHeaders.stack]: ofFailure,
  [names.deadLetterHeaders.failedAt]: ofFailure,
  [names.deadLetterHeaders.recordTimestamp]: ofFailure,
});

let keepers: ReadonlyMap<string, Keepers> | undefined;

/** Returns undefined for a header of the user's. */
function keepersOf(name: string): Keepers | undefined {
  keepers ??= new Map(Object.entries(table()));
  return keepers.get(name);
}

export const isRecordIdHeader = (name: string): boolean => keepersOf(name) === ofRecordId;

const made = new WeakMap<object, Writer>();
/** Bytes carry the mark if there are any, because a program may put them into another object. */
const markOf = (header: Header): object =>
  typeof header.value === "string" ? header : (header.value ?? header);

/** A control header with a string is its sender's own, because the headers of a record that was read are bytes. */
const keeps = (writer: Writer, header: Header): boolean =>
  keepersOf(header.key)?.includes(writer) !== false ||
  (writer === "send" && typeof header.value === "string") ||
  made.get(markOf(header)) === writer;

/** Returns the headers that this writer stores; the same list if those are all. */
export function keptBy<Given extends Header>(
  writer: Writer,
  headers: readonly Given[],
): readonly Given[] {
  const isKept = (header: Given): boolean => keeps(writer, header);
  return headers.every(isKept) ? headers : headers.filter(isKept);
}

/** Returns the header as one that belongs to the record being written, so that this writer stores it. */
export function madeFor<Given extends Header>(writer: Writer, header: Given): Given {
  if (keeps(writer, header)) {
    return header;
  }
  const { value } = header;
  // The bytes may be those of a record that was read, whose list can still be passed on.
  const own = {
    ...header,
    value: typeof value === "string" ? value : value && new Uint8Array(value),
  };
  made.set(markOf(own), writer);
  return own;
}

/** Whether `madeFor` has marked the header. It needs no copy, which would count as forwarded. */
export const isMade = (header: Header): boolean => made.has(markOf(header));
