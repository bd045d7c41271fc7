// Promise 1: every public name of a release still exists. It reads the built packages.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, it } from "vitest";
import {
  type Api,
  apiOf,
  isServerPath,
  parseReport,
  serverPackages,
  vanished,
} from "./api-report.js";
import { ownRoot, recordedFiles, recordsFolder } from "./checkout.js";

const read = (path: string) => parseReport(readFileSync(join(recordsFolder, path), "utf8"));
const exceptions = read("exceptions.txt").map((path) => path.join(" "));
let api: Api;

beforeAll(async () => {
  api = await apiOf(ownRoot);
});

it.each(recordedFiles("api.txt"))("every name in %s still exists", (report) => {
  const recorded = read(report);
  expect(recorded.length).toBeGreaterThan(1000);
  // Bring a name back as a deprecated alias: see CONTRIBUTING.md, "Compatibility".
  expect(vanished(recorded, api).filter((name) => !exceptions.includes(name))).toEqual([]);
});

it("the server's packages export no name that a release lacks", () => {
  const exportsIn = (paths: string[][]) =>
    paths.filter((path) => path.length === 2 && isServerPath(path)).map((path) => path.join(" "));
  const released = new Set(exportsIn(recordedFiles("api.txt").flatMap(read)));
  const today = exportsIn(api.paths());
  expect(today.length).toBeGreaterThan(100);
  // Export a new name from the package's entry `/internal` instead.
  expect(today.filter((name) => !released.has(name))).toEqual([]);
});

it.each(serverPackages)("the README of %s warns applications", (name) => {
  const readme = readFileSync(join(ownRoot, "packages", name, "README.md"), "utf8");
  expect(readme).toContain("Applications should not import this package");
});

it("notices each kind of name that is missing", () => {
  const report = `millrace -> value:Millrace value:Gone
millrace type:MillraceOptions -> bootstrap gone
command millrace topics create -> --partitions --gone
environment -> MILLRACE_PORT MILLRACE_GONE
route -> /health /gone
broker-key -> num.partitions gone
exit-code -> USAGE=64 USAGE=gone
server-exit-code -> DATA_DIRECTORY=73 DATA_DIRECTORY=gone
kafka-api -> 18 gone
kafka-api 18 -> v0 gone
metric -> millrace_ready millrace_gone`;
  const missing = vanished(parseReport(report), api);
  expect(missing).toHaveLength(11);
  expect(missing.filter((name) => !/gone$/i.test(name))).toEqual([]);
});
