// An entry is an envelope as the leader has read it. This file names entries, and builds the
// envelopes that follow from one.

import type { DecodedRecord, Offset, RecordInput, TopicId } from "@millrace/protocol";
import {
  contentChecksum,
  copyOriginOf,
  decodeEnvelope,
  dueTimeOf,
  ENVELOPE_KEY_BYTES,
  type Envelope,
  type EnvelopeLabel,
  EXPIRY_HEADER,
  encodeEnvelope,
  idTokenOf,
  JOB_FOLLOWS_HEADER,
  JOB_TOKEN_HEADER,
  labelOf,
  MAX_DELAY_HEADER,
  parseDelayedJobId,
  parseIdMark,
  RECORD_MARK_HEADER,
  sentKey,
  tokenOf,
} from "@millrace/protocol";
import { createTextDecoder, type Random } from "@millrace/runtime";
import { type LogConfig, topicConfigKeys } from "@millrace/storage";
import { headerText } from "../../../util/header-text.js";

export type NewRecord = Omit<RecordInput, "timestamp">;

export interface EntryContent extends Omit<Envelope, "isDelay" | "timeMs"> {
  readonly dueAtMs: number;
  readonly headers: NonNullable<RecordInput["headers"]>;
}

/** An entry without its record, which may be large. */
export interface EntryHead extends Omit<EntryContent, "headers" | "key" | "value"> {
  readonly offset: Offset;
  readonly envelopeKey: Uint8Array;
  /** For a record with an id: the checksum of its key and value. */
  readonly checksum?: number | undefined;
  /** For a record with an id: whether it replaces the one that waits. */
  readonly isReplacement?: boolean | undefined;
  /** For a record with an id: the header `__job.follows`, which counts only in that job's topic. */
  readonly follows?: string | undefined;
  /** When the record was sent, or the first of the records that it has replaced under a longest wait. */
  readonly waitsSinceMs?: number | undefined;
  /** For a replacement: the longest wait of its debounce. */
  readonly maxDelayMs?: number | undefined;
  /** For a delayed job of a queue: its token, by which it is found without its offset. */
  readonly jobToken?: string | undefined;
}

export interface Entry extends EntryHead, EntryContent {
  readonly headers: readonly { readonly key: string; readonly value: Uint8Array | null }[];
}

/** The room that a moved envelope needs for its origin and its predecessors' tombstones. */
export const MOVE_BYTES = 256;
/** A topic gets its own window with its first record id. */
const DEFAULT_WINDOW_MS = Number(topicConfigKeys["deduplication.window.ms"].default);

/** Without a window, a receipt only tells the senders of duplicates that still wait for their answers. */
const CONFIRMATION_MS = 30_000;
const REMOVAL_MS = 3_600_000;
/** Differs from the checksum of every record. */
export const OTHER_CHECKSUM = 2 ** 32;

const decoder = createTextDecoder();

export function headOf(record: DecodedRecord): EntryHead {
  return headFrom(record, decodeEnvelope(record.value as Uint8Array));
}

export function headFrom(
  record: Pick<DecodedRecord, "headers" | "key" | "offset" | "timestamp">,
  envelope: Envelope,
): EntryHead {
  const { headers, key, offset, timestamp } = record;
  const { label, partition, topicId } = envelope;
  const envelopeKey = new Uint8Array(key as Uint8Array);
  const hasId = label?.kind === "record" && label.name !== "";
  return {
    offset,
    envelopeKey,
    topicId,
    partition,
    label,
    dueAtMs: dueTimeOf(envelope, timestamp),
    checksum: hasId
      ? contentChecksum(envelope.key, envelope.value)
      : (label?.checksum ?? undefined),
    isReplacement: hasId && marksReplacement(headers, label.name),
    follows: hasId ? headerText(headers, JOB_FOLLOWS_HEADER) : undefined,
    waitsSinceMs: label?.waitsSince || timestamp,
    maxDelayMs: hasId ? maxDelayIn(headers) : undefined,
    jobToken: jobTokenIn(headers.findLast((each) => each.key === JOB_TOKEN_HEADER)?.value),
  };
}

function maxDelayIn(headers: DecodedRecord["headers"]): number | undefined {
  const text = headerText(headers, MAX_DELAY_HEADER) ?? "";
  return /^\d{1,15}$/.test(text) ? Number(text) : undefined;
}

/** Returns the token in the value of the header `__job.token`. */
export const jobTokenIn = (value: Uint8Array | null | undefined): string | undefined =>
  value ? parseDelayedJobId(decoder.decode(value))?.token : undefined;

export function marksReplacement(headers: Entry["headers"], recordId: string): boolean {
  const mark = headerText(headers, RECORD_MARK_HEADER);
  return mark !== undefined && parseIdMark(recordId, mark)?.rule === "replace";
}

export const copiedHeaders = ({ headers }: DecodedRecord): Entry["headers"] =>
  headers.map(({ key, value }) => ({ key, value: value && new Uint8Array(value) }));

/** Returns an envelope's entry, with copies of its bytes: a view would keep a whole batch. */
export function openEnvelope(record: DecodedRecord): Entry {
  const envelope = decodeEnvelope(new Uint8Array(record.value as Uint8Array));
  const headers = copiedHeaders(record);
  const { key, offset, timestamp } = record;
  const head = headFrom({ headers, key, offset, timestamp }, envelope);
  return Object.assign(head, { key: envelope.key, value: envelope.value, headers });
}

export const isDeliverable = ({ label }: Pick<Envelope, "label">): boolean =>
  label === undefined || label.kind === "record" || label.kind === "run";

/** Clients send no origin, so a cancellation with one is a note. It cancels nothing by itself. */
export const isCancellationNote = ({ label }: Pick<EntryHead, "label">): boolean =>
  label?.kind === "cancellation" && label.origin !== null;

/** Only the first envelope of a unique job names itself as its origin. */
export const isUniqueJob = ({
  envelopeKey,
  label,
}: Pick<EntryHead, "envelopeKey" | "label">): boolean =>
  label?.kind === "record" && label.origin?.token === tokenOf(envelopeKey);

/** The names in the index. */
export const nameOf = {
  record: (topicId: TopicId, recordId: string): string => `record ${topicId} ${recordId}`,
  schedule: (id: string): string => `schedule ${id}`,
  run: (topicId: TopicId, scheduleId: string): string => `run ${topicId} ${scheduleId}`,
  /** A rescheduled record still answers to the broker's id that its sender got. */
  token: (token: string): string => `token ${token}`,
  place: (offset: Offset): string => `place ${offset}`,
  copy: (token: string): string => `copy ${token}`,
};

/** Whether the broker has given the name, and not a user. */
export const isAlias = (name: string): boolean => /^(?:token|place|copy) /.test(name);

/** Returns the name that an entry has by the user's id; undefined without one. */
export function ownNameOf({
  label,
  topicId,
}: Pick<EntryHead, "label" | "topicId">): string | undefined {
  if (label === undefined || label.name === "") {
    return undefined;
  }
  return label.kind === "schedule"
    ? nameOf.schedule(label.name)
    : nameOf[label.kind === "run" ? "run" : "record"](topicId, label.name);
}

export type NamedEntry = Pick<EntryHead, "envelopeKey" | "jobToken" | "label" | "topicId">;

export function namesOf(entry: NamedEntry): string[] {
  const own = ownNameOf(entry);
  return own === undefined ? aliasesOf(entry) : [own, ...aliasesOf(entry)];
}

export function aliasesOf(entry: NamedEntry): string[] {
  const names: string[] = [];
  const origin = entry.label?.origin;
  if (origin && (isDeliverable(entry) || entry.label?.isRemoval === true)) {
    names.push(nameOf.token(origin.token));
    if (origin.isIdPlace && copyOriginOf(entry.envelopeKey) === undefined) {
      names.push(nameOf.place(origin.offset));
    }
  }
  if (entry.jobToken !== undefined && entry.jobToken !== origin?.token) {
    names.push(nameOf.token(entry.jobToken));
  }
  return names;
}

/** Returns the first envelope of an entry's record in this cluster. */
export function originOf({
  envelopeKey,
  label,
  offset,
}: EntryHead): NonNullable<EnvelopeLabel["origin"]> {
  if (label?.origin && copyOriginOf(envelopeKey) === undefined) {
    return label.origin;
  }
  const token = label?.origin?.token ?? tokenOf(envelopeKey);
  return { offset, token, isIdPlace: idTokenOf(envelopeKey) === "" };
}

/** Returns the last part of the id that users see. */
export const shownTokenOf = ({ envelopeKey, label }: EntryHead): string =>
  label?.origin?.token ?? idTokenOf(envelopeKey);

/** A changed envelope needs a new token, because a mirror copies each token once. */
export const newKey = (random: Random): Uint8Array =>
  sentKey(random.fill(new Uint8Array(ENVELOPE_KEY_BYTES)));

/** @param delayMs the time as a delay, which outlasts a wrong clock (clock-check.ts) */
export function enclose(content: EntryContent, key: Uint8Array, delayMs?: number): NewRecord {
  const time = { isDelay: delayMs !== undefined, timeMs: delayMs ?? content.dueAtMs };
  const value = encodeEnvelope({ ...content, ...time });
  return { key, value, headers: content.headers };
}

/** Returns the headers with a later or earlier expiry, which counts from the delivery. */
export function withMovedExpiry(headers: Entry["headers"], byMs: number): EntryContent["headers"] {
  return headers.map(({ key, value }) => {
    const expiry = key === EXPIRY_HEADER && value !== null ? decoder.decode(value) : "";
    const movedMs = Math.min(Number(expiry) + Math.ceil(byMs), Number.MAX_SAFE_INTEGER);
    return { key, value: /^\d+$/.test(expiry) ? String(movedMs) : value };
  });
}

/** Returns a record with another time. */
export function moved(entry: Entry, dueAtMs: number): EntryContent {
  const headers = withMovedExpiry(entry.headers, dueAtMs - entry.dueAtMs);
  const label = { ...(entry.label ?? labelOf("record", "")), origin: originOf(entry) };
  return { ...entry, dueAtMs, headers, label };
}

/** Returns a replacement that has taken over the wait of earlier records, and is due in time. */
export function waitingSince(entry: Entry, sinceMs: number): EntryContent {
  const dueAtMs = Math.min(entry.dueAtMs, sinceMs + (entry.maxDelayMs ?? Number.POSITIVE_INFINITY));
  const content = moved(entry, dueAtMs);
  return { ...content, label: { ...(content.label as EnvelopeLabel), waitsSince: sinceMs } };
}

/** Returns the receipt, a hint that the topic may have a delivered record's id; undefined if it needs none. */
export function receiptOf(
  entry: EntryHead,
  deliveredAtMs: number,
  { deduplicationWindowMs: windowMs = DEFAULT_WINDOW_MS }: LogConfig,
  duplicate?: { readonly differs: boolean },
): Entry | undefined {
  const { dueAtMs: wasDueAt, label } = entry;
  const checksum = duplicate?.differs === true ? OTHER_CHECKSUM : (entry.checksum ?? null);
  if (label?.kind !== "record" || label.name === "") {
    return undefined;
  }
  return {
    ...entry,
    dueAtMs: Math.min(
      Math.ceil(deliveredAtMs + (windowMs || CONFIRMATION_MS)),
      Number.MAX_SAFE_INTEGER,
    ),
    label: {
      ...labelOf("receipt", label.name),
      origin: originOf(entry),
      wasDueAt,
      checksum,
      isDuplicate: duplicate !== undefined,
    },
    key: null,
    value: null,
    headers: [],
  };
}

/** Returns the receipt that tells for an hour that a delayed job was removed. */
export function removalOf(
  entry: EntryHead,
  nowMs: number,
  topicEnds: readonly Offset[],
): EntryContent {
  const { label, partition, topicId } = entry;
  const name = label?.kind === "record" ? label.name : "";
  const wasDueAt = Math.floor(nowMs);
  return {
    topicId,
    partition,
    dueAtMs: wasDueAt + REMOVAL_MS,
    label: {
      ...labelOf("receipt", name),
      origin: originOf(entry),
      wasDueAt,
      isRemoval: true,
      topicEnds,
    },
    key: null,
    value: null,
    headers: [],
  };
}
