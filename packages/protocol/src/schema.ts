// Schemas of message bodies and internal records. Each converts a typed value to the wire value
// that cbor-x encodes, and back, and names the path of the first field that does not fit. Unknown
// keys and trailing elements are ignored, so an optional field needs no new version. The same
// schemas print the CDDL.
//
// Every program builds thousands of schemas when it starts, and uses a few. So a constructor here
// only creates closures: it builds no text, and copies no object.

import { uuidFromBytes, uuidToBytes } from "./bytes/uuid.js";
import { type CborCodec, plain } from "./cbor/codec.js";
import { CborItem } from "./cbor/reader.js";
import { integerToWire, isWireMap, readWire, writeWire } from "./cbor/wire-value.js";
import type { TopicId } from "./ids.js";
import { below, mismatch, unwritable } from "./schema-mismatch.js";

/** The structure of a schema, for printing the CDDL and for walking schemas. */
export type SchemaNode =
  | { readonly kind: "integer"; readonly min: number; readonly max: number }
  | { readonly kind: "text"; readonly maxLength: number }
  | { readonly kind: "bytes"; readonly maxLength: number }
  | { readonly kind: "boolean" | "uuid" | "textMap" }
  | { readonly kind: "oneOf"; readonly values: readonly string[] }
  | { readonly kind: "nullable"; readonly inner: Schema<unknown> }
  | { readonly kind: "array"; readonly element: Schema<unknown>; readonly maxLength: number }
  | {
      readonly kind: "map" | "tuple";
      readonly fields: readonly (readonly [name: string, schema: Schema<unknown>])[];
    };

export interface Schema<T> extends CborCodec<T> {
  /**
   * Converts a value to what cbor-x encodes.
   * @throws MillraceError `INVALID_ARGUMENT` naming the field that cannot be written.
   */
  toWire(value: T): unknown;
  /**
   * Converts what cbor-x decoded to a typed value.
   * @throws ProtocolError `INVALID_REQUEST` naming the field that does not fit, from `path` on.
   */
  fromWire(wire: unknown, path: string): T;
  /** Whether `write` and `read` bypass cbor-x, as those of produce and fetch do. */
  readonly isDirect?: boolean;
  readonly isOptional: boolean;
  /** The value of an absent optional field. */
  readonly absent?: T | undefined;
  /** Whether a map leaves this value out; by default it writes all. */
  isLeftOut?(value: T): boolean;
  readonly node: SchemaNode;
}

/** The bounds of schemas that set none. */
export const usualLengths = { text: 32_767, bytes: 65_536, array: 100_000 } as const;

export type Infer<S> = S extends Schema<infer T> ? T : never;

type Conversion<T> = Pick<Schema<T>, "toWire" | "fromWire" | "node">;

/** Completes a conversion to a schema whose bytes cbor-x writes and reads. */
export function schemaOf<T>(
  { fromWire, node, toWire }: Conversion<T>,
  ifMissing?: Pick<Schema<T>, "absent" | "isLeftOut">,
): Schema<T> {
  return {
    toWire,
    fromWire,
    node,
    isOptional: ifMissing !== undefined,
    absent: ifMissing?.absent,
    isLeftOut: ifMissing?.isLeftOut,
    write: (writer, value) => writeWire(writer, toWire(value)),
    read: (reader) => fromWire(readWire(reader), ""),
  } as Schema<T>;
}

/** An integer within `min` and `max`, inclusive (default: all safe integers). */
// @__NO_SIDE_EFFECTS__
export function integer(
  min: number = Number.MIN_SAFE_INTEGER,
  max: number = Number.MAX_SAFE_INTEGER,
): Schema<number> {
  return schemaOf({
    toWire(value: number) {
      const wire = integerToWire(value);
      if (value < min || value > max) {
        throw unwritable("", `an integer from ${min} to ${max}, got ${value}`);
      }
      return wire;
    },
    fromWire(wire, path) {
      const value = typeof wire === "bigint" ? Number(wire) : wire;
      if (typeof value !== "number" || !Number.isSafeInteger(value)) {
        throw mismatch(path, "an integer");
      }
      if (value < min || value > max) {
        throw mismatch(path, `an integer from ${min} to ${max}`);
      }
      return value;
    },
    node: { kind: "integer", min, max },
  });
}

/** A schema whose values are their own wire values. */
function verbatim<T>(
  isValid: (value: unknown) => value is T,
  expected: () => string,
  node: SchemaNode,
): Conversion<T> {
  return {
    toWire(value) {
      if (!isValid(value)) {
        throw unwritable("", expected());
      }
      return value;
    },
    fromWire(wire, path) {
      if (!isValid(wire)) {
        throw mismatch(path, expected());
      }
      return wire;
    },
    node,
  };
}

/** Half of a surrogate pair without the other: nothing that UTF-8 can say. */
const loneSurrogate = /\p{Surrogate}/u;

/** UTF-8 text of at most `maxLength` UTF-16 units. */
// @__NO_SIDE_EFFECTS__
export function text(maxLength: number = usualLengths.text): Schema<string> {
  const { fromWire, node, toWire } = verbatim(
    (value): value is string => typeof value === "string" && value.length <= maxLength,
    () => `text of at most ${maxLength} characters`,
    { kind: "text", maxLength },
  );
  return schemaOf({
    fromWire,
    node,
    toWire(value: string) {
      toWire(value);
      if (loneSurrogate.test(value)) {
        throw unwritable("", "text without lone surrogates");
      }
      return value;
    },
  });
}

export const boolean: Schema<boolean> = schemaOf(
  verbatim(
    (value) => typeof value === "boolean",
    () => "true or false",
    { kind: "boolean" },
  ),
);

/** The decoded value is a view of the message. */
// @__NO_SIDE_EFFECTS__
export function bytes(maxLength: number = usualLengths.bytes): Schema<Uint8Array> {
  const isValid = (value: unknown): value is Uint8Array =>
    value instanceof Uint8Array && value.length <= maxLength;
  return schemaOf(
    verbatim(isValid, () => `at most ${maxLength} bytes`, { kind: "bytes", maxLength }),
  );
}

/** One of a closed set of texts. */
// @__NO_SIDE_EFFECTS__
export function oneOf<const T extends string>(...values: readonly T[]): Schema<T> {
  return schemaOf(
    verbatim(
      (value): value is T => values.includes(value as T),
      () => `one of ${values.join(", ")}`,
      { kind: "oneOf", values },
    ),
  );
}

/** A UUID: 16 bytes on the wire, canonical text in memory. */
export const uuid: Schema<TopicId> = schemaOf({
  toWire: uuidToBytes,
  fromWire(wire, path) {
    if (!(wire instanceof Uint8Array) || wire.length !== 16) {
      throw mismatch(path, "a UUID (16 bytes)");
    }
    return uuidFromBytes(wire);
  },
  node: { kind: "uuid" },
});

// @__NO_SIDE_EFFECTS__
export function nullable<T>(inner: Schema<T>): Schema<T | null> {
  return schemaOf<T | null>({
    toWire: (value) => (value === null || value === undefined ? null : inner.toWire(value)),
    fromWire: (wire, path) =>
      wire === null || wire === undefined ? null : inner.fromWire(wire, path),
    node: { kind: "nullable", inner: inner as Schema<unknown> },
  });
}

const withDefault = <T>(inner: Schema<T>, absent: T): Conversion<T> => ({
  toWire: (value) => inner.toWire(value === undefined ? absent : value),
  fromWire: (wire, path) => (wire === undefined ? absent : inner.fromWire(wire, path)),
  node: inner.node,
});

/** A field that may be missing, and then reads as `absent`. Always written. */
// @__NO_SIDE_EFFECTS__
export function optional<T>(inner: Schema<T>, absent: T): Schema<T> {
  return schemaOf(withDefault(inner, absent), { absent });
}

/** It has a name, so that the declarations spell each body once. */
export type WithOptional<Body, Name extends keyof Body> = Omit<Body, Name> &
  Partial<Pick<Body, Name>>;

/**
 * Lets a sender omit the fields that came after the first release of a message. Their names are
 * types, so that no bundle carries them. A bundler drops an unused schema only if the call is marked as pure.
 */
// @__NO_SIDE_EFFECTS__
export const withOptional =
  <Name extends string>() =>
  <Body extends Record<Name, unknown>>(schema: Schema<Body>): Schema<WithOptional<Body, Name>> =>
    schema as never;

/**
 * As `optional`, for a field of a map, or the last one of a tuple, that mostly has this value: it is
 * then left out.
 */
// @__NO_SIDE_EFFECTS__
export function sparse<T>(inner: Schema<T>, absent: T): Schema<T> {
  const isEmpty = (value: unknown): boolean => Array.isArray(value) && value.length === 0;
  return schemaOf(withDefault(inner, absent), {
    absent,
    isLeftOut: (value) =>
      value === undefined || value === absent || (isEmpty(absent) && isEmpty(value)),
  });
}

// @__NO_SIDE_EFFECTS__
export function array<T>(
  element: Schema<T>,
  maxLength: number = usualLengths.array,
): Schema<readonly T[]> {
  return schemaOf({
    toWire(value: readonly T[]) {
      if (!Array.isArray(value) || value.length > maxLength) {
        throw unwritable("", `a list of at most ${maxLength}`);
      }
      return convertEach(value, "", (item: T) => element.toWire(item));
    },
    fromWire(wire, path) {
      if (!Array.isArray(wire) || wire.length > maxLength) {
        throw mismatch(path, `a list of at most ${maxLength}`);
      }
      return convertEach(wire, path, (item) => element.fromWire(item, ""));
    },
    node: { kind: "array", element: element as Schema<unknown>, maxLength },
  });
}

/** Like `map`, but an error names the index, and holes count as `undefined`. */
function convertEach<From, To>(
  items: readonly From[],
  path: string,
  convert: (item: From) => To,
): To[] {
  const converted = new Array<To>(items.length);
  let index = 0;
  try {
    for (; index < items.length; index++) {
      converted[index] = convert(items[index] as From);
    }
  } catch (error) {
    throw below(below(error, String(index)), path);
  }
  return converted;
}

type ShapeOf<S> = { readonly [K in keyof S]: S[K] extends Schema<infer T> ? T : never };

// biome-ignore lint/suspicious/noExplicitAny: a shape holds schemas of every type; Infer restores them.
type AnyShape = Readonly<Record<string, Schema<any>>>;

type Values = Record<string | number, unknown>;

/** Returns how many fields a tuple writes. It leaves out its last one, and then those that have no value. */
export function tupleLength(
  fields: readonly { readonly name: string; readonly schema: Schema<unknown> }[],
  value: Readonly<Record<string, unknown>>,
): number {
  let length = fields.length;
  for (; length > 0; length--) {
    const { name, schema } = fields[length - 1] as (typeof fields)[number];
    const mayBeLeftOut = length === fields.length || schema.absent === undefined;
    if (!mayBeLeftOut || schema.isLeftOut?.(value[name]) !== true) {
      break;
    }
  }
  return length;
}

interface Field {
  readonly name: string;
  readonly schema: Schema<unknown>;
  /** Its key in the wire value: its name in a map, and its index in a tuple. */
  readonly key: string | number;
}

function composite<S extends AnyShape>(kind: "map" | "tuple", shape: S): Schema<ShapeOf<S>> {
  const entries = Object.entries(shape);
  const isMap = kind === "map";
  let known: Field[] | undefined;
  const fieldsOf = (): Field[] =>
    (known ??= entries.map(([name, schema], index) => ({
      name,
      schema,
      key: isMap ? name : index,
    })));
  return schemaOf<ShapeOf<S>>({
    toWire(value: Values) {
      if (typeof value !== "object" || value === null) {
        throw unwritable("", "an object");
      }
      const wire = (isMap ? {} : []) as Values;
      const fields = fieldsOf();
      const length = isMap ? 0 : tupleLength(fields, value);
      for (const { name, schema, key } of fields) {
        try {
          if (typeof key === "number" ? key < length : schema.isLeftOut?.(value[name]) !== true) {
            wire[key] = schema.toWire(value[name]);
          }
        } catch (error) {
          throw below(error, name);
        }
      }
      return wire;
    },
    fromWire(item, path) {
      // The body of a frame is accepted as it is.
      const wire = item instanceof CborItem ? item.as(plain, path) : item;
      if (isMap ? !isWireMap(wire) : !Array.isArray(wire)) {
        throw mismatch(path, isMap ? "a map" : "a list");
      }
      const value: Values = {};
      try {
        for (const { name, schema, key } of fieldsOf()) {
          value[name] = schema.fromWire((wire as Values)[key], name);
        }
      } catch (error) {
        throw below(error, path);
      }
      return value as ShapeOf<S>;
    },
    node: { kind, fields: entries },
  });
}

/** A map with text keys, which are ASCII. */
// @__NO_SIDE_EFFECTS__
export const map = <S extends AnyShape>(shape: S): Schema<ShapeOf<S>> => composite("map", shape);

/** A positional array with named elements; trailing optional elements may be missing. */
// @__NO_SIDE_EFFECTS__
export const tuple = <S extends AnyShape>(shape: S): Schema<ShapeOf<S>> =>
  composite("tuple", shape);

/** One of several maps, chosen by the text in the field `tag`, which each of them has. */
// @__NO_SIDE_EFFECTS__
export function variant<S extends AnyShape>(tag: string, cases: S): Schema<Infer<S[keyof S]>> {
  const tagged = map({ [tag]: oneOf(...Object.keys(cases)) });
  const caseOf = (value: unknown, path: string): Schema<Infer<S[keyof S]>> =>
    cases[tagged.fromWire(value, path)[tag] as keyof S] as Schema<Infer<S[keyof S]>>;
  return schemaOf({
    toWire: (value) => caseOf(value, "").toWire(value),
    fromWire: (wire, path) => caseOf(wire, path).fromWire(wire, path),
    node: tagged.node,
  });
}
