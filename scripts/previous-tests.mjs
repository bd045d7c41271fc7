// npm run test:previous -- [VERSION] [FILTER...]
//
// Runs a release's own tests of public behaviour against today's build, to find a change that breaks
// the programs of that release. VERSION names a folder of tests/releases that has a tests.json, and
// the default is the newest. A test that fails is a break, unless tests.json explains the difference.

import { execFileSync, spawnSync } from "node:child_process";
import {
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, relative } from "node:path";
import { fileURLToPath } from "node:url";

/**
 * @typedef {{ file: string, test: string, reason: string }} Difference
 * @typedef {{ commit: string, include: string[], differences: Difference[] }} Plan
 * @typedef {{ file: string, test: string, status: string, message: string }} Outcome
 */

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const releases = join(root, "tests", "releases");
/** The tests reach these by relative paths, and must find today's. */
const TODAYS = ["apps", "bundle", "node_modules", "package.json", "packages"];
/** Stands for the test's name if a whole file fails, as when an import is missing. */
const WHOLE_FILE = "(the whole file)";

/**
 * Returns a folder with the release's tests and examples, and links to today's packages.
 * @param {Plan} plan
 * @returns {string}
 */
function prepare({ commit, include }) {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), "millrace-previous-")));
  process.on("exit", () => rmSync(folder, { recursive: true, force: true }));
  const archive = join(folder, "tests.tar");
  const paths = ["tests/src", "examples", "vitest.setup.ts"];
  execFileSync("git", ["archive", "--output", archive, commit, ...paths], { cwd: root });
  execFileSync("tar", ["-xf", archive], { cwd: folder });
  for (const name of TODAYS) {
    symlinkSync(join(root, name), join(folder, name));
  }
  // Some tests start a program of tests/dist. Its types are those of the release, so none is checked.
  const compilerOptions = {
    noCheck: true,
    noResolve: true,
    types: [],
    module: "nodenext",
    target: "es2023",
    rootDir: "src",
    outDir: "dist",
  };
  const project = { compilerOptions, include: ["src"], exclude: ["**/*.test.ts"] };
  writeFileSync(join(folder, "tests", "tsconfig.json"), JSON.stringify(project));
  execFileSync(join(root, "node_modules", ".bin", "tsc"), ["-p", "tests"], {
    cwd: folder,
    stdio: "inherit",
  });
  const test = {
    include,
    setupFiles: ["vitest.setup.ts"],
    // Most tests wait for timers, so three workers fit two cores.
    maxWorkers: 3,
    // A race in a released test cannot be mended, and a break fails every time.
    retry: 1,
    testTimeout: 120_000,
    hookTimeout: 120_000,
    expect: { poll: { timeout: 30_000 } },
    server: { deps: { external: ["/dist/"] } },
  };
  writeFileSync(join(folder, "vitest.config.mjs"), `export default ${JSON.stringify({ test })};`);
  return folder;
}

/**
 * @param {string} folder
 * @param {string[]} filters
 * @returns {Outcome[]}
 */
function runTests(folder, filters) {
  const report = join(folder, "report.json");
  const vitest = join(root, "node_modules", "vitest", "vitest.mjs");
  const options = ["--reporter=json", `--outputFile=${report}`, "--silent=true"];
  const { stderr } = spawnSync(process.execPath, [vitest, "run", ...options, ...filters], {
    cwd: folder,
    encoding: "utf8",
    stdio: ["ignore", "ignore", "pipe"],
    maxBuffer: 2 ** 28,
  });
  if (!existsSync(report)) {
    throw new Error(`vitest wrote no report: ${stderr}`);
  }
  const { testResults } = JSON.parse(readFileSync(report, "utf8"));
  return testResults.flatMap(({ assertionResults, message, name, status }) => {
    const file = relative(folder, name);
    const tests = assertionResults.map((each) => ({
      file,
      test: each.fullName,
      status: each.status,
      message: each.failureMessages?.[0] ?? "",
    }));
    const isUnexplained = status === "failed" && tests.every((each) => each.status !== "failed");
    return isUnexplained ? [...tests, { file, test: WHOLE_FILE, status, message }] : tests;
  });
}

/**
 * Prints the outcomes, and returns whether they are as the plan says.
 * @param {Outcome[]} outcomes
 * @param {Difference[]} differences
 * @returns {boolean}
 */
function judge(outcomes, differences) {
  const counts = { passed: 0, explained: 0, breaks: 0, stale: 0 };
  for (const { file, message, status, test } of outcomes) {
    const known = differences.find((each) => each.file === file && each.test === test);
    if (status === "passed" && known === undefined) {
      counts.passed += 1;
    } else if (status === "passed") {
      counts.stale += 1;
      console.log(`PASSES, so remove it from tests.json: ${file}: ${test}`);
    } else if (status === "failed" && known !== undefined) {
      counts.explained += 1;
      console.log(`differs: ${file}: ${test}\n  ${known.reason}`);
    } else if (status === "failed") {
      counts.breaks += 1;
      console.log(`BREAK: ${file}: ${test}\n  ${message.split("\n").slice(0, 3).join("\n  ")}`);
    }
  }
  const { breaks, explained, passed, stale } = counts;
  console.log(`${passed + stale} passed, ${explained} explained differences, ${breaks} breaks`);
  return passed > 0 && breaks === 0 && stale === 0;
}

const versions = readdirSync(releases)
  .filter((name) => existsSync(join(releases, name, "tests.json")))
  .sort((one, other) => one.localeCompare(other, "en", { numeric: true }));
const [version = versions.at(-1), ...filters] = process.argv.slice(2);
if (!versions.includes(version)) {
  console.error(`usage: npm run test:previous -- [${versions.join(" | ")}] [FILTER...]`);
  process.exit(64);
}
/** @type {Plan} */
const plan = JSON.parse(readFileSync(join(releases, version, "tests.json"), "utf8"));
console.log(`The tests of ${version} (${plan.commit}) against today's build:`);
process.exitCode = judge(runTests(prepare(plan), filters), plan.differences) ? 0 : 1;
