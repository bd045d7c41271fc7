// Checks a value and writes it in Avro's binary encoding.

import { type AvroType, type RecordType, typeName, type UnionType } from "@millrace/schema-formats";
import { ByteWriter } from "../encoding/byte-writer.js";
import { at, DataError, deeper, mismatch } from "../encoding/data-error.js";
import * as scalars from "../encoding/scalars.js";
import { appearanceOf, appearanceOfValue, defaultOf, isWrapped } from "./avro-values.js";
import { logicalJsonOf } from "./logical-types.js";

const INT = { bits: 32, isSigned: true } as const;
const LONG = { bits: 64, isSigned: true } as const;

class AvroWriter {
  readonly out: ByteWriter;
  readonly #origin: scalars.Origin;

  constructor(origin: scalars.Origin, out = new ByteWriter()) {
    this.out = out;
    this.#origin = origin;
  }

  write(type: AvroType, given: unknown, depth: number): void {
    const { out } = this;
    const origin = this.#origin;
    const logical = origin === "json" ? logicalJsonOf(type) : undefined;
    const value = logical === undefined ? given : logical.fromJson(given);
    switch (type.kind) {
      case "null":
        if (value !== null && value !== undefined) {
          throw mismatch("null", value);
        }
        break;
      case "boolean":
        out.byte(Number(scalars.booleanOf(value)));
        break;
      case "int":
      case "long":
        out.zigzag64(scalars.integerOf(value, type.kind === "int" ? INT : LONG, origin));
        break;
      case "float":
        out.fixed(4, (view) => view.setFloat32(0, scalars.float32Of(value, origin), true));
        break;
      case "double":
        out.fixed(8, (view) => view.setFloat64(0, scalars.floatOf(value, origin), true));
        break;
      case "string":
        this.#sized(scalars.utf8Of(value));
        break;
      case "bytes":
        this.#sized(scalars.bytesOf(value, origin));
        break;
      case "fixed":
        this.#fixed(type.size, scalars.bytesOf(value, origin));
        break;
      case "enum":
        this.#symbol(type.symbols, value);
        break;
      case "array":
        this.#items(type.element, [...scalars.listOf(value).entries()], depth);
        break;
      case "map":
        this.#items(type.element, Object.entries(scalars.fieldsOf(value)), depth);
        break;
      case "record":
        this.#record(type, scalars.fieldsOf(value), depth);
        break;
      case "union":
        this.#union(type, value, depth);
        break;
    }
  }

  #sized(bytes: Uint8Array): void {
    this.out.zigzag(bytes.length);
    this.out.raw(bytes);
  }

  #fixed(size: number, bytes: Uint8Array): void {
    if (bytes.length !== size) {
      throw new DataError(`expected ${size} bytes, got ${bytes.length}`);
    }
    this.out.raw(bytes);
  }

  #symbol(symbols: readonly string[], value: unknown): void {
    const index = symbols.indexOf(value as string);
    if (index < 0) {
      throw mismatch(`one of ${symbols.join(", ")}`, value);
    }
    this.out.zigzag(index);
  }

  #member(step: string | number, type: AvroType, value: unknown, depth: number): void {
    try {
      this.write(type, value, deeper(depth));
    } catch (error) {
      throw at(step, error);
    }
  }

  /** Writes one block. The entries of a map have strings as keys. */
  #items(type: AvroType, entries: readonly [string | number, unknown][], depth: number): void {
    if (entries.length > 0) {
      this.out.zigzag(entries.length);
    }
    for (const [key, item] of entries) {
      if (typeof key === "string") {
        this.#sized(scalars.utf8Of(key));
      }
      this.#member(key, type, item, depth);
    }
    this.out.byte(0);
  }

  #record({ fields }: RecordType, value: scalars.Fields, depth: number): void {
    scalars.refuseUnknown(value, fields);
    for (const field of fields.values()) {
      const given = scalars.fieldOf(value, field.name);
      if (given === undefined && field.default !== undefined) {
        // A default is a value of the underlying type, also for a logical type.
        const plain = this.#origin === "json" ? new AvroWriter("program", this.out) : this;
        plain.#member(field.name, field.type, defaultOf(field.type, field.default), depth);
      } else {
        this.#member(field.name, field.type, given, depth);
      }
    }
  }

  /** JSON may give a decimal as a number, and a time as text. */
  #isOtherSpelling(type: AvroType, appearance: string): boolean {
    const { isDecimal, time } = (this.#origin === "json" && logicalJsonOf(type)) || {};
    return appearance === "number" ? isDecimal === true : appearance === "string" && !!time;
  }

  #union(union: UnionType, value: unknown, depth: number): void {
    const { branches } = union;
    const appearance = appearanceOfValue(value);
    const isTagged = isWrapped(union) && appearance !== "null";
    const entries = isTagged && scalars.isFields(value) ? Object.entries(value) : [];
    const [tag, content] = entries.length === 1 ? (entries[0] ?? []) : [];
    const others = branches.filter(({ kind }) => kind !== "null");
    const branch = isTagged
      ? others.find((each) => typeName(each) === tag)
      : (branches.find((each) => appearanceOf(each) === appearance) ??
        others.find((each) => this.#isOtherSpelling(each, appearance)) ??
        // The only candidate gives the better message, and accepts a number that JSON spells.
        (others.length === 1 ? others[0] : undefined));
    if (branch === undefined) {
      const names = branches.map(typeName).join(", ");
      throw mismatch(
        isWrapped(union) ? `{ TYPE: value } with a TYPE of ${names}` : `one of ${names}`,
        value,
      );
    }
    this.out.zigzag(branches.indexOf(branch));
    this.write(branch, isTagged ? content : value, depth);
  }
}

/** @throws DataError */
export function writeAvro(type: AvroType, value: unknown, origin: scalars.Origin): Uint8Array {
  const writer = new AvroWriter(origin);
  writer.write(type, value, 0);
  return writer.out.finish();
}
