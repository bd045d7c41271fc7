// npm test -w PACKAGE [-- FILTER... OPTION...]
// npm run test:all -w PACKAGE [-- FILTER... OPTION...]
//
// `test` runs the quick tests beside the package's sources. `test:all` adds their slow ones, and the
// tests that test-owners.json gives the package. A filter is a part of a test file's path, and chooses
// slow tests too. The options go to vitest.

import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { normalize, relative, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { testsOfPackage } from "./test-owners.js";

const root = fileURLToPath(new URL("..", import.meta.url));
const folder = `${relative(root, process.cwd()).replaceAll(sep, "/")}/`;
const isAll = process.argv[2] === "--all";
const words = process.argv.slice(isAll ? 3 : 2);
const firstOption = words.findIndex((word) => word.startsWith("-"));
const filters = firstOption < 0 ? words : words.slice(0, firstOption);
const options = words.slice(filters.length);

const ownTests = readdirSync("src", { recursive: true, encoding: "utf8" })
  .filter((path) => path.endsWith(".test.ts"))
  .map((path) => `src/${path}`);
// Some packages are tested only from tests/.
const isWide = isAll || ownTests.length === 0;
const tests = isWide ? testsOfPackage(folder) : [folder];
const quick = isWide || filters.length > 0 ? [] : ["--project=shared*", "--project=isolated*"];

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

/** @param {string} message @returns {never} */
function refuse(message) {
  console.error(message);
  process.exit(2);
}

/**
 * Vitest runs a file that matches any of its filters, so the user's could not narrow the package's.
 * @returns {Promise<string[]>} the package's tests that the filters choose
 */
async function chosenTests() {
  if (words.length === 0) {
    return tests;
  }
  // A fresh clone has these packages only after the set-up.
  const { globSync } = await import("tinyglobby");
  const { parseCLI } = await import("vitest/node");
  const [late] = parseCLI(["vitest", "run", ...options]).filter;
  if (late !== undefined) {
    refuse(`Write the filter "${late}" before the options.`);
  }
  if (filters.length === 0) {
    return tests;
  }
  const files = globSync("**/*.test.ts", { cwd: root, ignore: "**/{dist,node_modules}" }).filter(
    (path) => tests.some((prefix) => path.startsWith(prefix)),
  );
  return filters.flatMap((filter) => {
    const matching = files.filter((path) => normalize(path).includes(normalize(filter)));
    return matching.length > 0 ? matching : refuse(`No test of ${folder} matches "${filter}".`);
  });
}

process.exitCode =
  node("scripts/setup.mjs", ...setupOptions()) ||
  node("node_modules/vitest/vitest.mjs", "run", ...quick, ...(await chosenTests()), ...options);
