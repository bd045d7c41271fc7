import {
  existsSync,
  mkdtempSync,
  readdirSync,
  readlinkSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { PendingWork } from "../task/pending-work.js";
import { diskStore } from "./index.js";

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "millrace's disk; store-"));
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

const open = (changelogId = "one") =>
  diskStore({ directory }).open({ application: "app", changelogId, partition: 0 });
const changes = (entries: Record<string, string | null>) =>
  new Map([["s", new Map(Object.entries(entries))]]);
const failure = expect.objectContaining({ code: "KAFKA_STORAGE_ERROR" });

it("keeps entries and the position, and admits one user at a time", () => {
  const store = open();
  store.write(changes({ a: "|1", "😀": "5|é", b: "|2" }), { offset: 3, atMs: 1 });
  store.write(changes({ b: null }), { offset: 2 ** 40, atMs: 2 });
  expect(open).toThrow(failure);
  store.close();
  const again = open();
  expect(again.position).toEqual({ offset: 2 ** 40, atMs: 2 });
  expect(["a", "😀", "b"].map((key) => again.get("s", key))).toEqual(["|1", "5|é", undefined]);
  again.clear();
  expect([again.position, again.get("s", "a")]).toEqual([undefined, undefined]);
  again.close();
});

it("deletes the files of an application that was reset, and names a corrupt file", () => {
  open("old").close();
  open("new").close();
  expect(readdirSync(join(directory, "app")).filter((name) => name.includes("old"))).toEqual([]);
  writeFileSync(join(directory, "app", "task-0.bad.v1.sqlite"), "no database".repeat(100));
  expect(() => open("bad")).toThrow(failure);
});

it("names a file that was cut short", () => {
  const store = open();
  store.write(changes({ a: `|${"x".repeat(100_000)}` }), { offset: 1, atMs: 1 });
  store.close();
  truncateSync(join(directory, "app", "task-0.one.v1.sqlite"), 20_000);
  expect(open).toThrow(/task-0\.one\.v1\.sqlite failed: database disk image is malformed/);
});

it("keeps empty, large and unusual text, and orders the keys of one time by their UTF-8", () => {
  const keys = ["", "10", "1e1", "9", "B", "a", "a\0b", "a\0c", "é", "\uffff", "😀"];
  const due = Object.fromEntries(keys.toReversed().map((key) => [key, `5|${key}`]));
  const entries = { ...due, empty: "|", large: `|${"é".repeat(2 ** 21)}` };
  const store = open();
  store.write(changes(entries), { offset: 1, atMs: 1 });
  store.close();
  const again = open();
  expect(Object.keys(entries).map((key) => again.get("s", key))).toEqual(Object.values(entries));
  const expected = keys.map((key) => ({ key, dueAt: 5 }));
  expect(again.earliest("s", 20)).toEqual({ entries: expected, isComplete: true });
  expect(again.earliest("s", 3)).toEqual({ entries: expected.slice(0, 3), isComplete: false });
  again.close();
});

// Only Linux lists a process's open files.
it.runIf(process.platform === "linux")(
  "closes its file at once, so that Windows can delete it",
  () => {
    const isOpen = () =>
      readdirSync("/proc/self/fd")
        .map((name) => `/proc/self/fd/${name}`)
        .some((path) => existsSync(path) && readlinkSync(path).startsWith(directory));
    const store = open();
    expect(isOpen()).toBe(true);
    store.close();
    expect(isOpen()).toBe(false);
    writeFileSync(join(directory, "app", "task-0.one.v1.sqlite"), "no database".repeat(100));
    expect(open).toThrow("file is not a database");
    expect(isOpen()).toBe(false);
  },
);

it("fires more timers than one page holds, each once and in order", () => {
  const store = open();
  const work = new PendingWork({ store, budget: { bytes: 0 } });
  const state = work.state("s");
  const commit = () => {
    work.keep();
    work.committed(work.seal().changes, { offset: 0, atMs: 0 });
  };
  for (let index = 0; index < 25_000; index++) {
    state.set(`k${index}`, "", 10 + (index % 2));
  }
  commit();
  state.time = 100;
  const fired: number[] = [];
  for (let due = state.nextDue(); due !== undefined; due = state.nextDue()) {
    fired.push(due.dueAt);
    state.delete(due.key);
    if (fired.length === 5) {
      state.set("later", "", 50);
    } else if (fired.length === 12_000) {
      commit();
    }
  }
  expect(fired).toEqual([...Array(12_500).fill(10), ...Array(12_500).fill(11), 50]);
  store.close();
});
