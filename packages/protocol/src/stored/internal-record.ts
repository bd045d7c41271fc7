// Records of the metadata log and of internal topics as bytes: a value is `[type, version, body]`,
// and a key, which the metadata log has not, `[type, ...]`. Each state machine has kinds of its
// own, told apart by their types.

import { checkCbor } from "../cbor/check.js";
import { decodeCbor, encodeCbor } from "../cbor/codec.js";
import { CborItem, CborReader } from "../cbor/reader.js";
import { writeWire } from "../cbor/wire-value.js";
import { ProtocolError } from "../errors.js";
import type { Infer, Schema } from "../schema.js";

/** The type, version and schema of a record's value. */
export interface RecordValueKind<Body> {
  readonly type: number;
  /** The version written; older ones are read. */
  readonly version: number;
  readonly body: Schema<Body>;
}

/** @throws MillraceError `INVALID_ARGUMENT` naming the field that cannot be written. */
export function encodeRecordValue<Body>(
  { type, version, body }: RecordValueKind<Body>,
  value: Body,
): Uint8Array {
  return encodeCbor(value, {
    write: (writer) => writeWire(writer, [type, version, body.toWire(value)]),
  });
}

/**
 * A record's value, whose body is not yet read.
 * @throws ProtocolError `CORRUPT_MESSAGE` when the bytes are none.
 */
export function openRecordValue(bytes: Uint8Array): {
  readonly type: number;
  readonly version: number;
  readonly body: CborItem;
} {
  checkCbor(bytes);
  const reader = new CborReader(bytes);
  const length = reader.array() ?? 0;
  const type = reader.integer();
  const version = reader.integer();
  if (length < 3 || type === undefined || version === undefined) {
    throw new ProtocolError("CORRUPT_MESSAGE", "a record's value is not [type, version, body]");
  }
  return { type, version, body: new CborItem(bytes, reader.position) };
}

export interface RecordKind<Key, Body> extends RecordValueKind<Body> {
  readonly key: Schema<Key>;
}

export const recordKind = <Key, Body>(
  type: number,
  key: Schema<Key>,
  body: Schema<Body>,
): RecordKind<Key, Body> => ({ type, version: 0, key, body });

// biome-ignore lint/suspicious/noExplicitAny: each kind has a key and a body of its own
export type RecordKinds = Readonly<Record<string, RecordKind<any, any>>>;

/** The key's fields, and a body; null deletes the record. */
export type InternalRecord<Kinds extends RecordKinds> = {
  [K in keyof Kinds & string]: {
    readonly kind: K;
    readonly body: Infer<Kinds[K]["body"]> | null;
  } & Omit<Infer<Kinds[K]["key"]>, "type">;
}[keyof Kinds & string];

export interface EncodedInternalRecord {
  readonly key: Uint8Array;
  readonly value: Uint8Array | null;
}

export function encodeInternalRecord(
  kinds: RecordKinds,
  record: { readonly kind: string; readonly body: unknown },
): EncodedInternalRecord {
  const kind = kinds[record.kind] as RecordKind<unknown, unknown>;
  return {
    key: encodeCbor({ type: kind.type, ...record }, kind.key),
    value: record.body === null ? null : encodeRecordValue(kind, record.body),
  };
}

/**
 * Undefined for a record of another kind: several machines live on one log. Byte strings are views
 * of `value`.
 * @throws ProtocolError `CORRUPT_MESSAGE` when the bytes are no record at all,
 *   `UNSUPPORTED_VERSION` when a newer version of Millrace wrote it: to skip it would be to guess.
 */
export function decodeInternalRecord(
  kinds: RecordKinds,
  key: Uint8Array | null,
  value: Uint8Array | null,
): unknown {
  const items = key === null ? undefined : decodeCbor(key);
  if (key === null || !Array.isArray(items)) {
    throw new ProtocolError("CORRUPT_MESSAGE", "the key of an internal record is not a list");
  }
  const found = Object.entries(kinds).find(([, { type }]) => type === items[0]);
  if (found === undefined) {
    return undefined;
  }
  const [name, known] = found as [string, RecordKind<{ readonly type: number }, unknown>];
  const { type: _, ...ids } = new CborItem(key).as(known.key, `${name} key`);
  const fields = { kind: name, ...ids };
  if (value === null) {
    return { ...fields, body: null };
  }
  const { version, body } = openRecordValue(value);
  if (version > known.version) {
    throw new ProtocolError(
      "UNSUPPORTED_VERSION",
      `a ${name} record has version ${version}; this version of Millrace reads up to ${known.version}`,
    );
  }
  return { ...fields, body: body.as(known.body, name) };
}
