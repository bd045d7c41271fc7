// Writes a record as one line of JSON. The line comes in pieces, because it can be six times as
// large as its record. A JSON value keeps its source text, since parsing would round large numbers.

import { base64Of } from "@millrace/client-core";
import type { RecordWalker } from "@millrace/protocol";
import { walkRecordHeaders } from "@millrace/protocol";
import { createTextDecoder } from "@millrace/runtime";
import { isJsonValue } from "./json-syntax.js";

export const encodings = ["text", "json", "base64"] as const;
export type Encoding = (typeof encodings)[number];

/** The place of a record in its batch. */
export type RecordAt = Omit<RecordWalker, "next">;

/** A multiple of 3, so that pieces of base64 join without padding. */
const PIECE_BYTES = 3 * 4_096;

const strictDecoder = createTextDecoder({ fatal: true });
const decoder = createTextDecoder();

const continuesCharacter = (byte = 0): boolean => (byte & 0xc0) === 0x80;

/** Cuts UTF-8 between its characters. */
function* utf8Pieces(bytes: Uint8Array): Generator<Uint8Array> {
  for (let start = 0, end = 0; start < bytes.length; start = end) {
    end = start + PIECE_BYTES;
    for (let left = 3; left > 0 && continuesCharacter(bytes[end]); left--) {
      end--;
    }
    yield bytes.subarray(start, end);
  }
}

function* textPieces(bytes: Uint8Array): Generator<string> {
  for (const piece of utf8Pieces(bytes)) {
    yield decoder.decode(piece);
  }
}

/** Returns undefined for bytes that are not UTF-8. */
function textOf(bytes: Uint8Array): Iterable<string> | undefined {
  try {
    if (bytes.length <= PIECE_BYTES) {
      return [strictDecoder.decode(bytes)];
    }
    for (const piece of utf8Pieces(bytes)) {
      strictDecoder.decode(piece);
    }
    return textPieces(bytes);
  } catch {
    return undefined;
  }
}

function* stringMember(name: string, text: Iterable<string>): Generator<string> {
  yield `"${name}":"`;
  for (const piece of text) {
    yield JSON.stringify(piece).slice(1, -1);
  }
  yield '"';
}

/** Yields `"name":…`, or `"nameBase64":…` for bytes that the encoding cannot hold. */
function* member(name: string, bytes: Uint8Array | null, encoding: Encoding): Generator<string> {
  if (bytes === null) {
    yield `"${name}":null`;
    return;
  }
  const text = encoding === "base64" ? undefined : textOf(bytes);
  if (text !== undefined && encoding === "text") {
    yield* stringMember(name, text);
  } else if (text !== undefined && isJsonValue(bytes)) {
    // The text `null` is left to base64, because a reader would take it for a tombstone.
    yield `"${name}":`;
    for (const piece of text) {
      // Valid JSON has line breaks only between tokens. In an event stream they would end the data.
      yield piece.replace(/[\r\n]/g, " ");
    }
  } else {
    yield `"${name}Base64":"`;
    for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
      yield base64Of(bytes.subarray(at, at + PIECE_BYTES));
    }
    yield '"';
  }
}

/**
 * Yields the record's JSON, which has no line break.
 * @throws MillraceError `CORRUPT_MESSAGE`
 */
export function* encodeLine(
  partition: number,
  record: RecordAt,
  encoding: Encoding,
  version?: string,
): Generator<string> {
  const { bytes, end, offset, timestamp, valueLength, valueStart } = record;
  const field = (start: number, length: number): Uint8Array | null =>
    length < 0 ? null : bytes.subarray(start, start + length);
  yield `{"partition":${partition},"offset":${offset},"timestamp":${timestamp},`;
  if (version !== undefined) {
    yield `"version":"${version}",`;
  }
  yield* member("key", field(record.keyStart, record.keyLength), "text");
  yield ",";
  yield* member("value", field(valueStart, valueLength), encoding);
  yield ',"headers":[';
  const start = valueStart + Math.max(0, valueLength);
  let opening = "{";
  for (const { key, value } of walkRecordHeaders({ bytes, start, end, offset })) {
    yield opening;
    yield* stringMember("key", textPieces(key));
    yield ",";
    yield* member("value", value, "text");
    yield "}";
    opening = ",{";
  }
  yield "]}";
}
