import { expect, it } from "vitest";
import { KeyedSemaphore } from "./keyed-semaphore.js";

it("bounds each owner's work apart, and passes a slot on after a failure", async () => {
  const slots = new KeyedSemaphore(2);
  const started = new Map();
  const runs = ["a1", "a2", "a3", "a4", "b1"].map((name) =>
    slots.run(name[0], () => new Promise((_, reject) => started.set(name, reject))),
  );
  expect([...started.keys()]).toEqual(["a1", "a2", "b1"]);
  started.get("a1")(new Error("failed"));
  await expect(runs[0]).rejects.toThrow("failed");
  expect([...started.keys()]).toEqual(["a1", "a2", "b1", "a3"]);
});
