// Bundles the page into dist/page, with compressed copies beside the files: a broker has better things to do.

import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename } from "node:path";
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
        // A lower `memLevel` makes shorter blocks, whose codes fit a mix of code and text better.
        writeFileSync(`${path}.gz`, gzipSync(bytes, { level: 9, memLevel: 7 }));
      }
    }
  },
};

/** The imports of the admin client's parts that the first page does not need. */
const LATER_IMPORTS =
  /import \{ ((?:Acl|Backup|Mirror|Queue|Quota|Schedule|Scheduled|Token|Transaction|User)Admin) \} from (".+?");/g;

/** All methods of these classes return promises, so each call can wait for its code. */
const LATER_CLASS = `
function $1(context) {
  const call = async (name, args) => {
    const module = await import($2);
    return new module.$1(context)[name](...args);
  };
  return new Proxy({}, { get: (_, name) => (...args) => call(name, args) });
}`;

/** The admin client's rare calls, which it imports by name or as a module. All return promises. */
const RARE_FUNCTIONS = /import \{ (checkBrokers|describeQueue|findRecord) \} from (".+?");/g;
const RARE_MODULES = /import \* as (balance|groups|progress|replicas) from (".+?");/g;
const LATER_MODULE = `const $1 = new Proxy({}, {
  get: (_, name) => async (...args) => (await import($2))[name](...args),
});`;

/** @param {string} _ @param {string} names @param {string} path */
const laterFunctions = (_, names, path) =>
  names
    .split(", ")
    .map((name) => `const ${name} = async (...args) => (await import(${path})).${name}(...args);`)
    .join("\n");

/** Loads such a part, for example `admin.queues`, at its first call. */
const laterAdmins = {
  name: "later-admins",
  transform: (code, id) =>
    /client-admin.dist.admin\.js$/.test(id)
      ? code
          .replace(LATER_IMPORTS, LATER_CLASS)
          .replace(RARE_FUNCTIONS, laterFunctions)
          .replace(RARE_MODULES, LATER_MODULE)
      : undefined,
};

const CODEC_IMPORT = /import \{ (.+) \} from ("\.\/block-codecs\.js");/;

/** Loads the codecs with the first compressed batch. Their callers return promises anyway. */
const laterCodecs = {
  name: "later-codecs",
  transform: (code, id) =>
    id.endsWith("browser-compute.js") ? code.replace(CODEC_IMPORT, laterFunctions) : undefined,
};

/** Names the other chunks in the page, which fetches them after its first paint. */
const laterChunks = {
  name: "later-chunks",
  transformIndexHtml(_, { bundle }) {
    const names = Object.values(bundle)
      .filter(({ isEntry, type }) => type === "chunk" && !isEntry)
      .map(({ fileName }) => basename(fileName, ".js"));
    return [{ tag: "meta", attrs: { name: "later", content: names.join(" ") }, injectTo: "head" }];
  },
};

/** All that the first page imports statically, which is smaller in one file than in several. */
const first = { name: "first", tags: ["$initial"] };
/** The other half of the client: for views with records. It loads dead letters and transactions later. */
const records = {
  name: "records",
  test: /client-(consumer(?!.dist.dead-letters)|producer(?!.dist.transactions))|record-batch|data.records/,
};

export default defineConfig({
  root: fileURLToPath(new URL("src/page/", import.meta.url)),
  // Relative: the page also works behind a proxy that adds a path.
  base: "./",
  plugins: [laterAdmins, laterCodecs, laterChunks, compressedCopies],
  build: {
    outDir,
    emptyOutDir: true,
    // The content policy allows neither inline scripts nor `data:`.
    assetsInlineLimit: 0,
    // A view whose styles cannot be fetched would not open.
    cssCodeSplit: false,
    modulePreload: { polyfill: false },
    rolldownOptions: {
      // The first page lists every chunk, so their names are short.
      output: {
        chunkFileNames: "assets/[hash].js",
        assetFileNames: "assets/[hash][extname]",
        codeSplitting: { groups: [first, records] },
      },
    },
    target: ["chrome123", "firefox120", "safari17.5"],
  },
});
