// Checks the JavaScript values of the scalar types that Avro and Protobuf share.

import { fromBase64, isBytes } from "@millrace/client-core";
import { JsonNumber } from "@millrace/schema-formats/json";
import { DataError, mismatch } from "./data-error.js";

/** `json`: the value was parsed from JSON, where bytes are base64 and numbers may be strings. */
export type Origin = "program" | "json";

export type Fields = Record<string, unknown>;

/** Whether this is a `Long` of the package `long`, in which protobufjs keeps a 64-bit integer. */
const isLong = (value: unknown): boolean => Object(value).__isLong__ === true;

export function integerOf(
  value: unknown,
  { bits, isSigned }: { readonly bits: 32 | 64; readonly isSigned: boolean },
  origin: Origin,
): number | bigint {
  const isSmall = Number.isSafeInteger(value);
  const number = value as number;
  if (
    isSmall &&
    (isSigned || number >= 0) &&
    (bits === 64 || (isSigned ? number | 0 : number >>> 0) === number)
  ) {
    return number;
  }
  const isDigits =
    origin === "json" && bits === 64 && typeof value === "string" && /^-?\d{1,20}$/.test(value);
  if (isDigits || typeof value === "bigint" || (origin === "program" && isLong(value))) {
    const integer = BigInt(typeof value === "bigint" ? value : String(value));
    if (integer === (isSigned ? BigInt.asIntN(bits, integer) : BigInt.asUintN(bits, integer))) {
      return integer;
    }
  }
  const form = origin === "json" ? "without an exponent" : "a bigint";
  const advice = bits === 64 ? ` (${form} above 2^53)` : "";
  throw mismatch(`${isSigned ? "a" : "an unsigned"} ${bits}-bit integer${advice}`, value);
}

export function floatOf(given: unknown, origin: Origin): number {
  const value = given instanceof JsonNumber ? given.value : given;
  if (origin === "json" && typeof value === "number" && !Number.isFinite(value)) {
    throw new DataError('the number exceeds 1.8e308; write "Infinity" for an infinite one');
  }
  const isSpelled = typeof value === "string" && /^(NaN|-?Infinity)$/.test(value);
  if (
    typeof value === "number" ||
    (origin === "json" && (isSpelled || typeof value === "bigint"))
  ) {
    return Number(value);
  }
  throw typeof value === "bigint"
    ? new DataError("expected a number, got a bigint")
    : mismatch("a number", value);
}

/** Refuses a number that 32 bits would turn into an infinity. */
export function float32Of(value: unknown, origin: Origin): number {
  const number = floatOf(value, origin);
  if (Number.isFinite(number) && !Number.isFinite(Math.fround(number))) {
    throw mismatch("a 32-bit float, which ends at 3.4e38", number);
  }
  return number;
}

export function booleanOf(value: unknown): boolean {
  if (typeof value !== "boolean") {
    throw mismatch("true or false", value);
  }
  return value;
}

export function stringOf(value: unknown): string {
  if (typeof value !== "string") {
    throw mismatch("a string", value);
  }
  return value;
}

export function wellFormed(text: string): string {
  if (/\p{Surrogate}/u.test(text)) {
    throw new DataError("the string has a lone surrogate, which UTF-8 cannot hold");
  }
  return text;
}

export function bytesOf(value: unknown, origin: Origin): Uint8Array {
  if (isBytes(value)) {
    return value;
  }
  const isBase64 =
    typeof value === "string" && value.length % 4 === 0 && /^[A-Za-z\d+/]*={0,2}$/.test(value);
  const decoded = origin === "json" && isBase64 ? fromBase64(value) : undefined;
  if (decoded === undefined) {
    throw mismatch(origin === "json" ? "bytes in base64" : "bytes", value);
  }
  return decoded;
}

/** Accepts plain objects and class instances, but no array, `Map`, `Date` or bytes. */
export const isFields = (value: unknown): value is Fields =>
  Object.prototype.toString.call(value) === "[object Object]" && !(value instanceof JsonNumber);

export function fieldsOf(value: unknown): Fields {
  if (!isFields(value)) {
    throw mismatch("an object", value);
  }
  return value;
}

export function listOf(value: unknown): readonly unknown[] {
  if (!Array.isArray(value)) {
    throw mismatch("an array", value);
  }
  return value;
}

export interface Member {
  readonly name: string;
  /** Every object inherits a property of this name, such as `constructor`. */
  readonly isInherited: boolean;
}

export const memberNamed = (name: string): Member => ({
  name,
  isInherited: name in Object.prototype,
});

export const fieldOf = (fields: Fields, { isInherited, name }: Member): unknown =>
  isInherited && !Object.hasOwn(fields, name) ? undefined : fields[name];

/** An assignment to `__proto__` would replace the prototype. */
export function setField(fields: Fields, name: string, value: unknown): void {
  if (name === "__proto__") {
    Object.defineProperty(fields, name, {
      value,
      configurable: true,
      enumerable: true,
      writable: true,
    });
  } else {
    fields[name] = value;
  }
}

/** Returns a function that refuses a field that the encoding would drop. */
export function unknownFieldCheck(known: ReadonlyMap<string, unknown>): (fields: Fields) => Fields {
  // The values of one type mostly have their fields in one order.
  const usual: string[] = [];
  return (fields) => {
    const keys = Object.keys(fields);
    for (let index = 0; index < keys.length; index++) {
      const key = keys[index] as string;
      if (key === usual[index]) {
        continue;
      }
      if (known.has(key)) {
        usual[index] = key;
      } else if (fields[key] !== undefined) {
        throw new DataError(`the schema has no field ${JSON.stringify(key)}`);
      }
    }
    return fields;
  };
}
