// Generates docs/reference/cli.md from the output of `--help`. `npm run docs:update` writes it.

import { PassThrough } from "node:stream";
import { fileURLToPath } from "node:url";
import { serverOptions } from "@millrace/server";
import { expect, it } from "vitest";
import { catalogue } from "./catalogue.js";
import { commandDefaults } from "./commands/profile/profile-defaults.js";
import { exitCodes } from "./exit-codes.js";
import { createProgram } from "./program.js";
import { Terminal } from "./terminal/terminal.js";

const page = fileURLToPath(new URL("../../../docs/reference/cli.md", import.meta.url));

/** The page's introduction names these options. */
const USUAL = /^ {2}(?:--json +print the result as JSON|-h, --help +display help for command)$/;
const CONNECTION = /^--(?:bootstrap|profile|ca|fingerprint|cert|cert-key)$/;
/** A command that shares this many options with an earlier one only names them. */
const SHARED_MIN = 3;

interface Help {
  readonly name: string;
  readonly summary: string;
  readonly usage: string;
  /** Each entry has all its lines. */
  readonly parameters: readonly string[];
  readonly options: readonly string[];
  /** The blocks behind the options. */
  readonly rest: readonly string[];
}

async function helpOf(path: readonly string[]) {
  const env = { XDG_CONFIG_HOME: "/nowhere" };
  const stdout = new PassThrough();
  const streams = { stdin: new PassThrough(), stdout, stderr: new PassThrough() };
  const context = {
    terminal: new Terminal(streams, env),
    env,
    defaults: commandDefaults([], env),
    signal: new AbortController().signal,
    exitCode: exitCodes.OK,
  };
  const program = await createProgram(context, { argv: [...path] });
  await expect(program.parseAsync([...path, "--help"], { from: "user" })).rejects.toMatchObject({
    exitCode: 0,
  });
  return String(stdout.read(stdout.readableLength)).trim();
}

const commands = catalogue.filter(({ isHidden }) => isHidden !== true);
await Promise.all(commands.map((command) => command.load()));

const entriesOf = (block = ""): string[] => block.split(/\n(?= {2}\S)/).slice(1);
const flagOf = (option: string): string => /--[\w-]+/.exec(option)?.[0] ?? "";
const flagsOf = (options: readonly string[]): string =>
  options.map((option) => `\`${flagOf(option)}\``).join(", ");
const linkTo = (name: string, text = name): string => `[${text}](#${name.replaceAll(" ", "-")})`;

/** Returns the options that `others` has too. Commands align and wrap an option differently. */
function among(options: readonly string[], others: readonly string[]): string[] {
  const wordsOf = (option: string): string => option.replace(/\s+/g, " ");
  return options.filter((option) => others.map(wordsOf).includes(wordsOf(option)));
}

/** Leaves out the label, and the examples that show no more than another one, or than the usage. */
function examplesOf(name: string, block: string): string {
  const plain = entriesOf(block).map((example) => example.replace(/ --json$/, ""));
  const onlyNames = new RegExp(`^ {2}\\$ millrace ${name}(?: [a-z]+)?$`);
  const isExtended = (example: string): boolean =>
    plain.some((other) => other.startsWith(`${example} -`));
  return [...new Set(plain)]
    .filter((example) => !onlyNames.test(example) && !isExtended(example))
    .join("\n");
}

async function parsedHelpOf({ path, summary }: (typeof commands)[number]): Promise<Help> {
  const name = path.join(" ");
  const [usage = "", description = "", ...blocks] = (await helpOf(path)).split("\n\n");
  expect(description.replace(/\s+/g, " ")).toBe(summary);
  const labelled = (label: string) => blocks.find((block) => block.startsWith(`${label}:\n`));
  return {
    name,
    summary,
    usage: usage.replace(/^Usage: | \[options\]/g, ""),
    parameters: entriesOf(labelled("Arguments")),
    options: entriesOf(labelled("Options")).filter((option) => !USUAL.test(option)),
    rest: blocks
      .filter((block) => !/^(?:Arguments|Options):\n/.test(block))
      .map((block) => (/^Examples?:\n/.test(block) ? examplesOf(name, block) : block)),
  };
}

/** Returns the options that another place describes, and the sentence that leads there. */
function describedElsewhere({ name, options }: Help, earlier: readonly Help[]) {
  if (name === "start") {
    const flags = serverOptions.map(({ flag }) => flagOf(flag));
    const shared = options.filter((option) => flags.includes(flagOf(option)));
    const link = "[the server's flags](configuration.md#the-server)";
    return { shared, sentence: `It takes ${link}: ${flagsOf(shared)}.` };
  }
  const [best] = earlier
    .map((other) => ({ other, shared: among(options, other.options) }))
    .sort((one, other) => other.shared.length - one.shared.length);
  if (best === undefined || best.shared.length < SHARED_MIN) {
    return { shared: [], sentence: "" };
  }
  const { other, shared } = best;
  return { shared, sentence: `Like ${linkTo(other.name)}, it takes ${flagsOf(shared)}.` };
}

/** Adds the command to `earlier`, with the options that its section describes. */
function sectionOf(help: Help, earlier: Help[]): string {
  const { name, options, parameters, rest, summary, usage } = help;
  const { sentence, shared } = describedElsewhere(help, earlier);
  const own = options.filter((option) => !shared.includes(option));
  earlier.push({ ...help, options: own });
  const text = [[usage, ...parameters, ...own].join("\n"), ...rest].filter(Boolean).join("\n\n");
  const purpose = `${summary.charAt(0).toUpperCase()}${summary.slice(1)}.`;
  return `## ${name}\n\n${`${purpose} ${sentence}`.trim()}\n\n\`\`\`text\n${text}\n\`\`\`\n`;
}

/** Has a line for the commands of one word, and one for each subject. */
function indexOf(names: readonly string[]): string {
  const bySubject = Map.groupBy(names, (name) => name.slice(0, name.indexOf(" ") + 1));
  return Array.from(bySubject, ([subject, group]) => {
    const links = group.map((name) => linkTo(name, name.slice(subject.length))).join(", ");
    return subject === "" ? `- ${links}` : `- **${subject.trim()}** ${links}`;
  }).join("\n");
}

it("has the help of every command in docs/reference/cli.md", async () => {
  const all = await Promise.all(commands.map(parsedHelpOf));
  const connection = (all.find(({ name }) => name === "topics trim")?.options ?? []).filter(
    (option) => CONNECTION.test(flagOf(option)),
  );
  expect(connection).toHaveLength(6);
  const local = all.filter(({ options }) => !options.some((it) => flagOf(it) === "--bootstrap"));
  const helps = all.map((help) => {
    const common = local.includes(help) ? [] : among(help.options, connection);
    return { ...help, options: help.options.filter((option) => !common.includes(option)) };
  });
  const described: Help[] = [];
  const sections = helps.map((help) => sectionOf(help, described));
  await expect(`# CLI reference

<!-- Generated by \`npm run docs:update\`. -->

This page has the \`--help\` of every command. [The guide](../operate/command-line.md) shows them in use.
Every command also takes \`--json\`, which prints the result as JSON.

${indexOf(helps.map(({ name }) => name))}

## Connection options

All commands take these, except ${local.map(({ name }) => `\`${name}\``).join(", ")}.

\`\`\`text
${connection.join("\n")}
\`\`\`

${sections.join("\n")}`).toMatchFileSnapshot(page);
});
