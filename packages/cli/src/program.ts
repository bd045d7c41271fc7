// The command tree: which commands there are, in which groups, and how usage mistakes are told.

import { readFileSync } from "node:fs";
import { Command } from "commander";
import { noteAssumptions } from "./assumptions.js";
import { catalogue, findEntry, groups, headings } from "./catalogue.js";
import type { CatalogueEntry } from "./catalogue-entry.js";
import { CliCommand } from "./command.js";
import type { CommandContext } from "./context.js";
import { escapeKeepingLayout } from "./terminal/text.js";

function version(): string {
  const path = new URL("../package.json", import.meta.url);
  const parsed: unknown = JSON.parse(readFileSync(path, "utf8"));
  return typeof parsed === "object" && parsed !== null && "version" in parsed
    ? String(parsed.version)
    : "unknown";
}

/** Errors throw instead of ending the process, here and in every command below. */
function configure(command: Command, context: CommandContext, asJson: boolean): void {
  const { terminal } = context;
  command.exitOverride();
  noteAssumptions(command, (line) => terminal.note(line));
  if (!asJson) {
    command.showHelpAfterError(`(\`${commandPath(command)} --help\` shows what there is.)`);
  }
  command.configureOutput({
    writeOut: (text) => void terminal.streams.stdout.write(text),
    // With --json the caller prints the error, as JSON.
    writeErr: (text) => void (asJson || terminal.streams.stderr.write(escapeKeepingLayout(text))),
    getOutHelpWidth: () => terminal.columns ?? 100,
    getErrHelpWidth: () => terminal.columns ?? 100,
  });
  for (const child of command.commands) {
    configure(child, context, asJson);
  }
}

function commandPath(command: Command): string {
  return command.parent === null
    ? command.name()
    : `${commandPath(command.parent)} ${command.name()}`;
}

const rootHelp = [
  "",
  "First steps:",
  "  $ millrace start                        # a broker on 127.0.0.1:9092",
  "  $ millrace topics create greetings      # in another terminal",
  "  $ echo hello | millrace produce greetings",
  "  $ millrace consume greetings --from earliest",
  "",
  "No connection? `millrace doctor` finds out why.",
  "",
  "Exit codes: 0 done, 1 failed, 64 usage, 65 bad input, 66 no input,",
  "            69 no broker, 73 cannot write, 74 disk failed, 75 try again later,",
  "            130 interrupted.",
].join("\n");

function addHeadings(program: Command): void {
  const other = "Other commands:";
  for (const command of program.commands) {
    const own = Object.entries(headings).find(([, names]) => names.includes(command.name()));
    command.helpGroup(own?.[0] ?? other);
  }
  program.commandsGroup(other).helpCommand(true);
}

function groupOf(program: Command, name: string): Command {
  const existing = program.commands.find((command) => command.name() === name);
  return existing ?? program.command(name).description(groups[name] ?? "");
}

/**
 * Returns the commands that a command line names; for `complete -- WORDS` also those that the words
 * name.
 */
function wantedEntries(argv: readonly string[]): ReadonlySet<CatalogueEntry | undefined> {
  const own = findEntry(argv);
  const dashes = argv.indexOf("--");
  return own?.path[0] === "complete" && dashes >= 0
    ? new Set([own, findEntry(argv.slice(dashes + 1))])
    : new Set([own]);
}

export interface ProgramOptions {
  /** Loads the command this names, the others are only listed. Default: every command is loaded. */
  readonly argv?: readonly string[] | undefined;
}

/** A fresh tree; parsing it runs the command, whose result goes to `context.terminal`. */
export async function createProgram(
  context: CommandContext,
  options: ProgramOptions = {},
): Promise<Command> {
  const { argv } = options;
  const program = new Command("millrace")
    .description("Millrace: a Kafka-style log for the JavaScript world.")
    .version(version(), "-V, --version")
    .addHelpText("after", rootHelp);
  const wanted = argv === undefined ? new Set(catalogue) : wantedEntries(argv);
  for (const entry of catalogue) {
    const [first, second] = entry.path;
    const command = new CliCommand(second ?? first, context).description(entry.summary);
    if (wanted.has(entry)) {
      const define = await entry.load();
      define(command);
    }
    const parent = second === undefined ? program : groupOf(program, first);
    parent.addCommand(command, { hidden: entry.isHidden === true });
  }
  addHeadings(program);
  configure(program, context, argv?.includes("--json") === true);
  return program;
}
