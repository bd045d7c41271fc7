// npm run verify -- first-five-minutes [git | tarballs | all-in-one]
//
// Installs Millrace as docs/install.md says, each way in an empty folder, and uses what was installed.
// A broker takes the 200,000 flights of the demo through the SDK, is killed with `kill -9`, and returns
// them once and in order. Then come the dashboard, a web page, types, Jest and bundles by esbuild.
// Prints each command with its time. The git URL installs the last commit, not the working tree.
// Needs a Chromium (`npm run verify -- browser` installs one).

import assert from "node:assert/strict";
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { launchChromium } from "../tests/dist/harnesses/browser/chromium.js";
import { StaticServer } from "../tests/dist/harnesses/browser/static-server.js";
import { freePort } from "../tests/dist/support/process/ports.js";
import { writeGuideTests } from "./newcomer/guide-tests.js";
import { isServing } from "./newcomer/is-serving.js";
import { Shell } from "./newcomer/shell.js";
import { packInto, root } from "./packing.js";

const FLIGHTS = join(root, "node_modules/vega-datasets/data/flights-200k.json");
const SDK_BYTES_MAX = 5_000_000;
const MILLRACE = "npx --no-install millrace";
const work = mkdtempSync(join(tmpdir(), "millrace-newcomer-"));

/** @typedef {{ install: string, clone: () => string }} Way */
/** @type {Record<string, Way>} */
const ways = {
  git: {
    install: 'npm install "git+file://$CLONE"',
    clone: () => root,
  },
  tarballs: {
    install: 'npm install "$CLONE"/tarballs/*.tgz',
    clone: packed,
  },
  "all-in-one": {
    install: 'npm install "$CLONE/deploy/millrace.tgz"',
    clone: packed,
  },
};

/** Returns the folder with the tarballs, which the first call writes. */
function packed() {
  const clone = join(work, "clone");
  if (!existsSync(clone)) {
    packInto(clone);
  }
  return clone;
}

/**
 * Runs a step, checks its output, and prints how long it took.
 * @param {string} title @param {() => Promise<string>} step @param {string} [wanted]
 */
async function timed(title, step, wanted = "") {
  const startedAtMs = performance.now();
  const output = await step();
  assert(output.includes(wanted), `${title}: expected "${wanted}" in:\n${output}`);
  const seconds = ((performance.now() - startedAtMs) / 1000).toFixed(1).padStart(6);
  console.log(`${seconds} s  ${title}${wanted === "" ? "" : `   # ${wanted}`}`);
}

/** @param {Shell} shell @param {string} command @param {string} [wanted] */
const type = (shell, command, wanted) => timed(command, () => shell.run(command), wanted);

/** @param {string} folder */
function assertRealCopies(folder) {
  const { packages } = JSON.parse(readFileSync(join(folder, "package-lock.json"), "utf8"));
  const ours = Object.entries(packages).filter(([place]) => /node_modules\/@?millrace/.test(place));
  assert(ours.length > 0);
  for (const [place, { link, resolved, hasInstallScript }] of ours) {
    assert(
      link !== true && hasInstallScript !== true,
      `${place} is a link, or has an install script`,
    );
    assert.match(resolved ?? "", /^(git\+)?file:/, `${place} came from a registry`);
  }
}

/** @param {string} folder */
function writePrograms(folder) {
  cpSync(join(root, "scripts/newcomer/project"), folder, { recursive: true });
}

/**
 * Opens an address, and returns the texts of `selector` when it is there `count` times.
 * @param {string} address @param {string} selector @param {number} count
 */
async function look(address, selector, count) {
  const browser = await launchChromium();
  try {
    const page = await browser.newPage();
    await page.goto(address);
    await page
      .locator(selector)
      .nth(count - 1)
      .waitFor();
    return (await page.locator(selector).allTextContents()).join();
  } finally {
    await browser.close();
  }
}

/** @param {Shell} shell @param {number} port */
async function useBroker(shell, port) {
  const command = `${MILLRACE} start --port ${port}`;
  const start = () => timed(command, () => shell.start(command, () => isServing(port)));
  await start();
  await type(shell, 'node flights.mjs send "$FLIGHTS"', "200000 flights acknowledged");
  await timed("kill -9", () => shell.interruptAll("SIGKILL").then(() => ""));
  assert(!(await isServing(port)), "the broker survived kill -9");
  await start();
  await type(
    shell,
    'node flights.mjs check "$FLIGHTS"',
    "200000 flights read, each once and in order",
  );
  await type(shell, `${MILLRACE} topics create greetings`);
  await type(shell, `echo hello | ${MILLRACE} produce greetings`);
  const dashboard = `http://127.0.0.1:${port}/#/topics/greetings`;
  await timed(dashboard, () => look(dashboard, "tbody .cell", 1), "hello");
}

/** @param {Shell} shell @param {string} url the broker's */
async function useTools(shell, url) {
  await type(shell, "npm install --save-dev jest@30 jest-environment-jsdom@30 esbuild@0 vite@8");
  await type(shell, "npx --no-install jest --runInBand", "7 passed");
  // Many projects still have Jest 29.
  const testCount = writeGuideTests(join(shell.folder, "guide"));
  await type(shell, "npm install --save-dev jest@29");
  const jest = 'npx --no-install jest --runInBand --testMatch "**/guide/*.cjs"';
  await type(shell, jest, `${testCount} passed, ${testCount} total`);
  const handles = `${jest} --detectOpenHandles example-1 2>&1 | tee jest.log`;
  await type(shell, `${handles} && ! grep "open handle" jest.log`, "1 passed, 1 total");

  await compileAndBundle(shell, "bundled.mts");

  await type(shell, "npx --no-install vite build");
  const server = await StaticServer.start(join(shell.folder, "dist"));
  server.connectTo = url;
  try {
    const address = `http://127.0.0.1:${server.port}/?broker=${url}`;
    await timed("the page, in a browser", () => look(address, "li", 2), "hello,hello from a page");
  } finally {
    await server[Symbol.asyncDispose]();
  }
}

/**
 * Checks a program's types, and runs its bundles, in both module formats.
 * @param {Shell} shell @param {string} program
 */
async function compileAndBundle(shell, program) {
  const tsc = `node "${join(root, "node_modules/typescript/bin/tsc")}" --noEmit --strict --skipLibCheck --target es2022`;
  await shell.run(`cp ${program} commonjs.cts`);
  await timed("tsc, as an ES module and as CommonJS", () =>
    shell.run(`${tsc} --module nodenext ${program} commonjs.cts`),
  );

  for (const [format, ending] of [
    ["esm", "mjs"],
    ["cjs", "cjs"],
  ]) {
    // Outside of the project, where no node_modules can be found.
    const bundle = `../bundle.${ending}`;
    const options = `--bundle --platform=node --format=${format} --outfile=${bundle}`;
    await type(
      shell,
      `npx --no-install esbuild ${program} ${options} && node ${bundle}`,
      "stored at 0: paid",
    );
  }
  const split = "--bundle --platform=node --format=esm --splitting --out-extension:.js=.mjs";
  await type(
    shell,
    `npx --no-install esbuild main=${program} ${split} --outdir=../split && node ../split/main.mjs`,
    "stored at 0: paid",
  );
}

/** Reads the flights with the SDK's own tarball. @param {string} url the broker's */
async function useSdkAlone(url) {
  const folder = mkdtempSync(join(work, "sdk-"));
  writePrograms(folder);
  const shell = new Shell(folder, { CLONE: packed(), FLIGHTS, MILLRACE_BOOTSTRAP: url });
  await type(shell, 'npm install "$CLONE/deploy/millrace-sdk.tgz"');
  const bytes = readdirSync(join(folder, "node_modules"), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .reduce((sum, { name, parentPath }) => sum + statSync(join(parentPath, name)).size, 0);
  assert(bytes <= SDK_BYTES_MAX, `the SDK alone installs ${bytes} bytes`);
  await type(shell, 'node flights.mjs check "$FLIGHTS"', "200000 flights read");
  await type(shell, "npm install --save-dev esbuild@0");
  await compileAndBundle(shell, "sdk-alone.mts");
}

/** @param {string} name */
async function follow(name) {
  const way = ways[name];
  assert(
    way !== undefined,
    `cannot install from "${name}": name one of ${Object.keys(ways).join(", ")}`,
  );
  console.log(`\nFrom ${name}, in an empty folder:`);
  const folder = join(work, name);
  mkdirSync(folder);
  writePrograms(folder);
  const port = await freePort();
  const url = `ws://127.0.0.1:${port}`;
  const shell = new Shell(folder, { CLONE: way.clone(), FLIGHTS, MILLRACE_BOOTSTRAP: url });
  try {
    await type(shell, way.install);
    assertRealCopies(folder);
    await useBroker(shell, port);
    await useTools(shell, url);
    await useSdkAlone(url);
  } finally {
    await shell.interruptAll();
  }
}

try {
  for (const name of process.argv.length > 2 ? process.argv.slice(2) : Object.keys(ways)) {
    await follow(name);
  }
  console.log("\nEvery step worked.");
} finally {
  rmSync(work, { recursive: true, force: true });
}
