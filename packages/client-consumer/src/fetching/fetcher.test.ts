import { Simulation } from "@millrace/simulation";
import { expect, it } from "vitest";
import { Fetcher } from "./fetcher.js";

/** Takes 2,000 batches without a pause, waits, and returns how often the fetcher planned. */
async function countPlans(partitionCount: number) {
  const simulation = new Simulation({ seed: 1 });
  const paused = Array.from({ length: partitionCount }, () => ({ leaderId: 0, isPaused: true }));
  let plans = 0;
  const fetcher = new Fetcher({
    client: { runtime: simulation.node("client").runtime() },
    config: { retryBackoffMs: 10, retryBackoffMaxMs: 100 },
    isActive: () => true,
    partitions: () => {
      plans++;
      return paused;
    },
  } as never);
  return await simulation.run(async () => {
    for (let batch = 0; batch < 2_000; batch++) {
      fetcher.batchTaken();
      await Promise.resolve();
    }
    const whileTaking = plans;
    await simulation.sleep(10);
    return { whileTaking, afterwards: plans - whileTaking };
  });
}

it("plans after every batch of a few partitions", async () => {
  expect(await countPlans(10)).toEqual({ whileTaking: 2_000, afterwards: 0 });
});

it("visits many partitions rarely, and still plans soon after the last batch", async () => {
  const { whileTaking, afterwards } = await countPlans(1_000);
  expect(whileTaking).toBeLessThan(40);
  expect(afterwards).toBe(1);
});
