// The rule for names that an option table lacks. A near miss of a known option is a mistake and throws,
// as does an option of another call or library. Any other name is ignored with one warning, so that
// objects may carry further fields.

import type { Logger } from "@millrace/runtime";
import { refusal } from "./option-rules.js";
import { editDistance, printableName } from "./wording.js";
import { mayBeUsersOwn } from "./write-guarantees.js";

/** Receives the warning about an option. The default `outcome` is "ignored". */
export type Warn = (message: string, outcome?: string) => void;

/** The number of different warnings that one log gets. */
const WARNINGS_MAX = 100;
const NAME_LENGTH_MAX = 60;

type WarnLogger = Pick<Logger, "warn">;

const consoleLogger: WarnLogger = {
  warn: (_fields, message) => {
    const { console } = globalThis as { console?: { warn(line: string): void } };
    console?.warn(`millrace: ${message}`);
  },
};

const warned = new WeakMap<WarnLogger, Set<string>>();

/** Returns a function that logs each warning once. The default log is the console. */
export function warnerOf(logger: WarnLogger = consoleLogger): Warn {
  return (message, outcome = "ignored") => {
    const messages = warned.get(logger) ?? new Set();
    warned.set(logger, messages);
    if (!messages.has(message) && messages.size < WARNINGS_MAX) {
      messages.add(message);
      logger.warn({}, `${message} (${outcome})`);
    }
  };
}

/**
 * A filter that is present and undefined is often a request's missing parameter.
 * @throws MillraceError `INVALID_CONFIG_VALUE`
 */
export function refuseUndefinedKeys(options: { readonly keys?: unknown }): void {
  if ("keys" in options && options.keys === undefined) {
    throw refusal("keys: the option is undefined; pass a key, or leave it out to read all keys");
  }
}

/** The names that an object may have. */
export interface KnownNames {
  readonly names: readonly string[];
  /** Other clients' names, each with the advice what to write instead. */
  readonly hints?: Readonly<Record<string, string>> | undefined;
  /** The object's place in the caller's argument, such as `topics[1].`. */
  readonly path?: string | undefined;
  /**
   * The object is an item of a list, often the result of another call: its extra fields are normal.
   */
  readonly isItem?: boolean | undefined;
}

/**
 * Returns one warning for each unknown name of `given`.
 * @throws MillraceError `INVALID_CONFIG_VALUE` for a near miss of a known name that is not given, and
 *   for a name with a hint
 */
export function checkUnknown(given: object, known: KnownNames): string[] {
  const { names, hints = {}, path = "", isItem = false } = known;
  const values = given as Readonly<Record<string, unknown>>;
  const warnings: string[] = [];
  for (const name of Object.keys(values)) {
    if (names.includes(name) || values[name] === undefined) {
      continue;
    }
    const hint = Object.hasOwn(hints, name) ? hints[name] : undefined;
    const missing = names.filter((each) => values[each] === undefined);
    const meant = nearMissOf(name, missing);
    const problem = `${path}${printableName(name)}: unknown option`;
    if (meant !== undefined || (hint !== undefined && !mayBeUsersOwn(name))) {
      throw refusal(`${problem}; ${hint ?? `did you mean ${meant}?`}`);
    }
    if (hint !== undefined || !isItem) {
      warnings.push(`${problem}; ${hint ?? `there are ${names.join(", ")}`}`);
    }
  }
  return warnings;
}

/** As `checkUnknown`, for a call without an option table. */
export function checkNames(given: object, names: readonly string[], warn: Warn): void {
  for (const warning of checkUnknown(given ?? {}, { names })) {
    warn(warning);
  }
}

/** Returns the candidate that `name` misspells, or abbreviates by at most half. */
export function nearMissOf(name: string, candidates: readonly string[]): string | undefined {
  if (name.length > NAME_LENGTH_MAX) {
    return undefined;
  }
  const typed = lettersOf(name);
  const typosMax = typed.length >= 6 ? 2 : typed.length >= 4 ? 1 : 0;
  return candidates.find((candidate) => {
    const known = lettersOf(candidate);
    const isAbbreviation = known.startsWith(typed) && 2 * typed.length >= known.length;
    return isAbbreviation || editDistance(typed, known) <= typosMax;
  });
}

const lettersOf = (name: string): string => name.toLowerCase().replace(/[._-]/g, "");
