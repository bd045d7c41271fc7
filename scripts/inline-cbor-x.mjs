// Run by the build of @millrace/protocol, in its folder, after the compiler: inlines cbor-x into the one
// module that imports it. As a dependency, cbor-x would install its optional native addon, which has
// an install script and which Millrace never loads.

import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join, resolve } from "node:path";
import { build } from "rolldown";

const file = resolve("dist/cbor/cbor-x.js");

// An incremental build leaves the module as the last run wrote it.
if (readFileSync(file, "utf8").includes('from "cbor-x/index-no-eval"')) {
  const manifest = createRequire(file).resolve("cbor-x/package.json");
  const { version } = JSON.parse(readFileSync(manifest, "utf8"));
  const licence = readFileSync(join(dirname(manifest), "LICENSE"), "utf8");
  await build({
    input: file,
    platform: "neutral",
    output: { file, format: "esm", banner: `/*! cbor-x ${version}\n\n${licence}*/` },
  });
}
