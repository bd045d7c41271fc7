// One environment may serve a broker and its clients.

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { millrace, millraceProcess } from "../../support/cli/millrace.js";

it("starts a broker although MILLRACE_CA names a file that is missing, which a client refuses", async () => {
  const directory = await mkdtemp(join(tmpdir(), "millrace-first-start-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  const env = { MILLRACE_CA: join(directory, "ca.pem") };
  const { code, stdout } = await millraceProcess(
    ["start", "--host", "127.0.0.1", "--port", "0", "--json", "--data-dir", directory],
    { env, onOutput: (_, child) => child.killed || child.kill("SIGTERM") },
  );
  expect([code, stdout]).toEqual([0, expect.stringContaining("listening")]);
  expect((await millrace(["topics", "list"], { env })).stderr).toContain("cannot be read");
});
