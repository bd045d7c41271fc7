// Guards the checks that could pass without looking: a package's test command, and type assertions.

import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { globSync } from "tinyglobby";
import { expect, it } from "vitest";

const root = join(import.meta.dirname, "..");
const find = (pattern: string) => globSync(pattern, { cwd: root, ignore: "**/node_modules" });
const read = (path: string) => readFileSync(join(root, path), "utf8");
const tests = find("{packages/*,apps/*,tests}/src/**/*.test.ts");

it.each(find("{packages,apps}/*/package.json"))("%s has a test command that fits", (path) => {
  const command: string = JSON.parse(read(path)).scripts.test;
  const filters = command.split(" ").filter((word) => word.endsWith("/"));
  const matches = (filter: string) => tests.some((test) => test.startsWith(filter));
  expect(filters).not.toEqual([]);
  expect(filters.filter((filter) => !matches(filter))).toEqual([]);

  const own = tests.filter((test) => test.startsWith(`${dirname(path)}/`));
  expect(own.filter((test) => !filters.some((filter) => test.startsWith(filter)))).toEqual([]);

  // The tests across packages import the build, which must include the edit.
  const needsBuild = filters.some((filter) => filter.startsWith("tests/"));
  expect(command.includes("scripts/setup.mjs")).toBe(needsBuild);
});

it("compiles every test that asserts types", () => {
  const asserting = tests.filter((test) => /expectTypeOf|@ts-expect-error/.test(read(test)));
  const compiled = read("tsconfig.type-tests.json");
  expect(asserting.filter((test) => !compiled.includes(`"${test}"`))).toEqual([]);
});
