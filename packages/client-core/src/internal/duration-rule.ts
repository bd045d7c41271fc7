// Durations in options. They take the forms of the command line and of a topic's settings.

import { type Rule, refusal } from "../options/option-rules.js";
import { parseDuration } from "./duration.js";
import { InputError } from "./input-error.js";

/** A number of milliseconds, or a text with units: `"500ms"`, `"30s"`, `"1h30m"`, `"7d"`. */
export type Duration = number | string;

/**
 * Runs the reader of a typed value, and names the option in its error.
 * @throws MillraceError `INVALID_CONFIG_VALUE`
 */
export function asOption<T>(name: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw error instanceof InputError ? refusal(`${name}: ${error.message}`) : error;
  }
}

/**
 * Converts a duration's text to milliseconds, and returns any other value as it is.
 * @throws MillraceError `INVALID_CONFIG_VALUE`
 */
export function millisecondsOf<T>(value: T | string, name: string): T | number {
  return typeof value === "string" ? asOption(name, () => parseDuration(value)) : value;
}

/** Returns the rule for a `Duration` whose milliseconds `read` checks. */
export const duration =
  (read: Rule<number>): Rule<number> =>
  (value, name) =>
    read(millisecondsOf(value, name), name);
