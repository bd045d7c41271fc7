// Checks a value and writes it as a Protobuf message. Each message is compiled once, into closures, when
// its first value is written.

import { ByteWriter, type Write, writeMember } from "../encoding/byte-writer.js";
import { at, DataError, deeper } from "../encoding/data-error.js";
import {
  type Fields,
  fieldOf,
  fieldsOf,
  listOf,
  memberNamed,
  type Origin,
  unknownFieldCheck,
} from "../encoding/scalars.js";
import type { ProtoField, ProtoMessage } from "./proto-messages.js";
import { type Scalar, wireTypes } from "./proto-scalars.js";

function sizedWriter(number: number, write: Write): Write {
  return (out, value, depth) => {
    out.varint(number * 8 + wireTypes.SIZED);
    const start = out.beginSized();
    write(out, value, depth);
    out.endSized(start);
  };
}

/** Writes one value behind its tag. Without `hasPresence`, a scalar's zero value is left out. */
function taggedWriter(
  { hasPresence, number, type }: Pick<ProtoField, "hasPresence" | "number" | "type">,
  origin: Origin,
): Write {
  if ("fields" in type) {
    const write = writerOf(type);
    return sizedWriter(number, (out, value, depth) => write(out, value, deeper(depth)));
  }
  const tag = number * 8 + type.wireType;
  return (out, value) => {
    const tagStart = out.length;
    out.varint(tag);
    const start = out.length;
    type.write(out, value, origin);
    // The zero value of every scalar type consists of zero bytes.
    if (!hasPresence && out.isZeroFrom(start)) {
      out.length = tagStart;
    }
  };
}

const itemsWriter =
  (write: Write): Write =>
  (out, value, depth) => {
    const items = listOf(value);
    for (let index = 0; index < items.length; index++) {
      writeMember(write, index, out, items[index], depth);
    }
  };

/**
 * Converts a property name to a map's key. A name of the wrong form stays, and is refused later.
 */
function mapKey({ zero }: Scalar, name: string): unknown {
  if (typeof zero === "boolean") {
    return name === "true" || name === "false" ? name === "true" : name;
  }
  return typeof zero !== "string" && /^-?\d{1,20}$/.test(name) ? BigInt(name) : name;
}

function mapWriter({ number, type }: ProtoField, keyType: Scalar, origin: Origin): Write {
  const writeKey = taggedWriter({ number: 1, type: keyType, hasPresence: true }, origin);
  const writeValue = taggedWriter({ number: 2, type, hasPresence: true }, origin);
  const writeEntry = sizedWriter(number, (out, entry, depth) => {
    const [name, value] = entry as [string, unknown];
    writeKey(out, mapKey(keyType, name), depth);
    writeValue(out, value, depth);
  });
  return (out, value, depth) => {
    for (const entry of Object.entries(fieldsOf(value))) {
      writeMember(writeEntry, entry[0], out, entry, depth);
    }
  };
}

function formWriter(field: ProtoField, origin: Origin): Write {
  const { isRepeated, keyType, number, type } = field;
  if (keyType !== undefined) {
    return mapWriter(field, keyType, origin);
  }
  if (!isRepeated) {
    return taggedWriter(field, origin);
  }
  if ("fields" in type || type.wireType === wireTypes.SIZED) {
    return itemsWriter(taggedWriter({ number, type, hasPresence: true }, origin));
  }
  const writePacked = sizedWriter(
    number,
    itemsWriter((out, item) => type.write(out, item, origin)),
  );
  return (out, value, depth) => {
    if (listOf(value).length > 0) {
      writePacked(out, value, depth);
    }
  };
}

function fieldWriter(field: ProtoField, origin: Origin): Write {
  const { isRepeated, otherForm } = field;
  const write = formWriter(field, origin);
  const writeOther = otherForm && formWriter(otherForm, origin);
  return writeOther
    ? (out, value, depth) =>
        (Array.isArray(value) === isRepeated ? write : writeOther)(out, value, depth)
    : write;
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

/** Whether the field's value is a prototype's, where protobufjs and our reader keep defaults. A getter is none. */
function isDefault(fields: Fields, name: string): boolean {
  let holder = Object.hasOwn(fields, name) ? null : Object.getPrototypeOf(fields);
  for (; holder !== null; holder = Object.getPrototypeOf(holder)) {
    const property = Object.getOwnPropertyDescriptor(holder, name);
    if (property !== undefined) {
      return property.get === undefined;
    }
  }
  return false;
}

function withChosen(chosen: Set<string> | undefined, oneof: string, name: string): Set<string> {
  if (chosen?.has(oneof)) {
    throw at(name, new DataError(`another field of the oneof ${oneof} is set`));
  }
  return (chosen ?? new Set<string>()).add(oneof);
}

function compile(message: ProtoMessage): Write {
  const { origin } = message;
  const refuseUnknown = unknownFieldCheck(message.fields);
  const members = Array.from(message.fields, ([name, field]) => ({
    ...memberNamed(name),
    isRequired: field.isRequired,
    oneof: field.oneof,
    takesNull: takesNull(field),
    write: fieldWriter(field, origin),
  }));
  return (out, value, depth) => {
    const fields = refuseUnknown(
      origin === "json" ? declaredFieldsOf(message, value, depth) : fieldsOf(value),
    );
    let chosen: Set<string> | undefined;
    for (const member of members) {
      const { name, oneof } = member;
      const given = fieldOf(fields, member);
      if (given === undefined || (given === null && !member.takesNull) || isDefault(fields, name)) {
        if (member.isRequired) {
          throw at(name, new DataError("the field is required"));
        }
        continue;
      }
      if (oneof !== undefined) {
        chosen = withChosen(chosen, oneof, name);
      }
      writeMember(member.write, name, out, given, depth);
    }
  };
}

const writers = new WeakMap<ProtoMessage, Write>();

function writerOf(message: ProtoMessage): Write {
  let writer = writers.get(message);
  if (writer === undefined) {
    let write: Write | undefined;
    writer = (out, value, depth) => {
      write ??= compile(message);
      write(out, value, depth);
    };
    writers.set(message, writer);
  }
  return writer;
}

/** @throws DataError */
export const writeProtobuf = (message: ProtoMessage, value: unknown, depth = 0): Uint8Array =>
  ByteWriter.bytesOf((out) => writerOf(message)(out, value, depth));
