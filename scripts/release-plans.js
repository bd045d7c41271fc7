// The releases whose own tests and manual can run against today's build.

import { existsSync, readdirSync, readFileSync } from "node:fs";

/**
 * @typedef {{ file: string, test: string, reason: string }} Difference
 * @typedef {import("./previous-selection.js").Choice & { commit: string, differences: Difference[] }} Plan
 */

const releases = new URL("../tests/releases/", import.meta.url);

/**
 * The newest comes last.
 * @type {string[]}
 */
export const versions = readdirSync(releases)
  .filter((name) => existsSync(new URL(`${name}/tests.json`, releases)))
  .sort((one, other) => one.localeCompare(other, "en", { numeric: true }));

/**
 * @param {string} version
 * @returns {Plan}
 */
export function planOf(version) {
  return JSON.parse(readFileSync(new URL(`${version}/tests.json`, releases), "utf8"));
}
