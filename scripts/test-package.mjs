// npm test -w PACKAGE [-- OPTIONS]
//
// Runs the tests beside the package's sources, and those that test-owners.json gives it. The options
// go to vitest.

import { spawnSync } from "node:child_process";
import { relative, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { testsOfPackage } from "./test-owners.js";

const root = fileURLToPath(new URL("..", import.meta.url));
const tests = testsOfPackage(`${relative(root, process.cwd()).replaceAll(sep, "/")}/`);

/** @param {string[]} parameters @returns {number} the exit code */
const node = (...parameters) =>
  spawnSync(process.execPath, parameters, { cwd: root, stdio: "inherit" }).status ?? 1;

// The tests across packages import the build, which must include the edit.
const needsBuild = tests.some((path) => path.startsWith("tests/"));
process.exitCode =
  (needsBuild && node("scripts/setup.mjs")) ||
  node("node_modules/vitest/vitest.mjs", "run", ...tests, ...process.argv.slice(2));
