import { linkSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { rememberOwner } from "./directory-owner.js";

// Only root can change an owner, so the test replaces the owners that the file system reports.
const lchown = vi.hoisted(() => vi.fn());
vi.mock("node:fs/promises", async (original) => {
  const real = await original<typeof import("node:fs/promises")>();
  return {
    ...real,
    lchown,
    stat: async (path: string) => Object.assign(await real.stat(path), { uid: 1000, gid: 50 }),
    lstat: async (path: string) => Object.assign(await real.lstat(path), { uid: 0 }),
  };
});

let directory = "";
beforeEach(() => {
  lchown.mockClear();
  directory = mkdtempSync(join(tmpdir(), "millrace-owner-"));
});
afterEach(() => {
  vi.restoreAllMocks();
  rmSync(directory, { recursive: true });
});

async function changesAs(uid: number) {
  vi.spyOn(process as { geteuid(): number }, "geteuid").mockReturnValue(uid);
  writeFileSync(join(directory, "old"), "");
  const restore = await rememberOwner(directory);
  mkdirSync(join(directory, "orders-1"));
  writeFileSync(join(directory, "orders-1", "0.log"), "");
  symlinkSync(join(directory, "orders-1"), join(directory, "soft"));
  linkSync(join(directory, "old"), join(directory, "hard"));
  await restore();
  return lchown.mock.calls.map(([path, ...owner]) => [relative(directory, path), ...owner]);
}

const hasUserIds = process.geteuid !== undefined;

it.runIf(hasUserIds)(
  "gives root's new entries to the directory's owner, and follows no link",
  async () => {
    expect(await changesAs(0)).toEqual([
      ["orders-1", 1000, 50],
      ["orders-1/0.log", 1000, 50],
      ["soft", 1000, 50],
    ]);
  },
);

it.runIf(hasUserIds)("changes nothing for another user", async () => {
  expect(await changesAs(1001)).toEqual([]);
});
