// Reads Avro's binary encoding, with the specification's schema resolution: data of the writer's
// type becomes a value of the reader's type.

import {
  type AvroField,
  type AvroType,
  type EnumType,
  promotions,
  type RecordType,
  typeName,
} from "@millrace/schema-formats";
import { ByteReader } from "../encoding/byte-reader.js";
import { at, DataError, deeper } from "../encoding/data-error.js";
import { shortFloat } from "../encoding/exact-json.js";
import type { Origin } from "../encoding/scalars.js";
import { defaultOf, wrap } from "./avro-values.js";
import { logicalJsonOf } from "./logical-types.js";

/** A null takes no bytes, so the data's length does not limit the number of values. */
const EXTRA_VALUES_MAX = 1_000_000;
const VALUES_PER_BYTE_MAX = 16;

function isSameType(writer: AvroType, reader: AvroType): boolean {
  if (writer.kind !== reader.kind || !("name" in reader && "name" in writer)) {
    return writer.kind === reader.kind;
  }
  return reader.shortName === writer.shortName || reader.aliases.has(writer.shortName);
}

const isPromotable = (writer: AvroType, reader: AvroType): boolean =>
  promotions[writer.kind]?.includes(reader.kind) === true;

const unreadable = (writer: AvroType, reader: AvroType): DataError =>
  new DataError(`the writer's ${typeName(writer)} cannot be read as ${typeName(reader)}`);

function fieldFor(name: string, writer: RecordType, { fields }: RecordType): AvroField | undefined {
  return (
    fields.get(name) ??
    [...fields.values()].find(
      (field) => field.aliases.includes(name) && !writer.fields.has(field.name),
    )
  );
}

class AvroReader {
  readonly input: ByteReader;
  readonly #isForJson: boolean;
  #valuesLeft: number;

  constructor(bytes: Uint8Array, target: Origin) {
    this.#isForJson = target === "json";
    this.input = new ByteReader(bytes);
    this.#valuesLeft = EXTRA_VALUES_MAX + VALUES_PER_BYTE_MAX * bytes.length;
  }

  read(writer: AvroType, reader: AvroType, depth: number): unknown {
    if (writer.kind === "union") {
      return this.read(this.#choose(writer.branches), reader, depth);
    }
    if (reader.kind === "union") {
      const { branches } = reader;
      const branch =
        branches.find((each) => each.kind === writer.kind && typeName(each) === typeName(writer)) ??
        branches.find((each) => isSameType(writer, each)) ??
        branches.find((each) => isPromotable(writer, each));
      if (branch === undefined) {
        throw unreadable(writer, reader);
      }
      return wrap(reader, branch, this.read(writer, branch, depth));
    }
    if (!isSameType(writer, reader) && !isPromotable(writer, reader)) {
      throw unreadable(writer, reader);
    }
    const value = this.#value(writer, reader, depth);
    if (!this.#isForJson) {
      return value;
    }
    return reader.kind === "float"
      ? shortFloat(value as number)
      : (logicalJsonOf(reader)?.toJson?.(value as Uint8Array) ?? value);
  }

  /** The reader's type has the writer's kind, or one to which that is promoted. */
  #value(writer: Exclude<AvroType, { kind: "union" }>, reader: AvroType, depth: number): unknown {
    const { input } = this;
    switch (writer.kind) {
      case "null":
        return null;
      case "boolean":
        return this.#boolean();
      case "int":
      case "long":
        return reader.kind === "long" ? input.zigzag64() : Number(input.zigzag64());
      case "float":
        return input.fixed(4).getFloat32(0, true);
      case "double":
        return input.fixed(8).getFloat64(0, true);
      case "string":
      case "bytes":
        return reader.kind === "string"
          ? input.text(input.zigzag())
          : new Uint8Array(input.take(input.zigzag()));
      case "fixed":
        if (writer.size !== (reader as typeof writer).size) {
          throw unreadable(writer, reader);
        }
        return new Uint8Array(input.take(writer.size));
      case "enum":
        return this.#symbol(this.#choose(writer.symbols), reader as typeof writer);
      case "array":
      case "map":
        return this.#items(writer, (reader as typeof writer).element, depth);
      case "record":
        return this.#record(writer, reader as RecordType, depth);
    }
  }

  #boolean(): boolean {
    const byte = this.input.byte();
    if (byte > 1) {
      throw new DataError(`the byte ${byte} is no boolean`);
    }
    return byte === 1;
  }

  #choose<T>(choices: readonly T[]): T {
    const index = this.input.zigzag();
    const choice = choices[index];
    if (choice === undefined) {
      throw new DataError(`the index ${index} is outside the writer's union or enum`);
    }
    return choice;
  }

  #symbol(symbol: string, reader: EnumType): unknown {
    const known = reader.symbols.includes(symbol) ? symbol : reader.default;
    if (known === undefined) {
      throw new DataError(`the enum ${reader.name} has neither the symbol ${symbol} nor a default`);
    }
    return known;
  }

  #member(step: string | number, writer: AvroType, reader: AvroType, depth: number): unknown {
    try {
      if (--this.#valuesLeft < 0) {
        throw new DataError("the data claims more values than its size allows");
      }
      return this.read(writer, reader, deeper(depth));
    } catch (error) {
      throw at(step, error);
    }
  }

  #items(
    writer: Extract<AvroType, { element: AvroType }>,
    reader: AvroType,
    depth: number,
  ): unknown {
    const { input } = this;
    const isMap = writer.kind === "map";
    const items: unknown[] = [];
    for (let count = input.zigzag(); count !== 0; count = input.zigzag()) {
      if (count < 0) {
        // The block's size in bytes follows a negative count.
        input.zigzag();
      }
      for (let left = Math.abs(count); left > 0; left--) {
        const key = isMap ? input.text(input.zigzag()) : items.length;
        const item = this.#member(key, writer.element, reader, depth);
        items.push(isMap ? [key, item] : item);
      }
    }
    return isMap ? Object.fromEntries(items as [string, unknown][]) : items;
  }

  #record(writer: RecordType, reader: RecordType, depth: number): unknown {
    const values = new Map<string, unknown>();
    for (const { name, type } of writer.fields.values()) {
      const field = fieldFor(name, writer, reader);
      const value = this.#member(name, type, field?.type ?? type, depth);
      if (field !== undefined) {
        values.set(field.name, value);
      }
    }
    return Object.fromEntries(
      Array.from(reader.fields.values(), ({ name, type, default: fallback }) => {
        if (!values.has(name) && fallback === undefined) {
          throw at(
            name,
            new DataError("the writer's schema lacks the field, and it has no default"),
          );
        }
        return [name, values.has(name) ? values.get(name) : defaultOf(type, fallback)];
      }),
    );
  }
}

/** @throws DataError */
export function readAvro(
  bytes: Uint8Array,
  { reader, writer }: { readonly writer: AvroType; readonly reader: AvroType },
  target: Origin,
): unknown {
  const avro = new AvroReader(bytes, target);
  const value = avro.read(writer, reader, 0);
  if (!avro.input.isAtEnd) {
    throw new DataError("the data continues behind the value");
  }
  return value;
}
