// A record as `send` takes it: checked, also when plain JavaScript calls, and out of the caller's
// reach. Everything behind this file relies on the types.

import {
  type Guarantees,
  handledJob,
  isBytes,
  kindOf,
  type Warn,
  warnerOf,
} from "@millrace/client-core";
import {
  EXPIRY_HEADER,
  type IdMark,
  JOB_FOLLOWS_HEADER,
  jobIdAt,
  keptBy,
  type MillraceError,
  NO_TIMESTAMP,
  type RecordInput,
  reasonOf,
  type Writer,
  withCopiedAppendId,
} from "@millrace/protocol";
import { argumentError } from "../batches/delivery-errors.js";
import type { ProducerRecord } from "../producer-record.js";
import { warnOfChangedReplay } from "./changed-replay.js";
import { Misfit } from "./misfit.js";
import { checkFields } from "./record-fields.js";
import { chosenIdOf, markIn, withInheritedId, withRecordId } from "./record-id.js";
import { type Schedule, timesOf } from "./record-times.js";

/**
 * The caller may change its objects from now on; bytes are copied when the record gets into its
 * batch.
 */
export interface TakenRecord extends RecordInput {
  readonly topic: string;
  readonly partition: number | undefined;
  /** The record's own id, which is also among its headers. */
  readonly recordId?: string | undefined;
  /** Present for a delayed record. */
  readonly schedule?: Schedule | undefined;
  /** For a record with `ttlMs` and no delay: its expiry by the sender's clock. */
  readonly expiresAtMs?: number | undefined;
  /** For a job: its time by the sender's clock. */
  readonly addedAtMs?: number | undefined;
  /** On the first record of a transaction's append: the version that its key must have. */
  readonly expect?: string | undefined;
  /** On the last record of such an append: its id, if it has one. */
  readonly appendId?: string | undefined;
}

/** A record with this property is part of a copied history, so its headers and its id's rule stay its own. */
export const IMPORTED: unique symbol = Symbol("imported");

/** Under this property, a record names its send. Only a repeat of that send is a duplicate of its id. */
export const SENT_AS: unique symbol = Symbol("sent as");

/** A replacement with this property is a unique job, which replaces nothing. */
export const UNIQUE: unique symbol = Symbol("unique");

/** A record with this property is a job. Retention must not take it for old because its sender's clock is behind. */
export const JOB: unique symbol = Symbol("job");

type Header = NonNullable<ProducerRecord["headers"]>[number];

const warnOnConsole = warnerOf();

const CONTENT = "a string, bytes or null";

/**
 * `nowMs` is the timestamp of a record without one; `index` is the record's place in its list.
 * `warn` reports fields that are ignored, by default on the console.
 * @throws MillraceError `INVALID_ARGUMENT` when something does not fit, or cannot be read
 */
export function takeRecord(
  input: ProducerRecord,
  nowMs: number,
  warn: Warn = warnOnConsole,
  index?: number,
): TakenRecord {
  try {
    return take(input, nowMs, warn, undefined);
  } catch (error) {
    throw refusal(error, index);
  }
}

/** A transaction or an append, which gives more guarantees than a plain send. */
export interface GuardedWrite extends Guarantees {
  readonly nowMs: number;
  readonly warn: Warn;
}

/** As `takeRecord`. With `expect` the record belongs to an append. */
export function takeGuarded(
  input: ProducerRecord,
  write: GuardedWrite,
  index?: number,
): TakenRecord {
  try {
    return take(input, write.nowMs, write.warn, write);
  } catch (error) {
    throw refusal(error, index);
  }
}

function take(
  input: ProducerRecord,
  nowMs: number,
  warn: Warn,
  kept: Guarantees | undefined,
): TakenRecord {
  if (typeof input !== "object" || input === null) {
    throw mismatch("", "{ topic, value }", input);
  }
  const { topic, key = null, value, partition, headers, timestamp = nowMs } = input;
  if (typeof topic !== "string") {
    throw mismatch("topic", "a topic's name", topic);
  }
  if (!isContent(key)) {
    throw mismatch("key", CONTENT, key);
  }
  if (!isContent(value)) {
    throw mismatch("value", CONTENT, value, hintFor(input, value));
  }
  if (partition !== undefined && typeof partition !== "number") {
    throw mismatch("partition", "a number", partition);
  }
  checkTimestamp(timestamp);
  checkFields(input, warn, kept);
  const writer = writerOf(input, kept);
  const given = headers === undefined ? undefined : takeHeaders(headers, writer);
  const taken = given === undefined || writer === "import" ? given : withCopiedAppendId(given);
  const recordId = chosenIdOf(input);
  const all =
    recordId === undefined
      ? taken && withInheritedId(taken, warn)
      : withRecordId(taken ?? [], recordId, markOf(input, taken, recordId));
  const addedAtMs = JOB in input ? timestamp : undefined;
  const record = { topic, key, value, partition, headers: all, timestamp, recordId, addedAtMs };
  warnOfChangedReplay(record, warn);
  const isTimed = (input.deliverAt ?? input.delayMs ?? input.ttlMs) !== undefined;
  const timed = isTimed ? withTimes(record, input, nowMs) : record;
  if (input.replace === undefined) {
    return timed;
  }
  return UNIQUE in input ? asReplacement(timed, "unique") : withReplace(timed, input.replace);
}

function writerOf(input: ProducerRecord, kept: Guarantees | undefined): Writer {
  if (kept?.expect !== undefined) {
    return "append";
  }
  if (IMPORTED in input) {
    return "import";
  }
  return JOB in input ? "job" : "send";
}

const markOf = (
  input: ProducerRecord,
  headers: RecordInput["headers"],
  recordId: string,
): IdMark =>
  SENT_AS in input
    ? { rule: "request", digest: input[SENT_AS] as string }
    : (IMPORTED in input && markIn(headers ?? [], recordId)) || { rule: "once" };

function checkTimestamp(timestamp: number): void {
  if (!Number.isSafeInteger(timestamp) || timestamp < NO_TIMESTAMP) {
    const got = typeof timestamp === "number" ? timestamp : kindOf(timestamp);
    throw new Misfit("timestamp", `expected whole milliseconds since 1970, got ${got}`);
  }
}

function withTimes(record: TakenRecord, input: ProducerRecord, nowMs: number): TakenRecord {
  const { expiresAtMs, schedule } = timesOf(input, nowMs);
  const expiry = expiresAtMs === undefined ? [] : [{ key: EXPIRY_HEADER, value: `${expiresAtMs}` }];
  return {
    ...record,
    headers: [...(record.headers ?? []), ...expiry],
    schedule,
    expiresAtMs: schedule ? undefined : expiresAtMs,
  };
}

function withReplace(record: TakenRecord, replace: unknown): TakenRecord {
  if (typeof replace !== "boolean") {
    throw mismatch("replace", "true or false", replace);
  }
  if (replace && (record.recordId === undefined || record.schedule === undefined)) {
    throw new Misfit("replace", "a debounce needs a recordId, and delayMs or deliverAt");
  }
  return replace ? asReplacement(record, "replace") : record;
}

/**
 * Within the handler of a job with the same id, the replacement is that job's successor.
 * @param record a delayed record with an id
 */
export function asReplacement(
  record: TakenRecord,
  effect: "replace" | "follow cancel" | "unique",
): TakenRecord {
  const given = (record.headers ?? []).filter(({ key }) => key !== JOB_FOLLOWS_HEADER);
  const job = effect === "unique" ? undefined : handledJob.getStore()?.record;
  if (job?.topic === record.topic && job.recordId === record.recordId) {
    given.push({ key: JOB_FOLLOWS_HEADER, value: jobIdAt(job) });
  }
  const headers = withRecordId(given, record.recordId as string, {
    rule: "replace",
  });
  return { ...record, headers, schedule: { ...(record.schedule as Schedule), effect } };
}

function isContent(value: unknown): value is Uint8Array | string | null {
  return typeof value === "string" || value === null || isBytes(value);
}

function takeHeaders(
  headers: NonNullable<ProducerRecord["headers"]>,
  writer: Writer,
): RecordInput["headers"] {
  if (!Array.isArray(headers)) {
    throw mismatch("headers", "a list of { key, value }", headers);
  }
  // Unlike `map`, the spread turns holes into values, and it is faster than `Array.from`.
  const taken = [...headers].map(takeHeader);
  const kept = keptBy(writer, headers);
  return kept === headers ? taken : kept.map(takeHeader);
}

function takeHeader(header: Header, index: number): Header {
  if (typeof header !== "object" || header === null) {
    throw mismatch(`headers[${index}]`, "{ key, value }", header);
  }
  const { key, value } = header;
  if (typeof key !== "string") {
    throw mismatch(`headers[${index}].key`, "a string", key);
  }
  if (!isContent(value)) {
    throw mismatch(`headers[${index}].value`, CONTENT, value);
  }
  return { key, value };
}

/** Names the kind of what came, never the content: errors end up in logs. */
const mismatch = (path: string, expected: string, value: unknown, hint = ""): Misfit =>
  new Misfit(path, `expected ${expected}, got ${kindOf(value)}${hint}`);

function hintFor(record: object, value: unknown): string {
  if (value === undefined && "messages" in record) {
    return "; send takes a record { topic, value } or a list of them, no messages";
  }
  const isData = ["an object", "an array"].includes(kindOf(value));
  return isData ? "; JSON.stringify() makes a string of it" : "";
}

function refusal(error: unknown, index: number | undefined): MillraceError {
  const isMisfit = error instanceof Misfit;
  const path = isMisfit ? error.path : "";
  const name = index === undefined ? path || "record" : `[${index}]${path && `.${path}`}`;
  const problem = isMisfit ? error.message : `reading it failed: ${reasonOf(error)}`;
  return argumentError(`${name}: ${problem}`, isMisfit ? undefined : error);
}
