// Checks a value and writes it as a Protobuf message.

import { ByteWriter } from "../encoding/byte-writer.js";
import { at, DataError, deeper } from "../encoding/data-error.js";
import {
  type Fields,
  fieldOf,
  fieldsOf,
  listOf,
  type Origin,
  refuseUnknown,
} from "../encoding/scalars.js";
import type { ProtoField, ProtoMessage } from "./proto-messages.js";
import { type Scalar, wireTypes, writeSized } from "./proto-scalars.js";

interface Context {
  readonly origin: Origin;
  readonly depth: number;
}

const writeTag = (out: ByteWriter, number: number, wireType: number): void =>
  out.varint(number * 8 + wireType);

function writeTagged(
  out: ByteWriter,
  { number, type }: Pick<ProtoField, "number" | "type">,
  value: unknown,
  { origin, depth }: Context,
): void {
  if ("fields" in type) {
    writeTag(out, number, wireTypes.SIZED);
    writeSized(out, writeProtobuf(type, value, deeper(depth)));
  } else {
    writeTag(out, number, type.wireType);
    type.write(out, value, origin);
  }
}

function forEach<Key extends string | number, Item>(
  entries: Iterable<[Key, Item]>,
  write: (item: Item, key: Key) => void,
): void {
  for (const [key, item] of entries) {
    try {
      write(item, key);
    } catch (error) {
      throw at(key, error);
    }
  }
}

/**
 * Converts a property name to a map's key. A name of the wrong form stays, and is refused later.
 */
function mapKey({ zero }: Scalar, name: string): unknown {
  if (typeof zero === "boolean") {
    return name === "true" || name === "false" ? name === "true" : name;
  }
  return typeof zero !== "string" && /^-?\d{1,20}$/.test(name) ? BigInt(name) : name;
}

function writeField(out: ByteWriter, field: ProtoField, value: unknown, context: Context): void {
  const { keyType, number, type } = field;
  if (keyType !== undefined) {
    forEach(Object.entries(fieldsOf(value)), (item, name) => {
      const entry = new ByteWriter();
      writeTagged(entry, { number: 1, type: keyType }, mapKey(keyType, name), context);
      writeTagged(entry, { number: 2, type }, item, context);
      writeTag(out, number, wireTypes.SIZED);
      writeSized(out, entry.finish());
    });
  } else if (field.isRepeated) {
    const items = listOf(value);
    if ("fields" in type || type.wireType === wireTypes.SIZED) {
      forEach(items.entries(), (item) => writeTagged(out, field, item, context));
    } else if (items.length > 0) {
      const packed = new ByteWriter();
      forEach(items.entries(), (item) => type.write(packed, item, context.origin));
      writeTag(out, number, wireTypes.SIZED);
      writeSized(out, packed.finish());
    }
  } else if (field.hasPresence || "fields" in type) {
    writeTagged(out, field, value, context);
  } else {
    const scalar = new ByteWriter();
    type.write(scalar, value, context.origin);
    const bytes = scalar.finish();
    // The zero value of every scalar type consists of zero bytes.
    if (bytes.some((byte) => byte !== 0)) {
      writeTag(out, number, type.wireType);
      out.raw(bytes);
    }
  }
}

/** Returns a JSON value's fields under their declared names. */
function declaredFieldsOf(message: ProtoMessage, value: unknown, depth: number): Fields {
  const fields = fieldsOf(message.wellKnown ? message.wellKnown.fromJson(value, depth) : value);
  const declaredName = (name: string): string =>
    message.fields.has(name) ? name : (message.byJsonName.get(name)?.name ?? name);
  if (Object.keys(fields).every((name) => declaredName(name) === name)) {
    return fields;
  }
  return Object.fromEntries(
    Object.entries(fields).map(([name, member]) => {
      const declared = declaredName(name);
      if (declared !== name && Object.hasOwn(fields, declared)) {
        throw new DataError(`${JSON.stringify(name)} and "${declared}" name the same field`);
      }
      return [declared, member];
    }),
  );
}

const takesNull = ({ isRepeated, keyType, type }: ProtoField): boolean =>
  !isRepeated &&
  keyType === undefined &&
  ("fields" in type ? type.wellKnown : type)?.takesNull === true;

/** @throws DataError */
export function writeProtobuf(message: ProtoMessage, value: unknown, depth = 0): Uint8Array {
  const { origin } = message;
  const context = { origin, depth };
  const fields = origin === "json" ? declaredFieldsOf(message, value, depth) : fieldsOf(value);
  refuseUnknown(fields, message.fields);
  const out = new ByteWriter();
  const chosen = new Set<string>();
  forEach(message.fields, (field, name) => {
    const member = fieldOf(fields, name);
    if (member === undefined || (member === null && !takesNull(field))) {
      if (field.isRequired) {
        throw new DataError("the field is required");
      }
      return;
    }
    if (field.oneof !== undefined) {
      if (chosen.has(field.oneof)) {
        throw new DataError(`another field of the oneof ${field.oneof} is set`);
      }
      chosen.add(field.oneof);
    }
    const fitsForm = Array.isArray(member) === field.isRepeated;
    writeField(out, fitsForm ? field : (field.otherForm ?? field), member, context);
  });
  return out.finish();
}
