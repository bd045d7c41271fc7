import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, it } from "vitest";
import { judgeHeaps } from "./heap-growth.js";
import { CODE } from "./heap-snapshot.js";

/** It caches 12 MB, with 3 MB of notes, and a session keeps 2 MB of those. Then it caches 3 MB of names. */
const PROGRAM = `
  const { writeHeapSnapshot } = require("node:v8");
  const megabyte = () => new ArrayBuffer(1_000_000);
  class Store {
    #cached = [];
    notes = new WeakMap();
    add() {
      this.#cached.push({ bytes: megabyte(), store: this });
      return this.#cached.at(-1);
    }
  }
  class Session {
    entries = [];
  }
  class Names {
    #known = {};
    add(name) {
      this.#known[name] = true;
    }
  }
  Object.assign(globalThis, { store: new Store(), session: new Session() });
  function fill() {
    const entries = Array.from({ length: 12 }, () => store.add());
    entries.slice(0, 3).forEach((entry) => store.notes.set(entry, megabyte()));
    session.entries.push(...entries.slice(-2));
  }
  writeHeapSnapshot("before");
  fill();
  writeHeapSnapshot("after");
  globalThis.names = new Names();
  for (let index = 0; index < 3_000; index++) {
    names.add(String(index).padEnd(1_000, "x"));
  }
  writeHeapSnapshot("named");
`;

const HOUR_MS = 3_600_000;
const folder = mkdtempSync(join(tmpdir(), "millrace-heaps-"));

beforeAll(() => promisify(execFile)(process.execPath, ["-e", PROGRAM], { cwd: folder }), 120_000);
afterAll(() => rmSync(folder, { recursive: true }));

function judge(hours, caches, snapshots = ["before", "after"]) {
  const [first, last] = snapshots.map((name, index) => ({
    atMs: index * hours * HOUR_MS,
    paths: [join(folder, name)],
  }));
  const { retainers, rows } = judgeHeaps(first, last, {
    ...caches,
    code: { fields: [CODE], ceiling: 64 },
  });
  const brief = ({ figure, perHour, problem }) => [
    figure,
    Math.round(perHour * hours) || 0,
    problem,
  ];
  return { rows: rows.slice(0, 2).map(brief), retainer: brief(retainers[0]) };
}

it("subtracts what only a cache keeps, and names the field that keeps the rest", () => {
  expect(judge(1, { store: { fields: ["Store.#cached"], ceiling: 14 } })).toEqual({
    rows: [
      ["memory without caches", 2, "GROWS"],
      ["store", 13, undefined],
    ],
    retainer: ["Session.entries", 2, undefined],
  });
});

it("counts the strings of a cache that comes late as cached, although V8's table of strings has them too", () => {
  const caches = { names: { fields: ["Names.#known"], ceiling: 4 } };
  expect(judge(1, caches, ["after", "named"]).rows).toEqual([
    ["memory without caches", 0, undefined],
    ["names", 3, undefined],
  ]);
});

it("passes slow growth, and fails a cache above its own bound", () => {
  expect(judge(100, { store: { fields: ["Store.#cached"], ceiling: 12 } }).rows).toEqual([
    ["memory without caches", 2, undefined],
    ["store", 13, "TOO HIGH"],
  ]);
});

it.each(["Store.#renamed", "Renamed.#cached"])("refuses %s, which the heap lacks", (field) => {
  expect(() => judge(1, { store: { fields: ["Store.#cached", field], ceiling: 14 } })).toThrow(
    `has no ${field}:`,
  );
});
