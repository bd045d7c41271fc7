// The direct path of produce and fetch: it writes and reads the same bytes as cbor-x, without a
// wire value in between. The codec is derived from the schema, and tests compare it with cbor-x
// (ADR 21).
//
// A schema becomes a tree of plans, which two functions interpret. All plans have one shape, so V8
// compiles those functions once, and a field costs no call of a closure.

import { type Schema, type SchemaNode, tupleLength } from "../schema.js";
import { below, mismatch, unwritable } from "../schema-mismatch.js";
import type { CborReader } from "./reader.js";
import { readUuid, writeUuid } from "./uuid-item.js";
import { writeWire } from "./wire-value.js";
import type { CborWriter } from "./writer.js";

type Values = Record<string, unknown>;

interface Plan {
  readonly kind: SchemaNode["kind"];
  /** The field's name in its map or tuple. */
  readonly name: string;
  readonly schema: Schema<unknown>;
  /** The bounds of an integer, or of a list's length. */
  readonly min: number;
  readonly max: number;
  /** The fields of a map or tuple; otherwise the one element or inner value, if there is any. */
  readonly parts: readonly Plan[];
  readonly absent: unknown;
  readonly isLeftOut: ((value: unknown) => boolean) | undefined;
  /** Creates the objects of a map or tuple. */
  readonly Blank: new () => Values;
}

/** Returns the schema with a `write` and a `read` that bypass cbor-x. Their first call makes the plan. */
export function direct<T>(schema: Schema<T>): Schema<T> {
  let known: Plan | undefined;
  const plan = (): Plan => (known ??= planOf(schema as Schema<unknown>));
  return {
    ...schema,
    write: (writer, value) => write(writer, plan(), value),
    read: (reader) => read(reader, plan()) as T,
    isDirect: true,
  };
}

function planOf(schema: Schema<unknown>, name = "", mayBeLeftOut = false): Plan {
  const { absent, node } = schema;
  const maxLength = node.kind === "array" ? node.maxLength : 0;
  const { min, max } = node.kind === "integer" ? node : { min: 0, max: maxLength };
  const isLeftOut = mayBeLeftOut ? schema.isLeftOut?.bind(schema) : undefined;
  const parts = partsOf(node);
  return { kind: node.kind, name, schema, min, max, parts, absent, isLeftOut, Blank: blankType() };
}

function partsOf(node: SchemaNode): Plan[] {
  switch (node.kind) {
    case "nullable":
      return [planOf(node.inner)];
    case "array":
      return [planOf(node.element)];
    case "map":
      return node.fields.map(([name, field]) => planOf(field, name, true));
    case "tuple":
      return node.fields.map(([name, field]) => planOf(field, name));
    default:
      return [];
  }
}

/** Returns a constructor of plain objects. `{}` has room for four fields, and then grows in steps. */
function blankType(): new () => Values {
  function Blank(): void {}
  Blank.prototype = Object.prototype;
  return Blank as unknown as new () => Values;
}

function write(writer: CborWriter, plan: Plan, value: unknown): void {
  switch (plan.kind) {
    case "integer":
      writer.integer(value as number);
      if ((value as number) < plan.min || (value as number) > plan.max) {
        throw unwritable("", `an integer from ${plan.min} to ${plan.max}, got ${value as number}`);
      }
      break;
    case "uuid":
      writeUuid(writer, value as string);
      break;
    case "nullable":
      if (value === null || value === undefined) {
        writer.simple(null);
      } else {
        write(writer, plan.parts[0] as Plan, value);
      }
      break;
    case "array":
      writeArray(writer, plan, value);
      break;
    case "map":
    case "tuple":
      writeFields(writer, plan, value as Values);
      break;
    case "boolean":
      writer.simple(plan.schema.toWire(value) as boolean);
      break;
    case "bytes":
      writer.bytes(plan.schema.toWire(value) as Uint8Array);
      break;
    case "text":
    case "oneOf":
      writer.text(plan.schema.toWire(value) as string);
      break;
    default:
      writeWire(writer, plan.schema.toWire(value));
  }
}

function writeArray(writer: CborWriter, { max, parts }: Plan, value: unknown): void {
  if (!Array.isArray(value) || value.length > max) {
    throw unwritable("", `a list of at most ${max}`);
  }
  writer.array(value.length);
  let index = 0;
  try {
    for (; index < value.length; index++) {
      write(writer, parts[0] as Plan, value[index]);
    }
  } catch (error) {
    throw below(error, String(index));
  }
}

function writeFields(writer: CborWriter, { kind, parts }: Plan, value: Values): void {
  if (typeof value !== "object" || value === null) {
    throw unwritable("", "an object");
  }
  const isMap = kind === "map";
  const length = isMap ? parts.length : tupleLength(parts, value);
  if (isMap) {
    writer.map(writtenCount(parts, value));
  } else {
    writer.array(length);
  }
  let index = 0;
  try {
    for (; index < length; index++) {
      const field = parts[index] as Plan;
      const item = value[field.name];
      if (field.isLeftOut?.(item) === true) {
        continue;
      }
      if (isMap) {
        writer.name(field.name);
      }
      write(writer, field, item === undefined ? field.absent : item);
    }
  } catch (error) {
    throw below(error, (parts[index] as Plan).name);
  }
}

function writtenCount(fields: readonly Plan[], value: Values): number {
  let count = 0;
  for (let index = 0; index < fields.length; index++) {
    const field = fields[index] as Plan;
    count += field.isLeftOut?.(value[field.name]) === true ? 0 : 1;
  }
  return count;
}

function read(reader: CborReader, plan: Plan): unknown {
  switch (plan.kind) {
    case "integer": {
      const value = reader.integer() ?? refuse("an integer");
      return value >= plan.min && value <= plan.max
        ? value
        : refuse(`an integer from ${plan.min} to ${plan.max}`);
    }
    case "uuid":
      return readUuid(reader) ?? refuse("a UUID (16 bytes)");
    case "nullable":
      return reader.null() ? null : read(reader, plan.parts[0] as Plan);
    case "array":
      return readArray(reader, plan);
    case "tuple":
      return readTuple(reader, plan);
    case "map":
      return readMap(reader, plan);
    case "boolean":
      return reader.boolean() ?? refuse("true or false");
    default:
      return plan.schema.fromWire(reader.text() ?? reader.value(), "");
  }
}

function refuse(expected: string): never {
  throw mismatch("", expected);
}

function readArray(reader: CborReader, { max, parts }: Plan): unknown[] {
  const length = reader.array();
  if (length === undefined || length > max) {
    refuse(`a list of at most ${max}`);
  }
  const value = new Array<unknown>(length);
  let index = 0;
  try {
    for (; index < length; index++) {
      value[index] = read(reader, parts[0] as Plan);
    }
  } catch (error) {
    throw below(error, String(index));
  }
  return value;
}

/** The value of a missing field: its default, or `null` if it may be that. */
export const absentValue = ({ schema }: Pick<Plan, "schema">): unknown =>
  schema.isOptional ? schema.absent : schema.fromWire(undefined, "");

function readTuple(reader: CborReader, { Blank, parts }: Plan): Values {
  const length = reader.array() ?? refuse("a list");
  const value = new Blank();
  let index = 0;
  try {
    for (; index < parts.length; index++) {
      const field = parts[index] as Plan;
      value[field.name] = index < length ? read(reader, field) : absentValue(field);
    }
  } catch (error) {
    throw below(error, (parts[index] as Plan).name);
  }
  reader.skip(length - parts.length);
  return value;
}

function readMap(reader: CborReader, { Blank, parts }: Plan): Values {
  const size = reader.map() ?? refuse("a map");
  const value = new Blank();
  /** The fields before this index have been read. */
  let readCount = 0;
  let at = -1;
  try {
    for (let left = size; left > 0; left--) {
      at = readName(reader, parts, at + 1);
      if (at < 0) {
        reader.skip(2);
      } else {
        const field = parts[at] as Plan;
        value[field.name] = read(reader, field);
        readCount += at === readCount ? 1 : 0;
      }
    }
    for (at = readCount; at < parts.length; at++) {
      const field = parts[at] as Plan;
      if (readCount === size || !Object.hasOwn(value, field.name)) {
        value[field.name] = absentValue(field);
      }
    }
  } catch (error) {
    throw below(error, parts[at]?.name ?? "");
  }
  return value;
}

/**
 * Steps over a key, and returns the index of its field. Returns -1, and stays, at an unknown key.
 * Most senders keep the schema's order, so the search begins at `expected`.
 */
function readName(reader: CborReader, fields: readonly Plan[], expected: number): number {
  for (let step = 0; step < fields.length; step++) {
    const index = (expected + step) % fields.length;
    if (reader.isText((fields[index] as Plan).name)) {
      return index;
    }
  }
  return -1;
}
