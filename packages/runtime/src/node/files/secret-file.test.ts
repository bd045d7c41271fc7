import { mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { nodeFileSystem } from "./node-file-system.js";

// On Windows, a file has its folder's access rights.
it.skipIf(process.platform === "win32")("only its owner may read a secret file", async () => {
  const directory = mkdtempSync(join(tmpdir(), "millrace-secret-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = await nodeFileSystem.open(join(directory, "key"), "createNew", { isSecret: true });
  await file.close();
  expect(statSync(join(directory, "key")).mode & 0o077).toBe(0);
});
