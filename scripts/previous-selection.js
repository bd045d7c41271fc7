// Decides which of a release's test files can judge a later build: those that reach Millrace only
// through its public entries.

import { existsSync, readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { globSync } from "tinyglobby";

/** @typedef {{ include: string[], exclude?: { files: string[], reason: string }[] }} Choice */

/** The tests of the command line call it through this entry, to save the start of a process. */
const COMMAND_LINE = "@millrace/cli/internal";

/**
 * Returns the name of each public entry by its source file, such as `millrace` for `apps/sdk/src/index.ts`.
 * @param {string} release a folder with the release's files
 * @returns {Map<string, string>}
 */
export function entrySources(release) {
  const sources = new Map();
  for (const manifest of globSync("{apps,packages}/*/package.json", { cwd: release })) {
    const { exports, name } = JSON.parse(readFileSync(join(release, manifest), "utf8"));
    for (const entry of Object.keys(exports).filter((each) => each !== "./internal")) {
      const stem = posix.join(posix.dirname(manifest), "src", entry);
      const source = [`${stem}/index.ts`, `${stem}.ts`].find((path) =>
        existsSync(join(release, path)),
      );
      if (source !== undefined) {
        sources.set(source, posix.join(name, entry));
      }
    }
  }
  return sources;
}

/**
 * Follows the imports of a test and of its helpers, and returns the reason to leave it out, if any.
 * @param {string} release
 * @param {string} test
 * @param {Map<string, string>} entries
 * @returns {string | undefined}
 */
function privateUse(release, test, entries) {
  const files = new Set([test]);
  for (const file of files) {
    const text = readFileSync(join(release, file), "utf8");
    for (const [, name] of text.matchAll(/(?:\bfrom |\bimport[ (])"([^"]+)"/g)) {
      const path = posix.join(posix.dirname(file), name).replace(/\.js$/, ".ts");
      if (name.endsWith("/internal") && name !== COMMAND_LINE) {
        return "They or their helpers import an entry /internal.";
      }
      if (!name.startsWith(".") || !existsSync(join(release, path))) {
        continue;
      }
      if (path.startsWith("tests/")) {
        files.add(path);
      } else if (/^(apps|packages)\//.test(path) && !entries.has(path)) {
        return "They import a file of a package that is no entry.";
      }
    }
  }
  return undefined;
}

/**
 * @param {string} release a folder with the release's files
 * @param {Choice} choice `include` names files that run although they use something private
 * @returns {{ chosen: string[], leftOut: Map<string, string[]> }} the files to run, and the others by their reason
 */
export function selectTests(release, { exclude = [], include }) {
  const find = (patterns) => globSync(patterns, { cwd: release }).sort();
  const entries = entrySources(release);
  const included = new Set(find(include));
  const excluded = new Map(
    exclude.flatMap(({ files, reason }) => find(files).map((file) => [file, reason])),
  );
  const chosen = [];
  const leftOut = new Map();
  for (const file of find(["{tests,apps/*,packages/*}/src/**/*.test.ts"])) {
    const reason = included.has(file)
      ? undefined
      : (excluded.get(file) ?? privateUse(release, file, entries));
    if (reason === undefined) {
      chosen.push(file);
    } else {
      leftOut.set(reason, [...(leftOut.get(reason) ?? []), file]);
    }
  }
  return { chosen, leftOut };
}
