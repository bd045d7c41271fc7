// npm run check [-- COMMIT]
//
// The quick check before a commit. It lints the files that differ from COMMIT, checks the types and
// the layout, and runs those tests of `npm test` that the change can affect. By default, COMMIT is
// the one at which the branch left main. It then runs the system tests that test-owners.json has for
// the changed files, and names the steps beyond the gate that they call for.
//
// turbo's graph selects the changed packages, and all that import them. turbo also gives each
// package a hash of its own files and of all that it imports. The tests of a package are not
// repeated for a hash with which they have passed.

import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { checksFor, testsInOtherPackages } from "./test-owners.js";

const root = dirname(dirname(fileURLToPath(import.meta.url)));
/** Has an empty file for each hash whose tests have passed. */
const passedFolder = join(root, ".turbo", "passed-tests");
const options = {
  cwd: root,
  encoding: "utf8",
  maxBuffer: 64 * 1024 * 1024,
  env: { ...process.env, MILLRACE_READY_CHECKOUT: root, TURBO_TELEMETRY_DISABLED: "1" },
};

const git = (...args) => execFileSync("git", args, options);
const programOf = (name, path) => join(root, "node_modules", name, path);

function defaultBase() {
  const main = ["origin/main", "main"].find(
    (name) => spawnSync("git", ["rev-parse", "--verify", "--quiet", name], options).status === 0,
  );
  if (main === undefined) {
    console.error("check: this clone has no branch main; name a commit: npm run check -- COMMIT");
    process.exit(2);
  }
  return git("merge-base", main, "HEAD").trim();
}

/** @param {string} base */
function changedFiles(base) {
  const changed = git("diff", "--name-only", "-z", "--no-renames", base);
  const added = git("ls-files", "-z", "--others", "--exclude-standard");
  return `${changed}${added}`.split("\0").filter((path) => path !== "");
}

/**
 * @param {string} base
 * @returns {{ directory: string, hash: string }[]} turbo's test task of each affected package
 */
function affectedPackages(base) {
  const args = ["run", "test", "--dry-run=json", `--filter=...[${base}]`];
  const turbo = programOf("turbo", "bin/turbo");
  const plan = JSON.parse(
    execFileSync(process.execPath, [turbo, ...args], { ...options, stdio: "pipe" }),
  );
  return plan.tasks.filter(({ task }) => task === "test");
}

/**
 * Runs Node.js programs one after the other, and prints the output of the first that fails.
 * @param {string} name
 * @param {string[][]} programs each with its arguments
 * @returns {Promise<boolean>} whether all passed
 */
async function step(name, programs) {
  const startMs = performance.now();
  for (const args of programs) {
    const child = spawn(process.execPath, args, { ...options, stdio: ["ignore", "pipe", "pipe"] });
    const [output, errors, [code]] = await Promise.all([
      text(child.stdout),
      text(child.stderr),
      once(child, "close"),
    ]);
    if (code !== 0) {
      console.log(`${output}${errors}\ncheck: ${name} FAILED`);
      return false;
    }
  }
  console.log(`check: ${name} passed in ${((performance.now() - startMs) / 1000).toFixed(0)} s`);
  return true;
}

/** @param {string[]} files */
function linters(files) {
  const sources = files.filter((path) => /\.([cm]?[jt]s|tsx)$/.test(path));
  const biome = [programOf("@biomejs/biome", "bin/biome"), "check", "--no-errors-on-unmatched"];
  // These rules read the whole project, which takes ten seconds for one file. The gate runs them.
  biome.push("--skip=project");
  const oxlint = [
    programOf("oxlint", "bin/oxlint"),
    "--type-aware",
    "--no-error-on-unmatched-pattern",
  ];
  return [
    ...(files.length > 0 ? [[...biome, "--files-ignore-unknown=true", ...files]] : []),
    ...(sources.length > 0 ? [[...oxlint, ...sources]] : []),
  ];
}

/** @param {string} base @param {string[]} further tests that turbo's graph lacks @returns {Promise<boolean>} */
async function runAffectedTests(base, further) {
  const affected = affectedPackages(base);
  const untested = affected.filter(({ hash }) => !existsSync(join(passedFolder, hash)));
  // The tests in scripts/ read the whole checkout, and take a few seconds.
  const folders = [...untested.map(({ directory }) => `${directory}/`), ...further, "scripts/"];
  const known = affected.length - untested.length;
  console.log(`check: testing ${folders.join(" ")} (${known} other packages have passed already)`);
  const vitest = [
    programOf("vitest", "vitest.mjs"),
    "run",
    "--project=shared*",
    "--project=isolated*",
  ];
  const hasPassed = await step("tests", [[...vitest, ...folders]]);
  if (hasPassed) {
    mkdirSync(passedFolder, { recursive: true });
    for (const { hash } of untested) {
      writeFileSync(join(passedFolder, hash), "");
    }
  }
  return hasPassed;
}

/** @param {string[]} tests @returns {Promise<boolean>} */
async function runSystemTests(tests) {
  if (tests.length === 0) {
    return true;
  }
  console.log(`check: running the system tests in ${tests.join(" ")}`);
  const vitest = [programOf("vitest", "vitest.mjs"), "run", "--project=system*"];
  return await step("system tests", [[...vitest, "--passWithNoTests", ...tests]]);
}

const base = process.argv[2] ?? defaultBase();
const changed = changedFiles(base);
const { steps, tests } = checksFor(changed);
const tsc = programOf("native-typescript", "bin/tsc");
const results = await Promise.all([
  step("lint", linters(changed.filter((path) => existsSync(join(root, path))))),
  step("types", [
    [tsc, "-p", "tsconfig.sources.json"],
    [tsc, "-p", "tsconfig.type-tests.json"],
  ]),
  step("tidy", [["scripts/tidy.mjs"]]),
]);
const hasPassed =
  results.every(Boolean) &&
  (await runAffectedTests(base, testsInOtherPackages(changed))) &&
  (await runSystemTests(tests));
if (steps.length > 0) {
  console.log(`check: beyond the gate, this change calls for:\n  .ci/run ${steps.join(" ")}`);
}
process.exitCode = hasPassed ? 0 : 1;
