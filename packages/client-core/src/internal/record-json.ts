// The record format: one JSON object per line. `consume --json` and the dashboard write it, and
// `produce` reads it. Bytes that are UTF-8 appear as a string, and other bytes as
// `{"base64": ...}`.

import type { RecordHeader } from "@millrace/protocol";
import { createTextDecoder, createTextEncoder } from "@millrace/runtime";
import { fromBase64, toBase64 } from "../auth/scram.js";
import { InputError, quoteInput } from "./input-error.js";

/** A key, a value or a header's value in JSON. */
export type JsonBytes = string | null | { readonly base64: string };

/** A record as a consumer reads it. */
export interface StoredRecord {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly timestamp: number;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly RecordHeader[];
}

/** The fields of a line that a producer needs. A line may omit all but `value`. */
export interface DecodedRecord {
  readonly partition: number | undefined;
  readonly timestamp: number | undefined;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly RecordHeader[];
}

const encoder = createTextEncoder();
const decoder = createTextDecoder({ fatal: true });

/** A multiple of 3, so that the pieces join without padding. */
const BASE64_PIECE_BYTES = 3 * 2_048;
const FIELDS = ["topic", "partition", "offset", "timestamp", "key", "value", "headers"];
const LONE_SURROGATE = /\p{Surrogate}/u;

/** Encodes bytes of any length. */
export function base64Of(bytes: Uint8Array): string {
  let base64 = "";
  for (let at = 0; at < bytes.length; at += BASE64_PIECE_BYTES) {
    base64 += toBase64(bytes.subarray(at, at + BASE64_PIECE_BYTES));
  }
  return base64;
}

/** Returns a string for UTF-8, and base64 for other bytes. */
export function jsonBytes(bytes: Uint8Array | null): JsonBytes {
  if (bytes === null) {
    return null;
  }
  try {
    return decoder.decode(bytes);
  } catch {
    // The fatal decoder throws for bytes that are not UTF-8.
    return { base64: base64Of(bytes) };
  }
}

/** Returns the object that a record's line holds. */
export function jsonRecord(record: StoredRecord): Readonly<Record<keyof StoredRecord, unknown>> {
  return {
    topic: record.topic,
    partition: record.partition,
    offset: record.offset,
    timestamp: record.timestamp,
    key: jsonBytes(record.key),
    value: jsonBytes(record.value),
    headers: record.headers.map((header) => ({ key: header.key, value: jsonBytes(header.value) })),
  };
}

/** A record with the JSON text of its registered key or value. */
export interface PrintableRecord extends StoredRecord {
  readonly decoded?: { readonly key: string | undefined; readonly value: string | undefined };
}

/**
 * Returns the line of a record, without a line feed. `key` and `value` keep the stored bytes, so
 * that `produce` copies a record exactly.
 */
export function encodeRecordLine(record: PrintableRecord): string {
  const line = JSON.stringify(jsonRecord(record));
  // The texts are joined, because parsing them would round 64-bit numbers.
  const members = Object.entries(record.decoded ?? {}).flatMap(([part, json]) =>
    json === undefined ? [] : `"${part}":${json.replace(/[\r\n\t]/g, " ")}`,
  );
  return members.length === 0 ? line : `${line.slice(0, -1)},"decoded":{${members.join(",")}}}`;
}

const malformed = (message: string): InputError => new InputError("malformed", message);

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function wellFormed(field: string, text: string): string {
  if (LONE_SURROGATE.test(text)) {
    throw malformed(`"${field}" has half of a surrogate pair. Write bytes as {"base64": "..."}.`);
  }
  return text;
}

function bytesOf(field: string, json: unknown): Uint8Array | null {
  if (json === null || json === undefined) {
    return null;
  }
  if (typeof json === "string") {
    return encoder.encode(wellFormed(field, json));
  }
  const { base64, ...others } = isObject(json) ? json : { base64: undefined };
  if (typeof base64 !== "string" || Object.keys(others).length > 0) {
    throw malformed(
      `"${field}" must be a string, null or {"base64": "..."}. Write JSON content as a string.`,
    );
  }
  try {
    return fromBase64(base64);
  } catch {
    throw malformed(`"${field}" has invalid base64: ${quoteInput(base64)}.`);
  }
}

/** In Kafka's protocol, -1 stands for any partition, and for a record that has no timestamp. */
function numberOf(field: string, json: unknown): number | undefined {
  if (json === undefined || json === null || json === -1) {
    return undefined;
  }
  if (typeof json !== "number" || !Number.isSafeInteger(json) || json < 0) {
    const expected = field === "timestamp" ? "milliseconds since 1970" : "a whole number from 0 on";
    // Writing a deeply nested value would overflow the stack.
    const nested = Array.isArray(json) ? "a list" : "an object";
    const given = typeof json === "object" ? nested : quoteInput(JSON.stringify(json));
    throw malformed(`"${field}" must be ${expected}, got ${given}.`);
  }
  return json;
}

function headersOf(json: unknown): RecordHeader[] {
  const wrongShape = (): InputError =>
    malformed('"headers" must be a list such as [{"key": "source", "value": "shop"}].');
  if (!Array.isArray(json)) {
    throw wrongShape();
  }
  return json.map((header: unknown, index) => {
    const { key, value, ...others } = isObject(header) ? header : { key: null, value: null };
    if (typeof key !== "string" || Object.keys(others).length > 0) {
      throw wrongShape();
    }
    return {
      key: wellFormed(`headers[${index}].key`, key),
      value: bytesOf(`headers[${index}].value`, value),
    };
  });
}

/**
 * Reads a line that {@link encodeRecordLine} wrote. `topic`, `offset` and the CLI's `decoded` are
 * ignored.
 * @throws InputError
 */
export function decodeRecordLine(line: string): DecodedRecord {
  return decodeRecordObject(parseRecordLine(line), line);
}

const notARecord = (line: string): InputError =>
  malformed(`Expected a record such as {"key": "a", "value": "b"}, got ${quoteInput(line)}.`);

/** @throws InputError unless the line is a JSON object */
export function parseRecordLine(line: string): Readonly<Record<string, unknown>> {
  let json: unknown;
  try {
    json = JSON.parse(line);
  } catch {
    throw malformed(`Expected one JSON object on each line, got ${quoteInput(line)}.`);
  }
  if (!isObject(json)) {
    throw notARecord(line);
  }
  return json;
}

/**
 * @param line the object's text, for messages
 * @param further the fields that the caller has taken out, for messages
 * @throws InputError
 */
export function decodeRecordObject(
  json: Readonly<Record<string, unknown>>,
  line: string,
  further: readonly string[] = [],
): DecodedRecord {
  if (!("value" in json)) {
    throw notARecord(line);
  }
  const unknown = Object.keys(json).find((field) => !FIELDS.includes(field) && field !== "decoded");
  if (unknown !== undefined) {
    const known = [...FIELDS, ...further].join(", ");
    throw malformed(`A record has no field ${quoteInput(unknown)}. It has ${known}.`);
  }
  const { headers, key, partition, timestamp, value } = json;
  return {
    partition: numberOf("partition", partition),
    timestamp: timestamp === -1 ? timestamp : numberOf("timestamp", timestamp),
    key: bytesOf("key", key),
    value: bytesOf("value", value),
    headers: headersOf(headers ?? []),
  };
}
