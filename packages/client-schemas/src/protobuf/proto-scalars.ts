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
  utf8Of,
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

export function writeSized(out: ByteWriter, bytes: Uint8Array): void {
  out.varint(bytes.length);
  out.raw(bytes);
}

function integer(bits: 32 | 64, isSigned: boolean, form: "varint" | "zigzag" | "fixed"): Scalar {
  const size = bits === 32 ? 4 : 8;
  const range = { bits, isSigned };
  const readBits = (input: ByteReader): bigint => {
    if (form !== "fixed") {
      return form === "zigzag" ? input.zigzag64() : input.varint64();
    }
    const view = input.fixed(size);
    return size === 4 ? BigInt(view.getUint32(0, true)) : view.getBigUint64(0, true);
  };
  const fixedType = size === 4 ? wireTypes.FIXED32 : wireTypes.FIXED64;
  return {
    wireType: form === "fixed" ? fixedType : wireTypes.VARINT,
    zero: bits === 32 ? 0 : 0n,
    kinds: ["integer"],
    read(input) {
      const raw = readBits(input);
      const value = isSigned ? BigInt.asIntN(bits, raw) : BigInt.asUintN(bits, raw);
      return bits === 32 ? Number(value) : value;
    },
    write(out, value, origin) {
      const checked = integerOf(value, range, origin);
      if (form === "fixed") {
        out.fixed(size, (view) => view.setBigUint64(0, checked, true));
      } else if (form === "zigzag") {
        out.zigzag64(checked);
      } else {
        out.varint64(checked);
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
      write: (out, value, origin) =>
        out.fixed(4, (view) => view.setFloat32(0, float32Of(value, origin), true)),
    },
    double: {
      wireType: wireTypes.FIXED64,
      zero: 0,
      kinds: ["number"],
      read: (input) => input.fixed(8).getFloat64(0, true),
      write: (out, value, origin) =>
        out.fixed(8, (view) => view.setFloat64(0, floatOf(value, origin), true)),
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
      write: (out, value) => writeSized(out, utf8Of(value)),
    },
    bytes: {
      wireType: wireTypes.SIZED,
      zero: new Uint8Array(),
      kinds: ["string"],
      read: (input) => new Uint8Array(input.take(input.varint())),
      write: (out, value, origin) => writeSized(out, bytesOf(value, origin)),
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
