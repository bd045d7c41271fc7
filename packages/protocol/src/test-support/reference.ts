// A reference implementation of the schemas. It converts values to and from the plain data that
// another CBOR library (cbor-x) encodes. Tests compare `schema.ts` and the direct path with it.
// It calls none of their code, not even `tupleLength`, so that a mistake there cannot pass.

import { Encoder } from "cbor-x/index-no-eval";
import * as fc from "fast-check";
import { uuidFromBytes, uuidToBytes } from "../bytes/uuid.js";
import { checkCbor } from "../cbor/check.js";
import { ProtocolError } from "../errors.js";
import type { Schema } from "../schema.js";

type AnySchema = Schema<unknown>;
type Values = Readonly<Record<string, unknown>>;

const cborX = new Encoder({ useRecords: false, variableMapSize: true, tagUint8Array: false });

/** cbor-x writes a number above 2^32 as a float, and a bigint as an integer. */
const asInteger = (value: number): number | bigint =>
  Math.abs(value) > 0xffffffff ? BigInt(value) : value;

function toWire(schema: AnySchema, value: unknown): unknown {
  const { node } = schema;
  switch (node.kind) {
    case "integer":
      return asInteger(value as number);
    case "uuid":
      return uuidToBytes(value as string);
    case "nullable":
      return value === null ? null : toWire(node.inner, value);
    case "array":
      return (value as readonly unknown[]).map((item) => toWire(node.element, item));
    case "tuple": {
      const last = node.fields.findLastIndex(
        ([name, field], index) =>
          field.isLeftOut?.((value as Values)[name]) !== true ||
          (index < node.fields.length - 1 && field.absent !== undefined),
      );
      return node.fields
        .slice(0, last + 1)
        .map(([name, field]) => toWire(field, (value as Values)[name]));
    }
    case "map":
      return Object.fromEntries(
        node.fields
          .filter(([name, field]) => field.isLeftOut?.((value as Values)[name]) !== true)
          .map(([name, field]) => [name, toWire(field, (value as Values)[name])]),
      );
    default:
      return value;
  }
}

function demand(isRight: boolean): void {
  if (!isRight) {
    throw new ProtocolError("INVALID_REQUEST", "it does not fit the schema");
  }
}

function fromWire(schema: AnySchema, wire: unknown): unknown {
  const { node } = schema;
  switch (node.kind) {
    case "integer": {
      const value = typeof wire === "bigint" ? Number(wire) : wire;
      demand(typeof value === "number" && value >= node.min && value <= node.max);
      return value;
    }
    case "text":
      demand(typeof wire === "string" && wire.length <= node.maxLength);
      return wire;
    case "oneOf":
      demand(node.values.includes(wire as string));
      return wire;
    case "boolean":
      demand(typeof wire === "boolean");
      return wire;
    case "bytes":
      demand(wire instanceof Uint8Array && wire.length <= node.maxLength);
      return wire;
    case "uuid":
      demand(wire instanceof Uint8Array && wire.length === 16);
      return uuidFromBytes(wire as Uint8Array);
    case "nullable":
      return wire === null || wire === undefined ? null : fromWire(node.inner, wire);
    case "array":
      demand(Array.isArray(wire) && wire.length <= node.maxLength);
      return (wire as unknown[]).map((item) => fromWire(node.element, item));
    case "textMap":
      demand(isMap(wire) && Object.values(wire).every((item) => typeof item === "string"));
      return wire;
    default: {
      const isTuple = node.kind === "tuple";
      demand(isTuple ? Array.isArray(wire) : isMap(wire));
      return Object.fromEntries(
        node.fields.map(([name, field], index) => {
          const part = (wire as Values)[isTuple ? index : name];
          const isAbsent = part === undefined && field.isOptional;
          return [name, isAbsent ? field.absent : fromWire(field, part)];
        }),
      );
    }
  }
}

const isMap = (wire: unknown): wire is Values =>
  typeof wire === "object" &&
  wire !== null &&
  !Array.isArray(wire) &&
  !(wire instanceof Uint8Array);

/** @throws ProtocolError when the bytes are refused, or do not fit */
export const referenceDecode = (schema: AnySchema, bytes: Uint8Array): unknown => {
  checkCbor(bytes);
  return fromWire(schema, cborX.decode(bytes.slice()));
};

export const referenceEncode = (schema: AnySchema, value: unknown): Uint8Array =>
  new Uint8Array(cborX.encode(toWire(schema, value)));

/** Any value of the schema. Lists and texts are short. */
export function anyValueOf(schema: AnySchema): fc.Arbitrary<unknown> {
  const { node } = schema;
  switch (node.kind) {
    case "integer": {
      const { max, min } = node;
      return fc.oneof(fc.integer({ min, max }), fc.constantFrom(min, max));
    }
    case "text":
      return textOf(node.maxLength);
    case "bytes":
      return fc.uint8Array({ maxLength: Math.min(node.maxLength, 300) });
    case "boolean":
      return fc.boolean();
    case "uuid":
      return fc.uuid();
    case "oneOf":
      return fc.constantFrom(...node.values);
    case "nullable":
      return fc.option(anyValueOf(node.inner));
    case "array":
      return fc.array(anyValueOf(node.element), {
        maxLength: Math.min(node.maxLength, 30),
        size: "small",
      });
    case "textMap":
      return fc.dictionary(
        fc.string({ minLength: 1 }).filter((key) => !(key in {}) && key !== "prototype"),
        textOf(40),
        {
          noNullPrototype: true,
        },
      );
    default:
      return fc.record(
        Object.fromEntries(node.fields.map(([name, field]) => [name, fieldOf(field)])),
        { noNullPrototype: true },
      );
  }
}

const fieldOf = (field: AnySchema): fc.Arbitrary<unknown> =>
  field.isOptional ? fc.oneof(anyValueOf(field), fc.constant(field.absent)) : anyValueOf(field);

const textOf = (maxLength: number): fc.Arbitrary<string> =>
  fc
    .oneof(fc.string({ maxLength: 40 }), fc.string({ unit: "grapheme", maxLength: 40 }))
    .filter((text) => text.length <= maxLength);
