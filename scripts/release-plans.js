// The releases whose own tests and manual can run against today's build.

import { execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, readdirSync, readFileSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { npmCommand } from "./programs.js";

/**
 * @typedef {{ file: string, test: string, reason: string, mayPass?: boolean }} Difference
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

/** The first three releases have no plan. Their records have the names of their commits. */
export const firstReleases = ["8c4215c", "ee159dc7", "675763c3"];

/**
 * @param {string} version
 * @returns {Plan}
 */
export function planOf(version) {
  return JSON.parse(readFileSync(new URL(`${version}/tests.json`, releases), "utf8"));
}

/**
 * Returns a temporary folder with the files of a commit.
 * @param {string} commit
 * @returns {string}
 */
export function extract(commit) {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), "millrace-previous-")));
  process.on("exit", () => rmSync(folder, { recursive: true, force: true }));
  const archive = join(folder, "release.tar");
  execFileSync("git", ["archive", "--output", archive, commit], {
    cwd: new URL("..", import.meta.url),
  });
  execFileSync("tar", ["-xf", archive], { cwd: folder });
  return folder;
}

/**
 * Returns a temporary checkout of a release, with all of its packages built.
 * @param {string} version one of `versions` or of `firstReleases`
 * @returns {string}
 */
export function buildRelease(version) {
  const cwd = extract(firstReleases.includes(version) ? version : planOf(version).commit);
  const env = { ...process.env, TURBO_TELEMETRY_DISABLED: "1" };
  for (const parameters of [
    ["ci", "--ignore-scripts", "--prefer-offline", "--no-audit"],
    ["run", "build", "--", "--filter=./apps/*", "--filter=./packages/*"],
  ]) {
    execFileSync(...npmCommand(...parameters), { cwd, env, encoding: "utf8" });
  }
  return cwd;
}
