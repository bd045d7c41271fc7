// Converts the values of state to text. State is always stored serialized, so an operator that
// changes a value and then throws leaves no trace, and a value is the same after a restart.

import { exactInteger, parseJson, stringifyJson } from "@millrace/client-core";
import { reasonOf } from "@millrace/protocol";
import { InvalidDataError, type Serde } from "millrace";
import { FatalError } from "./fatal-error.js";
import { pack, unpackBytes } from "./packed.js";

export interface Codec<Value> {
  write(value: Value): string;
  read(text: string): Value;
}

/** The stored state does not fit the application. */
export class ChangedEncoding extends FatalError {
  constructor(problem: string, cause?: unknown) {
    const remedy = "undo the change, or stop all processes and run millrace streams reset";
    super("INVALID_CONFIG_VALUE", `${problem}: ${remedy}`, { cause });
  }
}

export const numberCodec: Codec<number> = { write: String, read: Number };

const TAGS = new Map([
  ["bytes", "B"],
  ["cbor", "C"],
  ["json", "J"],
  ["text", "T"],
]);
/** The tag of a serde without an `encoding`. */
const UNNAMED = "U";
/** The tag of every serde in 675763c3. */
const UNKNOWN = "=";

/** Returns the tag that a value begins with. No JSON text begins with one. */
const tagIn = (text: string): string | undefined => /^(?:[=A-Z]|<[^>]*>)/.exec(text)?.[0];
const hasSerde = (text: string): boolean => text === "" || tagIn(text) !== undefined;

const tagOf = (encoding: string | undefined): string =>
  encoding === undefined ? UNNAMED : (TAGS.get(encoding) ?? `<${encodeURIComponent(encoding)}>`);

function nameOf(tag: string): string {
  const known = [...TAGS].find(([, each]) => each === tag)?.[0];
  return known ?? (decodeURIComponent(tag.slice(1, -1)) || "a serde without an encoding");
}

/**
 * Without a serde, the codec is JSON that refuses the values that it would alter. With a serde, a
 * value is the tag of its encoding and its packed bytes, or empty if the serde writes null.
 */
export function codecOf<Value>(serde: Serde<Value> | undefined): Codec<Value> {
  if (serde === undefined) {
    return { write: writeExactJson, read: readJson };
  }
  const own = tagOf(serde.encoding);
  // A user's serde can get a name later.
  const readable = [own, UNKNOWN, ...(own.length > 1 ? [UNNAMED] : [])];
  const bytesOf = (text: string, tag: string | undefined): Uint8Array | null => {
    if (text === "" || tag !== undefined) {
      return tag === undefined ? null : unpackBytes(text.slice(tag.length));
    }
    // The operator had no serde when it stored this value. The round trip validates it.
    const content = serde.serialize(parseJson(text) as Value);
    return content === null ? null : unpackBytes(pack(content));
  };
  return {
    write(value) {
      const content = serde.serialize(value);
      return content === null ? "" : own + pack(content);
    },
    read(text) {
      const tag = text.startsWith(own) ? own : tagIn(text);
      if (tag !== undefined && !readable.includes(tag)) {
        throw new ChangedEncoding(
          `a value was stored with ${nameOf(tag)}, and its operator now has ${nameOf(own)}`,
        );
      }
      try {
        return serde.deserialize(bytesOf(text, tag));
      } catch (cause) {
        throw new ChangedEncoding(`a serde refuses a stored value (${reasonOf(cause)})`, cause);
      }
    },
  };
}

function readJson<Value>(text: string): Value {
  if (hasSerde(text)) {
    throw new ChangedEncoding("a value was stored with a serde that its operator no longer has");
  }
  return parseJson(text) as Value;
}

/** @throws InvalidDataError for a value that would not be read back equal */
export function writeExactJson(value: unknown): string {
  // This comes first because it rejects cycles.
  let text: string;
  try {
    text = JSON.stringify(value);
  } catch {
    // Only a value with a `bigint` takes the slower way.
    text = stringifyJson(value);
  }
  assertExact(value);
  return text;
}

function assertExact(value: unknown): void {
  if (typeof value === "string" || typeof value === "boolean" || value === null) {
    return;
  }
  if (typeof value === "bigint" && exactInteger(String(value)) === value) {
    return;
  }
  if (Array.isArray(value)) {
    for (const item of value) {
      assertExact(item);
    }
  } else if (isPlainObject(value)) {
    for (const name in value) {
      if (value[name] !== undefined) {
        assertExact(value[name]);
      }
    }
  } else if (!Number.isFinite(value)) {
    const kind = typeof value === "number" ? value : (value?.constructor?.name ?? typeof value);
    const message = `JSON cannot hold ${kind}; convert it, or give the operator a serde such as cbor()`;
    throw new InvalidDataError([{ message }]);
  }
}

/** Also accepts the objects of another realm, which Jest's tests create. */
function isPlainObject(value: unknown): value is Record<string, unknown> {
  if (typeof value !== "object") {
    return false;
  }
  const prototype = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null || hasDefaults(prototype);
}

/** Whether this is the prototype of a Protobuf message. Its defaults are no content, because they are not set. */
const hasDefaults = (prototype: object): boolean =>
  !Object.hasOwn(prototype, "constructor") &&
  isPlainObject(prototype) &&
  Object.values(Object.getOwnPropertyDescriptors(prototype)).every(
    (property) => "value" in property && !property.enumerable,
  );
