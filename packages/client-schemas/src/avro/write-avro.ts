// Checks a value and writes it in Avro's binary encoding. Each type is compiled once, into a closure.

import {
  type AvroField,
  type AvroType,
  type RecordType,
  typeName,
  type UnionType,
} from "@millrace/schema-formats";
import { ByteWriter, type Write, writeMember } from "../encoding/byte-writer.js";
import { DataError, deeper, mismatch } from "../encoding/data-error.js";
import * as scalars from "../encoding/scalars.js";
import { appearanceOf, appearanceOfValue, defaultOf, isWrapped } from "./avro-values.js";
import { logicalJsonOf } from "./logical-types.js";

const INT = { bits: 32, isSigned: true } as const;
const LONG = { bits: 64, isSigned: true } as const;

const writeNull: Write = (_, value) => {
  if (value !== null && value !== undefined) {
    throw mismatch("null", value);
  }
};

function enumWriter(symbols: readonly string[]): Write {
  const indexes = new Map<unknown, number>(symbols.map((symbol, index) => [symbol, index]));
  return (out, value) => {
    const index = indexes.get(value);
    if (index === undefined) {
      throw mismatch(`one of ${symbols.join(", ")}`, value);
    }
    out.zigzag(index);
  };
}

/** Writes one block. */
const arrayWriter =
  (write: Write): Write =>
  (out, value, depth) => {
    const items = scalars.listOf(value);
    const { length } = items;
    if (length > 0) {
      out.zigzag(length);
    }
    for (let index = 0; index < length; index++) {
      writeMember(write, index, out, items[index], deeper(depth));
    }
    out.byte(0);
  };

const mapWriter =
  (write: Write): Write =>
  (out, value, depth) => {
    const entries = Object.entries(scalars.fieldsOf(value));
    if (entries.length > 0) {
      out.zigzag(entries.length);
    }
    for (const [key, item] of entries) {
      out.text(key, 2);
      writeMember(write, key, out, item, deeper(depth));
    }
    out.byte(0);
  };

class Compiler {
  readonly #origin: scalars.Origin;
  /** A default is a value of the underlying type, also for a logical type. */
  readonly #ofDefaults: Compiler;
  readonly #records = new Map<RecordType, Write>();

  constructor(origin: scalars.Origin) {
    this.#origin = origin;
    this.#ofDefaults = origin === "json" ? new Compiler("program") : this;
  }

  compile(type: AvroType): Write {
    const write = this.#plain(type);
    const logical = this.#origin === "json" ? logicalJsonOf(type) : undefined;
    return logical ? (out, value, depth) => write(out, logical.fromJson(value), depth) : write;
  }

  #plain(type: AvroType): Write {
    const origin = this.#origin;
    switch (type.kind) {
      case "null":
        return writeNull;
      case "boolean":
        return (out, value) => out.byte(Number(scalars.booleanOf(value)));
      case "int":
      case "long": {
        const range = type.kind === "int" ? INT : LONG;
        return (out, value) => out.zigzag(scalars.integerOf(value, range, origin));
      }
      case "float":
        return (out, value) => out.float(scalars.float32Of(value, origin));
      case "double":
        return (out, value) => out.double(scalars.floatOf(value, origin));
      case "string":
        return (out, value) => out.text(scalars.stringOf(value), 2);
      case "bytes":
      case "fixed":
        return (out, value) => {
          const bytes = scalars.bytesOf(value, origin);
          if (type.kind !== "fixed") {
            out.zigzag(bytes.length);
          } else if (bytes.length !== type.size) {
            throw new DataError(`expected ${type.size} bytes, got ${bytes.length}`);
          }
          out.raw(bytes);
        };
      case "enum":
        return enumWriter(type.symbols);
      case "array":
        return arrayWriter(this.compile(type.element));
      case "map":
        return mapWriter(this.compile(type.element));
      case "record": {
        const write = this.#records.get(type) ?? this.#record(type);
        this.#records.set(type, write);
        return write;
      }
      case "union":
        return this.#union(type);
    }
  }

  #record({ fields }: RecordType): Write {
    // A type may contain itself or begin a very long chain, so its fields wait for the first value.
    let members: readonly (scalars.Member & { readonly write: Write })[] | undefined;
    const refuseUnknown = scalars.unknownFieldCheck(fields);
    return (out, value, depth) => {
      members ??= Array.from(fields.values(), (field) => ({
        ...scalars.memberNamed(field.name),
        write: this.#field(field),
      }));
      const given = refuseUnknown(scalars.fieldsOf(value));
      for (const member of members) {
        writeMember(member.write, member.name, out, scalars.fieldOf(given, member), deeper(depth));
      }
    };
  }

  #field({ default: fallback, type }: AvroField): Write {
    const write = this.compile(type);
    if (fallback === undefined) {
      return write;
    }
    const writeDefault = this.#ofDefaults.compile(type);
    return (out, value, depth) =>
      value === undefined
        ? writeDefault(out, defaultOf(type, fallback), depth)
        : write(out, value, depth);
  }

  /** JSON may give a decimal as a number, and a time as text. */
  #otherSpellingOf(type: AvroType): string | undefined {
    const { isDecimal, time } = (this.#origin === "json" && logicalJsonOf(type)) || {};
    return isDecimal ? "number" : time && "string";
  }

  #union(union: UnionType): Write {
    const branches = union.branches.map((type, index) => ({
      type,
      index,
      write: this.compile(type),
    }));
    const others = branches.filter(({ type }) => type.kind !== "null");
    const byName = new Map<unknown, (typeof branches)[number]>(
      others.map((branch) => [typeName(branch.type), branch]),
    );
    // Of two entries the later counts.
    const byAppearance = new Map([
      ...others.map((branch) => [this.#otherSpellingOf(branch.type), branch] as const).reverse(),
      ...branches.map((branch) => [appearanceOf(branch.type), branch] as const),
    ]);
    // The only candidate gives the better message, and accepts a number that JSON spells.
    const only = others.length === 1 ? others[0] : undefined;
    const hasTags = isWrapped(union);
    return (out, value, depth) => {
      const appearance = appearanceOfValue(value);
      let branch = byAppearance.get(appearance) ?? only;
      let content = value;
      if (hasTags && appearance !== "null") {
        const entries = scalars.isFields(value) ? Object.entries(value) : [];
        branch = entries.length === 1 ? byName.get(entries[0]?.[0]) : undefined;
        content = entries[0]?.[1];
      }
      if (branch === undefined) {
        const names = union.branches.map(typeName).join(", ");
        throw mismatch(
          hasTags ? `{ TYPE: value } with a TYPE of ${names}` : `one of ${names}`,
          value,
        );
      }
      out.zigzag(branch.index);
      branch.write(out, content, depth);
    };
  }
}

/** The result throws `DataError`. */
export function avroWriter(type: AvroType, origin: scalars.Origin): (value: unknown) => Uint8Array {
  const write = new Compiler(origin).compile(type);
  return (value) => ByteWriter.bytesOf((out) => write(out, value, 0));
}
