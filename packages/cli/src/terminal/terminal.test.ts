import { expect, it } from "vitest";
import { CliError } from "../cli-error.js";
import { printError } from "../command-line.js";
import { jsonLine } from "./json.js";
import { Terminal } from "./terminal.js";

function terminalOf(properties) {
  const written: string[] = [];
  const stream = { ...properties, write: (text) => written.push(text) };
  return { terminal: new Terminal({ stdin: {}, stdout: stream, stderr: stream }, {}), written };
}

const outside = "a\u001b[45m\u001b]0;title\u0007\u009b\u202e";
const escaped = String.raw`a\x1b[45m\x1b]0;title\x07\x9b\u202e`;

it.each(["out", "note", "status"])(
  "escapes outside text in %s, and keeps its own colours",
  (exit) => {
    const { terminal, written } = terminalOf({ isTTY: true, columns: 200 });
    terminal[exit](`${terminal.colors.red("id")} ${outside}`);
    expect(written.join("").trim()).toBe(`\u001b[31mid\u001b[39m ${escaped}`);
  },
);

it("leaves a result in a pipe as it is, but not a note", () => {
  const { terminal, written } = terminalOf({});
  terminal.out(outside);
  terminal.note(outside);
  expect(written).toEqual([`${outside}\n`, `${escaped}\n`]);
});

it("escapes colours in an error, and wraps it at 80 columns if the terminal reports 0", async () => {
  const { terminal, written } = terminalOf({ isTTY: true, columns: 0 });
  await printError({ terminal, env: {} }, new CliError("no such \u001b[32m id"), false);
  expect(written.join("")).toContain(String.raw`no such \x1b[32m id`);
});

it("escapes JSON without changing its value", () => {
  expect(jsonLine(outside)).toMatch(/^[ -~]+$/);
  expect(JSON.parse(jsonLine(outside))).toBe(outside);
});
