// Copies built packages into another package, without the modules and declarations that no import
// can reach from there.

import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, posix, relative, sep } from "node:path";
import { minifySync } from "rolldown/utils";

/** @typedef {{ folder: string, manifest: Record<string, any>, files: Set<string> }} Built */

const CODE = /\.([cm]?js|d\.c?ts)$/;
export const DECLARATIONS = /\.d\.c?ts$/;
/** The outer package has its own README and the same licence, and users cannot import the rest. */
const DOCUMENTS = /^(README\.md$|LICENSE$|millrace\.cddl$|vectors\/)/;
/** Any quoted relative path counts, because workers and child processes are started by path. */
const RELATIVE = /["'`](\.\.?\/[\w./-]+)["'`]/g;
const IMPORTED = /(?:from |import ?\(?|require\()"((?:@[\w-]+\/)?[\w-]+)(\/[\w./-]+)?"/g;

/** @param {unknown} target of `exports` or `bin` @returns {string[]} its files, for all conditions */
export const targetsOf = (target) =>
  typeof target === "string"
    ? [posix.normalize(target)]
    : Object.values(target ?? {}).flatMap(targetsOf);

/**
 * Returns the package with one form of ES modules: the bundles, or the separate files.
 * @param {Built} built @param {".mjs" | ".js"} ending
 * @returns {Built}
 */
export function withModules(built, ending) {
  const exports = JSON.parse(JSON.stringify(built.manifest.exports), (_, target) => {
    const other = typeof target === "string" && target.replace(/\.m?js$/, ending);
    return other && built.files.has(posix.normalize(other)) ? other : target;
  });
  return { ...built, manifest: { ...built.manifest, exports } };
}

/**
 * Follows the imports from all entries and commands of the packages `roots`.
 * @param {Map<string, Built>} packages @param {Iterable<string>} roots
 * @returns {Map<string, Set<string>>} the reached files, by package
 */
export function reachedFiles(packages, roots) {
  const reached = new Map();
  /** @param {string} name @param {string} path */
  function visit(name, path) {
    const { files, folder, manifest } = packages.get(name);
    const seen = reached.get(name) ?? new Set();
    if (seen.has(path) || !files.has(path) || !CODE.test(path)) {
      return;
    }
    reached.set(name, seen.add(path));
    for (const target of targetsOf(manifest.imports)) {
      visit(name, target);
    }
    const text = readFileSync(join(folder, path), "utf8");
    for (const [, quoted] of text.matchAll(RELATIVE)) {
      const next = posix.join(posix.dirname(path), quoted);
      visit(name, DECLARATIONS.test(path) ? next.replace(/\.js$/, ".d.ts") : next);
    }
    for (const [, other, entry = ""] of text.matchAll(IMPORTED)) {
      // The user installs an optional peer, such as the target of `millrace/testing`.
      if (manifest.peerDependenciesMeta?.[other]?.optional) {
        continue;
      }
      for (const target of targetsOf(packages.get(other)?.manifest.exports[`.${entry}`])) {
        if (DECLARATIONS.test(target) === DECLARATIONS.test(path)) {
          visit(other, target);
        }
      }
    }
  }
  for (const name of roots) {
    const { bin, exports } = packages.get(name).manifest;
    for (const target of targetsOf([exports, bin])) {
      visit(name, target);
    }
  }
  return reached;
}

/**
 * Rewrites the imports between copied packages to relative paths, because Yarn's Plug'n'Play looks
 * into no `node_modules` folder. The packages must have one form of ES modules (see `withModules`).
 * @param {Map<string, Built>} packages @param {Map<string, Set<string>>} reached
 * @param {(name: string) => string} folderOf the folder of a package's copy
 */
export function importByPath(packages, reached, folderOf) {
  /** @param {string} file @param {string} name @param {string} entry */
  function pathFrom(file, name, entry) {
    const ending = /\.c[jt]s$/.test(file) ? ".cjs" : ".js";
    const targets = targetsOf(packages.get(name).manifest.exports[`.${entry}`]);
    const [target, ...others] = new Set(targets.filter((each) => each.endsWith(ending)));
    if (target === undefined || others.length > 0) {
      throw new Error(`${file} imports ${name}${entry}, which must have one ${ending} file`);
    }
    const path = relative(dirname(file), join(folderOf(name), target)).replaceAll(sep, "/");
    return path.startsWith("../") ? path : `./${path}`;
  }
  for (const [owner, paths] of reached) {
    for (const path of paths) {
      const file = join(folderOf(owner), path);
      const text = readFileSync(file, "utf8").replace(IMPORTED, (found, name, entry = "") =>
        // The SDK's own name has no scope, and appears only in the examples of comments.
        name.startsWith("@") && reached.has(name)
          ? found.replace(name + entry, pathFrom(file, name, entry))
          : found,
      );
      writeFileSync(file, text);
    }
  }
}

/**
 * Removes a module's comments, which the declarations repeat, but keeps its licences. The CommonJS
 * copy, which is there for Jest, also gets short names for its variables, and no indentation. Lines and
 * the names in stack traces stay readable.
 * @param {string} file
 */
export function shrinkModule(file) {
  const text = readFileSync(file, "utf8");
  const isCommonJs = file.endsWith(".cjs");
  // Notes for bundlers must stay. Bundlers drop unused code only from ES modules.
  const hasNotes = /webpackIgnore|@vite-ignore/.test(text);
  if (!hasNotes && (isCommonJs || !text.includes("__PURE__"))) {
    const mangle = isCommonJs && { toplevel: true, keepNames: true };
    const codegen = { removeWhitespace: false, legalComments: "inline" };
    const { code, errors } = minifySync(file, text, { compress: false, mangle, codegen });
    const shrunk = isCommonJs ? unindented(file, code) : code;
    writeFileSync(file, errors.length === 0 ? shrunk : text);
  }
}

/**
 * Returns the code without indentation, unless that would change a string of several lines.
 * @param {string} file @param {string} code
 */
function unindented(file, code) {
  const flat = code.replace(/^\t+/gm, "");
  const options = { compress: false, mangle: false };
  const isSame = minifySync(file, flat, options).code === minifySync(file, code, options).code;
  return isSame ? flat : code;
}

/**
 * Indents with tabs, and removes the link to the source map, which is not packed.
 * @param {string} file
 */
function shrinkDeclarations(file) {
  const text = readFileSync(file, "utf8").replace(/^\/\/# sourceMappingURL=.*/m, "");
  writeFileSync(
    file,
    text.replace(/^( {4})+/gm, (spaces) => "\t".repeat(spaces.length / 4)),
  );
}

/**
 * Copies the reached code of a package, and its other files except the documents.
 * @param {Built} built @param {Set<string>} reached @param {string} destination
 */
export function copyReached({ files, folder, manifest }, reached, destination) {
  for (const path of files) {
    // The dashboard's scripts have compressed copies. The broker serves them, and imports none.
    const isAsset = !CODE.test(path) || files.has(`${path}.gz`);
    if (reached.has(path) || (isAsset && !DOCUMENTS.test(path))) {
      cpSync(join(folder, path), join(destination, path));
    }
    if (reached.has(path) && /\.[cm]?js$/.test(path)) {
      shrinkModule(join(destination, path));
    } else if (reached.has(path)) {
      shrinkDeclarations(join(destination, path));
    }
  }
  writeFileSync(join(destination, "package.json"), JSON.stringify(manifest, null, 2));
}
