// npm run rehearse-release
//
// Publishes the packages to a Verdaccio registry on loopback. From there it installs the CLI, the SDK
// and a NestJS application into empty folders, and runs the first example of each.
// Verdaccio fetches third-party packages from the registry that npm uses here, and publishes nothing to it.

import assert from "node:assert/strict";
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePort } from "../tests/dist/support/process/ports.js";
import { isServing } from "./newcomer/is-serving.js";
import { Shell } from "./newcomer/shell.js";
import { packForRegistry, root } from "./packing.js";

const MILLRACE = "npx --no-install millrace";
const work = mkdtempSync(join(tmpdir(), "millrace-rehearsal-"));
const registryHost = `127.0.0.1:${await freePort()}`;
const registry = `http://${registryHost}`;
/** @type {Shell[]} */
const shells = [];

/** @param {string} name @param {Record<string, string>} environment */
function shellIn(name, environment = {}) {
  mkdirSync(join(work, name));
  const shell = new Shell(join(work, name), environment);
  shells.push(shell);
  return shell;
}

/** A shell whose npm knows only the local registry, and none of the user's tokens. @param {string} name */
function localShell(name) {
  const settings = join(work, "npmrc");
  writeFileSync(settings, `//${registryHost}/:_authToken=rehearsal\n`);
  return shellIn(name, {
    npm_config_userconfig: settings,
    npm_config_registry: registry,
    npm_config_cache: join(work, "cache"),
  });
}

async function startRegistry() {
  const shell = shellIn("registry");
  await shell.run("npm install --ignore-scripts verdaccio@6");
  const ours = { access: "$all", publish: "$all" };
  const config = {
    storage: "storage",
    web: { enable: false },
    uplinks: { usual: { url: (await shell.run("npm config get registry")).trim() } },
    packages: { millrace: ours, "@millrace/*": ours, "**": { access: "$all", proxy: "usual" } },
  };
  writeFileSync(join(shell.folder, "config.yaml"), JSON.stringify(config));
  const command = `npx --no-install verdaccio --config config.yaml --listen ${registryHost}`;
  await shell.start(command, (output) => output.includes(registry));
}

async function publish() {
  const shell = localShell("clone");
  mkdirSync(join(shell.folder, "tarballs"));
  packForRegistry(join(shell.folder, "tarballs"));
  const tarballs = readdirSync(join(shell.folder, "tarballs"));
  for (const name of tarballs) {
    await shell.run(
      `npm publish ./tarballs/${name} --registry=${registry} --@millrace:registry=${registry}`,
    );
  }
  console.log(`${tarballs.length} packages are published on loopback`);
}

/** Installs into a new folder, and prints the cost. @param {string} name @param {string} packages */
async function install(name, packages) {
  const shell = localShell(name);
  const startedMs = performance.now();
  await shell.run(`npm install ${packages}`);
  const seconds = ((performance.now() - startedMs) / 1000).toFixed(1);
  const sizes = readdirSync(join(shell.folder, "node_modules"), { recursive: true })
    .map((path) => statSync(join(shell.folder, "node_modules", path)))
    .filter((status) => status.isFile())
    .map(({ size }) => size);
  const megabytes = (sizes.reduce((sum, size) => sum + size, 0) / 1e6).toFixed(1);
  console.log(`npm install ${packages}: ${megabytes} MB, ${sizes.length} files, ${seconds} s`);
  return shell;
}

/** @param {string} page @param {number} port */
function firstExample(page, port) {
  const [, code] = /^```[jt]s\n(.*?)^```/ms.exec(readFileSync(join(root, page), "utf8"));
  return code.replace("9092", port);
}

try {
  await startRegistry();
  await publish();
  const port = await freePort();

  const cli = await install("cli", "@millrace/cli");
  cli.environment.MILLRACE_BOOTSTRAP = `ws://127.0.0.1:${port}`;
  await cli.start(`${MILLRACE} start --port ${port}`, () => isServing(port));
  await cli.run(`${MILLRACE} topics create orders && ${MILLRACE} topics create emails`);
  await cli.run(`echo tea | ${MILLRACE} produce orders`);
  console.log(await cli.run(`${MILLRACE} --version && ${MILLRACE} brokers list`));

  const sdk = await install("sdk", "millrace");
  writeFileSync(join(sdk.folder, "hello.mjs"), firstExample("README.md", port));
  assert.match(await sdk.run("node hello.mjs"), /0 hello/);

  const nest = await install("nest", "millrace @millrace/nestjs @nestjs/common@11 @nestjs/core@11");
  writeFileSync(join(nest.folder, "main.ts"), firstExample("docs/guides/frameworks.md", port));
  const tsc = `node "${join(root, "node_modules/typescript/bin/tsc")}" --skipLibCheck --target es2022`;
  await nest.run(
    `${tsc} --module nodenext --experimentalDecorators --emitDecoratorMetadata main.ts`,
  );
  await nest.start("node main.js", (output) => output.includes("receipt for tea"));
  console.log("Each first example ran.");
} finally {
  for (const shell of shells.reverse()) {
    await shell.interruptAll();
  }
  rmSync(work, { recursive: true, force: true });
}
