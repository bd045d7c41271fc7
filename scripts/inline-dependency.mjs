// node inline-dependency.mjs FILE PACKAGE
//
// Run by the build of a package, after the compiler: inlines PACKAGE, with its licence, into the one
// compiled module that imports it. That module's comment says why it is no ordinary dependency.

import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, resolve } from "node:path";
import { build } from "rolldown";
import { licenceOf } from "./licence.js";

const [path, name] = process.argv.slice(2);
const file = resolve(path);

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
    output: { file, format: "esm", banner: `/*! ${name} ${version}\n\n${licence}*/` },
  });
}
