// Writes JSON with a `bigint` as its digits, and refuses a value whose content JSON would lose.

import { reasonOf } from "@millrace/protocol";
import { kindOf } from "../options/wording.js";

type Holder = Readonly<Record<string, unknown>>;
/** Returns what is written for a member. */
type Check = (holder: Holder, key: string, value: unknown) => unknown;

/** The part of an error that is stored. */
export interface ErrorFields {
  readonly name: string;
  readonly message: string;
  readonly code?: string | number;
}

/** The treatment of an `Error`. Work that has run must not fail for it, while a sender can still correct its call. */
export type ErrorRule = "refuse" | "store";

/** JSON would lose the content of the member at `path`. */
export class JsonLoss extends Error {
  path: readonly string[] = [];
}

/**
 * Works like `JSON.stringify`, and writes a `bigint` as its digits.
 * @param check gets each member after its `toJSON`
 */
export function stringifyJson(data: unknown, indent?: number, check?: Check): string {
  let mark = "";
  let hasBigInt = false;
  function replace(this: Holder, key: string, value: unknown): unknown {
    if (typeof value === "bigint") {
      hasBigInt = true;
      return mark + value;
    }
    return check === undefined || typeof value === "string" ? value : check(this, key, value);
  }
  const text = JSON.stringify(data, replace, indent);
  if (!hasBigInt) {
    return text;
  }
  // A mark that the text lacks tells the digits from any string.
  mark = "~";
  while (text.includes(mark)) {
    mark += mark;
  }
  return JSON.stringify(data, replace, indent).replace(/"(~+)(-?\d+)"/g, (whole, found, digits) =>
    found === mark ? digits : whole,
  );
}

/**
 * Returns undefined for what is no data at all, such as a function.
 * @throws JsonLoss, and what `JSON.stringify` throws
 */
export function losslessJson(data: unknown, errors: ErrorRule = "refuse"): string | undefined {
  const check = errors === "store" ? storeErrors : refuseLoss;
  try {
    return stringifyJson(data, undefined, check);
  } catch (error) {
    if (error instanceof JsonLoss) {
      error.path = pathOfLoss(data, check);
    }
    throw error;
  }
}

/** Writes the data again, so that data without a loss pays nothing for paths. */
function pathOfLoss(data: unknown, check: Check): readonly string[] {
  const paths = new Map<unknown, readonly string[]>();
  let path: readonly string[] = [];
  try {
    stringifyJson(data, undefined, (holder, key, value) => {
      path = paths.get(holder)?.concat(key) ?? [];
      paths.set(value, path);
      return check(holder, key, value);
    });
  } catch {
    // The last path is that of the loss.
  }
  return path;
}

const OR_CBOR = ", or use cbor()";

/** Other fields can hold credentials, such as the headers of a failed request. */
export function errorFields(error: unknown): ErrorFields {
  const { code, message, name } = Object(error);
  return {
    name: typeof name === "string" ? name : "Error",
    message: typeof message === "string" ? message : reasonOf(error),
    ...((typeof code === "string" || Number.isFinite(code)) && { code }),
  };
}

const isError = (value: unknown): boolean => value instanceof Error || tagOf(value) === "Error";

/** An error's own `toJSON` can print its request, so the member counts as it was before that. */
const storeErrors: Check = (holder, key, value) => {
  const error = typeof value === "object" ? [holder[key], value].find(isError) : undefined;
  return error === undefined ? refuseLoss(holder, key, value) : errorFields(error);
};

/** `undefined` and functions have no content. An object leaves them out, and a list has null for them. */
function refuseLoss(holder: Holder, key: string, value: unknown): unknown {
  let problem: string | undefined;
  if (typeof value === "number") {
    problem = Number.isFinite(value) ? undefined : `${value}; convert it${OR_CBOR}`;
  } else if (typeof value === "object") {
    problem = problemOfObject(holder[key], value);
  } else if (typeof value === "symbol") {
    problem = "a symbol; convert it";
  }
  if (problem !== undefined) {
    throw new JsonLoss(`JSON cannot hold ${problem}`);
  }
  return value;
}

/** @param given the member before its `toJSON` */
function problemOfObject(given: unknown, value: object | null): string | undefined {
  if (value === null) {
    return tagOf(given) === "Date" ? "an invalid Date; correct it, or write null" : undefined;
  }
  if (ArrayBuffer.isView(given)) {
    return `bytes; encode them as base64${OR_CBOR}`;
  }
  const isPlain = Array.isArray(value) || Object.getPrototypeOf(value) === Object.prototype;
  if (isPlain || !hidesContent(value)) {
    return undefined;
  }
  return /^(Map|Set|RegExp|ArrayBuffer)$/.test(tagOf(value))
    ? `${kindOf(value)}; convert it${OR_CBOR}`
    : `the content of ${kindOf(value)}; copy what you need into a plain object`;
}

/** The tag also names the built-in objects of another realm. */
const tagOf = (value: unknown): string => Object.prototype.toString.call(value).slice(8, -1);

/** Returns whether an object's content lies outside its public fields. */
export function hidesContent(value: object): boolean {
  const tag = tagOf(value);
  if (/^(String|Number|Boolean)$/.test(tag)) {
    return false;
  }
  if (tag === "Error" || (tag !== "Object" && Symbol.iterator in value)) {
    return true;
  }
  return Object.keys(value).length === 0 && (tag !== "Object" || hasPrivateState(value));
}

/** A class without fields, getters and private names is only a marker, and loses nothing. */
function hasPrivateState(value: object): boolean {
  const prototype: object | null = Object.getPrototypeOf(value);
  if (prototype === null || Object.getPrototypeOf(prototype) === null) {
    return false;
  }
  return (
    Object.values(Object.getOwnPropertyDescriptors(prototype)).some(({ get }) => get) ||
    String(prototype.constructor).includes(".#") ||
    hasPrivateState(prototype)
  );
}
