// Installs the programs that a step needs beyond Node and npm, when that step begins. Releases are
// pinned where Debian does not pin them, so that a run can fail only through a commit.

import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";

/** @typedef {() => Promise<string[]>} Tool installs it if need be, and returns folders for the PATH */

const INSTALL_TIMEOUT_MS = 900_000;
const cache = join(homedir(), ".cache", "millrace-ci");

/** @param {string} program @param {string[]} parameters */
const run = (program, ...parameters) =>
  promisify(execFile)(program, parameters, {
    env: { ...process.env, DEBIAN_FRONTEND: "noninteractive" },
    timeout: INSTALL_TIMEOUT_MS,
    maxBuffer: 64 * 1024 * 1024,
  });

/** @param {string} program a name on the PATH, or a pattern of paths */
const isInstalled = (program) =>
  run("bash", "-c", 'command -v "$0" || { [[ $0 == /* ]] && compgen -G "$0"; }', program).then(
    () => true,
    () => false,
  );

let aptUpdate;

/** @param {string} program @param {string[]} packages @returns {Tool} */
const debian =
  (program, ...packages) =>
  async () => {
    if (!(await isInstalled(program))) {
      // The lists of an earlier update may still do.
      aptUpdate ??= run("apt-get", "update").catch(() => undefined);
      await aptUpdate;
      await run("apt-get", "install", "-y", "--no-install-recommends", ...packages);
    }
    return [];
  };

/** @param {string} command prints a program's version @param {string} oldest @returns {Promise<boolean>} */
export async function hasVersion(command, oldest) {
  const { stdout } = await run("bash", "-c", command).catch(() => ({ stdout: "" }));
  const [version = "0"] = /\d+(?:\.\d+)+/.exec(stdout) ?? [];
  return version.localeCompare(oldest, "en", { numeric: true }) >= 0;
}

/**
 * Uses the program on the PATH, unless it is missing or older.
 * @param {string} command prints its version @param {string} name @param {string} version @returns {Tool}
 */
const condaForge = (command, name, version) => async () => {
  if (await hasVersion(command, version)) {
    return [];
  }
  const [program] = command.split(" ");
  const folder = join(cache, `${name}-${version}`);
  if (!existsSync(join(folder, "bin", program))) {
    await run(
      "micromamba",
      "create",
      "-y",
      "-p",
      folder,
      "-c",
      "conda-forge",
      `${name}=${version}`,
    );
  }
  return [join(folder, "bin")];
};

/** @type {Record<string, Tool>} */
export const tools = {
  caddy: debian("caddy", "caddy"),
  chromium: debian("chromium", "chromium"),
  curl: debian("curl", "curl"),
  firefox: debian("firefox-esr", "firefox-esr"),
  gcc: condaForge("gcc --version", "gcc", "16"),
  geckodriver: condaForge("geckodriver --version", "geckodriver", "0.37.1"),
  go: condaForge("go version", "go", "1.27"),
  helm: condaForge("helm version", "kubernetes-helm", "4.2.0"),
  iproute: debian("tc", "iproute2"),
  maven: condaForge("mvn --version", "maven", "3.9"),
  nginx: debian("nginx", "nginx"),
  pgbouncer: debian("/usr/sbin/pgbouncer", "pgbouncer"),
  postgresql: debian("/usr/lib/postgresql/*/bin/initdb", "postgresql"),
  prometheus: debian("promtool", "prometheus"),
  python: condaForge("python3 --version", "python", "3.15"),
  redis: debian("redis-server", "redis-server"),
  seaweedfs: condaForge("weed version", "seaweedfs", "4.18"),
  strace: debian("strace", "strace"),
  webkit: debian("WebKitWebDriver", "webkit2gtk-driver"),
  wine: debian("/usr/lib/wine/wine64", "wine64"),
  xvfb: debian("Xvfb", "xvfb"),
};

/** The package managers hold locks, so one installation runs at a time. */
let lastInstall = Promise.resolve();

/** @param {readonly string[]} names @returns {Promise<string[]>} the folders to put on the PATH */
export async function provide(names) {
  const folders = [];
  for (const name of names) {
    // A download gets a second attempt.
    const install = lastInstall.then(tools[name]).catch(tools[name]);
    lastInstall = install.catch(() => undefined);
    try {
      folders.push(...(await install));
    } catch (error) {
      throw new Error(`cannot install ${name}; put it on the PATH yourself: ${error.message}`);
    }
  }
  return folders;
}
