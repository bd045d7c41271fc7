// node bundle-sdk.mjs FOLDER
//
// Writes the code of the package "the SDK alone" into FOLDER/dist: the built SDK and Millrace's packages
// that it imports, as a few files without the code that no entry reaches. It completes FOLDER/package.json.

import { copyFileSync, readdirSync, writeFileSync } from "node:fs";
import { basename, isAbsolute, join } from "node:path";
import { build } from "rolldown";
import { asciiOnly, manifestOf, writeCommonJs } from "./commonjs.js";
import { shrinkModule, targetsOf } from "./embedded-packages.js";
import { root } from "./packing.js";

const folder = process.argv[2];
const dir = join(folder, "dist");
const [sdk, runtime] = [join(root, "apps/sdk"), join(root, "packages/runtime")];
const manifest = manifestOf(folder);

/** @param {string} id */
const isOwn = (id) => id.startsWith(".") || isAbsolute(id) || id.startsWith("@millrace/");

/**
 * Takes a package's separate files instead of its bundles, so that each entry gets only those it needs.
 * @type {import("rolldown").Plugin}
 */
const separateFiles = {
  name: "separate-files",
  async resolveId(id, importer) {
    const found = id.startsWith("@millrace/") ? await this.resolve(id, importer) : null;
    return found && this.resolve(found.id.replace(/\.mjs$/, ".js"), importer);
  },
};

const entries = targetsOf(manifest.exports)
  .filter((target) => /^dist\/.*\.js$/.test(target))
  .map((target) => [target.slice("dist/".length, -".js".length), join(sdk, target)]);
/** A file with side effects stays one of its own, because the order of its import matters. */
const ordered = [sdk, runtime].flatMap((owner) =>
  manifestOf(owner).sideEffects.map((file) => [basename(file, ".js"), join(owner, file)]),
);
const input = Object.fromEntries([...entries, ...ordered]);

await build({
  input,
  platform: "neutral",
  external: (id) => !isOwn(id),
  plugins: [separateFiles],
  checks: { ineffectiveDynamicImport: false },
  output: {
    dir,
    chunkFileNames: "[name].chunk.js",
    comments: { jsdoc: false },
    minify: asciiOnly,
  },
});

const { imports, peerDependencies } = manifestOf(runtime);
await writeCommonJs({
  input,
  dir,
  isOwn,
  peerDependencies: { ...peerDependencies, ...manifest.peerDependencies },
  plugins: [separateFiles],
});
for (const name of readdirSync(dir).filter((each) => each.endsWith(".cjs"))) {
  shrinkModule(join(dir, name));
}

copyFileSync(join(runtime, "require-ws.cjs"), join(folder, "require-ws.cjs"));
const added = {
  imports,
  files: [...manifest.files, "require-ws.cjs"],
  sideEffects: ordered.map(([name]) => `./dist/${name}.js`),
};
writeFileSync(join(folder, "package.json"), JSON.stringify({ ...manifest, ...added }, null, 2));
