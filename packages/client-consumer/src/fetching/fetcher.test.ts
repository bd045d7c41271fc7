import { Simulation } from "@millrace/simulation";
import { expect, it, onTestFinished, vi } from "vitest";
import { PartitionState } from "../partitions/partition-state.js";
import { create, Partition } from "../test-support/scripted-cluster.js";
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

it("visits only the partition of a lone record, and still follows a seek at once", async () => {
  const simulation = new Simulation({ seed: 1 });
  const visits = vi.spyOn(PartitionState.prototype, "wantsRecords", "get");
  onTestFinished(() => visits.mockRestore());
  await simulation.run(async () => {
    const { cluster, consumer } = create({}, simulation.node("client").runtime());
    cluster.partitions = Array.from({ length: 200 }, () => new Partition());
    const seen = [];
    const running = consumer.run((record) => void seen.push(record.text()));
    const send = async (partition) => {
      cluster.partitions[partition].append([`${partition}`]);
      cluster.wake();
      await simulation.sleep(2);
    };
    await simulation.sleep(200);
    await send(0);
    visits.mockClear();
    for (let partition = 1; partition <= 20; partition++) {
      await send(partition);
    }
    expect(seen).toHaveLength(21);
    expect(visits).toHaveBeenCalledTimes(20);

    consumer.seek("t", 3, 0);
    await simulation.sleep(2);
    expect(seen.slice(21)).toEqual(["3"]);
    await consumer.close();
    await running;
  });
});
