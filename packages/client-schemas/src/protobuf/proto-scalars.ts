// The scalar types of Protobuf.

import type { ByteReader } from "../encoding/byte-reader.js";
import type { ByteWriter } from "../encoding/byte-writer.js";
import { mismatch } from "../encoding/data-error.js";
import {
  booleanOf,
  bytesOf,
  float32Of,
  floatOf,
  integerOf,
  type Origin,
  stringOf,
} from "../encoding/scalars.js";
import type { ValueKind } from "../value-shape.js";

export const wireTypes = { VARINT: 0, FIXED64: 1, SIZED: 2, FIXED32: 5 } as const;

export interface Scalar {
  readonly wireType: number;
  readonly zero: unknown;
  /** The types of its values in JSON. */
  readonly kinds: readonly ValueKind[];
  /** JSON's null is one of its values, and not an absent field. */
  readonly takesNull?: boolean;
  read(input: ByteReader): unknown;
  write(out: ByteWriter, value: unknown, origin: Origin): void;
}

type Form = "varint" | "zigzag" | "fixed";

/** Each returns the number's bits, with a sign or without. */
const readers32: Record<Form, (input: ByteReader) => number> = {
  varint: (input) => input.varint32(),
  zigzag(input) {
    const value = input.varint32();
    return (value >>> 1) ^ -(value & 1);
  },
  fixed: (input) => input.fixed(4).getInt32(0, true),
};
const readers64: Record<Form, (input: ByteReader) => bigint> = {
  varint: (input) => input.varint64(),
  zigzag: (input) => input.zigzag64(),
  fixed: (input) => input.fixed(8).getBigUint64(0, true),
};

function integerReader(bits: 32 | 64, isSigned: boolean, form: Form): Scalar["read"] {
  const [read32, read64] = [readers32[form], readers64[form]];
  if (bits === 32) {
    return isSigned ? read32 : (input) => read32(input) >>> 0;
  }
  return isSigned ? (input) => BigInt.asIntN(64, read64(input)) : read64;
}

function integer(bits: 32 | 64, isSigned: boolean, form: Form): Scalar {
  const range = { bits, isSigned };
  const fixedType = bits === 32 ? wireTypes.FIXED32 : wireTypes.FIXED64;
  return {
    wireType: form === "fixed" ? fixedType : wireTypes.VARINT,
    zero: bits === 32 ? 0 : 0n,
    kinds: ["integer"],
    read: integerReader(bits, isSigned, form),
    write(out, value, origin) {
      const checked = integerOf(value, range, origin);
      if (form === "varint") {
        out.varint(checked);
      } else if (form === "zigzag") {
        out.zigzag(checked);
      } else if (bits === 32) {
        out.fixed32(Number(checked));
      } else {
        out.fixed64(BigInt(checked));
      }
    },
  };
}

const int32 = integer(32, true, "varint");

export const scalarTypes: ReadonlyMap<string, Scalar> = new Map(
  Object.entries<Scalar>({
    int32,
    int64: integer(64, true, "varint"),
    uint32: integer(32, false, "varint"),
    uint64: integer(64, false, "varint"),
    sint32: integer(32, true, "zigzag"),
    sint64: integer(64, true, "zigzag"),
    fixed32: integer(32, false, "fixed"),
    fixed64: integer(64, false, "fixed"),
    sfixed32: integer(32, true, "fixed"),
    sfixed64: integer(64, true, "fixed"),
    float: {
      wireType: wireTypes.FIXED32,
      zero: 0,
      kinds: ["number"],
      read: (input) => input.fixed(4).getFloat32(0, true),
      write: (out, value, origin) => out.float(float32Of(value, origin)),
    },
    double: {
      wireType: wireTypes.FIXED64,
      zero: 0,
      kinds: ["number"],
      read: (input) => input.fixed(8).getFloat64(0, true),
      write: (out, value, origin) => out.double(floatOf(value, origin)),
    },
    bool: {
      wireType: wireTypes.VARINT,
      zero: false,
      kinds: ["boolean"],
      read: (input) => input.varint64() !== 0n,
      write: (out, value) => out.byte(Number(booleanOf(value))),
    },
    string: {
      wireType: wireTypes.SIZED,
      zero: "",
      kinds: ["string"],
      read: (input) => input.text(input.varint()),
      write: (out, value) => out.text(stringOf(value), 1),
    },
    bytes: {
      wireType: wireTypes.SIZED,
      zero: new Uint8Array(),
      kinds: ["string"],
      read: (input) => new Uint8Array(input.take(input.varint())),
      write(out, value, origin) {
        const bytes = bytesOf(value, origin);
        out.varint(bytes.length);
        out.raw(bytes);
      },
    },
  }),
);

/** An enum's value is its name, or its number if this version of the schema has no name for it. */
export function enumScalar(
  values: readonly { readonly name: string; readonly number: number }[],
): Scalar {
  const numbers = new Map(values.map(({ name, number }) => [name, number]));
  const names = new Map([...numbers].reverse().map(([name, number]) => [number, name]));
  return {
    wireType: wireTypes.VARINT,
    zero: names.get(0) ?? 0,
    kinds: ["integer", "symbol"],
    read(input) {
      const number = int32.read(input) as number;
      return names.get(number) ?? number;
    },
    write(out, value, origin) {
      const number = typeof value === "string" ? numbers.get(value) : value;
      if (typeof number !== "number" && typeof number !== "bigint") {
        throw mismatch(`one of ${[...numbers.keys()].join(", ")}`, value);
      }
      int32.write(out, number, origin);
    },
  };
}
