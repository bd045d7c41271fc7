// Bundles the page into dist/page, with compressed copies beside the files: a broker has better things to do.

import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { brotliCompressSync, constants, gzipSync } from "node:zlib";
import { defineConfig } from "vite";

const outDir = fileURLToPath(new URL("dist/page/", import.meta.url));

const compressedCopies = {
  name: "compressed-copies",
  closeBundle() {
    for (const entry of readdirSync(outDir, { recursive: true, withFileTypes: true })) {
      const path = `${entry.parentPath}/${entry.name}`;
      if (entry.isFile() && /\.(html|js|css|svg)$/.test(entry.name)) {
        const bytes = readFileSync(path);
        const params = { [constants.BROTLI_PARAM_SIZE_HINT]: bytes.length };
        writeFileSync(`${path}.br`, brotliCompressSync(bytes, { params }));
        writeFileSync(`${path}.gz`, gzipSync(bytes, { level: 9 }));
      }
    }
  },
};

/** The forms of records and their headers, which only the views with records read. */
const recordForms =
  /protocol.dist.(dead-letter-marks|duplicates|envelope-label|id-mark|replay-target|scheduled-record|schema-mismatch)/;

/**
 * What the first page needs is smaller in one file than in several. Other views bring what reads and sends records, tables, dialogs
 * and the words for rights.
 */
const first = {
  name: "first",
  test: (id) =>
    /node_modules|apps.sdk|packages.(client-|protocol|runtime|dashboard.src.page.(ui|data))/.test(
      id,
    ) &&
    !/codecs|client-(consumer|producer|schemas)|record-batch|right-text|ui.(table|dialog|date-picker)|data.(records|work|queues)|client-admin.dist.internal.(work-watch|group-health|dead-letter)|client-core.dist.internal.(calendar|duration|input|record|start)|data.(typed-time|shared)/.test(
      id,
    ) &&
    !recordForms.test(id),
};
/** The other half of the client: for views with records. It loads dead letters and transactions later. */
const records = {
  name: "records",
  test: /client-(consumer(?!.dist.dead-letter-topic)|producer(?!.dist.transactions))|record-batch|data.records/,
};

export default defineConfig({
  root: fileURLToPath(new URL("src/page/", import.meta.url)),
  // Relative: the page also works behind a proxy that adds a path.
  base: "./",
  plugins: [compressedCopies],
  build: {
    outDir,
    emptyOutDir: true,
    // The content policy allows neither inline scripts nor `data:`.
    assetsInlineLimit: 0,
    modulePreload: { polyfill: false },
    rolldownOptions: { output: { codeSplitting: { groups: [first, records] } } },
    target: ["chrome123", "firefox120", "safari17.5"],
  },
});
