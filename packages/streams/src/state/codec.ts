// Converts the values of state to text. State is always stored serialized, so an operator that
// changes a value and then throws leaves no trace, and a value is the same after a restart.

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

/** Without a serde, the codec is JSON that refuses the values that it would alter. */
export function codecOf<Value>(serde: Serde<Value> | undefined): Codec<Value> {
  if (serde === undefined) {
    return { write: writeExactJson, read: readJson };
  }
  // The operator had no serde when it stored such a value. The round trip validates it.
  const converted = (text: string): Value => {
    try {
      const content = serde.serialize(JSON.parse(text));
      return serde.deserialize(content === null ? null : unpackBytes(pack(content)));
    } catch (cause) {
      throw new ChangedEncoding("the serde refuses a value that was stored without one", cause);
    }
  };
  return {
    write(value) {
      const content = serde.serialize(value);
      return content === null ? "" : `=${pack(content)}`;
    },
    read: (text) =>
      hasSerde(text)
        ? serde.deserialize(text === "" ? null : unpackBytes(text.slice(1)))
        : converted(text),
  };
}

/** No JSON text is empty or begins with an equals sign. */
const hasSerde = (text: string): boolean => text === "" || text.startsWith("=");

function readJson<Value>(text: string): Value {
  if (hasSerde(text)) {
    throw new ChangedEncoding("a value was stored with a serde that its operator no longer has");
  }
  return JSON.parse(text);
}

/** @throws InvalidDataError for a value that `JSON.parse` would not return equal */
export function writeExactJson(value: unknown): string {
  // This call comes first because it rejects cycles.
  const text = JSON.stringify(value);
  assertExact(value);
  return text;
}

function assertExact(value: unknown): void {
  if (typeof value === "string" || typeof value === "boolean" || value === null) {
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
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}
