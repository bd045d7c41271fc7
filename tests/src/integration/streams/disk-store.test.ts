// The disk store with files of an earlier release, with other processes, and on disks that refuse.

import { spawnSync } from "node:child_process";
import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { brotliDecompressSync } from "node:zlib";
import { diskStore } from "@millrace/streams/disk";
import { afterEach, beforeEach, describe, expect, it } from "vitest";

const identity = { application: "app", changelogId: "one", partition: 0 };
let directory: string;
let folder: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "millrace-disk-store-"));
  folder = join(directory, "app");
  mkdirSync(folder);
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

const open = () => diskStore({ directory }).open(identity);

/** Runs statements that may call `open()` in another process, and returns all that it printed. */
function outputOf(statements: string, wrapper: string[] = [], flags: string[] = []): string {
  const program = `
    const { diskStore } = require("@millrace/streams/disk");
    const open = () => diskStore(${JSON.stringify({ directory })}).open(${JSON.stringify(identity)});
    try { ${statements} } catch (error) { console.log(error.code, error.message); }`;
  const [command, ...args] = [...wrapper, process.execPath, ...flags, "--eval", program];
  const { stdout, stderr } = spawnSync(command, args, {
    cwd: import.meta.dirname,
    encoding: "utf8",
  });
  return stdout + stderr;
}

// Release 0.10.0 wrote the samples through libsql 0.5.29. The log of the killed process has a commit
// that deletes `gone`, and then part of a transaction that deletes `early` and adds `torn0`.
it.each(["stopped", "killed"])("opens the store of a %s process of 0.10.0", (way) => {
  const sample = join(import.meta.dirname, "testdata", `0.10.0-${way}`);
  for (const name of readdirSync(sample)) {
    const content = brotliDecompressSync(readFileSync(join(sample, name)));
    writeFileSync(join(folder, basename(name, ".br")), content);
  }
  const store = open();
  expect(store.position).toEqual({ offset: 2 ** 40, atMs: 1.8e12 });
  const { entries } = store.earliest("s", 10);
  expect(entries.map(({ key, dueAt }) => [key, dueAt, store.get("s", key)])).toEqual([
    ["early", -1.5, "-1.5|e"],
    ["", 7, "7|"],
    ["a\0b", 7, "7|c\0d"],
    ["\uffff", 7, "7|b"],
    ["😀", 7, "7|é"],
  ]);
  expect(store.get("s", "large")).toBe(`|${"x".repeat(100_000)}`);
  expect(store.get("t", "")).toBe("|other");
  expect([store.get("s", "gone"), store.get("s", "torn0")]).toEqual([undefined, undefined]);
  store.write(new Map([["s", new Map([["gone", "|back"]])]]), { offset: 2 ** 41, atMs: 2e12 });
  expect(store.get("s", "gone")).toBe("|back");
  store.close();
});

it("refuses a second process until the first closes the store", () => {
  const store = open();
  // A refusal within the process must not release its lock.
  expect(open).toThrow("database is locked");
  expect(outputOf("open()")).toMatch(
    /^KAFKA_STORAGE_ERROR .* database is locked; give each process its own directory/,
  );
  store.close();
  expect(outputOf("open().close()")).toBe("");
});

it("works in the CommonJS build", () => {
  const statements = `open().close(); console.log(require.resolve("@millrace/streams/disk"))`;
  expect(outputOf(statements, [], ["--no-require-module"])).toMatch(/^.*index\.cjs\n$/);
});

// Windows has neither these permissions nor ulimit.
describe.runIf(process.platform !== "win32")("a disk that refuses", () => {
  it.each([
    ["file", "task-0.one.v1.sqlite"],
    ["folder", "."],
  ])("names a read-only %s", (_kind, name) => {
    open().close();
    chmodSync(directory, 0o755);
    chmodSync(folder, 0o777);
    chmodSync(join(folder, "task-0.one.v1.sqlite"), 0o666);
    chmodSync(join(folder, name), 0o555);
    // Permissions do not bind root.
    const output = outputOf("if (process.getuid() === 0) process.setuid(65534); open()");
    chmodSync(folder, 0o755);
    expect(output).toMatch(
      /^KAFKA_STORAGE_ERROR .* failed: .*(permission denied|readonly database)/,
    );
  });

  it("loses only the write that does not fit", () => {
    const statements = `
      const store = open();
      const write = (offset, entries) =>
        store.write(new Map([["s", Object.entries(entries)]]), { offset, atMs: 0 });
      write(1, { a: "|1" });
      try {
        write(2, { a: "|2", b: "|".repeat(4e6) });
      } finally {
        console.log(store.position.offset);
        write(3, { c: "|3" });
      }`;
    expect(outputOf(statements, ["sh", "-c", 'ulimit -f 1000 && exec "$@"', "sh"])).toMatch(
      /^1\nKAFKA_STORAGE_ERROR .* failed: disk I\/O error; check the disk/,
    );
    const store = open();
    expect(["a", "b", "c"].map((key) => store.get("s", key))).toEqual(["|1", undefined, "|3"]);
    expect(store.position?.offset).toBe(3);
    store.close();
  });
});
