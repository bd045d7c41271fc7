// Encodes the JSON of a POST with the latest schemas of its topic, as `millrace produce` does.

import type { DecodedRecord } from "@millrace/client-core";
import { isMillraceError, MillraceError, reasonOf } from "@millrace/protocol";
import type { Caller } from "../../../requests/caller.js";
import type { Call } from "../../../requests/operation.js";
import type { JsonEncoder, JsonEncoding } from "../../registry/shared.js";
import type { SendRequest, SentRecord } from "./send-request.js";

/** The time limit has a cost, so it covers several records. */
const SLICE_RECORDS = 100;
/** Defaults can make a record far larger than its JSON. */
const SLICE_BYTES = 64 * 1024;

/**
 * Returns the records of a POST, in its encoding.
 * @param encodesKeys false if the URL has the key's bytes
 */
export function recordsOf(
  encoding: JsonEncoding,
  request: SendRequest,
  { access, caller }: Call,
  encodesKeys = true,
): Iterable<SentRecord> | AsyncIterable<SentRecord> {
  const mayRead = (subject: string): boolean =>
    encodesKeys && access.may("read", "subject", subject);
  return request.encoding === "schema"
    ? encodedRecords(encoding, request, { caller, mayRead })
    : request.records(request.encoding === "json" ? ["value"] : []);
}

/**
 * Yields the encoded records.
 * @throws MillraceError `INVALID_RECORD`, or as `JsonEncoding.load`
 */
async function* encodedRecords(
  encoding: JsonEncoding,
  { message, records, topic }: SendRequest,
  { caller, mayRead }: { readonly caller: Caller; mayRead(subject: string): boolean },
): AsyncGenerator<DecodedRecord> {
  const subject = `${topic}-value`;
  const value = await encoding.load({ subject, version: "latest", part: "value", message }, caller);
  if (value === undefined) {
    const reason = `encoding=schema needs a schema in the subject ${subject}: register one with \`millrace schemas register\``;
    throw new MillraceError("INVALID_REQUEST", reason);
  }
  // As in the CLI, keys stay text for a caller who may not read their subject.
  const ofKeys = { subject: `${topic}-key`, version: "latest", part: "key" } as const;
  const key = mayRead(ofKeys.subject) ? await encoding.load(ofKeys, caller) : undefined;
  const encoders = key === undefined ? [value] : [key, value];
  const left = records(key === undefined ? ["value"] : ["key", "value"])[Symbol.iterator]();
  for (;;) {
    const slice = await encoding.run(() => nextSlice(left, encoders));
    if (slice.length === 0) {
      return;
    }
    yield* slice;
  }
}

function nextSlice(left: Iterator<SentRecord>, encoders: readonly JsonEncoder[]): DecodedRecord[] {
  const slice: DecodedRecord[] = [];
  for (let bytes = 0; slice.length < SLICE_RECORDS && bytes < SLICE_BYTES;) {
    const next = left.next();
    if (next.done === true) {
      break;
    }
    const record = encodeRecord(next.value, encoders);
    bytes += (record.key?.length ?? 0) + (record.value?.length ?? 0);
    slice.push(record);
  }
  return slice;
}

function encodeRecord(given: SentRecord, encoders: readonly JsonEncoder[]): DecodedRecord {
  try {
    return encoders.reduce<DecodedRecord>((record, encoder) => encoder.encode(record), given);
  } catch (error) {
    throw isMillraceError(error) && given.line !== undefined
      ? new MillraceError(error.code, `line ${given.line}: ${reasonOf(error)}`)
      : error;
  }
}
