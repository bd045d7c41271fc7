// npm run check:loading
//
// Fails if the SDK's import loads too many files, or if a page that only reads is too large. It checks the
// separate packages, and the package "the SDK alone".

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { bundlePage, bundleProblems, bundleSize } from "../tests/dist/harnesses/browser/bundle.js";
import { root, stageSdk } from "./packing.js";

const FILES_MAX = 60;
const PAGE_GZIP_BYTES_MAX = 125_000;
const LOADS_LATE =
  "the page loads code late, which hangs under a top-level await with some bundlers";

/** Prints the files that the import has loaded, and the names of the exports in both module formats. */
const PROGRAM = `import { Session } from "node:inspector";
import { createRequire } from "node:module";
import * as sdk from "millrace";

const files = [];
const session = new Session();
session.connect();
session.on("Debugger.scriptParsed", ({ params: { url } }) => {
  if (url.startsWith("file:") && url !== import.meta.url) files.push(url);
});
session.post("Debugger.enable");
session.disconnect();
const require = createRequire(import.meta.url);
const commonJs = require(require.resolve("millrace").replace(/m?js$/, "cjs"));
const names = [sdk, commonJs].map((all) => Object.keys(all).sort().map((key) => [key, all[key].name]));
console.log(JSON.stringify({ files, names }));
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
  const { files, names } = JSON.parse(
    execFileSync(process.execPath, ["program.mjs"], { cwd: project, encoding: "utf8" }),
  );
  const output = join(project, "page");
  await bundlePage(project, output);
  const {
    all,
    first: { gzipBytes },
  } = await bundleSize(output, "index");
  assert.equal(gzipBytes, all.gzipBytes, LOADS_LATE);
  console.log(
    `${title}: the import loads ${files.length} files, and a reading page has ${gzipBytes} bytes in gzip`,
  );
  assert(files.length > 0 && gzipBytes > 0, "the measurement found no files");
  assert(files.length <= FILES_MAX, `the limit is ${FILES_MAX} files:\n${files.join("\n")}`);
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
