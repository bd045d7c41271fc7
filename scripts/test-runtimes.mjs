// npm run verify -- runtime node|bun|deno [--release VERSION] [PATH...]
//
// Runs the tests of the SDK and of what it stands on, or those at the paths, under another runtime. It comes as npm packages, into
// a folder of its own that stays for the next run.
//
// Each runtime's release is pinned below, so that CI can fail only through a commit. To raise a pin, first try the new release
// with `--release VERSION`.

import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { npmCommand } from "./programs.js";

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const vitest = join(root, "node_modules", "vitest", "vitest.mjs");
const ending = process.platform === "win32" ? ".exe" : "";
const clients = [
  "apps/sdk/",
  "packages/client-core/",
  "packages/client-producer/",
  "packages/client-consumer/",
  "packages/client-admin/",
  "packages/protocol/",
];

/** The package `node` has an install script, which fetches the platform's package: this one. */
function nodePackage() {
  const platform = process.platform === "win32" ? "win" : process.platform;
  const isOdd = platform === "darwin" && process.arch === "arm64";
  return `node-${isOdd ? "bin-" : ""}${platform}-${process.arch}`;
}

const runtimes = {
  node: {
    packageName: nodePackage(),
    // The oldest that Millrace supports.
    release: "26.0.0",
    program: () => join(nodePackage(), "bin", `node${ending}`),
    arguments: [vitest, "run"],
    suites: [...clients, "packages/testing/", "packages/runtime/", "packages/simulation/"],
  },
  bun: {
    packageName: "bun",
    release: "1.5.0",
    program: (modules) => inScope(modules, "@oven", join("bin", `bun${ending}`)),
    // Clients run in Bun; a broker does not.
    arguments: ["--bun", vitest, "run", "--config", "scripts/runtimes/vitest.config.js"],
    suites: clients,
  },
  deno: {
    packageName: "deno",
    release: "2.9.10",
    program: (modules) => inScope(modules, "@deno", `deno${ending}`),
    arguments: ["run", "--allow-all", "--node-modules-dir=manual", vitest, "run", "--pool=forks"],
    suites: clients,
  },
};

/** These come as a package for each platform, of which npm installs the one that fits. */
function inScope(modules, scope, path) {
  const [name = ""] = existsSync(join(modules, scope)) ? readdirSync(join(modules, scope)) : [];
  return join(scope, name, path);
}

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: { release: { type: "string" } },
});
const [name = "node", ...paths] = positionals;
const runtime = runtimes[name];
const release = values.release ?? runtime.release;
const suites = paths.length === 0 ? runtime.suites : paths;
const home = join(root, "node_modules", ".cache", `${name}-${release}`);
const bare = { ...process.env, NO_UPDATE_NOTIFIER: "1", DENO_NO_UPDATE_CHECK: "1" };

function npm(...args) {
  return spawnSync(...npmCommand(...args, "--no-audit", "--no-fund"), {
    cwd: home,
    encoding: "utf8",
    env: bare,
  });
}

const modules = join(home, "node_modules");
if (!existsSync(join(modules, runtime.program(modules)))) {
  mkdirSync(home, { recursive: true });
  writeFileSync(join(home, "package.json"), '{ "private": true }');
  const wanted = `${runtime.packageName}@${release}`;
  process.stderr.write(npm("install", "--no-save", "--ignore-scripts", wanted).stderr);
}
const program = join(modules, runtime.program(modules));
if (!existsSync(program)) {
  process.stderr.write(`runtimes: ${name} ${release} could not be installed\n`);
  process.exit(1);
}
const { stdout } = spawnSync(program, ["--version"], { encoding: "utf8" });
const [version] = stdout.match(/\d+\.[\w.]+/) ?? [];
const result = spawnSync(program, [...runtime.arguments, ...suites], {
  cwd: root,
  stdio: "inherit",
  // What the tests start in turn is started by the same program.
  env: { ...bare, PATH: `${dirname(program)}${delimiter}${process.env.PATH}` },
});
console.log(`runtimes: the SDK's tests under ${name} ${version}`);
process.exitCode = result.status ?? 1;
