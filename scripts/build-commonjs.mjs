// Run by the build of a package, in its folder, after the compiler: writes a CommonJS file for each
// entry in `exports` that has a `require` condition. Jest loads these. Node itself takes the ES module
// through the condition `module-sync`, so a process never holds two copies of a class.
//
// A target that ends in `.mjs` gets a bundled ES module as well. The larger packages give it to Node,
// because loading their hundreds of files would be most of a start. Browsers' bundlers get the
// separate files, of which they can drop the unused ones.

import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createRequire, isBuiltin } from "node:module";
import { basename, dirname, isAbsolute, join, resolve, sep } from "node:path";
import { build } from "rolldown";
import { licenceOf } from "./licence.js";

const require = createRequire(resolve("package.json"));

/** The licence text of each dependency that was copied into the output, by name. */
const licences = new Map();

/**
 * Returns whether an import stays a `require()`. Jest cannot require a dependency that has only ES
 * modules, so the output holds a copy of it. A peer dependency must stay the user's own.
 * @param {string} id
 */
function isExternal(id) {
  if (id.startsWith(".") || isAbsolute(id)) {
    return false;
  }
  if (isBuiltin(id) || /^@?millrace(\/|$)/.test(id)) {
    return true;
  }
  const file = require.resolve(id).replaceAll(sep, "/");
  const [folder, name] = /^.*node_modules[/]((?:@[^/]+[/])?[^/]+)/.exec(file);
  if (!isModule(file) || name in peerDependencies) {
    return true;
  }
  licences.set(name, licenceOf(folder));
  return false;
}

/** @param {string} folder */
const manifestOf = (folder) => JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));

/** @param {string} file */
function isModule(file) {
  let folder = dirname(file);
  while (!existsSync(join(folder, "package.json"))) {
    folder = dirname(folder);
  }
  return file.endsWith(".mjs") || (file.endsWith(".js") && manifestOf(folder).type === "module");
}

/**
 * @param {unknown} exported
 * @param {string} ending
 * @returns {string[]} every target with this ending, as a path below `dist` without it
 */
function entriesOf(exported, ending) {
  if (typeof exported === "string") {
    const isBuilt = exported.startsWith("./dist/") && exported.endsWith(ending);
    return isBuilt ? [exported.slice("./dist/".length, -ending.length)] : [];
  }
  return Object.values(exported).flatMap((each) => entriesOf(each, ending));
}

/** @param {string[]} names */
const inputOf = (names) => Object.fromEntries(names.map((name) => [name, `./dist/${name}.js`]));

const { exports, peerDependencies = {}, sideEffects } = manifestOf(".");
/** These files stay outside the ES bundle, because the order of their imports matters. */
const separate = Array.isArray(sideEffects) ? sideEffects.map((file) => resolve(file)) : [];
const entries = entriesOf(exports, ".cjs");
const modules = entriesOf(exports, ".mjs");
for (const name of readdirSync("dist").filter((file) => /\.chunk\.[cm]js$/.test(file))) {
  rmSync(`dist/${name}`);
}
if (modules.length > 0) {
  await build({
    input: inputOf(modules),
    platform: "node",
    external: (id) => separate.includes(id) || (!id.startsWith(".") && !isAbsolute(id)),
    // A test replaces a constant in the output, which must therefore stay in one place.
    optimization: { inlineConst: false },
    output: {
      dir: "dist",
      entryFileNames: "[name].mjs",
      chunkFileNames: "[name].chunk.mjs",
      comments: { jsdoc: false },
    },
  });
}
await build({
  input: inputOf(entries),
  platform: "node",
  external: isExternal,
  output: {
    dir: "dist",
    format: "cjs",
    entryFileNames: "[name].cjs",
    chunkFileNames: "[name].chunk.cjs",
    // Jest refuses `import()` unless it runs with --experimental-vm-modules.
    dynamicImportInCjs: false,
    strict: true,
    comments: { jsdoc: false },
  },
});
for (const entry of entries) {
  // One set of declarations serves both formats, so that their classes are the same types.
  const declarations = `// @ts-ignore\nexport * from "./${basename(entry)}.js";\n`;
  writeFileSync(`dist/${entry}.d.cts`, declarations);
}
if (licences.size > 0) {
  const notices = [...licences]
    .sort()
    .map(([name, text]) => `The CommonJS files include ${name}:\n\n${text}`);
  writeFileSync("dist/commonjs-licenses.txt", notices.join("\n\n"));
}
