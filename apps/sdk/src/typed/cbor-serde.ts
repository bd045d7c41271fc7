// Keys and values as CBOR (RFC 8949), through cbor-x. Bundlers drop this module when it is unused.

import { describeError, hidesContent, kindOf } from "@millrace/client-core";
import { createCborX } from "@millrace/protocol";
import { coercionIn } from "./large-integers.js";
import { InvalidDataError, present, type Serde, validate, validateAsRead } from "./serde.js";
import type { StandardSchema } from "./standard-schema.js";

/** Plain CBOR with registered tags only, so that programs in other languages can read it. */
const OPTIONS = {
  useRecords: false,
  mapsAsObjects: true,
  variableMapSize: true,
  tagUint8Array: false,
  copyBuffers: true,
};

/** The first bytes of 64-bit integers and of bignums. Without one of them, a value has no `bigint`. */
const BIGINT_HEADS = [0x1b, 0x3b, 0xc2, 0xc3];

/**
 * CBOR, trusted to be a `T`. Unlike JSON it keeps `Date`, `Map`, `Set`, `BigInt`, bytes,
 * `undefined` and `NaN`. An instance of another class is read as a plain object.
 */
export function cbor<T>(): Serde<T>;
/** CBOR that a Standard Schema validator checks when it is sent and when it is read. */
export function cbor<In, Out>(schema: StandardSchema<In, Out>): Serde<In, Out>;
export function cbor(schema?: StandardSchema): Serde<unknown> {
  let codec = createCborX(OPTIONS);
  const convert = <T>(work: () => T): T => {
    try {
      return work();
    } catch (cause) {
      // A failure can leave cbor-x in the middle of a `Map`, with its settings changed.
      codec = createCborX(OPTIONS);
      throw cause instanceof InvalidDataError
        ? cause
        : new InvalidDataError([{ message: `not CBOR: ${describeError(cause)}` }], { cause });
    }
  };
  // cbor-x leaves a property on its input, so it gets a view of its own.
  const read = (bytes: Uint8Array): unknown =>
    convert(() => codec.decode(new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length)));
  // A validator may change its input, so the comparison reads the bytes again.
  const unrounded = (output: unknown, bytes: Uint8Array): unknown => {
    const mayHaveBigint = BIGINT_HEADS.some((head) => bytes.includes(head));
    const issue = mayHaveBigint ? coercionIn(output, read(bytes)) : undefined;
    if (issue !== undefined) {
      throw new InvalidDataError([issue]);
    }
    return output;
  };
  return {
    encoding: "cbor",
    serialize(data) {
      // The copy frees the buffer that all encoders share.
      const bytes = convert(() => new Uint8Array(codec.encode(checked(data))));
      if (schema !== undefined) {
        validate(schema, data);
        unrounded(validateAsRead(schema, read(bytes), "after the conversion to CBOR"), bytes);
      }
      return bytes;
    },
    deserialize(content) {
      const bytes = present(content);
      const value = read(bytes);
      return schema === undefined ? value : unrounded(validate(schema, value), bytes);
    },
  };
}

/** Refuses what cbor-x would read back changed. */
function checked(value: unknown): unknown {
  if (typeof value === "string" && value.startsWith("\uFEFF")) {
    throw new InvalidDataError([{ message: "a text begins with a byte-order mark; remove it" }]);
  }
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) {
    return value;
  }
  if (Object.hasOwn(value, "__proto__")) {
    throw new InvalidDataError([{ message: "an object has the key __proto__; use a Map" }]);
  }
  const isCollection = Array.isArray(value) || value instanceof Map || value instanceof Set;
  if (!isCollection && value.constructor !== Object && !isTagged(value) && hidesContent(value)) {
    const message = `CBOR cannot hold the content of ${kindOf(value)}; copy what you need into a plain object`;
    throw new InvalidDataError([{ message }]);
  }
  for (const member of isCollection ? value : Object.entries(value)) {
    checked(member);
  }
  return value;
}

const isTagged = (value: object): boolean =>
  [Date, RegExp, Error, ArrayBuffer].some((kind) => value instanceof kind);
