// The direct path of produce and fetch: it writes and reads the same bytes as cbor-x, without a
// wire value in between. The codec is derived from the schema, and tests compare it with cbor-x
// (ADR 21).

import type { Schema } from "../schema.js";
import { below, mismatch, unwritable } from "../schema-mismatch.js";
import type { CborCodec } from "./codec.js";
import type { CborReader } from "./reader.js";
import { readUuid, writeUuid } from "./uuid-item.js";
import { writeWire } from "./wire-value.js";
import type { CborWriter } from "./writer.js";

type Codec = CborCodec<unknown>;
type Values = Record<string, unknown>;

/** An object, not a pair: destructuring pairs is slow in code that has not run often. */
interface Field extends Codec {
  readonly name: string;
  readonly schema: Schema<unknown>;
}

/** Returns the schema with a `write` and a `read` that bypass cbor-x. */
export function direct<T>(schema: Schema<T>): Schema<T> {
  return { ...schema, ...(codecOf(schema as Schema<unknown>) as CborCodec<T>), isDirect: true };
}

function codecOf(schema: Schema<unknown>): Codec {
  const { node } = schema;
  switch (node.kind) {
    case "integer":
      return integerCodec(node.min, node.max);
    case "uuid":
      return uuidCodec;
    case "nullable":
      return nullableCodec(codecOf(node.inner));
    case "array":
      return arrayCodec(codecOf(node.element), node.maxLength);
    case "map":
    case "tuple":
      return compositeCodec(
        node.kind,
        node.fields.map(([name, field]) => ({ name, schema: field, ...codecOf(field) })),
      );
    case "boolean":
      return checkedCodec(schema, (writer, wire: boolean) => writer.simple(wire));
    case "bytes":
      return checkedCodec(schema, (writer, wire: Uint8Array) => writer.bytes(wire));
    case "text":
      return checkedCodec(schema, (writer, wire: string) => writer.text(wire));
    default:
      return checkedCodec(schema, writeWire);
  }
}

/** The schema checks the value, and `write` gets its wire value. */
function checkedCodec<Wire>(
  schema: Schema<unknown>,
  write: (writer: CborWriter, wire: Wire) => void,
): Codec {
  return {
    write: (writer, value) => write(writer, schema.toWire(value) as Wire),
    read: (reader) => schema.fromWire(reader.value(), ""),
  };
}

function integerCodec(min: number, max: number): Codec {
  return {
    write(writer, value: number) {
      writer.integer(value);
      if (value < min || value > max) {
        throw unwritable("", `an integer from ${min} to ${max}, got ${value}`);
      }
    },
    read(reader) {
      const value = reader.integer();
      if (value === undefined || value < min || value > max) {
        throw mismatch("", value === undefined ? "an integer" : `an integer from ${min} to ${max}`);
      }
      return value;
    },
  };
}

const uuidCodec: Codec = {
  write: writeUuid,
  read(reader) {
    const value = readUuid(reader);
    if (value === undefined) {
      throw mismatch("", "a UUID (16 bytes)");
    }
    return value;
  },
};

function nullableCodec(inner: Codec): Codec {
  return {
    write(writer, value) {
      if (value === null || value === undefined) {
        writer.simple(null);
      } else {
        inner.write(writer, value);
      }
    },
    read: (reader) => (reader.null() ? null : inner.read(reader)),
  };
}

function arrayCodec(element: Codec, maxLength: number): Codec {
  return {
    write(writer, value) {
      if (!Array.isArray(value) || value.length > maxLength) {
        throw unwritable("", `a list of at most ${maxLength}`);
      }
      writer.array(value.length);
      let index = 0;
      try {
        for (; index < value.length; index++) {
          element.write(writer, value[index]);
        }
      } catch (error) {
        throw below(error, String(index));
      }
    },
    read(reader) {
      const length = reader.array();
      if (length === undefined || length > maxLength) {
        throw mismatch("", `a list of at most ${maxLength}`);
      }
      const value = new Array<unknown>(length);
      let index = 0;
      try {
        for (; index < length; index++) {
          value[index] = element.read(reader);
        }
      } catch (error) {
        throw below(error, String(index));
      }
      return value;
    },
  };
}

function compositeCodec(kind: "map" | "tuple", fields: readonly Field[]): Codec {
  const isMap = kind === "map";
  const isSparse = fields.some(({ schema }) => schema.isLeftOut !== undefined);
  const isWritten = ({ name, schema }: Field, value: Values): boolean =>
    schema.isLeftOut?.(value[name]) !== true;
  const allButLast = fields.slice(0, -1);
  /** A tuple leaves out only its last field. Tuples come by the thousand, so it allocates nothing. */
  const writtenOf = (value: Values): readonly Field[] => {
    if (isMap) {
      return fields.filter((field) => isWritten(field, value));
    }
    return isWritten(fields.at(-1) as Field, value) ? fields : allButLast;
  };
  return {
    write(writer, value: Values) {
      if (typeof value !== "object" || value === null) {
        throw unwritable("", "an object");
      }
      const written = isSparse ? writtenOf(value) : fields;
      writer[isMap ? "map" : "array"](written.length);
      let name = "";
      try {
        for (let index = 0; index < written.length; index++) {
          const field = written[index] as Field;
          name = field.name;
          if (isMap) {
            writer.text(name);
          }
          const item = value[name];
          field.write(writer, item === undefined ? field.schema.absent : item);
        }
      } catch (error) {
        throw below(error, name);
      }
    },
    read: (reader) => (isMap ? readMap : readTuple)(reader, fields),
  };
}

/** The value of a missing field: its default, or `null` if it may be that. */
export const absentValue = ({ schema }: Pick<Field, "schema">): unknown =>
  schema.isOptional ? schema.absent : schema.fromWire(undefined, "");

function readTuple(reader: CborReader, fields: readonly Field[]): Values {
  const length = reader.array();
  if (length === undefined) {
    throw mismatch("", "a list");
  }
  const value: Values = {};
  let name = "";
  try {
    for (let index = 0; index < fields.length; index++) {
      const field = fields[index] as Field;
      name = field.name;
      value[name] = index < length ? field.read(reader) : absentValue(field);
    }
  } catch (error) {
    throw below(error, name);
  }
  reader.skip(length - fields.length);
  return value;
}

function readMap(reader: CborReader, fields: readonly Field[]): Values {
  const size = reader.map();
  if (size === undefined) {
    throw mismatch("", "a map");
  }
  const value: Values = {};
  let found = 0;
  let name = "";
  try {
    for (let index = 0, next = 0; index < size; index++, next++) {
      // Most senders write the fields in this order.
      if (next >= fields.length || !reader.isText((fields[next] as Field).name)) {
        next = fields.findIndex((field) => reader.isText(field.name));
      }
      const field = fields[next];
      if (field === undefined) {
        reader.skip(2);
      } else {
        name = field.name;
        value[name] = field.read(reader);
        found++;
      }
    }
    if (found < fields.length) {
      for (const field of fields) {
        name = field.name;
        if (!Object.hasOwn(value, name)) {
          value[name] = absentValue(field);
        }
      }
    }
  } catch (error) {
    throw below(error, name);
  }
  return value;
}
