// Reads a Protobuf message. Fields are matched by number, and unknown fields are skipped.

import { joined } from "@millrace/runtime";
import { ByteReader } from "../encoding/byte-reader.js";
import { at, DataError, deeper } from "../encoding/data-error.js";
import type { Fields } from "../encoding/scalars.js";
import type { ProtoField, ProtoMessage } from "./proto-messages.js";
import { type Scalar, wireTypes } from "./proto-scalars.js";

const sized = (input: ByteReader): Uint8Array => input.take(input.varint());

function skip(input: ByteReader, wireType: number): void {
  if (wireType === wireTypes.VARINT) {
    input.varint64();
  } else if (wireType === wireTypes.SIZED) {
    sized(input);
  } else if (wireType === wireTypes.FIXED32 || wireType === wireTypes.FIXED64) {
    input.take(wireType === wireTypes.FIXED32 ? 4 : 8);
  } else {
    throw new DataError(`the wire type ${wireType} is not supported`);
  }
}

/** Adds one occurrence of a field to `items`: scalars, or the bytes of a message or a map entry. */
function readOccurrence(
  input: ByteReader,
  field: ProtoField,
  wireType: number,
  items: unknown[],
): void {
  const { type } = field;
  const scalar = "fields" in type || field.keyType !== undefined ? undefined : type;
  if (wireType === (scalar?.wireType ?? wireTypes.SIZED)) {
    items.push(scalar === undefined ? sized(input) : scalar.read(input));
  } else if (scalar !== undefined && field.isRepeated && wireType === wireTypes.SIZED) {
    for (const packed = new ByteReader(sized(input)); !packed.isAtEnd; ) {
      items.push(scalar.read(packed));
    }
  } else {
    throw new DataError(`the writer's wire type ${wireType} does not match the field's type`);
  }
}

function readOccurrences(message: ProtoMessage, bytes: Uint8Array): Map<ProtoField, unknown[]> {
  const found = new Map<ProtoField, unknown[]>();
  const chosen = new Map<string, ProtoField>();
  for (const input = new ByteReader(bytes); !input.isAtEnd; ) {
    const tag = input.varint();
    if (tag < 8) {
      throw new DataError("the data has a field with the number 0");
    }
    const field = message.byNumber.get(Math.floor(tag / 8));
    if (field === undefined) {
      skip(input, tag % 8);
      continue;
    }
    if (field.oneof !== undefined) {
      // The last field of a oneof wins.
      const earlier = chosen.get(field.oneof);
      if (earlier !== undefined && earlier !== field) {
        found.delete(earlier);
      }
      chosen.set(field.oneof, field);
    }
    const items = found.get(field) ?? [];
    found.set(field, items);
    try {
      readOccurrence(input, field, tag % 8, items);
    } catch (error) {
      throw at(field.name, error);
    }
  }
  return found;
}

function readEntry(
  field: ProtoField,
  keyType: Scalar,
  bytes: Uint8Array,
  depth: number,
): [string, unknown] {
  const plain = { ...field, keyType: undefined, isRepeated: false, hasPresence: false };
  const key = { ...plain, name: "key", number: 1, type: keyType };
  const value = { ...plain, name: "value", number: 2 };
  const entry: ProtoMessage = {
    fullName: "",
    origin: "program",
    byJsonName: new Map(),
    name: field.name,
    fields: new Map([key, value].map((each) => [each.name, each])),
    byNumber: new Map([key, value].map((each) => [each.number, each])),
  };
  const read = readProtobuf(entry, bytes, depth) as Fields;
  return [String(read["key"]), read["value"]];
}

/** Several occurrences of one message are merged, which equals reading their concatenation. */
function mergedMessage(parts: readonly Uint8Array[]): Uint8Array {
  return parts.length === 1 ? (parts[0] as Uint8Array) : joined(parts);
}

function valueOfField(field: ProtoField, items: unknown[], depth: number): unknown {
  const { keyType, type } = field;
  const parts = items as Uint8Array[];
  if (keyType !== undefined) {
    return Object.fromEntries(parts.map((part) => readEntry(field, keyType, part, depth)));
  }
  if (field.isRepeated) {
    return "fields" in type ? parts.map((part) => readProtobuf(type, part, deeper(depth))) : items;
  }
  if (items.length === 0 && field.isRequired) {
    throw new DataError("the required field is missing");
  }
  if (items.length === 0 && field.hasPresence) {
    return undefined;
  }
  return "fields" in type
    ? readProtobuf(type, mergedMessage(parts), deeper(depth))
    : (items.at(-1) ?? type.zero);
}

/** @throws DataError */
export function readProtobuf(message: ProtoMessage, bytes: Uint8Array, depth = 0): unknown {
  const found = readOccurrences(message, bytes);
  const entries: [string, unknown][] = [];
  for (const field of message.byNumber.values()) {
    try {
      entries.push([field.name, valueOfField(field, found.get(field) ?? [], depth)]);
    } catch (error) {
      throw at(field.name, error);
    }
  }
  const fields = Object.fromEntries(entries.filter(([, value]) => value !== undefined));
  return message.wellKnown ? message.wellKnown.toJson(fields, depth) : fields;
}
