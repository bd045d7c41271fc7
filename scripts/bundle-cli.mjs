// Run by the build of the CLI, after the compiler: writes dist/run.mjs, which the command `millrace` loads.
// The fifty files that every command needs become one. Each command stays a chunk that loads when it is named.

import { readdirSync, rmSync } from "node:fs";
import { isAbsolute } from "node:path";
import { build } from "rolldown";

for (const name of readdirSync("dist").filter((file) => file.endsWith(".chunk.mjs"))) {
  rmSync(`dist/${name}`);
}
await build({
  input: "./dist/run.js",
  platform: "node",
  external: (id) => !id.startsWith(".") && !isAbsolute(id),
  checks: { ineffectiveDynamicImport: false },
  output: {
    // Some modules find package.json and main.cjs from their own path, so the chunks stay in this folder.
    dir: "dist",
    entryFileNames: "[name].mjs",
    chunkFileNames: "[name].chunk.mjs",
    codeSplitting: { groups: [{ name: "common", tags: ["$initial"] }] },
    comments: { jsdoc: false },
  },
});
