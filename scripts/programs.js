// How the scripts start a program. None goes through a shell, so a path or an argument may hold any
// character. This file uses only Node, because setup.mjs needs it before anything is installed.

import { existsSync, readFileSync } from "node:fs";
import { basename, delimiter, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

const modules = fileURLToPath(new URL("../node_modules", import.meta.url));

/**
 * The environment without the settings that an outer npm command passes on, such as `--global`.
 * The settings of the registry and the cache stay.
 */
export const environment = Object.fromEntries(
  Object.entries(process.env).filter(
    ([name]) =>
      !/^npm_config_(global|location|(local_)?prefix|dry_run|omit|workspaces?|json)$/i.test(name),
  ),
);

/** @typedef {[file: string, parameters: string[]]} Command the first two arguments of `spawn` */

/**
 * Returns the command that runs npm. On Windows `npm` is a batch file, which only a shell can start,
 * so Node gets the script behind it.
 * @param {...string} parameters
 * @returns {Command}
 */
export function npmCommand(...parameters) {
  if (process.platform !== "win32") {
    return ["npm", parameters];
  }
  const { npm_execpath: running = "", PATH = "" } = process.env;
  const installed = [dirname(process.execPath), ...PATH.split(delimiter)].map((folder) =>
    join(folder, "node_modules", "npm", "bin", "npm-cli.js"),
  );
  const script = [running, ...installed].find(
    (file) => basename(file) === "npm-cli.js" && existsSync(file),
  );
  if (script === undefined) {
    throw new Error("cannot find npm beside Node or on the PATH: start this script with `npm run`");
  }
  return [process.execPath, [script, ...parameters]];
}

/**
 * Returns the command that runs a development dependency's program.
 * @param {string} packageName @param {string} program @param {string[]} parameters
 * @returns {Command}
 */
export function toolCommand(packageName, program, parameters) {
  const { bin } = JSON.parse(readFileSync(join(modules, packageName, "package.json"), "utf8"));
  const script = join(modules, packageName, typeof bin === "string" ? bin : bin[program]);
  return [process.execPath, [script, ...parameters]];
}
