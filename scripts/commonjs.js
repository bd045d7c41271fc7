// Bundles ES modules as CommonJS, which Jest loads.

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { createRequire, isBuiltin } from "node:module";
import { dirname, join, sep } from "node:path";
import { build } from "rolldown";
import { licenceOf } from "./licence.js";

/** @param {string} folder */
export const manifestOf = (folder) =>
  JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));

/**
 * Rolldown's `minify` for ES bundles, which keeps names and lines readable. One character outside ASCII
 * makes Node decode the whole file, and keep two bytes for each.
 */
export const asciiOnly = {
  compress: false,
  mangle: false,
  codegen: { asciiOnly: true, removeWhitespace: false },
};

/** @param {string} file */
function isModule(file) {
  let folder = dirname(file);
  while (!existsSync(join(folder, "package.json"))) {
    folder = dirname(folder);
  }
  return file.endsWith(".mjs") || (file.endsWith(".js") && manifestOf(folder).type === "module");
}

/**
 * @typedef {object} CommonJsOptions
 * @property {Record<string, string>} input the file of each entry, by the name of its output
 * @property {string} dir the folder of the output
 * @property {(id: string) => boolean} isOwn whether an import belongs into the output
 * @property {Record<string, string>} peerDependencies
 * @property {import("rolldown").Plugin[]} [plugins]
 */

/** @param {CommonJsOptions} options */
export async function writeCommonJs({ dir, input, isOwn, peerDependencies, plugins }) {
  /** The licence text of each dependency that was copied into the output, by name. */
  const licences = new Map();

  /**
   * Returns whether an import stays a `require()`. Jest cannot require a dependency that has only ES
   * modules, so the output holds a copy of it. A peer dependency must stay the user's own.
   * @param {string} id @param {string} importer
   */
  function external(id, importer) {
    if (isOwn(id)) {
      return false;
    }
    if (isBuiltin(id) || /^(#|@?millrace(\/|$))/.test(id)) {
      return true;
    }
    const file = createRequire(importer).resolve(id).replaceAll(sep, "/");
    const [folder, name] = /^.*node_modules[/]((?:@[^/]+[/])?[^/]+)/.exec(file);
    if (!isModule(file) || name in peerDependencies) {
      return true;
    }
    licences.set(name, licenceOf(folder));
    return false;
  }

  await build({
    input,
    platform: "node",
    external,
    plugins,
    checks: { ineffectiveDynamicImport: false },
    output: {
      dir,
      paths: { "#ws": "ws" },
      format: "cjs",
      entryFileNames: "[name].cjs",
      chunkFileNames: "[name].chunk.cjs",
      // Jest refuses `import()` unless it runs with --experimental-vm-modules.
      dynamicImportInCjs: false,
      strict: true,
      comments: { jsdoc: false },
    },
  });
  if (licences.size > 0) {
    const notices = [...licences]
      .sort()
      .map(([name, text]) => `The CommonJS files include ${name}:\n\n${text}`);
    writeFileSync(join(dir, "commonjs-licenses.txt"), notices.join("\n\n"));
  }
}
