// The limits of running jobs, in virtual time.

import { describe, expect, it } from "vitest";
import { clientOf } from "../backups/shop.js";
import { World } from "../backups/world.js";
import { withSites } from "../mirrors/sites.js";
import {
  at,
  Crew,
  drain,
  GROUP,
  killLeader,
  openQueue,
  sendKeys,
  TOPIC,
  times,
} from "./controlled-queue.js";
import { SimulatedQueue } from "./simulated-queue.js";

const withLimits = (limits, options, test) =>
  SimulatedQueue.run(options, async ({ simulation, site }) => {
    await site.admin.createTopic(TOPIC, { partitions: 1 });
    await openQueue(site);
    await site.admin.queues.setLimits(GROUP, limits);
    await test({ simulation, site, queues: site.admin.queues, crew: new Crew(site) });
  });

const refusal = (code, text) => ({ code, message: expect.stringContaining(text) });

describe("a limit per key", () => {
  it(
    "lets another key pass 100,000 waiting jobs within a second, also after a failover",
    () =>
      withLimits(
        { maxRunningPerKey: 2 },
        { nodes: 3 },
        async ({ crew, queues, simulation, site }) => {
          const delayOf = async (key) => {
            await sendKeys(site, [key]);
            const sentMs = site.client.runtime.clock.monotonicMs();
            await site.until(() => crew.runs.some((run) => run.key === key));
            return crew.runs.find((run) => run.key === key).atMs - sentMs;
          };
          crew.onStart = ({ end }) => simulation.sleep(700).then(end);
          crew.hire().hire();
          await sendKeys(site, times(100_000, "big"));
          expect(await delayOf("small")).toBeLessThan(1_000);
          const [{ key, running, waiting }] = await queues.limitedKeys(GROUP);
          expect([new TextDecoder().decode(key), running]).toEqual(["big", 2]);
          expect(waiting).toBeGreaterThan(99_900);
          expect(await queues.job(GROUP, at(50_000))).toMatchObject({
            state: "waiting",
            attempts: 0,
            isHeldBack: true,
          });
          await killLeader(site, 60_000);
          expect(await delayOf("after the failover")).toBeLessThan(1_000);
          await simulation.sleep(10_000);
          expect(crew.peaks.get("big")).toBe(2);
          const big = crew.runs
            .filter((run) => run.key === "big")
            .map(({ record }) => record.offset);
          expect(big).toEqual(big.map((_, index) => index));
          expect(big.length).toBeGreaterThan(20);
          expect(await queues.clear(GROUP)).toBeGreaterThan(99_900);
          expect((await site.admin.describeQueue(GROUP))[0].waiting).toBe(0);
        },
      ),
    120_000,
  );

  it("counts the jobs that ran before it was set, and those claimed at a new leader", () =>
    withLimits({}, { nodes: 3 }, async ({ crew, queues, simulation, site }) => {
      await sendKeys(site, times(3, "a"));
      crew.hire();
      await site.until(() => crew.runs.length === 3);
      await queues.setLimits(GROUP, { maxRunningPerKey: 2 });
      await sendKeys(site, ["a", null, null, null]);
      await killLeader(site, 60_000);
      await simulation.sleep(15_000);
      crew.runs[0].end();
      await simulation.sleep(2_000);
      expect(crew.offsets).toEqual([0, 1, 2, 4, 5, 6]);
      crew.runs[1].end();
      await simulation.sleep(1_000);
      expect(crew.offsets.slice(6)).toEqual([3]);
    }));

  it("starves no key while the backlogs of others could fill all places", () =>
    withLimits({ maxRunning: 4, maxRunningPerKey: 2 }, {}, async ({ crew, simulation, site }) => {
      crew.onStart = ({ end }) => simulation.sleep(100).then(end);
      await sendKeys(site, [...times(2_000, "a"), ...times(2_000, "b"), ...times(2_000, "c"), "d"]);
      crew.hire();
      await simulation.sleep(5_000);
      const countOf = (key) => crew.runs.filter((run) => run.key === key).length;
      expect(Math.min(...["a", "b", "c"].map(countOf))).toBeGreaterThan(30);
      expect([countOf("d"), crew.peaks.get("*"), crew.peaks.get("a")]).toEqual([1, 4, 2]);
    }));

  it("lets another key pass when the workers have no more places than the limit", () =>
    withLimits({ maxRunningPerKey: 2 }, {}, async ({ crew, simulation, site }) => {
      crew.onStart = ({ end }) => simulation.sleep(100).then(end);
      await sendKeys(site, [...times(2_000, "a"), "b"]);
      crew.hire({ concurrency: 2 });
      await site.until(() => crew.offsets.includes(2_000));
      expect(crew.offsets.indexOf(2_000)).toBeLessThan(10);
    }));

  it("frees the slot of a retrying and of a removed job, and all jobs when it is lifted", () =>
    withLimits({ maxRunningPerKey: 1 }, {}, async ({ crew, queues, simulation, site }) => {
      await sendKeys(site, times(8, "a"));
      crew.hire();
      await simulation.sleep(2_000);
      void crew.runs[0].record.release({ delayMs: 500 });
      crew.runs[0].end();
      await simulation.sleep(2_000);
      expect(await queues.remove(GROUP, [at(2), at(1)])).toBe(2);
      await simulation.sleep(2_000);
      expect(crew.runs.map(({ record }) => [record.offset, record.attempt])).toEqual([
        [0, 1],
        [1, 1],
        [0, 2],
      ]);
      await queues.setLimits(GROUP, { maxRunningPerKey: null });
      await simulation.sleep(1_000);
      expect(crew.offsets.slice(3)).toEqual([3, 4, 5, 6, 7]);
      expect(await queues.settings(GROUP)).toStrictEqual({ paused: false, rateLimit: null });
    }));

  it("runs each job of transactions once, beside a rate limit", () =>
    withLimits({ maxRunningPerKey: 1 }, {}, async ({ crew, queues, simulation, site }) => {
      await queues.setRateLimit(GROUP, { max: 50, perMs: 1_000 });
      const client = clientOf(site);
      for (let index = 0; index < 40; index++) {
        const job = { topic: TOPIC, key: `k${index % 2}`, value: "job" };
        await client.transaction((transaction) => {
          transaction.send(job);
          transaction.send(job);
        });
      }
      crew.onStart = ({ end }) => simulation.sleep(50).then(end);
      crew.hire();
      await simulation.sleep(10_000);
      expect([crew.runs.length, new Set(crew.offsets).size, crew.peaks.get("*")]).toEqual([
        80, 80, 2,
      ]);
    }));
});

describe("a limit for all workers", () => {
  it("holds through a failover, and follows a change at once", () =>
    withLimits({ maxRunning: 3 }, { nodes: 3 }, async ({ crew, queues, simulation, site }) => {
      await sendKeys(site, times(20, null));
      crew.hire().hire();
      await simulation.sleep(3_000);
      await killLeader(site, 60_000);
      await simulation.sleep(15_000);
      expect(crew.offsets).toEqual([0, 1, 2]);
      await queues.setLimits(GROUP, { maxRunning: 5 });
      await simulation.sleep(500);
      expect(crew.running).toHaveLength(5);
      expect(await queues.settings(GROUP)).toMatchObject({ maxRunning: 5 });
    }));
});

describe("a limit needs one partition", () => {
  it("is refused with several, and keeps the topic from getting more", () =>
    withLimits({ maxRunning: 3 }, {}, async ({ queues, site }) => {
      const { admin } = site;
      await expect(queues.setLimits("bulk", { maxRunningPerKey: 1 })).rejects.toMatchObject(
        refusal("INVALID_CONFIG", "bulk has 3"),
      );
      await expect(queues.setLimits(GROUP, { maxRunning: 0 })).rejects.toMatchObject({
        code: "INVALID_ARGUMENT",
      });
      await expect(admin.createPartitions(TOPIC, 2)).rejects.toMatchObject(
        refusal("POLICY_VIOLATION", "queues limit packers"),
      );
      await queues.setLimits(GROUP, { maxRunning: null });
      await admin.createPartitions(TOPIC, 2);
      await expect(queues.setLimits(GROUP, { maxRunning: 1 })).rejects.toMatchObject(
        refusal("INVALID_CONFIG", "2 partitions of orders"),
      );
    }));

  it("is reported in health when the topic is recreated with several", () =>
    withLimits({ maxRunning: 3 }, {}, async ({ queues, simulation, site }) => {
      const health = async () => JSON.stringify(await site.admin.describeCluster());
      await site.admin.deleteTopic(TOPIC);
      await site.admin.createTopic(TOPIC, { partitions: 2 });
      await simulation.sleep(12_000);
      expect(await health()).toContain("reads 2 partitions of orders");
      await queues.setLimits(GROUP, { maxRunning: null });
      await simulation.sleep(6_000);
      expect(await health()).not.toContain("2 partitions of orders");
    }));
});

describe("jobs that are held back", () => {
  const rest = Array.from({ length: 600 }, (_, offset) => offset);

  /** Leaves 600 unfinished jobs of one key, with a finished job of another key behind them. */
  async function holdBack(site) {
    await openQueue(site);
    await site.admin.queues.setLimits(GROUP, { maxRunningPerKey: 1 });
    await sendKeys(site, [...times(600, "a"), "b"]);
    const crew = new Crew(site).hire();
    await site.until(() => crew.runs.length === 2);
    await site.admin.queues.pause(GROUP);
    void crew.runs[0].record.release();
    for (const run of crew.runs) {
      run.end();
    }
    await crew.dismiss();
    await site.admin.queues.resume(GROUP);
  }

  it("are carried by both kinds of restore, with their limit", () =>
    World.run(async (world) => {
      const { prod } = world;
      await prod.admin.createTopic(TOPIC);
      await holdBack(prod);
      await prod.admin.backups.create();
      await prod.admin.restoreTopic(TOPIC, { as: "copy" });
      const { site } = await world.restore();
      expect(await site.admin.queues.settings(GROUP)).toMatchObject({ maxRunningPerKey: 1 });
      for (const each of [site, prod]) {
        await each.admin.queues.setLimits(GROUP, { maxRunningPerKey: null });
      }
      expect(await drain(site)).toEqual(rest);
      expect(await drain(prod, "copy")).toEqual(rest);
    }));

  it.each([{}, { now: true, consistent: true }])("are carried by a promotion with %j", (how) =>
    withSites(async ({ eu, simulation, us }) => {
      await us.admin.mirrors.create(TOPIC, { from: eu.address });
      await holdBack(eu);
      await simulation.sleep(15_000);
      await us.admin.mirrors.promote(TOPIC, how);
      expect(await us.admin.queues.settings(GROUP)).toMatchObject({ maxRunningPerKey: 1 });
      await us.admin.queues.setLimits(GROUP, { maxRunningPerKey: 50 });
      expect(await drain(us)).toEqual(rest);
    }),
  );
});
