// Run by the build of a package, in its folder, after the compiler: writes a CommonJS file for each
// entry in `exports` that has a `require` condition. Jest loads these. Node itself takes the ES module
// through the condition `module-sync`, so a process never holds two copies of a class.

import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, isAbsolute } from "node:path";
import { build } from "rolldown";

/** Dependencies without a CommonJS build of their own. They become lazily loaded chunks. */
const INLINED = new Set(["@hpcc-js/wasm-zstd"]);

/** @param {unknown} exported @returns {string[]} every CommonJS target, as a path below `dist` without ending */
function entriesOf(exported) {
  if (typeof exported === "string") {
    return exported.endsWith(".cjs") ? [exported.slice("./dist/".length, -".cjs".length)] : [];
  }
  return Object.values(exported).flatMap(entriesOf);
}

const entries = entriesOf(JSON.parse(readFileSync("package.json", "utf8")).exports);
for (const name of readdirSync("dist").filter((file) => file.endsWith(".chunk.cjs"))) {
  rmSync(`dist/${name}`);
}
await build({
  input: Object.fromEntries(entries.map((entry) => [entry, `./dist/${entry}.js`])),
  platform: "node",
  external: (id) => !id.startsWith(".") && !isAbsolute(id) && !INLINED.has(id),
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
