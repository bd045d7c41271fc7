// How keys and values become bytes and bytes become keys and values. A serde is synchronous, so
// that records keep the order of their `send` calls.

import {
  type AsJson,
  type ErrorRule,
  isBytes,
  JsonLoss,
  kindOf,
  losslessJson,
  parseJson,
  readArgument,
  rule,
  synchronous,
} from "@millrace/client-core";
import type { SchemaSerde } from "@millrace/client-schemas";
import { createTextDecoder } from "@millrace/runtime";
import { acceptJson, assertExactExponents } from "./large-integers.js";
import type { Issue, StandardSchema } from "./standard-schema.js";

/** Data does not fit: `issues` say why. */
export class InvalidDataError extends Error {
  /** The name in stack traces. */
  override readonly name = "InvalidDataError";
  /** The validator's findings. */
  readonly issues: readonly Issue[];

  constructor(issues: readonly Issue[], options?: { cause?: unknown }) {
    super(issues.map(describe).join("; "), options);
    this.issues = issues;
  }
}

/** Writes `In`, reads `Out`: the same, unless a schema transforms what it reads. */
export interface Serde<In, Out = In> {
  /** null: no key, or a tombstone. @throws InvalidDataError */
  serialize(data: In): Uint8Array | string | null;
  /** `bytes` is a view: copy what is kept. @throws InvalidDataError */
  deserialize(bytes: Uint8Array | null): Out;
  /**
   * The name of the bytes' format, such as `"json"`. A stream application stores it with its state,
   * and refuses to read that state with a serde of another name.
   */
  readonly encoding?: string | undefined;
}

/** The codec of a topic's key or value: a serde, or a Standard Schema validator for JSON. */
export type SerdeLike<In, Out = In> =
  Serde<In, Out> | StandardSchema<In, Out> | SchemaSerde<In, Out>;

// Bytes that are not UTF-8 are refused: U+FFFD in their place would be a different text.
const decoder = createTextDecoder({ fatal: true });

function decode(bytes: Uint8Array): string {
  try {
    return decoder.decode(bytes);
  } catch (cause) {
    throw new InvalidDataError([{ message: "not UTF-8" }], { cause });
  }
}

export function present(bytes: Uint8Array | null): Uint8Array {
  if (bytes === null) {
    throw new InvalidDataError([{ message: "it is null; nullable() allows it" }]);
  }
  return bytes;
}

/**
 * Plain JavaScript can pass anything, and with a null key no consumer of the topic could decode the
 * record.
 */
function checked<T>(data: T, expected: string, fits: boolean): T {
  if (!fits) {
    throw new InvalidDataError([{ message: `expected ${expected}, got ${kindOf(data)}` }]);
  }
  return data;
}

/** UTF-8 text. */
export const text = (): Serde<string> => ({
  serialize: (data) => checked(data, "a string", typeof data === "string"),
  deserialize: (bytes) => decode(present(bytes)),
  encoding: "text",
});

/** UTF-8 text that a Standard Schema validator checks. A bare validator would store JSON, with quotes. */
export function checkedText<In extends string, Out>(
  schema: StandardSchema<In, Out>,
): Serde<In, Out> {
  readArgument(schema, "schema", validatorRule);
  const plain = text();
  return {
    encoding: "text",
    serialize: (data) => plain.serialize(normalized(schema, data)),
    deserialize: (bytes) => validate(schema, plain.deserialize(bytes)),
  };
}

/**
 * Returns the validator's output if that reads back as itself, as after `toLowerCase`. "Ada" and "ada"
 * would otherwise be two keys that look like one. Other transformations apply only on reading.
 */
function normalized(schema: StandardSchema<string, unknown>, data: string): string {
  const output = validate(schema, data);
  if (typeof output !== "string" || output === data) {
    return data;
  }
  try {
    return validate(schema, output) === output ? output : data;
  } catch {
    // The output is no valid input.
    return data;
  }
}

const validatorRule = rule<StandardSchema>(
  "a Standard Schema validator, such as z.string()",
  (value) => typeof Object(value)["~standard"]?.validate === "function",
);

/** Bytes as they are; what is read is a view. */
export const bytes = (): Serde<Uint8Array> => ({
  serialize: (data) => checked(data, "bytes", isBytes(data)),
  deserialize: present,
  encoding: "bytes",
});

/**
 * JSON, trusted to be a `T`: give a Standard Schema validator instead where it has to be checked.
 * A value whose content JSON would lose is refused, such as a `Map`, an `Error`, bytes or `NaN`. A `Date`
 * is read as its ISO text. An integer whose digits a number would change is read as a `bigint`.
 */
export const json = <T>(): Serde<T, AsJson<T>> => ({
  serialize: sendJson,
  deserialize: (content) => readJson(decode(present(content))) as AsJson<T>,
  encoding: "json",
});

/** Also takes null: a record without a key, or a tombstone. */
export function nullable<In, Out>(inner: SerdeLike<In, Out>): Serde<In | null, Out | null> {
  const serde = toSerde(inner);
  const outer: Serde<In | null, Out | null> = {
    encoding: serde.encoding,
    serialize: (data) => (data === null ? null : serde.serialize(data)),
    deserialize: (content) => (content === null ? null : serde.deserialize(content)),
  };
  nullables.set(outer, inner);
  return outer;
}

const nullables = new WeakMap<object, unknown>();

/** Returns the argument of `nullable`, so that a topic finds its schema; else undefined. */
export const innerOfNullable = <In, Out>(
  like: SerdeLike<In, Out>,
): SerdeLike<In, Out> | undefined => nullables.get(like) as SerdeLike<In, Out> | undefined;

/** For the check of what a topic is made with. */
export const serdeLike = rule<SerdeLike<never, unknown>>(
  "a serde such as json() or text(), or a Standard Schema validator",
  (value) => {
    const { serialize, deserialize, "~standard": standard, "~codec": codec } = Object(value);
    return (
      codec !== undefined ||
      typeof standard?.validate === "function" ||
      (typeof serialize === "function" && typeof deserialize === "function")
    );
  },
);

/** A validator becomes a serde for JSON that checks what is sent and what is read. */
export function toSerde<In, Out>(like: SerdeLike<In, Out>): Serde<In, Out> {
  if ("~codec" in like) {
    return { serialize: refuseWithoutTopic, deserialize: refuseWithoutTopic };
  }
  return "~standard" in like ? checkedJson(like) : like;
}

/** Like `toSerde`, for the value of work that has run. JSON stores an `Error` in it as its name, message and code. */
export function toOutcomeSerde<In, Out>(like: SerdeLike<In, Out>): Serde<In, Out> {
  const inner = innerOfNullable(like);
  if (inner !== undefined) {
    return nullable(toOutcomeSerde(inner)) as Serde<In, Out>;
  }
  if ("~standard" in like && !("~codec" in like)) {
    return checkedJson(like, undefined, "store");
  }
  const serde = toSerde(like);
  return serde.serialize === sendJson
    ? { ...serde, serialize: (data) => writeJson(data, "store") }
    : serde;
}

function refuseWithoutTopic(): never {
  throw new TypeError(
    "avro() and protobuf() need the registry; pass them as the key or the value of a topic",
  );
}

/** @param checkSent a further check of a sent value, after its conversion to JSON */
export function checkedJson<In, Out>(
  schema: StandardSchema<In, Out>,
  checkSent?: (json: unknown) => void,
  errors: ErrorRule = "refuse",
): Serde<In, Out> {
  return {
    encoding: "json",
    serialize(data) {
      // The value is validated but sent unchanged: the consumer applies the schema's
      // transformations.
      validate(schema, data);
      const content = writeJson(data, errors);
      checkSent?.(JSON.parse(content));
      acceptJson(content, (value) => validateAsRead(schema, value, JSON_ADVICE), invalidFor);
      return content;
    },
    deserialize(content) {
      const text = decode(present(content));
      let isLarge = false;
      const value = readJson(text, () => {
        isLarge = true;
      });
      if (isLarge) {
        return acceptJson(text, (exact) => validate(schema, exact), invalidFor);
      }
      const output = validate(schema, value);
      assertExactExponents(output, text, invalidFor);
      return output;
    },
  };
}

const invalidFor = (issue: Issue): InvalidDataError => new InvalidDataError([issue]);

const JSON_ADVICE =
  "after the conversion to JSON; let the schema convert it back, as z.coerce.date() and z.coerce.bigint() do, or use cbor(schema)";

/** Checks a value as consumers will get it. `advice` is added to each issue. */
export function validateAsRead(schema: StandardSchema, value: unknown, advice: string): unknown {
  try {
    return validate(schema, value);
  } catch (cause) {
    if (!(cause instanceof InvalidDataError)) {
      throw cause;
    }
    const issues = cause.issues.map(({ message, path }) => ({
      message: `${message} ${advice}`,
      path,
    }));
    throw new InvalidDataError(issues, { cause });
  }
}

export function validate<In, Out>(schema: StandardSchema<In, Out>, value: unknown): Out {
  const result = synchronous(
    schema["~standard"].validate(value),
    "the schema validates asynchronously; records need a synchronous one",
  );
  if (result.issues !== undefined) {
    throw new InvalidDataError(result.issues);
  }
  return result.value;
}

function sendJson(data: unknown): string {
  return writeJson(data, "refuse");
}

function writeJson(data: unknown, errors: ErrorRule): string {
  let content: string | undefined;
  try {
    content = losslessJson(data, errors);
  } catch (cause) {
    throw cause instanceof JsonLoss
      ? new InvalidDataError([{ message: cause.message, path: cause.path }])
      : new InvalidDataError([{ message: `not JSON: ${String(cause)}` }], { cause });
  }
  if (content === undefined) {
    throw new InvalidDataError([{ message: `not JSON: ${typeof data}` }]);
  }
  return content;
}

function readJson(text: string, integerOf?: () => void): unknown {
  try {
    return parseJson(text, integerOf);
  } catch (cause) {
    throw new InvalidDataError([{ message: "not JSON" }], { cause });
  }
}

function describe({ message, path = [] }: Issue): string {
  const steps = path.map((step) => String(typeof step === "object" ? step.key : step));
  return steps.length === 0 ? message : `${steps.join(".")}: ${message}`;
}
