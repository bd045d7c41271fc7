// The JSON of Avro's logical types. A type that is stored in bytes is always text. One that is
// stored as a count is printed as that count, as in Avro's own JSON, and is also read from text.

import type { AvroType, LogicalType } from "@millrace/schema-formats";
import { ByteReader } from "../encoding/byte-reader.js";
import { ByteWriter } from "../encoding/byte-writer.js";
import { DataError, mismatch } from "../encoding/data-error.js";
import {
  checkDigits,
  type Decimal,
  decimalOf,
  decimalText,
  digitsOf,
  rescaled,
} from "../encoding/decimal.js";
import { momentOf } from "../encoding/time-text.js";
import type { TimeForm } from "../value-shape.js";

export interface LogicalJson {
  /** Returns the value of the underlying type. @throws DataError */
  fromJson(value: unknown): unknown;
  /** Present if the underlying value is not printed as it is. @throws DataError */
  toJson?(bytes: Uint8Array): string;
  readonly isDecimal?: boolean;
  readonly time?: TimeForm;
}

const hexOf = (bytes: Uint8Array): string =>
  Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");

const fromHex = (hex: string): Uint8Array =>
  Uint8Array.from(hex.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));

/** Returns the two's complement, big-endian, in `size` bytes or as few as possible. */
function complementOf(integer: bigint, size?: number): Uint8Array {
  const bits = integer === 0n ? 0 : (integer < 0n ? ~integer : integer).toString(2).length;
  const length = size ?? Math.floor(bits / 8) + 1;
  if (BigInt.asIntN(8 * length, integer) !== integer) {
    throw new DataError(`the decimal does not fit into ${length} bytes`);
  }
  const hex = BigInt.asUintN(8 * length, integer).toString(16);
  return fromHex(hex.padStart(2 * length, "0"));
}

function integerIn(complement: Uint8Array): bigint {
  checkDigits(2 * complement.length);
  return BigInt.asIntN(8 * complement.length, BigInt(`0x0${hexOf(complement)}`));
}

function givenDecimal(value: unknown): Decimal {
  const given = decimalOf(value);
  if (given === undefined) {
    throw mismatch("a decimal such as 12.34", value);
  }
  return given;
}

/** A schema without a precision gets no limit: as plain bytes, "1200" would pass for base64. */
const decimal = ({ precision, scale }: LogicalType, size: number | undefined): LogicalJson => ({
  isDecimal: true,
  fromJson(value) {
    const given = givenDecimal(value);
    const unscaled = rescaled(given, scale);
    if (unscaled === undefined) {
      throw new DataError(`${decimalText(given)} has more than ${scale} decimal places; round it`);
    }
    if (precision > 0 && digitsOf(unscaled).length > precision) {
      throw new DataError(
        `${decimalText(given)} has more than ${precision - scale} digits before the point`,
      );
    }
    return complementOf(unscaled, size);
  },
  toJson: (bytes) => decimalText({ unscaled: integerIn(bytes), scale }),
});

/** Each value holds its digits as Avro's `bytes`, and then its scale as an `int`. */
const bigDecimal: LogicalJson = {
  isDecimal: true,
  fromJson(value) {
    const { scale, unscaled } = givenDecimal(value);
    const digits = complementOf(unscaled);
    return ByteWriter.bytesOf((out) => {
      out.zigzag(digits.length);
      out.raw(digits);
      out.zigzag(scale);
    });
  },
  toJson(bytes) {
    const input = new ByteReader(bytes);
    return decimalText({ unscaled: integerIn(input.take(input.zigzag())), scale: input.zigzag() });
  },
};

function uuidOf(value: unknown): string {
  if (typeof value !== "string" || !/^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i.test(value)) {
    throw mismatch("a UUID such as 123e4567-e89b-12d3-a456-426614174000", value);
  }
  return value;
}

const fixedUuid: LogicalJson = {
  fromJson: (value) => fromHex(uuidOf(value).replaceAll("-", "")),
  toJson: (bytes) => hexOf(bytes).replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-"),
};

const DURATION =
  /^P(?=.)(?:(\d+)Y)?(?:(\d+)M)?(?:(\d+)W)?(?:(\d+)D)?(?:T(?=.)(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d{1,3})?)S)?)?$/;

/** Months, days and milliseconds, each in 32 bits without a sign, little-endian. */
const duration: LogicalJson = {
  fromJson(value) {
    const match = typeof value === "string" ? DURATION.exec(value) : null;
    const part = (index: number): number => Number(match?.[index] ?? 0);
    const ms = Math.round(1000 * (3600 * part(5) + 60 * part(6) + part(7)));
    const counts = [12 * part(1) + part(2), 7 * part(3) + part(4), ms];
    if (match === null || counts.some((count) => count >= 2 ** 32)) {
      throw mismatch(
        "a duration such as P1M2DT3.5S, with less than 1193 hours behind the T",
        value,
      );
    }
    return ByteWriter.bytesOf((out) => {
      for (const count of counts) {
        out.fixed32(count);
      }
    });
  },
  toJson(bytes) {
    const input = new ByteReader(bytes);
    const next = (): number => input.fixed(4).getUint32(0, true);
    return `P${next()}M${next()}DT${next() / 1000}S`;
  },
};

const DAY_NANOS = 86_400_000_000_000n;
const unitNanos = { days: DAY_NANOS, millis: 1_000_000n, micros: 1_000n, nanos: 1n };

/** `complete` makes a whole date and time of a text, with a zone only if `hasZone`. */
const timeTexts = {
  date: { expected: "a date such as 2026-03-02", complete: (text: string) => `${text}T00:00` },
  time: { expected: "a time such as 14:30:00", complete: (text: string) => `1970-01-01T${text}` },
  timestamp: { expected: "a time with its zone, such as 2026-03-02T14:30:00Z", complete: String },
  local: { expected: "a time without a zone, such as 2026-03-02T14:30:00", complete: String },
};

function counted(kind: keyof typeof timeTexts, unit: keyof typeof unitNanos): LogicalJson {
  const { complete, expected } = timeTexts[kind];
  const size = unitNanos[unit];
  const time: TimeForm = {
    expected: unit === "millis" || unit === "micros" ? `${expected}, in whole ${unit}` : expected,
    isDate: kind === "date",
    countOf(text) {
      const moment = momentOf(complete(text));
      if (moment?.hasZone !== (kind === "timestamp")) {
        return undefined;
      }
      const nanos = BigInt(moment.seconds) * 1_000_000_000n + BigInt(moment.nanos);
      return nanos % size === 0n ? nanos / size : undefined;
    },
  };
  return {
    time,
    fromJson(value) {
      const isText = typeof value === "string" && !/^-?\d+$/.test(value);
      const count = isText ? time.countOf(value) : value;
      const isOutsideDay =
        kind === "time" && (Number(count) < 0 || Number(count) >= DAY_NANOS / size);
      if (count === undefined || isOutsideDay) {
        throw mismatch(time.expected, value);
      }
      return count;
    },
  };
}

/** By the logical type and the type that it annotates. Avro ignores any other pair. */
const plainTypes = new Map<string, LogicalJson>([
  ["big-decimal bytes", bigDecimal],
  ["uuid string", { fromJson: uuidOf }],
  ["uuid 16", fixedUuid],
  ["duration 12", duration],
  ["date int", counted("date", "days")],
  ["time-millis int", counted("time", "millis")],
  ["time-micros long", counted("time", "micros")],
  ...(["millis", "micros", "nanos"] as const).flatMap((unit): [string, LogicalJson][] => [
    [`timestamp-${unit} long`, counted("timestamp", unit)],
    [`local-timestamp-${unit} long`, counted("local", unit)],
  ]),
]);

export function logicalJsonOf(type: AvroType): LogicalJson | undefined {
  const logical = "logical" in type ? type.logical : undefined;
  if (logical === undefined) {
    return undefined;
  }
  const size = type.kind === "fixed" ? type.size : undefined;
  const isDecimal = logical.name === "decimal" && (type.kind === "bytes" || size !== undefined);
  return isDecimal && Number.isInteger(logical.scale) && logical.scale >= 0
    ? decimal(logical, size)
    : plainTypes.get(`${logical.name} ${size ?? type.kind}`);
}
