// Wire values are what cbor-x encodes and decodes: plain objects, arrays, texts, byte strings,
// booleans, null and integers. Schemas convert between them and typed values.

import { unwritable } from "../schema-mismatch.js";
import { createCborX } from "./cbor-x.js";
import type { CborReader } from "./reader.js";
import type { CborWriter } from "./writer.js";

const cborX = createCborX({
  useRecords: false,
  mapsAsObjects: true,
  variableMapSize: true,
  tagUint8Array: false,
});

/** Appends the wire value as one item. */
export function writeWire(writer: CborWriter, wire: unknown): void {
  writer.encoded(cborX.encode(wire));
}

/** Decodes the next item, which `check.ts` has accepted. Byte strings are views. */
export function readWire(reader: CborReader): unknown {
  const { bytes, position: start } = reader;
  const hasByteOrderMark = reader.skip(1);
  if (hasByteOrderMark) {
    // cbor-x drops U+FEFF at the start of a long text.
    reader.position = start;
    return reader.value();
  }
  return cborX.decode(
    new Uint8Array(bytes.buffer, bytes.byteOffset + start, reader.position - start),
  );
}

/**
 * cbor-x writes a number beyond 32 bits as a float, and a bigint as a 64-bit integer.
 * @throws MillraceError `INVALID_ARGUMENT` when the value is no safe integer, or -0.
 */
export function integerToWire(value: number): number | bigint {
  if (!Number.isSafeInteger(value) || Object.is(value, -0)) {
    throw unwritable("", `a safe integer, got ${Object.is(value, -0) ? "-0" : String(value)}`);
  }
  return value >= 2 ** 32 || value < -(2 ** 32) ? BigInt(value) : value;
}

/**
 * Converts a value without a schema. Fields that are `undefined` are left out, and lone surrogates
 * become U+FFFD.
 * @throws MillraceError `INVALID_ARGUMENT`
 */
export function plainToWire(value: unknown): unknown {
  if (typeof value === "number" || typeof value === "bigint") {
    return integerToWire(Number(value));
  }
  if (typeof value === "string") {
    return value.replace(/\p{Surrogate}/gu, "\ufffd");
  }
  if (typeof value === "boolean" || value === null || value instanceof Uint8Array) {
    return value;
  }
  if (Array.isArray(value)) {
    return Array.from(value, plainToWire);
  }
  if (typeof value !== "object") {
    throw unwritable("", `a plain value, got ${typeof value}`);
  }
  const entries = Object.entries(value).filter(([, item]) => item !== undefined);
  return Object.fromEntries(entries.map(([key, item]) => [plainToWire(key), plainToWire(item)]));
}

/** Turns the bigints of a decoded value into numbers. Maps are changed in place. */
export function plainFromWire(wire: unknown): unknown {
  if (typeof wire === "bigint") {
    return Number(wire);
  }
  if (Array.isArray(wire)) {
    return wire.map(plainFromWire);
  }
  if (isWireMap(wire)) {
    for (const key of Object.keys(wire)) {
      wire[key] = plainFromWire(wire[key]);
    }
  }
  return wire;
}

/** Tells whether a decoded value is a map. */
export const isWireMap = (wire: unknown): wire is Record<string, unknown> =>
  typeof wire === "object" && wire !== null && !Array.isArray(wire) && !ArrayBuffer.isView(wire);
