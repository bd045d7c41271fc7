import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { describe, expect, it } from "vitest";
import { commandLine, helpOf, readOptions } from "./options.js";

const options = {
  minutes: { kind: "amount", default: 5, help: "how long it lasts" },
  rounds: { kind: "count", default: 20, help: "how many" },
  from: { kind: "whole", help: "the first" },
  seed: { kind: "seed", help: "the same again" },
  only: { kind: "list", of: ["kill", "power loss"], help: "some alone" },
  flush: { kind: "text", of: ["sync", "os"], default: "sync", help: "the setting" },
  keep: { kind: "flag", help: "leaves all there" },
} as const;

describe("options of a command", () => {
  it("have their defaults, and a seed that is drawn", () => {
    const { seed, ...others } = readOptions(options, []);
    expect(others).toEqual({ minutes: 5, rounds: 20, flush: "sync", keep: false });
    expect(Number.isSafeInteger(seed)).toBe(true);
  });

  it("are what was typed", () => {
    const typed = ["--minutes", "0.5", "--rounds=3", "--from", "0", "--seed", "77"];
    const texts = ["--only", "kill,power loss", "--flush", "os", "--keep"];
    const values = { minutes: 0.5, rounds: 3, from: 0, seed: 77, flush: "os", keep: true };
    expect(readOptions(options, [...typed, ...texts])).toEqual({
      ...values,
      only: ["kill", "power loss"],
    });
  });

  it.each([
    [["--minutes", "abc"], '--minutes takes a number above 0, not "abc"'],
    [["--minutes", ""], '--minutes takes a number above 0, not ""'],
    [["--minutes", "Infinity"], "--minutes takes a number above 0"],
    [["--rounds", "0"], "--rounds takes a whole number above 0"],
    [["--rounds", "2.5"], "--rounds takes a whole number above 0"],
    [["--from", "1x"], "--from takes a whole number"],
    [["--seed", "abc"], "--seed takes a whole number"],
    [["--only", "kill,nonsense"], '--only takes kill, power loss; not "nonsense"'],
    [["--flush", "never"], '--flush takes sync, os; not "never"'],
    [["--minute", "1"], "Unknown option '--minute'"],
    [["5"], "Unexpected argument '5'"],
  ])("refuse %j", (typed, message) => {
    expect(() => readOptions(options, typed)).toThrow(message);
  });

  it("are listed with their texts and defaults", () => {
    const help = helpOf("npm run verify -- storm", "Blows.", options);
    expect(help).toContain("npm run verify -- storm [options]\n\nBlows.\n");
    expect(help).toMatch(/--minutes N +how long it lasts \(default 5\)/);
    expect(help).toMatch(/--flush TEXT +the setting: sync, os \(default sync\)/);
  });

  it.each([
    [["--help"], 0, /^npm run verify -- raft-search \[options\]\n.*--terms N/s, /^$/],
    [["--terms", "abc"], 1, /^$/, /^--terms takes a whole number, not "abc" .*\n$/],
    [["--term", "1"], 1, /^$/, /^Unknown option '--term' .*\n$/],
  ])("end a command with %j", (typed, code, stdout, stderr) => {
    const program = fileURLToPath(
      new URL("../../../dist/harnesses/raft-search/main.js", import.meta.url),
    );
    const ended = spawnSync(process.execPath, [program, ...typed], { encoding: "utf8" });
    expect(ended.status).toBe(code);
    expect(ended.stdout).toMatch(stdout);
    expect(ended.stderr).toMatch(stderr);
  });

  it("make the command that repeats a run", () => {
    const values = readOptions(options, ["--seed", "1", "--only", "power loss,kill", "--keep"]);
    const line = commandLine("storm", { ...values, seed: 2 });
    expect(line).toBe(
      'npm run verify -- storm --minutes 5 --rounds 20 --seed 2 --only "power loss,kill" --flush sync --keep',
    );
  });
});
