// A printed command goes through a real shell and the CLI's own parser, and its arguments come back.

import { execFileSync } from "node:child_process";
import { PassThrough } from "node:stream";
import { aclCommand, pasteable } from "@millrace/protocol";
import { printable } from "@millrace/runtime";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { findEntry } from "../catalogue.js";
import { parseRight } from "../commands/acls/wording.js";
import { createProgram } from "../program.js";
import { Terminal } from "./terminal.js";
import { escapeControls, wrapWords } from "./text.js";

const syntax = [..."'\"\\`$*?!~#=;&|<>(){}[], -a", "--deny", "-V", "--", "$(echo x)", "é", "😀"];
const invisible = ["\n", "\t", "\r", "\u001b", "\u0085", "\u202e"];
const textOf = (pieces) =>
  fc.array(fc.constantFrom(...pieces), { minLength: 1, maxLength: 6 }).map((all) => all.join(""));

/** Returns the arguments that the shell passes to `millrace`, for each command. */
function argumentsOf(shell: string, commands: string[]): string[][] {
  const script = [`millrace() { printf '%s\\0' "$@" END; }`, ...commands].join("\n");
  const output = execFileSync(shell, [], { input: script, encoding: "utf8" });
  return output
    .split("END\0")
    .slice(0, -1)
    .map((each) => each.split("\0").slice(0, -1));
}

/** Parses a command line without running its command. */
async function parsed(argv: string[]) {
  const [stdin, stdout, stderr] = [new PassThrough(), new PassThrough(), new PassThrough()];
  const terminal = new Terminal({ stdin, stdout, stderr }, {});
  const { signal } = new AbortController();
  const context = { terminal, env: {}, defaults: {}, signal, exitCode: 0 };
  const program = await createProgram(context, { argv });
  const command = findEntry(argv).path.reduce(
    (parent, name) => parent.commands.find((each) => each.name() === name),
    program,
  );
  command.action(() => undefined);
  await program.parseAsync(argv, { from: "user" });
  return { positionals: command.processedArgs, options: command.opts() };
}

// windows-word.test.ts and the tour check the form for Windows.
const printsForSh = process.platform !== "win32";

describe.runIf(printsForSh).each([
  // Only newer shells can write a line feed at the end of an argument.
  ["sh", textOf([...syntax, ...invisible]).filter((text) => !text.endsWith("\n"))],
  ["bash", textOf([...syntax, ...invisible])],
])("in %s", (shell, text) => {
  /** Draws all cases first, so that one shell runs them. */
  async function check(cases, print, verify) {
    const drawn = await fc.sample(cases, { numRuns: 150 });
    const commands = drawn.map(print);
    // The CLI escapes control characters in what it prints, which must change no command.
    expect(commands.map(escapeControls)).toEqual(commands);
    const lines = argumentsOf(shell, commands);
    expect(lines).toHaveLength(drawn.length);
    for (const [index, argv] of lines.entries()) {
      verify(await parsed(argv), drawn[index]);
    }
  }

  it("arguments and options' values come back", () =>
    check(
      fc.tuple(text, text),
      ([topic, name]) => pasteable`millrace topics restore ${topic} ${["--as", name]} --json`,
      ({ options, positionals }, [topic, name]) => {
        expect([positionals, options.as, options.json]).toEqual([[topic], name, true]);
      },
    ));

  it("the command for an ACL adds that ACL", () =>
    check(
      fc.record({
        principal: text,
        effect: fc.constantFrom("allow", "deny"),
        operation: fc.constant("read"),
        resourceType: fc.constant("group"),
        patternType: fc.constantFrom("literal", "prefixed"),
        name: fc.tuple(text, fc.constantFrom("", "*")).map((parts) => parts.join("")),
      }),
      (rule) => aclCommand("add", rule),
      ({ options, positionals: [principal, words] }, rule) => {
        const effect = options.deny ? "deny" : "allow";
        expect([{ principal, effect, ...parseRight(words, options.literal)[0] }]).toEqual([rule]);
      },
    ));
});

it.runIf(printsForSh).each([printable, JSON.stringify])(
  "a command that a log has escaped runs no name",
  (escaped) => {
    const names = [
      "a';millrace;'b",
      "a\\';millrace;'",
      'a";millrace;"',
      "'$(millrace)'",
      "\nmillrace\n",
    ];
    const commands = names.map((name) =>
      escaped(pasteable`millrace groups describe ${name} --as ${name}`).replace(/^"(.*)"$/, "$1"),
    );
    for (const shell of ["sh", "bash"]) {
      const calls = argumentsOf(shell, commands);
      expect(calls.map(([first]) => first)).toEqual(names.map(() => "groups"));
    }
  },
);

it("a narrow terminal breaks no command, and loses no text", async () => {
  await fc.assert(
    fc.property(textOf(syntax), (name) => {
      const command = pasteable`millrace acls add ${name} read group:${name}`;
      for (const text of [`it's so: ${command}`, `do (${command}) now`, `\`${command}\`  does`]) {
        const lines = wrapWords(text, 5);
        expect(lines.some((line) => line.includes(command))).toBe(true);
        expect(wrapWords(text, undefined)).toEqual([text]);
      }
    }),
  );
});
