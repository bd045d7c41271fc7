// Reads Avro's binary encoding, with the specification's schema resolution: data of the writer's
// type becomes a value of the reader's type. Each pair of types is resolved once, into a closure.

import {
  type AvroField,
  type AvroType,
  type EnumType,
  promotions,
  type RecordType,
  typeName,
  type UnionType,
} from "@millrace/schema-formats";
import { ByteReader } from "../encoding/byte-reader.js";
import { at, DataError, deeper } from "../encoding/data-error.js";
import { shortFloat } from "../encoding/exact-json.js";
import { type Fields, type Origin, setField } from "../encoding/scalars.js";
import { defaultOf, isWrapped } from "./avro-values.js";
import { logicalJsonOf } from "./logical-types.js";

/** A null takes no bytes, so the data's length does not limit the number of values. */
const EXTRA_VALUES_MAX = 1_000_000;
const VALUES_PER_BYTE_MAX = 16;

interface Reading {
  readonly input: ByteReader;
  valuesLeft: number;
}

type Read = (reading: Reading, depth: number) => unknown;

function isSameType(writer: AvroType, reader: AvroType): boolean {
  if (writer.kind !== reader.kind || !("name" in reader && "name" in writer)) {
    return writer.kind === reader.kind;
  }
  return reader.shortName === writer.shortName || reader.aliases.has(writer.shortName);
}

const isPromotable = (writer: AvroType, reader: AvroType): boolean =>
  promotions[writer.kind]?.includes(reader.kind) === true;

/** Only data that has a value of this type fails. */
const unreadable =
  (writer: AvroType, reader: AvroType): Read =>
  () => {
    throw new DataError(`the writer's ${typeName(writer)} cannot be read as ${typeName(reader)}`);
  };

function fieldFor(name: string, writer: RecordType, { fields }: RecordType): AvroField | undefined {
  return (
    fields.get(name) ??
    [...fields.values()].find(
      (field) => field.aliases.includes(name) && !writer.fields.has(field.name),
    )
  );
}

function choose<T>(input: ByteReader, choices: readonly T[]): T {
  const index = input.zigzag();
  const choice = choices[index];
  if (choice === undefined) {
    throw new DataError(`the index ${index} is outside the writer's union or enum`);
  }
  return choice;
}

function readMember(read: Read, step: string | number, reading: Reading, depth: number): unknown {
  try {
    if (--reading.valuesLeft < 0) {
      throw new DataError("the data claims more values than its size allows");
    }
    return read(reading, deeper(depth));
  } catch (error) {
    throw at(step, error);
  }
}

const readBoolean: Read = ({ input }) => {
  const byte = input.byte();
  if (byte > 1) {
    throw new DataError(`the byte ${byte} is no boolean`);
  }
  return byte === 1;
};

function enumReader(writer: EnumType, reader: EnumType): Read {
  const known = new Set(reader.symbols);
  const choices = writer.symbols.map((symbol) => ({
    symbol,
    value: known.has(symbol) ? symbol : reader.default,
  }));
  return ({ input }) => {
    const { symbol, value } = choose(input, choices);
    if (value === undefined) {
      throw new DataError(`the enum ${reader.name} has neither the symbol ${symbol} nor a default`);
    }
    return value;
  };
}

/** Returns the number of items in the next block; 0 at the end. */
function blockLength(input: ByteReader): number {
  const count = input.zigzag();
  if (count < 0) {
    // The block's size in bytes follows a negative count.
    input.zigzag();
  }
  return Math.abs(count);
}

const arrayReader =
  (read: Read): Read =>
  (reading, depth) => {
    const items: unknown[] = [];
    for (
      let left = blockLength(reading.input);
      left > 0;
      left = left - 1 || blockLength(reading.input)
    ) {
      items.push(readMember(read, items.length, reading, depth));
    }
    return items;
  };

const mapReader =
  (read: Read): Read =>
  (reading, depth) => {
    const { input } = reading;
    const entries: Fields = {};
    for (let left = blockLength(input); left > 0; left = left - 1 || blockLength(input)) {
      const key = input.text(input.zigzag());
      setField(entries, key, readMember(read, key, reading, depth));
    }
    return entries;
  };

/** Compiles at the first value, because a type may contain itself or begin a very long chain. */
function lazily(compile: () => Read): Read {
  let read: Read | undefined;
  return (reading, depth) => {
    read ??= compile();
    return read(reading, depth);
  };
}

class Resolver {
  readonly #isForJson: boolean;
  readonly #records = new Map<RecordType, Map<RecordType, Read>>();

  constructor(target: Origin) {
    this.#isForJson = target === "json";
  }

  resolve(writer: AvroType, reader: AvroType): Read {
    if (writer.kind === "union") {
      const branches = writer.branches.map((branch) => lazily(() => this.resolve(branch, reader)));
      return (reading, depth) => choose(reading.input, branches)(reading, depth);
    }
    if (reader.kind === "union") {
      return this.#branch(writer, reader);
    }
    if (!isSameType(writer, reader) && !isPromotable(writer, reader)) {
      return unreadable(writer, reader);
    }
    const read = this.#value(writer, reader);
    const toJson = reader.kind === "float" ? shortFloat : logicalJsonOf(reader)?.toJson;
    return this.#isForJson && toJson
      ? (reading, depth) => toJson(read(reading, depth) as never)
      : read;
  }

  #branch(writer: AvroType, reader: UnionType): Read {
    const { branches } = reader;
    const branch =
      branches.find((each) => each.kind === writer.kind && typeName(each) === typeName(writer)) ??
      branches.find((each) => isSameType(writer, each)) ??
      branches.find((each) => isPromotable(writer, each));
    if (branch === undefined) {
      return unreadable(writer, reader);
    }
    const read = this.resolve(writer, branch);
    const name = typeName(branch);
    return branch.kind !== "null" && isWrapped(reader)
      ? (reading, depth) => ({ [name]: read(reading, depth) })
      : read;
  }

  /** The reader's type has the writer's kind, or one to which that is promoted. */
  #value(writer: Exclude<AvroType, { kind: "union" }>, reader: AvroType): Read {
    switch (writer.kind) {
      case "null":
        return () => null;
      case "boolean":
        return readBoolean;
      case "int":
      case "long":
        if (reader.kind === "long") {
          return ({ input }) => input.zigzag64();
        }
        return writer.kind === "int"
          ? ({ input }) => input.zigzag()
          : ({ input }) => Number(input.zigzag64());
      case "float":
        return ({ input }) => input.fixed(4).getFloat32(0, true);
      case "double":
        return ({ input }) => input.fixed(8).getFloat64(0, true);
      case "string":
      case "bytes":
        return reader.kind === "string"
          ? ({ input }) => input.text(input.zigzag())
          : ({ input }) => new Uint8Array(input.take(input.zigzag()));
      case "fixed":
        return writer.size === (reader as typeof writer).size
          ? ({ input }) => new Uint8Array(input.take(writer.size))
          : unreadable(writer, reader);
      case "enum":
        return enumReader(writer, reader as EnumType);
      case "array":
      case "map": {
        const read = this.resolve(writer.element, (reader as typeof writer).element);
        return writer.kind === "map" ? mapReader(read) : arrayReader(read);
      }
      case "record": {
        const known = this.#records.get(writer) ?? new Map<RecordType, Read>();
        const target = reader as RecordType;
        const read = known.get(target) ?? lazily(() => this.#record(writer, target));
        this.#records.set(writer, known.set(target, read));
        return read;
      }
    }
  }

  #record(writer: RecordType, reader: RecordType): Read {
    const written = Array.from(writer.fields.values(), ({ name, type }) => {
      const field = fieldFor(name, writer, reader);
      return { name, target: field?.name, read: this.resolve(type, field?.type ?? type) };
    });
    const targets = new Set(written.map(({ target }) => target));
    const lacking = [...reader.fields.values()].filter(({ name }) => !targets.has(name));
    // Each value has the reader's order of fields.
    const blank = Object.fromEntries(Array.from(reader.fields.keys(), (name) => [name, null]));
    return (reading, depth) => {
      const fields: Fields = { ...blank };
      for (const { name, read, target } of written) {
        const value = readMember(read, name, reading, depth);
        if (target !== undefined) {
          fields[target] = value;
        }
      }
      for (const { default: fallback, name, type } of lacking) {
        if (fallback === undefined) {
          const message = "the writer's schema lacks the field, and it has no default";
          throw at(name, new DataError(message));
        }
        fields[name] = defaultOf(type, fallback);
      }
      return fields;
    };
  }
}

/** The result throws `DataError`. */
export function avroReader(
  { reader, writer }: { readonly writer: AvroType; readonly reader: AvroType },
  target: Origin,
): (bytes: Uint8Array) => unknown {
  const read = new Resolver(target).resolve(writer, reader);
  return (bytes) => {
    const input = new ByteReader(bytes);
    const valuesLeft = EXTRA_VALUES_MAX + VALUES_PER_BYTE_MAX * bytes.length;
    const value = read({ input, valuesLeft }, 0);
    if (!input.isAtEnd) {
      throw new DataError("the data continues behind the value");
    }
    return value;
  };
}
