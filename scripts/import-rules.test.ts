import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { folderCycles, folderProblem, importCycles } from "./import-rules.js";

it("finds each import cycle once, and none in a diamond", () => {
  const diamond = { a: ["b", "c"], b: ["d"], c: ["d"], d: ["outside"] };
  expect(importCycles(new Map(Object.entries(diamond)))).toEqual([]);
  const cyclic = { ...diamond, d: ["b", "b"], e: ["e"] };
  expect(importCycles(new Map(Object.entries(cyclic)))).toEqual([
    ["b", "d", "b"],
    ["e", "e"],
  ]);
});

it("applies a folder rule within one folder of a package", () => {
  const layout = { within: "node", order: ["network", "tls"], open: ["real-time"] };
  const isRefused = (from: string, to: string) => folderProblem(layout, from, to) !== undefined;
  expect(isRefused("node/network/dial.ts", "node/tls/tls-dial.js")).toBe(false);
  expect(isRefused("node/tls/tls-dial.ts", "node/network/dial.js")).toBe(true);
  expect(isRefused("node/tls/tls-dial.ts", "node/real-time.js")).toBe(false);
  expect(isRefused("node/tls/tls-dial.ts", "node/node-runtime.js")).toBe(true);
  expect(isRefused("node/tls/tls-dial.ts", "network.js")).toBe(false);
  expect(isRefused("sim/pipe.ts", "sim/prng.js")).toBe(false);
});

it("keeps features out of the broker's core, and orders them among each other", () => {
  const rules = readFileSync(new URL("dependency-rules.json", import.meta.url), "utf8");
  const layout = JSON.parse(rules).folders["@millrace/broker"];
  const isRefused = (from: string, to: string) => folderProblem(layout, from, to) !== undefined;
  for (const folder of layout.order.filter((each: string) => each !== "features")) {
    expect(isRefused(`${folder}/any.ts`, "features/queues/queues.js"), folder).toBe(true);
  }
  expect(isRefused("broker-services.ts", "features/queues/queues.js")).toBe(true);
  expect(isRefused("broker.ts", "features/start-features.js")).toBe(false);
  expect(isRefused("features/queues/queues.ts", "partitions/partition.js")).toBe(false);
  expect(isRefused("features/mirrors/topics.ts", "features/queues/shared.js")).toBe(false);
  expect(isRefused("features/mirrors/topics.ts", "features/queues/queues.js")).toBe(true);
  expect(isRefused("features/queues/queues.ts", "features/mirrors/shared.js")).toBe(true);
  // The files at the top are no way around the order.
  expect(isRefused("features/feature-state.ts", "features/mirrors/shared.js")).toBe(true);
  expect(isRefused("features/queues/queues.ts", "features/states.js")).toBe(true);
  expect(isRefused("features/mirrors/topics.ts", "features/states.js")).toBe(false);
  expect(isRefused("features/queues/queues.ts", "features/list.js")).toBe(true);
});

it("finds a cycle of folders whose files have none, at any depth below the root", () => {
  const cyclesOf = (imports: object) => folderCycles(new Map(Object.entries(imports)), "root");
  expect(cyclesOf({ "root/f/a/one": ["root/f/top"], "root/f/top": ["root/f/a/two"] })).toEqual([
    ["root/f/a", "root/f/top", "root/f/a"],
  ]);
  expect(cyclesOf({ "root/a/one": ["root/b/one", "root/a/two"], "root/b/two": [] })).toEqual([]);
  expect(cyclesOf({ "root/a": ["other/a"], "other/b": ["root/b"] })).toEqual([]);
});

it("gives a file at the top its place among the folders", () => {
  const layout = { order: ["requests", "services.ts", "jobs"] };
  const isRefused = (from: string, to: string) => folderProblem(layout, from, to) !== undefined;
  expect(isRefused("requests/fetch.ts", "services.js")).toBe(false);
  expect(isRefused("services.ts", "jobs/window.js")).toBe(false);
  expect(isRefused("services.ts", "requests/fetch.js")).toBe(true);
  expect(isRefused("jobs/window.ts", "services.js")).toBe(true);
  expect(isRefused("jobs/window.ts", "feature.js")).toBe(true);
  expect(isRefused("feature.ts", "requests/fetch.js")).toBe(false);
});
