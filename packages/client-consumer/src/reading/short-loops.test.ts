import { expect, it } from "vitest";
import { create, Partition } from "../test-support/scripted-cluster.js";

/** Runs a program again and again that reads some records and keeps its positions. */
async function takenInRuns(partitionCount: number, runs: number, recordsPerRun: number) {
  const logs = Array.from({ length: partitionCount }, () => new Partition());
  for (const log of logs) {
    log.append(new Array(2_000).fill("x"));
  }
  const taken = logs.map(() => 0);
  for (let run = 0; run < runs; run++) {
    const partitions = taken.map((offset, partition) => ({ topic: "t", partition, offset }));
    const { cluster, consumer } = create({ partitions });
    cluster.partitions = logs;
    let count = 0;
    for await (const { offset, partition } of consumer) {
      expect(offset).toBe(taken[partition]++);
      if (++count === recordsPerRun) {
        break;
      }
    }
    await consumer.close();
  }
  return taken;
}

it("a loop takes from every partition long before it has finished a large batch", async () => {
  expect(Math.min(...(await takenInRuns(3, 1, 1_000)))).toBeGreaterThanOrEqual(250);
});

it("a loop that leaves batches in their middle gives each record once, in order", async () => {
  expect(await takenInRuns(3, 1, 6_000)).toEqual([2_000, 2_000, 2_000]);
});

it.each([1, 6, 100])("runs of %i records begin with different partitions", async (records) => {
  expect(Math.min(...(await takenInRuns(6, 36, records)))).toBeGreaterThan(0);
});
