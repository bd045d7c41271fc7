// npm run test:previous -- [VERSION] [FILTER...] [--list] [--verbose] [--workers COUNT] [--checkout FOLDER]
//
// Runs a release's own tests of public behaviour against today's build, to find a change that breaks
// the programs of that release. VERSION names a folder of tests/releases that has a tests.json, and
// the default is the newest. A test that fails is a break, unless tests.json explains the difference.
// `--list` names the files that are left out, and runs nothing. `--verbose` prints each test as it ends.
// `--checkout` tests another built checkout.

import { execFileSync, spawnSync } from "node:child_process";
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { entrySources, selectTests } from "./previous-selection.js";
import { toolCommand } from "./programs.js";
import { extract, planOf, versions } from "./release-plans.js";

/**
 * @typedef {import("./release-plans.js").Difference} Difference
 * @typedef {{ file: string, test: string, status: string, message: string }} Outcome
 */

const root = dirname(dirname(fileURLToPath(import.meta.url)));
/** The tests reach these by relative paths, and must find today's. */
const TODAYS = ["apps", "bundle", "node_modules", "package.json", "packages"];
/** Stands for the test's name if a whole file fails, as when an import is missing. */
const WHOLE_FILE = "(the whole file)";

/** The release's own packages move to this folder, for the tests beside their sources. */
const RELEASED = "released/";
/** These files compute against a timeout, so they run after the others, with the cores to themselves. */
const CPU_BOUND = ["tests/src/integration/streams/flights.test.ts"];

const { positionals, values: flags } = parseArgs({
  allowPositionals: true,
  options: {
    checkout: { type: "string", default: root },
    list: { type: "boolean" },
    verbose: { type: "boolean" },
    // Most tests wait for timers, so three workers fit two cores.
    workers: { type: "string", default: "3" },
  },
});
const checkout = resolve(flags.checkout);

/**
 * Puts today's packages in the place of the release's, also behind the source file of each entry.
 * @param {string} folder
 */
function replacePackages(folder) {
  for (const [source, entry] of entrySources(folder)) {
    writeFileSync(join(folder, source), `export * from "${entry}";\n`);
  }
  mkdirSync(join(folder, RELEASED));
  for (const name of ["apps", "packages"]) {
    // Within a package that has a manifest, its own name would lead to itself.
    for (const each of readdirSync(join(folder, name))) {
      rmSync(join(folder, name, each, "package.json"));
    }
    renameSync(join(folder, name), join(folder, RELEASED, name));
  }
  for (const name of ["docs", "tsconfig.base.json"]) {
    symlinkSync(join(folder, name), join(folder, RELEASED, name));
  }
  for (const name of [...TODAYS, "tsconfig.json", "vitest.config.ts"]) {
    rmSync(join(folder, name), { recursive: true, force: true });
  }
  for (const name of TODAYS) {
    symlinkSync(join(checkout, name), join(folder, name));
  }
}

/**
 * Builds the tests' helper programs, and writes the configuration of vitest.
 * @param {string} folder
 * @param {string[]} files
 */
function prepare(folder, files) {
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
  execFileSync(...toolCommand("native-typescript", "tsc", ["-p", "tests"]), {
    cwd: folder,
    stdio: "inherit",
  });
  const common = {
    setupFiles: ["vitest.setup.ts"],
    maxWorkers: Number(flags.workers),
    // A race in a released test cannot be mended, and a break fails every time.
    retry: 1,
    testTimeout: 120_000,
    hookTimeout: 120_000,
    expect: { poll: { timeout: 30_000 } },
    server: { deps: { external: ["/dist/"] } },
  };
  const paths = files.map((file) => (file.startsWith("tests/") ? file : RELEASED + file));
  const groups = [
    paths.filter((path) => !CPU_BOUND.includes(path)),
    ...paths.filter((path) => CPU_BOUND.includes(path)).map((path) => [path]),
  ];
  const projects = groups.map((include, index) => ({
    test: { ...common, name: `group-${index + 1}`, include, sequence: { groupOrder: index + 1 } },
  }));
  const test = { projects };
  writeFileSync(join(folder, "vitest.config.mjs"), `export default ${JSON.stringify({ test })};`);
}

/**
 * @param {string} folder
 * @param {string[]} filters
 * @returns {Outcome[]}
 */
function runTests(folder, filters) {
  const report = join(folder, "report.json");
  const vitest = join(checkout, "node_modules", "vitest", "vitest.mjs");
  const options = ["--reporter=json", `--outputFile.json=${report}`, "--silent=true"];
  if (flags.verbose) {
    options.push("--reporter=verbose");
  }
  const { stderr } = spawnSync(process.execPath, [vitest, "run", ...options, ...filters], {
    cwd: folder,
    encoding: "utf8",
    stdio: ["ignore", flags.verbose ? "inherit" : "ignore", "pipe"],
    maxBuffer: 2 ** 28,
  });
  if (!existsSync(report)) {
    throw new Error(`vitest wrote no report: ${stderr}`);
  }
  const { testResults } = JSON.parse(readFileSync(report, "utf8"));
  return testResults.flatMap(({ assertionResults, message, name, status }) => {
    const file = relative(folder, name).replace(RELEASED, "");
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
    if (status === "passed" && (known === undefined || known.mayPass)) {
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

const [version = versions.at(-1), ...filters] = positionals;
if (!versions.includes(version)) {
  console.error(`usage: npm run test:previous -- [${versions.join(" | ")}] [FILTER...]`);
  process.exit(64);
}
const plan = planOf(version);
const folder = extract(plan.commit);
const { chosen, leftOut } = selectTests(folder, plan);
console.log(
  `${chosen.length} test files of ${version} (${plan.commit}) can run against a later build.`,
);
for (const [reason, files] of leftOut) {
  console.log(
    [`${files.length} are left out. ${reason}`, ...(flags.list ? files : [])].join("\n  "),
  );
}
if (!flags.list) {
  replacePackages(folder);
  prepare(folder, chosen);
  process.exitCode = judge(runTests(folder, filters), plan.differences) ? 0 : 1;
}
