// Promise 1: every name that the previous release gave to users still exists, or has its upgrade step.
// It reads the built packages.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, it } from "vitest";
import { type Api, apiOf, parseReport, vanished } from "./api-report.js";
import { ownRoot, previousRelease, recordsFolder, upgradeSteps } from "./checkout.js";

let api: Api;

beforeAll(async () => {
  api = await apiOf(ownRoot);
});

it("every name of the previous release still exists, or has its upgrade step", () => {
  const report = readFileSync(join(recordsFolder, previousRelease.version, "api.txt"), "utf8");
  const recorded = parseReport(report);
  expect(recorded.length).toBeGreaterThan(1000);
  const removed = upgradeSteps.names.flatMap(({ names }) => names);
  expect(vanished(recorded, api).sort()).toEqual(removed.sort());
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
