import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { silentLogger } from "@millrace/runtime";
import { expect, it, onTestFinished, vi } from "vitest";
import { HUNG_SECONDS, SupervisedNode } from "./supervised-node.js";

const children = async () =>
  (await readFile(`/proc/${process.pid}/task/${process.pid}/children`, "utf8")).split(" ");

// It finds the process in /proc.
it.runIf(process.platform === "linux")("restarts a node that hangs", async () => {
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  const dataDirectory = await mkdtemp(join(tmpdir(), "millrace-hung-"));
  const before = await children();
  let error: (fields: unknown) => void;
  const logged = new Promise((resolve) => {
    error = resolve;
  });
  const node = new SupervisedNode(
    { port: 0, dataDirectory, logLevel: "silent" },
    new URL("../../dist/main.cjs", import.meta.url),
    { ...silentLogger, error },
  );
  onTestFinished(async () => {
    vi.useRealTimers();
    await node.stop();
    await rm(dataDirectory, { recursive: true });
  });
  await node.started;
  const pid = (await children()).find((each) => !before.includes(each));
  process.kill(Number(pid), "SIGSTOP");
  vi.advanceTimersByTime(HUNG_SECONDS * 1000);
  vi.useRealTimers();

  expect(await logged).toMatchObject({ reason: expect.stringContaining("hung") });
  await expect.poll(() => node.health?.status, { timeout: 30_000 }).toBe("running");
  expect(await children()).not.toContain(pid);
});
