// A program pays for what it uses: guards on the files that a start loads.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, expect, test } from "vitest";
import { BrokerProcess } from "../../support/process/broker-process.js";
import { loadedFiles } from "../../support/process/loaded-files.js";

const tests = fileURLToPath(new URL("../../..", import.meta.url));
const scratch = mkdtempSync(join(tmpdir(), "millrace-loading-"));
const broker = await BrokerProcess.start({ dataDirectory: join(scratch, "data") });
afterAll(async () => {
  await broker.kill("SIGTERM");
  rmSync(scratch, { recursive: true });
});

test("a client's command loads nothing of the broker", async () => {
  const command = ["../packages/cli/dist/main.cjs", "topics", "list", "--bootstrap", broker.url];
  const files = await loadedFiles(command, tests);
  expect(files).toContainEqual(expect.stringContaining("/client-admin/"));
  expect(files.filter((url) => /packages\/(broker|controller|storage)\//.test(url))).toEqual([]);
});
