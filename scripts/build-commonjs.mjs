// Run by the build of a package, in its folder, after the compiler: writes a CommonJS file for each
// entry in `exports` that has a `require` condition. Jest loads these. Node itself takes the ES module
// through the condition `module-sync`, so a process never holds two copies of a class.
//
// A target that ends in `.mjs` gets a bundled ES module as well. The larger packages give it to Node,
// because loading their hundreds of files would be most of a start. Browsers' bundlers get the
// separate files, of which they can drop the unused ones.

import { readdirSync, rmSync, writeFileSync } from "node:fs";
import { basename, dirname, isAbsolute, resolve } from "node:path";
import { build } from "rolldown";
import { asciiOnly, manifestOf, writeCommonJs } from "./commonjs.js";

/** @param {string} id */
const isOwn = (id) => id.startsWith(".") || isAbsolute(id);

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

const { exports, millrace, peerDependencies = {}, sideEffects } = manifestOf(".");
/** These files stay outside the ES bundle, because the order of their imports matters. */
const separate = Array.isArray(sideEffects) ? sideEffects.map((file) => resolve(file)) : [];
/** The files of these folders that several entries share become one chunk, instead of dozens. */
const commonFolders = (millrace?.commonChunk ?? []).map((folder) => resolve("dist", folder));
const common = {
  name: "common",
  minShareCount: 2,
  test: (/** @type {string} */ id) => commonFolders.includes(dirname(resolve(id))),
};
const entries = entriesOf(exports, ".cjs");
const modules = entriesOf(exports, ".mjs");
for (const name of readdirSync("dist").filter((file) => /\.chunk\.[cm]js$/.test(file))) {
  rmSync(`dist/${name}`);
}
if (modules.length > 0) {
  await build({
    input: inputOf(modules),
    platform: "node",
    external: (id) => separate.includes(id) || !isOwn(id),
    // A test replaces a constant in the output, which must therefore stay in one place.
    optimization: { inlineConst: false },
    output: {
      dir: "dist",
      entryFileNames: "[name].mjs",
      chunkFileNames: "[name].chunk.mjs",
      ...(commonFolders.length > 0 && { codeSplitting: { groups: [common] } }),
      comments: { jsdoc: false },
      minify: asciiOnly,
    },
  });
}
await writeCommonJs({ input: inputOf(entries), dir: "dist", isOwn, peerDependencies });
for (const entry of entries) {
  // One set of declarations serves both formats, so that their classes are the same types.
  const declarations = `// @ts-ignore\nexport * from "./${basename(entry)}.js";\n`;
  writeFileSync(`dist/${entry}.d.cts`, declarations);
}
