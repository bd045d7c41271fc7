import { describe, expect, it } from "vitest";
import { inTime } from "../test-support/in-time.js";
import { type ConsumerScript, Partition } from "../test-support/scripted-cluster.js";

/** Gives the topic `count` partitions with a backlog, and returns a further one that is empty. */
function withBacklogs(cluster: ConsumerScript, count: number, batches: number, records: number) {
  cluster.partitions = Array.from({ length: count + 1 }, () => new Partition());
  for (const log of cluster.partitions.slice(0, count)) {
    for (let batch = 0; batch < batches; batch++) {
      log.append(Array.from({ length: records }, (_, at) => `slow ${batch}-${at}`));
    }
  }
  return cluster.partitions[count]!;
}

const ten = Array.from({ length: 10 }, (_, at) => `fast ${at}`);

describe("a partition of a run", () => {
  it.each([
    { backlogs: 1, concurrency: 2, withinMs: 100 },
    { backlogs: 4, concurrency: 8, withinMs: 100 },
    // Without a free handler the partitions take turns.
    { backlogs: 1, concurrency: 1, withinMs: 12_000 },
    { backlogs: 40, concurrency: 4, withinMs: 120_000 },
  ])(
    "does not wait for $backlogs backlogs with $concurrency handlers",
    ({ backlogs, concurrency, withinMs }) =>
      inTime({}, async ({ cluster, consumer, sleep }) => {
        const idle = withBacklogs(cluster, backlogs, 2, 1_000);
        const fast: string[] = [];
        void consumer.run(
          (record) => (record.partition < backlogs ? sleep(1_000) : fast.push(record.text()!)),
          { concurrency },
        );
        await sleep(5_000);
        idle.append(ten);
        cluster.wake();
        await sleep(withinMs);
        expect(fast).toEqual(ten);
      }),
  );

  it("is fetched while partitions whose handlers hang fill the prefetch buffer", () =>
    inTime({ maxPrefetchBytes: 20_000 }, async ({ cluster, consumer, sleep }) => {
      const idle = withBacklogs(cluster, 8, 20, 300);
      const fast: string[] = [];
      void consumer.run(
        (record) => (record.partition < 8 ? sleep(600_000) : fast.push(record.text()!)),
        { concurrency: 9 },
      );
      await sleep(5_000);
      idle.append(ten);
      cluster.wake();
      await sleep(100);
      expect(fast).toEqual(ten);
    }));

  it("is fetched while paused partitions fill the prefetch buffer", () =>
    inTime({ maxPrefetchBytes: 5_000 }, async ({ cluster, consumer, sleep }) => {
      const idle = withBacklogs(cluster, 1, 20, 100);
      const records = consumer.records();
      await records.next();
      await sleep(1_000);
      consumer.pause([{ topic: "t", partition: 0 }]);
      idle.append(ten);
      cluster.wake();
      const next = await Promise.race([records.next(), sleep(100)]);
      expect(next?.value?.text()).toBe(ten[0]);
    }));

  it("shares one bound on memory with hundreds of others", () =>
    inTime({ maxPrefetchBytes: 30_000 }, async ({ cluster, consumer, sleep }) => {
      withBacklogs(cluster, 300, 1, 100);
      void consumer.run(() => sleep(60_000), { concurrency: 2 });
      await sleep(5_000);
      const taken = Array.from({ length: 300 }, (_, at) => consumer.position("t", at));
      // A batch has about 2,000 bytes.
      expect(taken.filter((count) => count > 0).length).toBeLessThan(20);
      expect(taken.reduce((sum, count) => sum + count)).toBeLessThan(4 * 128);
    }));

  it("says what its records wait for", () =>
    inTime({}, async ({ cluster, consumer, sleep }) => {
      withBacklogs(cluster, 3, 1, 2);
      void consumer.run(
        ({ partition }) => (partition === 0 ? Promise.reject(new Error("down")) : sleep(60_000)),
        { retry: { attempts: 2, backoffMs: 30_000 } },
      );
      await sleep(1_000);
      const waits = consumer.health().partitions.map(({ waitsFor }) => waitsFor);
      expect(waits).toEqual(["retry", undefined, "handler", undefined]);
    }));

  it("handles its open batch before a failure of the consumer ends the run", () =>
    inTime({}, async ({ cluster, consumer, sleep }) => {
      withBacklogs(cluster, 1, 3, 200);
      const outcome = consumer.run(() => sleep(10)).catch((error: unknown) => error);
      await sleep(100);
      cluster.failures.push("PARTITION_QUARANTINED");
      expect(await outcome).toMatchObject({ code: "PARTITION_QUARANTINED" });
      expect(consumer.processedPosition("t", 0)).toBeGreaterThan(600 - 65);
    }));
});
