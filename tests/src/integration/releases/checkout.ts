// A built checkout of Millrace: this one, or that of a release.

import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";

/** The root of this checkout. */
export const ownRoot: string = fileURLToPath(new URL("../../../../", import.meta.url));

/** The folder with one subfolder of records for each release. */
export const recordsFolder: string = join(ownRoot, "tests", "releases");

const readRecord = <T>(...path: string[]): T =>
  JSON.parse(readFileSync(join(recordsFolder, ...path), "utf8"));

const previousVersion = dirname(recordedFiles("release.json").at(-1) ?? "");

/** The release whose programs and running clusters today's code must serve. */
export const previousRelease: { readonly version: string; readonly commit: string } = {
  version: previousVersion,
  ...readRecord<{ commit: string }>(previousVersion, "release.json"),
};

interface UpgradeSteps {
  /** Names of `api.txt` that are gone. */
  readonly names: readonly { readonly names: readonly string[]; readonly step: string }[];
  /** Edits that examples of the release's manual need. */
  readonly examples: readonly {
    readonly section: string;
    readonly recorded: string;
    readonly upgraded: string;
    readonly step: string;
  }[];
}

/** The deliberate breaks since the previous release. */
export const upgradeSteps: UpgradeSteps = readRecord(previousVersion, "upgrade-steps.json");

interface Modules {
  "apps/broker": typeof import("@millrace/server");
  "apps/sdk": typeof import("millrace");
  "packages/broker": typeof import("@millrace/broker");
  "packages/cli": typeof import("@millrace/cli");
  "packages/client-core": typeof import("@millrace/client-core");
  "packages/protocol": typeof import("@millrace/protocol");
  "packages/schema-registry": {
    answerWithoutLog(request: object, runtime: object): Promise<unknown>;
  };
  "packages/simulation": typeof import("@millrace/simulation");
  "packages/storage": typeof import("@millrace/storage");
  "packages/streams": typeof import("@millrace/streams");
}

/** Imports a built package. The types are today's, so a release may lack a part of them. */
export function load<Folder extends keyof Modules>(
  root: string,
  folder: Folder,
): Promise<Modules[Folder]> {
  // In 0.11.0, the simulation is an entry of the runtime.
  const isInRuntime =
    folder === "packages/simulation" && !existsSync(join(root, folder, "package.json"));
  const entry = join(root, isInRuntime ? "packages/runtime/dist/sim" : `${folder}/dist`, "index");
  // Where a package has a bundle, the other packages import that one.
  const file = existsSync(`${entry}.mjs`) ? `${entry}.mjs` : `${entry}.js`;
  return import(pathToFileURL(file).href);
}

/** Returns the path of every file with this ending, in all releases, relative to `recordsFolder`. */
export function recordedFiles(ending: string): string[] {
  return readdirSync(recordsFolder, { recursive: true, encoding: "utf8" })
    .filter((path) => path.endsWith(ending))
    .sort((one, other) => one.localeCompare(other, "en", { numeric: true }));
}
