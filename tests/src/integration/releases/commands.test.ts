// Promise 1: the commands of a release keep their exit codes, and the fields of their `--json`. It uses
// the built packages.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type CommandContext, createProgram } from "@millrace/cli";
import { expect, it } from "vitest";
import { ownRoot, recordedFiles, recordsFolder } from "./checkout.js";
import { commandLines } from "./command-lines.js";
import { breaksOf, fieldsOf, type Outcome, runCommands } from "./command-outputs.js";

/** The page on compatibility names these too. They need a login or several brokers, run until Ctrl-C, or measure. */
const UNRECORDED = /^(audit$|bench |brokers (drain|remove)$|cluster start$|dev$|partitions elect$)/;

/** Three brokers and more than a hundred commands, on a machine that does other things too. */
const TIMEOUT_MS = 600_000;

it.each(recordedFiles("commands.json"))(
  "the commands in %s keep their results",
  { timeout: TIMEOUT_MS },
  async (file) => {
    const recorded: Outcome[] = JSON.parse(readFileSync(join(recordsFolder, file), "utf8"));
    expect(recorded.length).toBeGreaterThan(100);
    const today = await runCommands(ownRoot, recorded);
    expect(recorded.flatMap((each, index) => breaksOf(each, today[index]))).toEqual([]);
  },
);

it("the next release records each command that has --json", async () => {
  const program = await createProgram({ terminal: {}, env: {}, defaults: {} } as CommandContext);
  const namesBelow = (parent: typeof program): string[] =>
    parent.commands.flatMap((command) => [
      ...(command.options.some(({ long }) => long === "--json") ? [command.name()] : []),
      ...namesBelow(command).map((name) => `${command.name()} ${name}`),
    ]);
  const names = namesBelow(program).filter((name) => !UNRECORDED.test(name));
  expect(names.length).toBeGreaterThan(90);
  const isListed = (name: string) =>
    commandLines.some(({ line }) => `${line} `.startsWith(`${name} `));
  expect(names.filter((name) => !isListed(name))).toEqual([]);
});

it.each([
  ["a new field", 0, [{ name: "a", limit: null, more: 1 }], []],
  ["a value in place of null", 0, [{ name: "a", limit: { max: 1 } }], []],
  ["a renamed field", 0, [{ id: "a", limit: null }], ["[].name: string"]],
  ["another type", 0, [{ name: 1, limit: null }], ["[].name: string"]],
  ["a missing null", 0, [{ name: "a" }], ["[].limit:"]],
  ["another exit code", 1, [{ name: "a", limit: null }], ["exit code 0"]],
])("judges %s", (_, exitCode, output, missing) => {
  const recorded = { line: "list", exitCode: 0, fields: fieldsOf([{ name: "a", limit: null }]) };
  expect(breaksOf(recorded, { line: "list", exitCode, fields: fieldsOf(output) })).toEqual(
    missing.map((each) => `"list" lacks ${each}`),
  );
});
