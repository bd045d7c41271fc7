// Facts that the docs repeat from the code.

import { readdirSync, readFileSync } from "node:fs";
import { posix } from "node:path";
import { expect, it } from "vitest";
import { problemKinds } from "../packages/client-admin/src/internal/problem-kinds.js";
import { NEWEST_KNOWN } from "../packages/controller/src/image/metadata-version.js";
import { problemCodes } from "../packages/controller/src/partitions/problem.js";
import { importsOf } from "./import-rules.js";

const read = (path: string) => readFileSync(new URL(`../${path}`, import.meta.url), "utf8");

const layout = JSON.parse(read("scripts/dependency-rules.json")).folders["@millrace/broker"];
const featureFolders: string[] = layout.nested.features.order;

const foldersIn = (path: string) =>
  readdirSync(new URL(`../${path}`, import.meta.url), { withFileTypes: true })
    .filter((entry) => entry.isDirectory() && !["internal", "testing"].includes(entry.name))
    .map(({ name }) => name)
    .sort();

it("the broker's folder rule names exactly its folders", () => {
  expect(foldersIn("packages/broker/src")).toEqual(layout.order.toSorted());
  expect(foldersIn("packages/broker/src/features")).toEqual(featureFolders.toSorted());
});

it("the broker's README lists its folders in the order of their imports", () => {
  const rows = read("packages/broker/README.md").matchAll(/^\| `([a-z/-]+)\/` \|/gm);
  const features = featureFolders.map((folder) => `features/${folder}`);
  expect(Array.from(rows, ([, folder]) => folder)).toEqual([...layout.order, ...features]);
});

it("the architecture's picture of the features has exactly their imports, all downwards", () => {
  const root = "packages/broker/src/features";
  const partOf = (path: string) => (path.includes("/") ? `${path.split("/")[0]}/` : path);
  const page = read("docs/internals/architecture.md");
  const rows = Array.from(page.matchAll(/^([a-z-]+(?:\/|\.ts)) +─+(?:▶ (.+)|┤)$/gm), (row) => ({
    part: row[1],
    targets: row[2]?.split(/ +/) ?? [],
  }));
  const parts = rows.map(({ part }) => part);
  const drawn = rows.flatMap(({ part, targets }) => targets.map((target) => [part, target]));

  const imports = readdirSync(new URL(`../${root}`, import.meta.url), { recursive: true })
    .map((path) => path.replaceAll("\\", "/"))
    .filter((path) => /(?<!\.test)\.ts$/.test(path))
    .flatMap((path) =>
      importsOf(read(`${root}/${path}`))
        .map((specifier) => posix.join(posix.dirname(path), specifier.replace(/\.js$/, ".ts")))
        .map((target) => [partOf(path), partOf(target)]),
    )
    .filter(([from, to]) => from !== to && parts.includes(from) && parts.includes(to));

  const folders = featureFolders.map((folder) => `${folder}/`);
  expect(parts.filter((part) => part !== "states.ts")).toEqual(folders);
  expect(new Set(drawn.map(String))).toEqual(new Set(imports.map(String)));
  expect(drawn.filter(([from, to]) => parts.indexOf(from) > parts.indexOf(to))).toEqual([]);
});

/** Returns the cells of the rows in one section of the cluster's reference. */
function rowsUnder(heading: string): string[][] {
  const [, rest = ""] = read("docs/reference/cluster.md").split(`## ${heading}\n`);
  const rows = rest.slice(0, rest.indexOf("\n## ")).matchAll(/^\| (`.*) \|$/gm);
  return Array.from(rows, ([, row = ""]) => row.replaceAll("`", "").split(" | "));
}

it("the reference has a row for each code of a problem", () => {
  expect(rowsUnder("Codes of a cluster's problems").map(([code]) => code)).toEqual(problemCodes);
});

it("the reference says of each kind of work's problem whether it fails --strict", () => {
  // The JSON lists each abandoned group by itself.
  const kinds = Object.entries(problemKinds).filter(([kind]) => kind !== "abandoned-groups");
  expect(rowsUnder("Problems of the work").map(([kind, , fails]) => [kind, fails])).toEqual(
    kinds.map(([kind, { failsStrict }]) => [kind, failsStrict ? "yes" : "no"]),
  );
});

it("the page on formats has a row for each metadata.version", () => {
  const [, table = ""] = read("docs/internals/formats.md").split("| `metadata.version` | adds |");
  const rows = table.slice(0, table.indexOf("\n\n")).matchAll(/^\| (\d+) \|/gm);
  const versions = Array.from({ length: NEWEST_KNOWN }, (_, index) => `${index + 1}`);
  expect(Array.from(rows, ([, version]) => version)).toEqual(versions);
});
