import { expect, test } from "vitest";
import { SharedRun } from "./shared-run.js";

test("callers that arrive during a run share the next one", async () => {
  let runs = 0;
  const shared = new SharedRun(() => Promise.resolve(++runs));
  expect(await Promise.all([shared.run(), shared.run(), shared.run()])).toEqual([1, 2, 2]);
  expect(await shared.run()).toBe(3);
});

test("a failed run fails only its own callers", async () => {
  let runs = 0;
  const shared = new SharedRun(() =>
    ++runs === 1 ? Promise.reject(new Error("full")) : Promise.resolve(runs),
  );
  const [first, second] = [shared.run(), shared.run()];
  await expect(first).rejects.toThrow("full");
  expect(await second).toBe(2);
});
