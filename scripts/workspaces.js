// Lists the packages of this checkout.

import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";

/**
 * Returns each package's folder. The build's output outlasts a package that git has deleted, so a
 * folder without a manifest does not count.
 * @param {string} root
 */
export const workspaceFolders = (root) =>
  ["packages", "apps"]
    .flatMap((parent) => readdirSync(join(root, parent)).map((name) => join(root, parent, name)))
    .filter((folder) => existsSync(join(folder, "package.json")));
