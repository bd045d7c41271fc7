// Turns the built packages into what users install: one tarball for each package, the SDK alone,
// and the all-in-one package (see bundle/README.md).

import { execFileSync } from "node:child_process";
import { copyFileSync, cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { manifestOf } from "./commonjs.js";
import {
  copyReached,
  DECLARATIONS,
  importByPath,
  reachedFiles,
  withModules,
} from "./embedded-packages.js";
import { environment, npmCommand } from "./programs.js";
import { workspaceFolders } from "./workspaces.js";

export const root = dirname(dirname(fileURLToPath(import.meta.url)));

const SDK = "millrace";

/** @typedef {import("./embedded-packages.js").Built} Built */
/** @typedef {{ name: string, filename: string, files: { path: string }[] }} Packed */

/** @returns {Map<string, string>} the folder of each publishable package, by name */
export function packageFolders() {
  const folders = workspaceFolders(root).filter((folder) => manifestOf(folder).private !== true);
  return new Map(folders.map((folder) => [manifestOf(folder).name, folder]));
}

/** @param {string} cwd @param {string[]} options @returns {Packed[]} */
function npmPack(cwd, options) {
  const output = execFileSync(...npmCommand("pack", "--json", "--ignore-scripts", ...options), {
    cwd,
    env: environment,
    encoding: "utf8",
    maxBuffer: 64 * 1024 * 1024,
  });
  return Object.values(JSON.parse(output));
}

/** @param {string[]} options of `npm pack` @returns {Packed[]} */
function packWorkspaces(options) {
  const folders = packageFolders();
  for (const folder of folders.values()) {
    copyFileSync(join(root, "LICENSE"), join(folder, "LICENSE"));
  }
  return npmPack(root, [...folders.keys().map((name) => `--workspace=${name}`), ...options]);
}

/**
 * Writes the tarballs that `npm publish` would upload.
 * @param {string} folder an existing one
 * @returns {Packed[]}
 */
export function packForRegistry(folder) {
  return packWorkspaces(["--pack-destination", folder]);
}

/**
 * Writes a tarball of each package, in which Millrace's other packages are optional peers. For a
 * dependency, pnpm and Yarn would ask the registry although its tarball is given, and anybody could
 * register the name there.
 * @param {string} destination an existing folder
 * @returns {Packed[]}
 */
function packSeparately(destination) {
  const packages = packWorkspaces(["--dry-run"]);
  const built = builtPackages(packages);
  const staging = mkdtempSync(join(tmpdir(), "millrace-pack-"));
  try {
    for (const [name, { files, folder, manifest }] of built) {
      for (const path of files) {
        cpSync(join(folder, path), join(staging, name, path));
      }
      const text = JSON.stringify(withPeers(manifest, built), null, 2);
      writeFileSync(join(staging, name, "package.json"), text);
    }
    const folders = [...built.keys()].map((name) => `./${name}`);
    npmPack(staging, [...folders, "--pack-destination", destination]);
  } finally {
    rmSync(staging, { recursive: true, force: true });
  }
  return packages;
}

/** @param {Record<string, any>} manifest @param {Map<string, Built>} ours */
function withPeers(manifest, ours) {
  // From a registry, such a package would come without its parts, so npm must refuse to publish it.
  const copy = {
    peerDependencies: {},
    peerDependenciesMeta: {},
    ...structuredClone(manifest),
    private: true,
  };
  for (const [name, range] of Object.entries({ ...copy.dependencies, ...copy.peerDependencies })) {
    if (ours.has(name)) {
      delete copy.dependencies?.[name];
      copy.peerDependencies[name] = range;
      copy.peerDependenciesMeta[name] = { optional: true };
    }
  }
  return copy;
}

/** @param {Packed[]} packages @returns {Map<string, Built>} */
function builtPackages(packages) {
  const folders = packageFolders();
  return new Map(
    packages.map(({ name, files }) => {
      const folder = folders.get(name);
      return [
        name,
        { folder, manifest: manifestOf(folder), files: new Set(files.map(({ path }) => path)) },
      ];
    }),
  );
}

/**
 * Copies the packages into `bundle/node_modules`.
 * @param {string} bundle the path of a `bundle` folder
 * @param {Packed[]} packages
 */
export function fillBundle(bundle, packages = packWorkspaces(["--dry-run"])) {
  const built = builtPackages(packages);
  // Only browsers' bundlers use the separate files, and they load only the SDK.
  const ofSdk = reachedFiles(built, [SDK]);
  for (const [name, each] of built) {
    built.set(name, ofSdk.has(name) ? each : withModules(each, ".mjs"));
  }
  rmSync(join(bundle, "node_modules"), { recursive: true, force: true });
  for (const [name, files] of reachedFiles(built, built.keys())) {
    copyReached(built.get(name), files, join(bundle, "node_modules", name));
  }
}

/**
 * Fills a folder with the all-in-one package, which has the same files as a git URL installs.
 * @param {string} staging @param {Packed[]} packages
 */
function stageAllInOne(staging, packages) {
  for (const name of ["bundle", "LICENSE", "README.md"]) {
    cpSync(join(root, name), join(staging, name), { recursive: true });
  }
  const { scripts: _, workspaces: __, devDependencies: ___, ...manifest } = manifestOf(root);
  writeFileSync(join(staging, "package.json"), JSON.stringify(manifest, null, 2));
  fillBundle(join(staging, "bundle"), packages);
}

/**
 * Fills a folder with the SDK as a bundle, and with the declarations of its own packages.
 * @param {string} staging @param {Packed[]} packages
 */
export function stageSdk(staging, packages = packWorkspaces(["--dry-run"])) {
  const built = builtPackages(packages);
  for (const [name, each] of built) {
    built.set(name, withModules(each, ".js"));
  }
  const reached = reachedFiles(built, [SDK]);
  /** @param {string} name */
  const folderOf = (name) => (name === SDK ? staging : join(staging, "dist/node_modules", name));
  for (const [name, files] of reached) {
    const copied = [...files].filter(
      (path) => DECLARATIONS.test(path) || path.startsWith("forward/"),
    );
    reached.set(name, new Set(copied));
    copyReached(built.get(name), reached.get(name), folderOf(name));
  }
  importByPath(built, reached, folderOf);
  copyFileSync(join(root, "LICENSE"), join(staging, "LICENSE"));
  copyFileSync(join(built.get(SDK).folder, "README.md"), join(staging, "README.md"));
  const thirdParty = [...reached.keys()]
    .flatMap((name) => Object.entries(built.get(name).manifest.dependencies ?? {}))
    .filter(([name]) => !built.has(name));
  const { scripts: _, devDependencies: __, ...manifest } = built.get(SDK).manifest;
  manifest.dependencies = Object.fromEntries(thirdParty);
  writeFileSync(join(staging, "package.json"), JSON.stringify(manifest, null, 2));
  execFileSync(process.execPath, [join(root, "scripts/bundle-sdk.mjs"), staging]);
}

/** @param {string} tarball the path to write @param {(staging: string) => void} fill */
function packStaged(tarball, fill) {
  const staging = mkdtempSync(join(tmpdir(), "millrace-pack-"));
  try {
    fill(staging);
    const [{ filename }] = npmPack(staging, []);
    mkdirSync(dirname(tarball), { recursive: true });
    copyFileSync(join(staging, filename), tarball);
  } finally {
    rmSync(staging, { recursive: true, force: true });
  }
}

/**
 * Writes `tarballs/*.tgz` and `deploy/*.tgz` below a folder, and removes older tarballs.
 * @param {string} folder
 * @returns {number} the number of separate packages
 */
export function packInto(folder) {
  const tarballs = join(folder, "tarballs");
  rmSync(tarballs, { recursive: true, force: true });
  mkdirSync(tarballs, { recursive: true });
  const packages = packSeparately(tarballs);
  packStaged(join(folder, "deploy/millrace.tgz"), (staging) => stageAllInOne(staging, packages));
  packStaged(join(folder, "deploy/millrace-sdk.tgz"), (staging) => stageSdk(staging, packages));
  return packages.length;
}
