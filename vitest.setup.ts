// Property tests draw the same cases in every run, so that a run which fails here fails everywhere, and one that passed
// passes again. `MILLRACE_PROPERTY_SEED=random npm test` draws others, a number those of that seed; what they find
// becomes a test of its own. A failure prints its seed and the smallest counterexample.

import { appendFileSync, readFileSync } from "node:fs";
import * as fc from "fast-check";
import { afterAll, expect } from "vitest";

// This file runs before every test file. A shared process would collect one tester per file.
const IS_TESTER_ADDED = Symbol.for("millrace.isTesterAdded");
if (!Reflect.has(globalThis, IS_TESTER_ADDED)) {
  Reflect.set(globalThis, IS_TESTER_ADDED, true);
  // Byte after byte, as vitest does it, a megabyte takes half a second.
  expect.addEqualityTesters([
    (left: unknown, right: unknown): boolean | undefined =>
      left instanceof Uint8Array &&
      right instanceof Uint8Array &&
      left.constructor === right.constructor
        ? Buffer.compare(left, right) === 0
        : undefined,
  ]);
}

/** The CPU time of this process and its ended children. Linux counts it in hundredths of a second. */
function cpuSeconds(): number {
  const fields = readFileSync("/proc/self/stat", "utf8").replace(/.*\) /, "").split(" ");
  return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / 100;
}

// .ci/run names the file that gets the CPU time of each test file.
const { MILLRACE_CPU_LOG: cpuLog } = process.env;
if (cpuLog !== undefined && process.platform === "linux") {
  const before = cpuSeconds();
  afterAll(() => {
    appendFileSync(cpuLog, `${(cpuSeconds() - before).toFixed(2)} ${expect.getState().testPath}\n`);
  });
}

const DEFAULT_SEED = 20_261_121;

// biome-ignore lint/suspicious/noUndeclaredEnvVars: vitest does not run through turbo.
const wanted = process.env["MILLRACE_PROPERTY_SEED"];
if (wanted !== "random") {
  const seed = wanted === undefined ? DEFAULT_SEED : Number(wanted);
  if (!Number.isSafeInteger(seed)) {
    throw new Error(
      `MILLRACE_PROPERTY_SEED is "${wanted}": set it to an integer, or to "random", or leave it out`,
    );
  }
  fc.configureGlobal({ ...fc.readConfigureGlobal(), seed });
}
