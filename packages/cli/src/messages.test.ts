// What messages tell people to type must exist: every option and every command that a text in the sources names.

import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { fileURLToPath } from "node:url";
import type { Command } from "commander";
import { expect, it } from "vitest";
import { findEntry, groups } from "./catalogue.js";
import { createProgram } from "./program.js";
import { Terminal } from "./terminal/terminal.js";

const root = fileURLToPath(new URL("../../../", import.meta.url));

/** Sources of all that may print a message to a user of the command line. */
function* sources(folder: string): Generator<string> {
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) {
      yield* sources(path);
    } else if (/(?<!\.test)\.ts$/.test(entry.name)) {
      yield path;
    }
  }
}

/** What stands in quotes. */
const LITERAL = /"(?:[^"\\\n]|\\.)*"|`(?:[^`\\]|\\.)*`/g;

const texts = ["packages", "apps"].flatMap((folder) =>
  readdirSync(join(root, folder))
    .filter((name) => existsSync(join(root, folder, name, "src")))
    .flatMap((name) =>
      [...sources(join(root, folder, name, "src"))].map((path) => ({
        path: path.slice(root.length),
        text: (readFileSync(path, "utf8").match(LITERAL) ?? []).join("\n"),
      })),
    ),
);

const named = (pattern: RegExp): readonly (readonly [string, string])[] =>
  texts.flatMap(({ path, text }) =>
    [...text.matchAll(pattern)].map(([, name = ""]) => [name, path] as const),
  );

const optionsOf = (command: Command): readonly string[] => [
  ...command.options.flatMap(({ long }) => long ?? []),
  ...command.commands.flatMap(optionsOf),
];

it("has every option that a message names", async () => {
  const streams = {
    stdin: new PassThrough(),
    stdout: new PassThrough(),
    stderr: new PassThrough(),
  };
  const program = await createProgram({
    terminal: new Terminal(streams, {}),
    env: {},
    defaults: {},
    signal: new AbortController().signal,
    exitCode: 0,
  });
  const ofOtherPrograms = [
    "--no-install",
    "--jitless",
    "--max-old-space-size",
    "--heap-growing-percent",
  ];
  const known = new Set([...optionsOf(program), "--help", "--no-json", ...ofOtherPrograms]);
  const wanted = named(/(?<![\w-])(--[a-z][a-z-]+)/g);
  expect(wanted.length).toBeGreaterThan(50);
  expect(wanted.filter(([name]) => !known.has(name))).toEqual([]);
});

it("has every command that a message names", () => {
  const wanted = named(/[`(]millrace ([a-z][a-z-]*(?: [a-z][a-z-]+)?)/g).filter(
    ([words]) => findEntry(words.split(" ")) === undefined && !(words in groups),
  );
  expect(wanted).toEqual([]);
});
