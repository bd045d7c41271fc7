// npm run docs [-- --build | --check]
//
// Builds the manual's site, which fails on a dead link, and serves it on loopback.
// `--build` only builds. `--check` tests the search in Chromium, and ends.

import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { preview } from "vite";
import { build } from "vitepress";

const { values } = parseArgs({
  options: { build: { type: "boolean" }, check: { type: "boolean" } },
});
const site = fileURLToPath(new URL(".", import.meta.url));

await build(site);
if (!values.build) {
  const server = await preview({
    root: site,
    base: `${process.env.SITE_BASE_PATH ?? ""}/`,
    appType: "mpa",
    build: { outDir: ".vitepress/dist" },
    preview: { host: "127.0.0.1" },
  });
  const [url] = server.resolvedUrls.local;
  console.log(`The manual is at ${url}docs/`);
  if (values.check) {
    const { checkSearch } = await import("./check-search.js");
    const isGood = await checkSearch(url).finally(() => server.close());
    process.exitCode = isGood ? 0 : 1;
  }
}
