import { runInNewContext } from "node:vm";
import { afterEach, expect, it, vi } from "vitest";
import { toFileError } from "./file-errors.js";
import { nodeClock } from "./node-clock.js";

afterEach(() => vi.useRealTimers());

it("keeps real time under fake timers", async () => {
  const [startedMs, startedAtMs] = [nodeClock.monotonicMs(), nodeClock.nowMs()];
  vi.useFakeTimers({ now: 0 });
  await nodeClock.sleep(20);
  await new Promise<void>((resolve) => nodeClock.defer(resolve));
  expect(nodeClock.monotonicMs() - startedMs).toBeGreaterThan(10);
  expect(nodeClock.nowMs()).toBeGreaterThan(startedAtMs);
});

it("reads the code of a system error from another realm", () => {
  const error = runInNewContext(`Object.assign(new Error("exists"), { code: "EEXIST" })`);
  expect(toFileError(error, "create", "/data").code).toBe("ALREADY_EXISTS");
});
