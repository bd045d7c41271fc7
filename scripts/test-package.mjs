// npm test -w PACKAGE [-- OPTIONS]
// npm run test:all -w PACKAGE [-- OPTIONS]
//
// `test` runs the quick tests beside the package's sources. `test:all` adds their slow ones, and the
// tests that test-owners.json gives the package. The options go to vitest.

import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { relative, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { testsOfPackage } from "./test-owners.js";

const root = fileURLToPath(new URL("..", import.meta.url));
const folder = `${relative(root, process.cwd()).replaceAll(sep, "/")}/`;
const isAll = process.argv[2] === "--all";
const options = process.argv.slice(isAll ? 3 : 2);

const ownTests = readdirSync("src", { recursive: true, encoding: "utf8" })
  .filter((path) => path.endsWith(".test.ts"))
  .map((path) => `src/${path}`);
// Some packages are tested only from tests/.
const tests = isAll || ownTests.length === 0 ? testsOfPackage(folder) : [folder];
const quick = isAll || ownTests.length === 0 ? [] : ["--project=shared*", "--project=isolated*"];

/** @returns {string[]} the options of setup.mjs that build what the tests import */
function setupOptions() {
  if (tests.some((path) => path.startsWith("tests/"))) {
    return [];
  }
  // Other tests beside the sources import the sources.
  const usesBuild = ownTests.some((path) => /\bdist\//.test(readFileSync(path, "utf8")));
  return usesBuild ? [`--package=${folder}`] : ["--install-only"];
}

/** @param {string[]} parameters @returns {number} the exit code */
const node = (...parameters) =>
  spawnSync(process.execPath, parameters, { cwd: root, stdio: "inherit" }).status ?? 1;

process.exitCode =
  node("scripts/setup.mjs", ...setupOptions()) ||
  node("node_modules/vitest/vitest.mjs", "run", ...quick, ...tests, ...options);
