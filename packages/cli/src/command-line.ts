// Runs one command line: reads the profile, runs the command, prints its error, and returns the
// exit code. Signals and closed pipes belong to the process, in run.ts.

import { setMaxListeners } from "node:events";
import { CommanderError } from "commander";
import { catalogue, commandWords } from "./catalogue.js";
import { commandDefaults } from "./commands/profile/profile-defaults.js";
import type { CommandContext, CommandDefaults } from "./context.js";
import { type ExitCode, exitCodes } from "./exit-codes.js";
import { createProgram } from "./program.js";
import { jsonLine } from "./terminal/json.js";
import { escapeKeepingLayout, wrapWords } from "./terminal/text.js";

const silentCodes: ReadonlySet<string> = new Set(["CLI", "UNEXPECTED", "USAGE"]);

/** Prints an error on standard error and returns its exit code. */
export async function printError(
  context: CommandContext,
  error: unknown,
  asJson: boolean,
): Promise<ExitCode> {
  // Loaded when needed: it knows the protocol's errors.
  const { describeError } = await import("./describe-error.js");
  const { cause, code, message, hint, exitCode } = describeError(error);
  const { terminal, env } = context;
  if (asJson) {
    terminal.note(jsonLine({ error: { code, message, cause: cause ?? null, hint: hint ?? null } }));
  } else {
    const { dim, red } = terminal.noteColors;
    const label = silentCodes.has(code) ? "" : ` ${dim(`(${code})`)}`;
    // Escaped before the colours are added: an error's text has no styles of its own.
    const [what, why, remedy] = [message, cause, hint].map(
      (text) => text && escapeKeepingLayout(text),
    );
    const texts = [`${red("error:")} ${what}${label}`, why && `because: ${why}`, remedy];
    const width = terminal.noteColumns === undefined ? undefined : terminal.noteColumns - 2;
    const lines = texts.flatMap((text) => (text === undefined ? [] : wrapWords(text, width)));
    terminal.note(lines.join("\n  "));
  }
  if ((env["MILLRACE_DEBUG"] ?? "") !== "" && error instanceof Error) {
    terminal.note(error.stack ?? "");
    if (error.cause !== undefined) {
      terminal.note(`caused by: ${error.cause instanceof Error ? error.cause.stack : error.cause}`);
    }
  }
  return exitCode;
}

/**
 * Commands that must work whatever the profile file contains: those that mend it, and plain help.
 * A broker's first start creates the certificate authority that the environment may name already.
 */
function readDefaults(
  argv: readonly string[],
  { env, terminal }: Pick<CommandContext, "env" | "terminal">,
): CommandDefaults {
  const [first, second] = commandWords(argv);
  const isStart = (first === "cluster" ? second : first) === "start";
  const isIndependent =
    first === undefined || first === "profile" || first.startsWith("complet") || isStart;
  if (isIndependent) {
    try {
      return commandDefaults(argv, env);
    } catch {
      return {};
    }
  }
  return commandDefaults(argv, env, (warning) => terminal.note(`warning: ${warning}`));
}

/** Commander answers `queue --help` with the general help. Without the flag, it suggests `queues`. */
function withoutHelpForUnknown(argv: readonly string[]): readonly string[] {
  const words = commandWords(argv);
  const isKnown = catalogue.some(({ path }) =>
    path.every((word, index) => [word, "help", undefined].includes(words[index])),
  );
  return isKnown ? argv : argv.filter((word) => !["--help", "-h", "help"].includes(word));
}

async function execute(context: CommandContext, argv: readonly string[]): Promise<number> {
  const asJson = argv.includes("--json") || context.defaults.json === true;
  try {
    const program = await createProgram(context, { argv });
    await program.parseAsync(withoutHelpForUnknown(argv), { from: "user" });
    return context.exitCode;
  } catch (error) {
    if (error instanceof CommanderError) {
      return toldByCommander(context, error, argv.includes("--json"));
    }
    if (context.signal.aborted) {
      // The terminal shows ^C; the shell's prompt gets a line of its own.
      context.terminal.streams.stderr.write(context.terminal.showsProgress ? "\n" : "");
      return exitCodes.INTERRUPTED;
    }
    return printError(context, error, asJson);
  }
}

/**
 * Help and version end with 0; everything else was a usage mistake, which commander has printed for
 * people.
 */
function toldByCommander(context: CommandContext, error: CommanderError, asJson: boolean): number {
  if (error.exitCode === 0) {
    return exitCodes.OK;
  }
  if (asJson) {
    const message = error.message.replace(/^error: /, "");
    context.terminal.note(jsonLine({ error: { code: "USAGE", message, cause: null, hint: null } }));
  }
  return exitCodes.USAGE;
}

/** Runs `millrace ARGV` and returns its exit code. An error is printed, not thrown. */
export async function runCommandLine(
  argv: readonly string[],
  surroundings: Pick<CommandContext, "terminal" | "env" | "signal">,
): Promise<number> {
  // Commands pass this one signal to many concurrent calls.
  setMaxListeners(0, surroundings.signal);
  const base = { ...surroundings, exitCode: exitCodes.OK };
  let defaults: CommandDefaults;
  try {
    defaults = readDefaults(argv, base);
  } catch (error) {
    return printError({ ...base, defaults: {} }, error, argv.includes("--json"));
  }
  return execute({ ...base, defaults }, argv);
}
