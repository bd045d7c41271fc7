// Guards the checks that could pass without looking: a package's test command, and type assertions.

import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { globSync } from "tinyglobby";
import { expect, it } from "vitest";
import { allSteps, gateSteps } from "./ci/steps.js";
import { checksFor, owners, testsInOtherPackages, testsOfPackage } from "./test-owners.js";

const root = join(import.meta.dirname, "..");
const find = (pattern: string) => globSync(pattern, { cwd: root, ignore: "**/node_modules" });
const read = (path: string) => readFileSync(join(root, path), "utf8");
const tests = find("{packages/*/src,apps/*/src,tests/src,scripts}/**/*.test.ts");

const hasTests = (prefix: string) => tests.some((test) => test.startsWith(prefix));

it.each(find("{packages,apps}/*/package.json"))("%s has a test command that fits", (path) => {
  expect(JSON.parse(read(path)).scripts).toMatchObject({
    test: "node ../../scripts/test-package.mjs",
    "test:all": "node ../../scripts/test-package.mjs --all",
  });
  expect(testsOfPackage(`${dirname(path)}/`).some(hasTests)).toBe(true);
});

it.each([
  ["protocol", ["./src/apis.test.ts", "--bail", "1"], 0, /Test Files +1 passed \(1\)/],
  [
    "protocol",
    ["apis.test", "daily-tasks"],
    2,
    /No test of packages\/protocol\/ matches "daily-tasks"/,
  ],
  ["protocol", ["--bail", "1", "apis.test"], 2, /Write the filter "apis.test" before/],
  // This slow file is only loaded.
  ["client-producer", ["delivery-model", "-t", "no such test"], 0, /Test Files .* \(1\)/],
])("narrows the tests of %s by %j", { timeout: 60_000 }, (name, words, code, output) => {
  const { status, stderr, stdout } = spawnSync(
    process.execPath,
    [join(root, "scripts/test-package.mjs"), ...words],
    {
      cwd: join(root, "packages", name),
      env: { ...process.env, NO_COLOR: "1" },
      encoding: "utf8",
    },
  );
  expect(stdout + stderr).toMatch(output);
  expect(status).toBe(code);
});

it("gives each integration test an owner among the packages", () => {
  const owned = find("{packages,apps}/*/package.json").flatMap((path) =>
    testsOfPackage(`${dirname(path)}/`),
  );
  const orphans = find("tests/src/integration/**/*.test.ts").filter(
    (test) => !owned.some((prefix) => test.startsWith(prefix)),
  );
  expect(orphans, "add their folders to scripts/test-owners.json").toEqual([]);
});

it.each(["models", "simulation"])(
  "calls for the tests that import the private package %s",
  (name) => {
    const called = testsInOtherPackages([`packages/${name}/package.json`]);
    const importers = find("{packages,apps}/*/src/**/*.ts").filter((path) =>
      read(path).includes(`from "@millrace/${name}`),
    );
    expect(importers).not.toEqual([]);
    const missing = importers.filter((path) => !called.some((prefix) => path.startsWith(prefix)));
    expect(missing, "add them to the package's row in scripts/test-owners.json").toEqual([]);
  },
);

it("names only sources and tests that exist", () => {
  const sources = owners.flatMap((row) => row.sources);
  expect(sources.filter((prefix) => find(`${prefix}*`).length === 0)).toEqual([]);
  expect(owners.flatMap((row) => row.tests).filter((prefix) => !hasTests(prefix))).toEqual([]);
});

it("has a change that calls for each step outside the gate", () => {
  const { steps } = checksFor(owners.flatMap((row) => row.sources));
  const outside = allSteps.filter((step) => !gateSteps.includes(step));
  expect(new Set(steps)).toEqual(new Set(outside.map(({ name }) => name)));
});

it("calls for the tests of keys after a change to keys", () => {
  const checks = checksFor(["packages/broker/src/features/keys/feature.ts"]);
  expect(checks.tests).toContain("tests/src/integration/keys/");
  expect(checks.tests).not.toContain("tests/src/integration/mirrors/");
  expect(checks.steps).toContain("linearizable");
});

it("compiles every test that asserts types", () => {
  const asserting = tests
    .filter((test) => join(root, test) !== import.meta.filename)
    .filter((test) => /expectTypeOf|@ts-expect-error/.test(read(test)));
  const compiled = read("tsconfig.type-tests.json");
  expect(asserting.filter((test) => !compiled.includes(`"${test}"`))).toEqual([]);
});
