// Finds the licence of a dependency whose code the build copies into a package.

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

/**
 * Returns the text of a package's licence file, or the licence's name if it has no such file.
 * @param {string} folder The package's folder.
 * @returns {string}
 */
export function licenceOf(folder) {
  const file = readdirSync(folder).find((name) => /^licen[cs]e/i.test(name));
  if (file !== undefined) {
    return readFileSync(join(folder, file), "utf8");
  }
  const { license } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
  if (typeof license !== "string") {
    throw new Error(`cannot copy ${folder} into the build: it names no licence. Keep it external.`);
  }
  return license;
}
