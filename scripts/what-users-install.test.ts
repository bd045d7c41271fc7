import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";

interface LockedPackage {
  readonly version?: string;
  readonly link?: boolean;
  readonly resolved?: string;
  readonly hasInstallScript?: boolean;
  readonly cpu?: readonly string[];
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
}

const lock = new URL("../package-lock.json", import.meta.url);
const packages = (
  JSON.parse(readFileSync(lock, "utf8")) as { readonly packages: Record<string, LockedPackage> }
).packages;

/** As Node looks for it: in the folder itself, then further up. */
function placeOf(name: string, from: string): string | undefined {
  for (let folder = from; ; folder = folder.slice(0, Math.max(0, folder.lastIndexOf("/")))) {
    const place = `${folder === "" ? "" : `${folder}/`}node_modules/${name}`;
    const found = packages[place];
    if (found !== undefined || folder === "") {
      return found?.link === true ? found.resolved : found && place;
    }
  }
}

/** What `npm install` of the package in this folder of the repository brings. */
function installedWith(folder: string, seen = new Set<string>()): ReadonlySet<string> {
  if (!seen.has(folder)) {
    seen.add(folder);
    const { dependencies, optionalDependencies } = packages[folder] ?? {};
    for (const name of Object.keys({ ...dependencies, ...optionalDependencies })) {
      const place = placeOf(name, folder);
      if (place !== undefined) {
        installedWith(place, seen);
      }
    }
  }
  return seen;
}

describe("installing Millrace", () => {
  it("runs no install script, whatever package it is", () => {
    const ours = Object.keys(packages).filter((place) => /^(packages|apps)\/[^/]+$/.test(place));
    const all = ["", ...ours].flatMap((folder) => [...installedWith(folder)]);
    expect(ours).toContain("packages/cli");
    expect(all).toContain("node_modules/ws");
    expect(all.filter((place) => packages[place]?.hasInstallScript === true)).toEqual([]);
  });

  it("from a git URL brings every third-party package that a package needs", () => {
    const namesOf = (place: string) =>
      Object.keys({ ...packages[place]?.dependencies, ...packages[place]?.optionalDependencies });
    const needed = Object.keys(packages)
      .filter((place) => /^(packages|apps)\/[^/]+$/.test(place))
      .flatMap((folder) => namesOf(folder).map((name) => placeOf(name, folder)))
      .filter((place) => place?.includes("node_modules/"));
    const ofRoot = namesOf("").map((name) => placeOf(name, ""));
    expect(needed).toContain("node_modules/ws");
    // Add what is missing to the dependencies of the root's package.json.
    expect(needed.filter((place) => !ofRoot.includes(place))).toEqual([]);
    expect(packages[""]?.version).toBe(packages["apps/sdk"]?.version);
  });

  it("is never described by a command that fetches one of its names from a registry", () => {
    const fetches = `(npm (install|i|add)( --[a-z-]+)*|npx( --yes| -y)?) (@millrace/|millrace)`;
    const dependsOn = `"(@millrace/[a-z-]+|millrace)": "[^f]`;
    const grep = (pattern: string, ...paths: string[]) =>
      spawnSync("git", ["grep", "-nE", pattern, "--", ...paths], {
        cwd: new URL("..", import.meta.url),
        encoding: "utf8",
      }).stdout;
    // That page says what changes once the packages are published.
    expect(grep(fetches, ".", ":!docs/internals/releasing.md")).toBe("");
    expect(grep(dependsOn, "examples")).toBe("");
  });

  it("offers every entry to Jest as CommonJS, unless it needs top-level await or a terminal", () => {
    const lacking = Object.keys(packages)
      .filter((place) => /^(packages|apps)\/[^/]+$/.test(place))
      .map((folder) => JSON.parse(readFileSync(new URL(`${folder}/package.json`, lock), "utf8")))
      .filter((manifest) => manifest.private !== true)
      .flatMap(({ name, exports }) =>
        Object.entries(exports)
          .filter(
            ([, target]) => typeof target !== "string" && !JSON.stringify(target).includes(".cjs"),
          )
          .map(([path]) => name + path.slice(1)),
      );
    expect(lacking.filter((entry) => !/\/cli\b/.test(entry))).toEqual([]);
  });

  it("brings no native code with the SDK", () => {
    const places = [...installedWith("apps/sdk")];
    expect(places).toContain("packages/protocol");
    expect(places.filter((place) => packages[place]?.cpu !== undefined)).toEqual([]);
  });
});

// Jest 29 stays within the first condition that matches, where Node goes on to the next.
it("gives each set of nested export conditions its own `require` and `default`", () => {
  const folders = Object.keys(packages).filter((folder) => /^(packages|apps)\/[^/]+$/.test(folder));
  for (const folder of folders) {
    const manifest = readFileSync(new URL(`../${folder}/package.json`, import.meta.url), "utf8");
    const { exports } = JSON.parse(manifest) as {
      exports: Record<string, { node?: object; require?: string }>;
    };
    for (const [path, { node, require }] of Object.entries(exports)) {
      const wanted = require === undefined ? ["default"] : ["require", "default"];
      const conditions = node === undefined ? wanted : Object.keys(node);
      expect(conditions, `${folder} ${path}`).toEqual(expect.arrayContaining(wanted));
    }
  }
});

it("gives Jest with jsdom the SDK for browsers, and changes nothing for an import", () => {
  const manifest = readFileSync(new URL("../apps/sdk/package.json", import.meta.url), "utf8");
  const { browser, node } = JSON.parse(manifest).exports["."];
  expect(node.browser).toEqual({ require: browser.require, default: node.default });
});
