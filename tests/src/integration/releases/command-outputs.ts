// Runs commands with a checkout's CLI, and keeps what a script relies on: the exit code, and the name
// and type of each field of `--json`.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { exitCodes } from "@millrace/cli";
import { captureTerminal } from "../../support/cli/in-process.js";
import { load } from "./checkout.js";
import { type CommandLine, commandLines } from "./command-lines.js";
import { setScene } from "./command-scene.js";

/** Only the commands on users read their standard input. */
const PASSWORD = "the-password-of-this-test";

/** A mirror's lag is null until it is measured, so chance decides its type. */
const MIRROR_LAG = /\.topics\[\]\.lag(Ms|Records)$/;

export interface Outcome extends CommandLine {
  /** Such as `.topics[].name: string`. A field that was null has no type. An error's code has its value. */
  readonly fields: readonly string[];
}

/** Lists the fields of a JSON value. */
export function fieldsOf(value: unknown, path = ""): string[] {
  if (value === null || MIRROR_LAG.test(path)) {
    return [`${path}:`];
  }
  if (Array.isArray(value)) {
    return [`${path}: array`, ...value.flatMap((item) => fieldsOf(item, `${path}[]`))];
  }
  if (typeof value === "object") {
    return Object.entries(value).flatMap(([name, each]) => fieldsOf(each, `${path}.${name}`));
  }
  return [`${path}: ${typeof value}`];
}

/** The output is one indented value, or an object on each line. */
function outputFieldsOf(
  stdout: string,
  reviver: (name: string, value: unknown) => unknown,
): string[] {
  const texts = stdout === "" ? [] : stdout.split(/\n(?=\{)/);
  const fields = texts.flatMap((text) => fieldsOf(JSON.parse(text, reviver)));
  return stdout.startsWith('{"') ? ["an object on each line", ...fields] : fields;
}

/** An error's cause and hint are text for people, and may come or go. */
function errorFieldsOf(stderr: string): string[] {
  const line = /^\{"error".*/m.exec(stderr)?.[0];
  if (line === undefined) {
    return [];
  }
  const { code, message, ...rest } = JSON.parse(line).error;
  const others = Object.keys(rest).map((name) => `error.${name}:`);
  return [`error.code: ${code}`, ...fieldsOf(message, "error.message"), ...others];
}

/** Returns what a script that relies on the recorded outcome would miss today. */
export function breaksOf(recorded: Outcome, today: Outcome): string[] {
  // A field without a type needs only its name.
  const names = today.fields.flatMap((field) =>
    Array.from(field.matchAll(/[.:]/g), ({ index }) => `${field.slice(0, index)}:`),
  );
  const present = new Set([...today.fields, ...names, `exit code ${today.exitCode}`]);
  return [`exit code ${recorded.exitCode}`, ...recorded.fields]
    .filter((each) => !present.has(each))
    .map((each) => `"${recorded.line}" lacks ${each}`);
}

/** @param root a built checkout */
export async function runCommands(root: string, lines: readonly CommandLine[]): Promise<Outcome[]> {
  const { Terminal } = await load(root, "packages/cli");
  const { runCommandLine }: typeof import("@millrace/cli/internal") = await import(
    pathToFileURL(join(root, "packages/cli/dist/internal/index.js")).href
  );
  const folder = mkdtempSync(join(tmpdir(), "millrace-commands-"));
  const cleanUp: (() => Promise<unknown>)[] = [];
  try {
    const scene = await setScene(root, folder, (step) => cleanUp.unshift(step));
    const env = { MILLRACE_BOOTSTRAP: scene["first"], XDG_CONFIG_HOME: folder };
    const printed = new Map<string, unknown>();
    const remember = (name: string, value: unknown): unknown => printed.set(name, value).get(name);
    const fill = (word: string): string =>
      word.replace(/\{(\w+)\}/, (_, name) => scene[name] ?? String(printed.get(name)));
    const outcomes: Outcome[] = [];
    for (const { line } of lines) {
      const { terminal, written } = captureTerminal([PASSWORD], env);
      const exitCode = await runCommandLine([...line.split(" ").map(fill), "--json"], {
        terminal: new Terminal(terminal.streams, env),
        env,
        signal: AbortSignal.timeout(60_000),
      });
      const fields = [
        ...outputFieldsOf(written.stdout, remember),
        ...errorFieldsOf(written.stderr),
      ];
      outcomes.push({ line, exitCode, fields: [...new Set(fields)].sort() });
    }
    return outcomes;
  } finally {
    for (const step of cleanUp) {
      await step();
    }
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Returns the text of `commands.json`. It leaves out the commands and flags that the release lacks. */
export async function recordCommands(root: string): Promise<string> {
  const outcomes = (await runCommands(root, commandLines)).filter(({ exitCode, line }, index) => {
    if (exitCode === commandLines[index]?.exitCode) {
      return true;
    }
    if (exitCode !== exitCodes.USAGE) {
      throw new Error(`cannot record the commands: "${line}" ended with ${exitCode}`);
    }
    console.log(`The release does not know "${line}".`);
    return false;
  });
  return `[\n${outcomes.map((each) => JSON.stringify(each)).join(",\n")}\n]\n`;
}
