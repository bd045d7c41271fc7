// node inline-dependency.mjs FILE PACKAGE [EXPORT...]
//
// Run by the build of a package, after the compiler: inlines PACKAGE, with its licence, into the one
// compiled module that imports it. That module's comment says why it is no ordinary dependency.
// With EXPORTs, a CommonJS bundle keeps only those, because no bundler can drop its others.

import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, resolve } from "node:path";
import { build } from "rolldown";
import { licenceOf } from "./licence.js";

const [path, name, ...kept] = process.argv.slice(2);
const file = resolve(path);

/** @param {string} code */
const withKeptExports = (code) =>
  code.replace(/^\s*exports\.(\w+) = [\w$]+;$/gm, (line, key) => (kept.includes(key) ? line : ""));

// An incremental build leaves the module as the last run wrote it.
if (!readFileSync(file, "utf8").startsWith(`/*! ${name} `)) {
  const manifest = createRequire(file).resolve(`${name}/package.json`);
  const { version } = JSON.parse(readFileSync(manifest, "utf8"));
  const licence = licenceOf(dirname(manifest));
  await build({
    input: file,
    platform: "neutral",
    resolve: { mainFields: ["module", "main"] },
    external: (id, importer) => importer === file && id.startsWith("."),
    plugins: kept.length === 0 ? [] : [{ name: "kept-exports", transform: withKeptExports }],
    output: { file, format: "esm", banner: `/*! ${name} ${version}\n\n${licence}*/` },
  });
}
