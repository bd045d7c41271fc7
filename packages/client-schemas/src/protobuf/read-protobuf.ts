// Reads a Protobuf message. Fields are matched by number, and unknown fields are skipped. Each message
// is compiled once, into closures, when its first value is read.

import { ByteReader } from "../encoding/byte-reader.js";
import { at, DataError, deeper } from "../encoding/data-error.js";
import { type Fields, setField } from "../encoding/scalars.js";
import type { ProtoField, ProtoMessage } from "./proto-messages.js";
import { type Scalar, wireTypes } from "./proto-scalars.js";

/** Several occurrences of one message are merged, which equals reading them one after the other. */
type ReadMessage = (parts: readonly ByteReader[], depth: number) => unknown;

/** The reader of one field. `Found` holds its occurrences so far. */
interface FieldReader<Found = unknown> {
  add(found: Found | undefined, input: ByteReader, wireType: number, depth: number): Found;
  /** Returns undefined for an absent field. */
  finish(found: Found | undefined, depth: number): unknown;
}

interface Slot extends FieldReader {
  readonly name: string;
  readonly index: number;
  readonly oneof: string | undefined;
}

/** The index of the slot that each oneof has so far; undefined in a message without any. */
type Chosen = Map<string, number> | undefined;

function skip(input: ByteReader, wireType: number): void {
  if (wireType === wireTypes.VARINT) {
    input.varint32();
  } else if (wireType === wireTypes.SIZED) {
    input.part(input.varint());
  } else if (wireType === wireTypes.FIXED32 || wireType === wireTypes.FIXED64) {
    input.part(wireType === wireTypes.FIXED32 ? 4 : 8);
  } else {
    throw new DataError(`the wire type ${wireType} is not supported`);
  }
}

function expectWireType(wireType: number, expected: number): void {
  if (wireType !== expected) {
    throw new DataError(`the writer's wire type ${wireType} does not match the field's type`);
  }
}

function sized(input: ByteReader, wireType: number): ByteReader {
  expectWireType(wireType, wireTypes.SIZED);
  return input.part(input.varint());
}

function absent({ hasPresence, isRequired }: ProtoField, zero: unknown): unknown {
  if (isRequired) {
    throw new DataError("the required field is missing");
  }
  return hasPresence ? undefined : zero;
}

const scalarReader = (field: ProtoField, type: Scalar): FieldReader => ({
  add(_, input, wireType) {
    expectWireType(wireType, type.wireType);
    return type.read(input);
  },
  finish: (found) => (found === undefined ? absent(field, type.zero) : found),
});

const scalarsReader = (type: Scalar): FieldReader<unknown[]> => ({
  add(found, input, wireType) {
    const items = found ?? [];
    if (wireType === type.wireType) {
      items.push(type.read(input));
    } else {
      for (const packed = sized(input, wireType); !packed.isAtEnd;) {
        items.push(type.read(packed));
      }
    }
    return items;
  },
  finish: (found) => found ?? [],
});

const messageReader = (field: ProtoField, read: ReadMessage): FieldReader<ByteReader[]> => ({
  add(found, input, wireType) {
    const parts = found ?? [];
    parts.push(sized(input, wireType));
    return parts;
  },
  finish(found, depth) {
    const parts = found ?? (absent(field, []) as ByteReader[] | undefined);
    return parts && read(parts, deeper(depth));
  },
});

const messagesReader = (read: ReadMessage): FieldReader<unknown[]> => ({
  add(found, input, wireType, depth) {
    const items = found ?? [];
    items.push(read([sized(input, wireType)], deeper(depth)));
    return items;
  },
  finish: (found) => found ?? [],
});

function mapReader(field: ProtoField, keyType: Scalar): FieldReader<Fields> {
  const plain = { ...field, keyType: undefined, isRepeated: false, hasPresence: false };
  const read = fieldsReader([
    { ...plain, name: "key", number: 1, type: keyType },
    { ...plain, name: "value", number: 2 },
  ]);
  return {
    add(found, input, wireType, depth) {
      const entries = found ?? {};
      const entry = read([sized(input, wireType)], depth);
      setField(entries, String(entry["key"]), entry["value"]);
      return entries;
    },
    finish: (found) => found ?? {},
  };
}

function fieldReader(field: ProtoField): FieldReader {
  const { isRepeated, keyType, type } = field;
  if (keyType !== undefined) {
    return mapReader(field, keyType);
  }
  if ("fields" in type) {
    return isRepeated ? messagesReader(readerOf(type)) : messageReader(field, readerOf(type));
  }
  return isRepeated ? scalarsReader(type) : scalarReader(field, type);
}

/** Returns the prototype of a message with declared defaults. An inherited value does not count as set. */
function defaultsOf(declared: readonly ProtoField[]): Fields {
  const properties = declared.map(({ defaultValue: value, name }) => [
    name,
    { value: value instanceof Uint8Array ? value.slice() : value, writable: true },
  ]);
  return Object.defineProperties({}, Object.fromEntries(properties));
}

function fieldsReader(
  fields: readonly ProtoField[],
): (parts: readonly ByteReader[], depth: number) => Fields {
  const slots: Slot[] = [];
  const byNumber: (Slot | undefined)[] = [];
  for (const [index, field] of fields.entries()) {
    const { add, finish } = fieldReader(field);
    const slot = { add, finish, name: field.name, index, oneof: field.oneof };
    slots.push(slot);
    byNumber[field.number] = slot;
  }
  const readPart = (input: ByteReader, found: unknown[], chosen: Chosen, depth: number): void => {
    while (!input.isAtEnd) {
      const tag = input.varint();
      if (tag < 8) {
        throw new DataError("the data has a field with the number 0");
      }
      const slot = byNumber[Math.floor(tag / 8)];
      if (slot === undefined) {
        skip(input, tag & 7);
        continue;
      }
      const { index, oneof } = slot;
      if (oneof !== undefined) {
        // The last field of a oneof wins.
        const earlier = chosen?.get(oneof) ?? index;
        found[earlier] = earlier === index ? found[index] : undefined;
        chosen?.set(oneof, index);
      }
      try {
        found[index] = slot.add(found[index], input, tag & 7, depth);
      } catch (error) {
        throw at(slot.name, error);
      }
    }
  };
  const declared = fields.filter(({ defaultValue }) => defaultValue !== undefined);
  const defaults = declared.length > 0 ? defaultsOf(declared) : undefined;
  // A program can change bytes in place, so messages do not share them.
  const hasBytes = declared.some(({ defaultValue }) => defaultValue instanceof Uint8Array);
  const hasOneof = slots.some(({ oneof }) => oneof !== undefined);
  return (parts, depth) => {
    const found: unknown[] = new Array(slots.length);
    const chosen: Chosen = hasOneof ? new Map() : undefined;
    for (const input of parts) {
      readPart(input, found, chosen, depth);
    }
    const values: Fields = defaults
      ? Object.create(hasBytes ? defaultsOf(declared) : defaults)
      : {};
    for (const { finish, index, name } of slots) {
      try {
        const value = finish(found[index], depth);
        if (value !== undefined) {
          setField(values, name, value);
        }
      } catch (error) {
        throw at(name, error);
      }
    }
    return values;
  };
}

const readers = new WeakMap<ProtoMessage, ReadMessage>();

function readerOf(message: ProtoMessage): ReadMessage {
  let reader = readers.get(message);
  if (reader === undefined) {
    let read: ReturnType<typeof fieldsReader> | undefined;
    reader = (parts, depth) => {
      read ??= fieldsReader([...message.byNumber.values()]);
      const fields = read(parts, depth);
      return message.wellKnown ? message.wellKnown.toJson(fields, depth) : fields;
    };
    readers.set(message, reader);
  }
  return reader;
}

/** @throws DataError */
export const readProtobuf = (message: ProtoMessage, bytes: Uint8Array, depth = 0): unknown =>
  readerOf(message)([new ByteReader(bytes)], depth);
