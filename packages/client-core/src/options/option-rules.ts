// The rules for single options, from which option tables are built.

import { MillraceError } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import { mismatch } from "./wording.js";

/**
 * Returns an option's value, or throws an error that names the option, what it takes, and what
 * came. `Missing` is what holds when the option is not given; a plain rule insists on it. `T` is
 * exact: in an `OptionTable`, a rule that takes more or less than the interface declares does not
 * compile. `warn` receives warnings about unknown members and doubtful values.
 */
export type Rule<in out T, out Missing = never> = (
  value: unknown,
  name: string,
  warn?: (message: string, outcome?: string) => void,
) => T | Missing;

/**
 * Returns the error for an invalid argument. The error is definite, because nothing has been sent.
 */
export function refusal(message: string, cause?: unknown): MillraceError {
  return new MillraceError("INVALID_CONFIG_VALUE", message, { cause, details: { definite: true } });
}

/** A rule from a test and the words that end the sentence "expected ...". */
export function rule<T>(expected: string, fits: (value: unknown) => boolean): Rule<T> {
  return (value, name) => {
    if (!fits(value)) {
      throw refusal(mismatch(name, expected, value));
    }
    return value as T;
  };
}

/** The same rule; `value` holds when the option is not given. */
export function withDefault<T>(read: Rule<T>, value: T): Rule<T, T> {
  return (given, name, warn) => (given === undefined ? value : read(given, name, warn));
}

/** The same rule; the option may stay `undefined`. */
export function optional<T>(read: Rule<T>): Rule<T, undefined> {
  return (given, name, warn) => (given === undefined ? undefined : read(given, name, warn));
}

export const trueOrFalse = rule<boolean>("true or false", (value) => typeof value === "boolean");

export function numberFrom(min: number, max: number): Rule<number> {
  const fits = (value: unknown) => typeof value === "number" && value >= min && value <= max;
  return rule(`a number from ${min} to ${max}`, fits);
}

export function integerFrom(min: number, max: number): Rule<number> {
  const fits = (value: unknown) => isInteger(value) && value >= min && value <= max;
  return rule(`an integer from ${min} to ${max}`, fits);
}

/** Exactly these values. */
export function oneOf<const T extends readonly (string | number)[]>(
  ...choices: T
): Rule<T[number]> {
  const words = choices.map((choice) => JSON.stringify(choice));
  const last = words.pop() ?? "";
  const expected = words.length === 0 ? last : `${words.join(", ")} or ${last}`;
  return rule(expected, (value) => choices.some((choice) => choice === value));
}

/** A list; each element is checked by `read`. Returns a copy. */
export function listOf<T>(read: Rule<T>): Rule<readonly T[]> {
  return (value, name, warn) => {
    if (!Array.isArray(value)) {
      throw refusal(mismatch(name, "a list", value));
    }
    return Array.from(value, (element, index) => read(element, `${name}[${index}]`, warn));
  };
}

/** A text; `what` names its meaning. */
export function textOf(what: string): Rule<string> {
  return rule(what, (value) => typeof value === "string");
}

/** An object with these members, which are functions or objects; `expected` names it in errors. */
export function objectWith<T extends object>(
  expected: string,
  ...members: readonly (keyof T & string)[]
): Rule<T> {
  return rule(expected, (value) => {
    if (typeof value !== "object" || value === null) {
      return false;
    }
    const object = value as Readonly<Record<string, unknown>>;
    return members.every((name) => ["function", "object"].includes(typeof object[name]));
  });
}

/**
 * Also bytes of another realm, such as a frame or a test environment: `instanceof` does not know
 * them.
 */
export function isBytes(value: unknown): value is Uint8Array {
  return (
    value instanceof Uint8Array ||
    (ArrayBuffer.isView(value) && Object.prototype.toString.call(value) === "[object Uint8Array]")
  );
}

export const abortSignal = objectWith<AbortSignalLike>(
  "an AbortSignal",
  "addEventListener",
  "removeEventListener",
);

function isInteger(value: unknown): value is number {
  return Number.isInteger(value);
}
