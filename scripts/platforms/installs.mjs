// npm run verify -- installs [MANAGER...] [WAY...]
//
// Installs Millrace in each way with each package manager, into a folder with a space. The README's
// programs must then run, or the failure must name a way that works. No install may ask a registry
// for one of Millrace's names. The SDK alone gets its broker from a global install. As it is a bundle,
// it also runs the releases' programs.
// A run that includes the git URL packs the last commit in a fresh clone. Others pack the working tree.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { recordedFiles } from "../../tests/dist/integration/releases/checkout.js";
import {
  expectedOutput,
  runFrozenProgram,
} from "../../tests/dist/integration/releases/frozen-program.js";
import { freePort } from "../../tests/dist/support/process/ports.js";
import { stepsOf } from "../newcomer/document.js";
import { isServing } from "../newcomer/is-serving.js";
import { Shell } from "../newcomer/shell.js";
import { packInto, root } from "../packing.js";
import { npmCommand } from "../programs.js";

/**
 * @typedef {object} Manager
 * @property {string} command
 * @property {string} [release] its package, unless it comes with Node
 * @property {string} [linker] the `nodeLinker` of Yarn 4
 * @property {Record<string, RegExp>} [refusals] the message of each way that cannot work
 */
const yarn4 = { command: "yarn", release: "@yarnpkg/cli-dist@4.19.0" };
const namesTarballs = /install tarballs\/\*\.tgz/;
/** @type {Record<string, Manager>} */
const managers = {
  npm: { command: "npm" },
  pnpm: { command: "pnpm", release: "pnpm@10.34.10" },
  "yarn-1": {
    command: "yarn",
    release: "yarn@1.22.22",
    refusals: { git: /deploy\/millrace\.tgz/ },
  },
  "yarn-4": { ...yarn4, linker: "node-modules" },
  "yarn-4-pnp": {
    ...yarn4,
    linker: "pnp",
    refusals: {
      git: namesTarballs,
      "all-in-one": namesTarballs,
    },
  },
};
const ways = {
  git: '"millrace@$GIT_URL"',
  tarballs: '"$CLONE"/tarballs/*.tgz',
  "all-in-one": '"$CLONE/deploy/millrace.tgz"',
  sdk: '"$CLONE/deploy/millrace-sdk.tgz"',
};

const words = process.argv.slice(2);
const known = Object.keys({ ...managers, ...ways });
if (!words.every((word) => known.includes(word))) {
  console.log(`npm run verify -- installs [${known.join(" | ")}]...`);
  process.exit(words.includes("--help") ? 0 : 2);
}

/** Returns the names that the command line picks, or all. @param {object} table */
function chosenOf(table) {
  const named = words.filter((word) => word in table);
  return named.length > 0 ? named : Object.keys(table);
}

/** @param {string} file @param {string[]} parameters */
const outputOf = (file, parameters) =>
  execFileSync(file, parameters, { cwd: root, encoding: "utf8" }).trim();

const work = mkdtempSync(join(tmpdir(), "millrace-installs-"));
const clone = join(work, "Zoë clone");
/** Yarn 4 takes no `git+file:` URL, so a daemon serves the repository on loopback. */
const gitPort = await freePort();
const gitServer = new Shell(work, {});
const gitUrl = `git://127.0.0.1:${gitPort}/millrace.git#${outputOf("git", ["rev-parse", "HEAD"])}`;
const programs = stepsOf(readFileSync(join(root, "README.md"), "utf8")).filter(
  ({ kind }) => kind === "file",
);
const realRegistry = outputOf(...npmCommand("config", "get", "registry")).replace(/\/$/, "");

/** The requests for Millrace's names. The registry in front refuses them, and redirects all others. */
const forbidden = [];
const front = createServer(({ url = "" }, response) => {
  if (/^\/(@|%40)?millrace/.test(url)) {
    forbidden.push(url);
    response.writeHead(404).end();
  } else {
    response.writeHead(307, { location: realRegistry + url }).end();
  }
});
await once(front.listen(0, "127.0.0.1").unref(), "listening");
const registry = `http://127.0.0.1:${front.address().port}`;

/** Returns a terminal in a new project. @param {string} name @param {string} way */
function projectFor(name, way) {
  const folder = join(work, `${name} ${way}`);
  mkdirSync(folder);
  writeFileSync(join(folder, "package.json"), '{ "private": true }');
  writeFileSync(join(folder, ".npmrc"), `registry=${registry}\n`);
  writeFileSync(
    join(folder, "pnpm-workspace.yaml"),
    `onlyBuiltDependencies: ["millrace@git+${gitUrl}"]\n`,
  );
  const { linker } = managers[name];
  return new Shell(folder, {
    CLONE: clone,
    GIT_URL: gitUrl,
    PATH: `${join(work, name, "node_modules", ".bin")}:${process.env.PATH}`,
    XDG_CACHE_HOME: join(work, "cache"),
    XDG_DATA_HOME: join(work, "data"),
    ...(linker === undefined
      ? {
          YARN_REGISTRY: registry,
          YARN_CACHE_FOLDER: join(work, "cache"),
          YARN_DISABLE_SELF_UPDATE_CHECK: "true",
        }
      : {
          YARN_APPROVED_GIT_REPOSITORIES: "**",
          YARN_ENABLE_TELEMETRY: "0",
          YARN_NODE_LINKER: linker,
          YARN_NPM_REGISTRY_SERVER: registry,
          YARN_UNSAFE_HTTP_WHITELIST: "127.0.0.1",
        }),
  });
}

/** @param {string} project one that has the SDK alone */
async function runRecordedPrograms(project) {
  // The SDK alone leaves these to packages of their own.
  mkdirSync(join(project, "node_modules/@millrace"));
  for (const name of ["streams", "testing"]) {
    symlinkSync(join(root, "packages", name), join(project, "node_modules/@millrace", name));
  }
  for (const release of recordedFiles("program.out").map(dirname)) {
    assert.equal(await runFrozenProgram(release, root, root, project), expectedOutput(release));
  }
}

/**
 * Starts a broker, and runs the README's programs against it.
 * @param {Shell} shell @param {string} node @param {string} millrace the commands of this install
 */
async function followReadme(shell, node, millrace) {
  const port = await freePort();
  for (const { name, text } of programs) {
    writeFileSync(join(shell.folder, name), text.replace(":9092", `:${port}`));
  }
  await shell.start(`${millrace} start --port ${port}`, () => isServing(port));
  assert.match(await shell.run(`${node} hello.mjs`), /^0 hello$/m);
  await shell.start(`${node} mailer.mjs`, (output) => output.includes("mailing ada@example.com"));
  const order = `echo "one coffee" | ${millrace} produce orders --bootstrap ws://127.0.0.1:${port}`;
  let hasOrdered = false;
  await shell.start(`${node} billing.mjs`, async (output) => {
    if (!hasOrdered && output.includes("waiting for orders")) {
      hasOrdered = true;
      await shell.run(order);
    }
    return output.includes("charging for one coffee");
  });
  shell.checkRunning();
}

/** @param {string} name @param {string} way */
async function installAndRun(name, way) {
  const { command, linker } = managers[name];
  const shell = projectFor(name, way);
  await shell.run(`${command} add ${ways[way]}`);
  const node = linker === "pnp" ? "yarn node" : "node";
  await shell.run(`${node} --eval 'import("millrace")'`);
  let millrace = command === "npm" ? "npx --no-install millrace" : `${command} millrace`;
  if (way === "sdk") {
    await shell.run(`npm install --global --registry ${registry} ${ways["all-in-one"]}`);
    millrace = '"$npm_config_prefix/bin/millrace"';
  }
  await followReadme(shell, node, millrace).finally(() => shell.interruptAll());
  if (name === "npm" && way === "sdk") {
    await runRecordedPrograms(shell.folder);
  }
}

/** Prints one cell of the table. @param {string} name @param {string} way */
async function check(name, way) {
  const refusal = managers[name].refusals?.[way];
  const failure = await installAndRun(name, way).catch((error) => error.message);
  const advice = failure?.split("\n").findLast((line) => refusal?.test(line));
  const asked = forbidden.splice(0);
  let verdict = advice === undefined ? "the README's programs ran" : `refused: ${advice.trim()}`;
  if (asked.length > 0 || (failure !== undefined && advice === undefined)) {
    verdict = `FAILED: ${asked.length > 0 ? `it asked for ${asked[0]}` : failure.slice(-1_500)}`;
    process.exitCode = 1;
  }
  console.log(`${name.padEnd(12)}${way.padEnd(12)}${verdict}`);
}

try {
  symlinkSync(root, join(work, "millrace.git"));
  await gitServer.start(
    `git daemon --verbose --export-all --base-path="$PWD" --listen=127.0.0.1 --port=${gitPort}`,
    (output) => output.includes("Ready"),
  );
  if (chosenOf(ways).includes("git")) {
    outputOf("git", ["clone", "--quiet", root, clone]);
    outputOf(...npmCommand("run", "--prefix", clone, "pack"));
  } else {
    packInto(clone);
  }
  for (const name of chosenOf(managers)) {
    const { release } = managers[name];
    if (release !== undefined) {
      outputOf(...npmCommand("install", "--ignore-scripts", "--prefix", join(work, name), release));
    }
    for (const way of chosenOf(ways)) {
      await check(name, way);
    }
  }
} finally {
  await gitServer.interruptAll();
  rmSync(work, { recursive: true, force: true });
}
