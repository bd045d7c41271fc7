// npm run check:loading
//
// Fails if the SDK's import loads or runs too much, or if a page that only reads is too large. It checks the
// separate packages, and the package "the SDK alone".

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { bundlePage, bundleProblems, bundleSize } from "../tests/dist/harnesses/browser/bundle.js";
import { root, stageSdk } from "./packing.js";

/** The bounds of the import. The calls are those of Millrace's and its dependencies' own functions. */
const IMPORT_MAX = { files: 60, bytes: 1_950_000, calls: 10_000 };
const PAGE_GZIP_BYTES_MAX = 125_000;
const LOADS_LATE =
  "the page loads code late, which hangs under a top-level await with some bundlers";

/** Prints the files that the import has loaded, its calls, and the names of the exports in both module formats. */
const PROGRAM = `import { Session } from "node:inspector/promises";
import { createRequire } from "node:module";

const session = new Session();
session.connect();
await session.post("Profiler.enable");
await session.post("Profiler.startPreciseCoverage", { callCount: true });
const sdk = await import("millrace");
const { result } = await session.post("Profiler.takePreciseCoverage");
session.disconnect();
const scripts = result.filter(({ url }) => url.startsWith("file:") && url !== import.meta.url);
const files = scripts.map(({ url }) => url);
const calls = scripts.flatMap(({ functions }) => functions).reduce((sum, { ranges }) => sum + ranges[0].count, 0);
const require = createRequire(import.meta.url);
const commonJs = require(require.resolve("millrace").replace(/m?js$/, "cjs"));
const names = [sdk, commonJs].map((all) => Object.keys(all).sort().map((key) => [key, all[key].name]));
console.log(JSON.stringify({ calls, files, names }));
`;

const PAGE = `<script type="module">
import { MillraceReader } from "millrace/reader";
for await (const record of new MillraceReader("ws://127.0.0.1:9092").consumer({ topics: "prices" })) {
  document.title = record.text();
}
</script>`;

/**
 * @param {string} title @param {string} project a folder from which `millrace` resolves
 * @returns {Promise<unknown>} the names of the exports
 */
async function check(title, project) {
  writeFileSync(join(project, "program.mjs"), PROGRAM);
  writeFileSync(join(project, "index.html"), PAGE);
  const { calls, files, names } = JSON.parse(
    execFileSync(process.execPath, ["program.mjs"], { cwd: project, encoding: "utf8" }),
  );
  const source = files.map((url) => readFileSync(new URL(url), "latin1")).join("");
  const loaded = { files: files.length, bytes: source.length, calls };
  const output = join(project, "page");
  await bundlePage(project, output);
  const {
    all,
    first: { gzipBytes },
  } = await bundleSize(output, "index");
  assert.equal(gzipBytes, all.gzipBytes, LOADS_LATE);
  console.log(
    `${title}: the import loads ${files.length} files with ${loaded.bytes} bytes and makes ${calls} calls, and a reading page has ${gzipBytes} bytes in gzip`,
  );
  assert(files.length > 0 && gzipBytes > 0, "the measurement found no files");
  for (const [unit, max] of Object.entries(IMPORT_MAX)) {
    assert(loaded[unit] <= max, `the import's limit is ${max} ${unit}:\n${files.join("\n")}`);
  }
  assert(!source.includes("new ProtoParser("), "the import loads the schemas' parsers");
  assert(gzipBytes <= PAGE_GZIP_BYTES_MAX, `the page's limit is ${PAGE_GZIP_BYTES_MAX} bytes`);
  assert.deepEqual(await bundleProblems(output), []);
  return names;
}

// Below node_modules, the project finds the workspaces and the third-party packages.
const cache = join(root, "node_modules", ".cache");
mkdirSync(cache, { recursive: true });
const [separate, alone] = ["separate-", "alone-"].map((name) => mkdtempSync(join(cache, name)));
try {
  for (const project of [separate, alone]) {
    writeFileSync(join(project, "package.json"), '{ "type": "module" }');
  }
  stageSdk(join(alone, "node_modules", "millrace"));
  assert.deepEqual(
    await check("the SDK alone", alone),
    await check("the separate packages", separate),
  );
} finally {
  for (const project of [separate, alone]) {
    rmSync(project, { recursive: true, force: true });
  }
}
