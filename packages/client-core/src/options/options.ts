// How every client checks the options that its users pass, in plain JavaScript too. One table for
// each set of options defines each option's values and default. The table's type makes it name
// exactly the options that the interface has, so that the two cannot drift apart.

import { isMillraceError, MillraceError, reasonOf } from "@millrace/protocol";
import { type Rule, refusal } from "./option-rules.js";
import { checkUnknown, type Warn, warnerOf } from "./unknown-options.js";
import { mismatch } from "./wording.js";

/**
 * One rule for each option. Write it as `{ ... } satisfies OptionTable<ProducerOptions>`. The rule
 * of a duration returns milliseconds.
 */
export type OptionTable<Options> = {
  readonly [Name in keyof Options]-?:
    | Rule<Exclude<Options[Name], undefined>, unknown>
    | (Name extends `${string}Ms` ? Rule<number, unknown> : never);
};

// biome-ignore lint/suspicious/noExplicitAny: each row has its own type, which `ConfigOf` reads from the table.
export type AnyTable = Readonly<Record<string, Rule<any, unknown>>>;

/** The options as they hold: checked, with the defaults filled in. */
export type ConfigOf<Table extends AnyTable> = {
  readonly [Name in keyof Table]: ReturnType<Table[Name]>;
};

/** Names that other clients give to options, each with what to write here. */
export type OptionHints = Readonly<Record<string, string>>;

/**
 * Reads each option once and checks it. An option that is `undefined` counts as not given. An
 * unknown option is ignored, and `warn` (default: the console, once) is told.
 * @throws MillraceError `INVALID_CONFIG_VALUE` for a value that does not fit, and for a near miss
 *   of a known option or a name in `hints`
 */
export function readOptions<Table extends AnyTable>(
  options: object,
  table: Table,
  hints: OptionHints = {},
  warn?: (message: string) => void,
): ConfigOf<Table> {
  return readMembers(options, { table, hints, path: "", warn });
}

/**
 * An object with members of its own. Errors name them in full: `topics[1].name`. An item of a list
 * may carry further fields without a warning.
 */
export function objectOf<T extends object>(
  table: OptionTable<T>,
  hints: OptionHints = {},
): Rule<T> {
  return (value, name, warn) => {
    if (typeof value !== "object" || value === null) {
      throw refusal(mismatch(name, `{ ${Object.keys(table).join(", ")} }`, value));
    }
    return readMembers(value, { table, hints, path: `${name}.`, warn }) as T;
  };
}

interface Shape<Table> {
  readonly table: Table;
  readonly hints: OptionHints;
  readonly path: string;
  readonly warn: Warn | undefined;
}

function readMembers<Table extends AnyTable>(
  options: object,
  { table, hints, path, warn = warnerOf() }: Shape<Table>,
): ConfigOf<Table> {
  if (typeof options !== "object" || options === null) {
    throw refusal(mismatch("options", "an object", options));
  }
  const given = options as Readonly<Record<string, unknown>>;
  const names = Object.keys(table);
  const config: Record<string, unknown> = {};
  let warnings: readonly string[] = [];
  let name = "options";
  try {
    warnings = checkUnknown(given, { names, hints, path, isItem: path.endsWith("].") });
    for (name of names) {
      config[name] = table[name]?.(given[name], path + name, warn);
    }
  } catch (error) {
    // A required option is missing: the unknown name beside it is the likely cause.
    const [unknown] = warnings;
    throw unknown !== undefined && !(name in given)
      ? refusal(unknown, error)
      : unreadable(path + name, error);
  }
  for (const warning of warnings) {
    warn(warning);
  }
  return config as ConfigOf<Table>;
}

/**
 * Returns a snapshot of the user's options, which later changes do not affect. A rule, too.
 * @throws MillraceError `INVALID_CONFIG_VALUE` when it is no object, or cannot be read
 */
export function copyOptions<Options extends object>(options: Options, name = "options"): Options {
  if (typeof options !== "object" || options === null) {
    throw refusal(mismatch(name, "an object", options));
  }
  try {
    return { ...options };
  } catch (error) {
    throw unreadable(name, error);
  }
}

/**
 * Checks an argument that is not an option.
 * @throws MillraceError `INVALID_ARGUMENT`
 */
export function readArgument<T, Given>(
  value: Given,
  name: string,
  read: (value: Given, name: string, warn?: (message: string) => void) => T,
  warn?: (message: string) => void,
): T {
  try {
    return read(value, name, warn);
  } catch (error) {
    throw new MillraceError("INVALID_ARGUMENT", reasonOf(error), { details: { definite: true } });
  }
}

/** A getter may throw anything: the error names the option. */
function unreadable(name: string, error: unknown): MillraceError {
  return isMillraceError(error) ? error : refusal(`${name}: reading it failed`, error);
}
