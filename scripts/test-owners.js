// Reads test-owners.json: for each source folder, its tests elsewhere and its steps of the full run.
// Sources and tests are prefixes of paths. A step's name may end in `*`.

import { readFileSync } from "node:fs";
import { allSteps } from "./ci/steps.js";

/** @type {readonly { sources: string[], tests: string[], steps: string[] }[]} */
export const owners = JSON.parse(
  readFileSync(new URL("test-owners.json", import.meta.url), "utf8"),
);

/** A file's own tests lie in its package, or in its folder of tests/src. */
const OWN_FOLDER = /^((packages|apps)\/[^/]+|tests\/src\/[^/]+\/[^/]+)\//;

/** @param {string[]} texts */
const distinct = (texts) => [...new Set(texts)];

/** @param {string} pattern @returns {string[]} */
const stepsNamed = (pattern) =>
  pattern.endsWith("*")
    ? allSteps.map(({ name }) => name).filter((name) => name.startsWith(pattern.slice(0, -1)))
    : [pattern];

/** @param {string} folder such as `packages/storage/` @returns {string[]} filters for vitest */
export function testsOfPackage(folder) {
  const rows = owners.filter(({ sources }) => sources.some((source) => source.startsWith(folder)));
  return distinct([folder, ...rows.flatMap(({ tests }) => tests)]);
}

/** @param {string[]} files */
const rowsOf = (files) =>
  owners.filter(({ sources }) =>
    sources.some((source) => files.some((file) => file.startsWith(source))),
  );

/**
 * No published package depends on a private one, so only the table knows whose tests import it.
 * @param {string[]} files the changed ones
 * @returns {string[]} their tests that lie beside other packages' sources
 */
export const testsInOtherPackages = (files) =>
  distinct(rowsOf(files).flatMap(({ tests }) => tests)).filter((path) =>
    /^(packages|apps)\//.test(path),
  );

/** @param {string[]} files the changed ones @returns {{ tests: string[], steps: string[] }} */
export function checksFor(files) {
  const rows = rowsOf(files);
  const ownTests = files.flatMap((file) => OWN_FOLDER.exec(file)?.[0] ?? []);
  return {
    tests: distinct([...ownTests, ...rows.flatMap(({ tests }) => tests)]),
    steps: distinct(rows.flatMap(({ steps }) => steps).flatMap(stepsNamed)),
  };
}
