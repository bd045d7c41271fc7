// Prints the end of a run: what took the most CPU time, what was skipped, what failed, and the totals.

import { writeFileSync } from "node:fs";
import { join, relative } from "node:path";

const COSTLIEST_COUNT = 10;
const FAILED_TESTS_MAX = 10;
const LAST_LINES = 25;
const LINE_LENGTH_MAX = 300;

/** @param {string} name @param {import("./results.js").Results} results */
function readStep(name, results) {
  const { testResults = [] } = JSON.parse(results.read(name, "report") || "{}");
  const tests = testResults.flatMap((file) =>
    file.assertionResults.map(({ fullName, status }) => ({
      name: `${relative(".", file.name)}: ${fullName}`,
      status,
    })),
  );
  const files = Array.from(results.read(name, "files").matchAll(/^(\S+) (.+)$/gm), (match) => ({
    name: relative(".", match[2]),
    cpuSeconds: Number(match[1]),
  }));
  return { name, hasPassed: false, cpuSeconds: 0, ...results.outcomeOf(name), tests, files };
}

/** @param {{ name: string, cpuSeconds: number }[]} entries @returns {string[]} the costliest first */
const costLines = (entries) =>
  entries
    .toSorted((one, other) => other.cpuSeconds - one.cpuSeconds)
    .map(({ cpuSeconds, name }) => `${cpuSeconds.toFixed(1).padStart(8)} s  ${name}`);

/** @param {ReturnType<typeof readStep>[]} steps @param {string} path gets the whole lists */
function printCosts(steps, path) {
  const lists = [costLines(steps), costLines(steps.flatMap(({ files }) => files))];
  writeFileSync(path, `${lists.map((lines) => lines.join("\n")).join("\n\n")}\n`);
  const total = steps.reduce((sum, { cpuSeconds }) => sum + cpuSeconds, 0);
  console.log(
    `\nCPU time: ${total.toFixed(0)} s. ${relative(".", path)} lists all steps and files.`,
  );
  for (const lines of lists.filter(({ length }) => length > 0)) {
    console.log(`\n${lines.slice(0, COSTLIEST_COUNT).join("\n")}`);
  }
}

/** A long log is often cut in the middle, so each failed step is repeated at the end. */
function printFailure(/** @type {string} */ name, /** @type {string} */ log) {
  const lines = log.trimEnd().split("\n");
  const failures = lines.filter((line) => /^ *(FAIL|×) /.test(line)).slice(0, FAILED_TESTS_MAX);
  console.log(`\nFAILED: ${name}`);
  for (const line of [...failures, ...lines.slice(-LAST_LINES)]) {
    console.log(line.slice(0, LINE_LENGTH_MAX));
  }
}

/**
 * @param {readonly import("./steps.js").Step[]} chosen
 * @param {import("./results.js").Results} results
 * @returns {number} the number of failures
 */
export function printSummary(chosen, results) {
  const steps = chosen.map(({ name }) => readStep(name, results));
  printCosts(steps, join(results.folder, "cpu.txt"));
  const tests = steps.flatMap((step) => step.tests);
  const skipped = tests.filter(({ status }) => status !== "passed" && status !== "failed");
  for (const { name } of skipped) {
    console.log(`\nSKIPPED: ${name}`);
  }
  const failedSteps = steps.filter(({ hasPassed }) => !hasPassed);
  for (const { name } of failedSteps) {
    printFailure(name, results.read(name, "log"));
  }
  const count = (some, wanted) => some.filter(({ status }) => status === wanted).length;
  const passed = count(tests, "passed") + steps.length - failedSteps.length;
  // A step whose tests have failed is counted through them, and not once more.
  const others = failedSteps.filter((step) => count(step.tests, "failed") === 0);
  const failed = count(tests, "failed") + others.length;
  console.log(`\n${passed} passed, ${failed} failed, ${skipped.length} skipped`);
  return failed;
}
