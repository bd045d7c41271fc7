import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { lockDirectory } from "./directory-lock.js";

it("Node still resolves a linked module after a lock's release", async () => {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), "millrace-lock-")));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const module = join(folder, "real", "index.js");
  mkdirSync(join(folder, "real"));
  writeFileSync(module, "");
  symlinkSync(join(folder, "real"), join(folder, "link"), "junction");
  const { resolve } = createRequire(module);
  // Node goes wrong only below a folder that it has resolved before.
  resolve(module);
  await (await lockDirectory(folder)).release();
  expect(resolve(join(folder, "link", "index.js"))).toBe(module);
});
