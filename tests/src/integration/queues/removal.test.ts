// Retrying, removing and clearing jobs, in virtual time.

import { Producer } from "@millrace/client-producer";
import { describe, expect, it } from "vitest";
import { openTransaction } from "../backups/open-transaction.js";
import { clientOf } from "../backups/shop.js";
import { numbered, World } from "../backups/world.js";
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

const small = { planted: { changeBroker: (parts) => ({ ...parts, limits: { queuePlaces: 50 } }) } };

const withJobs = (count, options, test) =>
  SimulatedQueue.run(options, async ({ simulation, site }) => {
    await site.admin.createTopic(TOPIC, { partitions: 1 });
    await sendKeys(site, times(count, null));
    await openQueue(site);
    await test({ simulation, site, queues: site.admin.queues });
  });

const statesOf = ({ admin }, offsets, topic = TOPIC) =>
  Promise.all(offsets.map(async (it) => (await admin.queues.job(GROUP, at(it, topic))).state));
const figuresOf = async ({ admin }) => (await admin.describeQueue(GROUP))[0];

/** Lets the first attempts of `count` jobs run. Those at even offsets then wait for an hour. */
async function failEven(site, count) {
  const crew = new Crew(site);
  crew.onStart = ({ end, record }) => {
    void (record.offset % 2 === 0 && record.release({ delayMs: "1h" }));
    end();
  };
  crew.hire({ concurrency: 500 });
  await site.until(() => crew.runs.length === count);
  await crew.dismiss();
}

describe("remove", () => {
  it("ends waiting jobs without any worker, and keeps that through a failover", () =>
    withJobs(6, { nodes: 3 }, async ({ queues, site }) => {
      expect(await queues.remove(GROUP, [at(4), at(0), at(2), at(2), at(99)])).toBe(3);
      expect(await queues.remove(GROUP, at(2))).toBe(false);
      await killLeader(site, 60_000);
      expect(await statesOf(site, [0, 1, 2])).toEqual(["removed", "waiting", "removed"]);
      expect(await figuresOf(site)).toMatchObject({ waiting: 3, running: 0 });
      expect(await queues.jobs(GROUP, { state: "waiting" })).toMatchObject([at(1), at(3), at(5)]);
      expect(await drain(site)).toEqual([1, 3, 5]);
      expect(await statesOf(site, [3, 4])).toEqual(["done", "removed"]);
      expect(await queues.remove(GROUP, at(3))).toBe(false);
    }));

  it("aborts a running job at once, and does not retry it", () =>
    withJobs(2, {}, async ({ queues, simulation, site }) => {
      const crew = new Crew(site).hire();
      await simulation.sleep(2_500);
      expect(await queues.remove(GROUP, at(0))).toBe(true);
      await simulation.sleep(100);
      expect(crew.runs.map(({ signal }) => signal.aborted)).toEqual([true, false]);
      expect(await figuresOf(site)).toMatchObject({ waiting: 0, running: 1, delayed: 0 });
      crew.runs[0].end();
      await simulation.sleep(120_000);
      expect(crew.offsets).toEqual([0, 1]);
      expect(await statesOf(site, [0, 1])).toEqual(["removed", "running"]);
      const page = await simulation.node("prometheus").request("http://eu-1:9092/metrics");
      expect(String(page.body)).toContain('millrace_queue_records_total{outcome="removed"} 1');
    }));

  it("holds for a running job whose leader dies right afterwards", () =>
    withJobs(1, { nodes: 3 }, async ({ queues, simulation, site }) => {
      const crew = new Crew(site).hire();
      await site.until(() => crew.runs.length === 1);
      await queues.remove(GROUP, at(0));
      await killLeader(site, 60_000);
      await simulation.sleep(40_000);
      expect(crew.runs.map(({ signal }) => signal.aborted)).toEqual([true]);
      expect(await statesOf(site, [0])).toEqual(["removed"]);
    }));

  it("leaves a record with another timestamp alone, as in a recreated topic", () =>
    withJobs(3, {}, async ({ queues, simulation, site }) => {
      const listed = await queues.jobs(GROUP, { state: "waiting" });
      await queues.remove(GROUP, listed[2]);
      await site.admin.deleteTopic(TOPIC);
      await simulation.sleep(1_000);
      await site.admin.createTopic(TOPIC, { partitions: 1 });
      await sendKeys(site, times(3, null));
      await openQueue(site);
      expect(await queues.remove(GROUP, listed)).toBe(0);
      expect(await drain(site)).toEqual([0, 1, 2]);
    }));

  it("starts no queue in a topic that it does not read", () =>
    withJobs(1, {}, async ({ queues, site }) => {
      await site.write("bulk", ["a"]);
      expect(await queues.remove(GROUP, at(0, "bulk"))).toBe(false);
      expect(await site.admin.describeQueue(GROUP)).toHaveLength(1);
      await expect(queues.remove("none", at(0))).rejects.toMatchObject({
        code: "GROUP_ID_NOT_FOUND",
      });
      await expect(queues.remove(GROUP, { topic: TOPIC })).rejects.toMatchObject({
        code: "INVALID_ARGUMENT",
      });
    }));

  it("is forgotten by a reset of the group", () =>
    withJobs(3, {}, async ({ queues, site }) => {
      await queues.remove(GROUP, [at(0), at(2)]);
      await site.admin.alterGroupOffsets(GROUP, [at(0)]);
      expect(await drain(site)).toEqual([0, 1, 2]);
      expect(await statesOf(site, [0, 2])).toEqual(["done", "done"]);
    }));

  it("survives compaction, and spares the job that replaces a removed one", () =>
    SimulatedQueue.run({}, async ({ simulation, site }) => {
      const config = {
        "cleanup.policy": "compact",
        "segment.ms": "1000",
        "min.cleanable.dirty.ratio": "0.01",
      };
      await site.admin.createTopic(TOPIC, { partitions: 1, config });
      await sendKeys(site, ["a", "b", "c", "d"]);
      await openQueue(site);
      await site.admin.queues.remove(GROUP, [at(1), at(3)]);
      for (const key of ["b", "e"]) {
        await simulation.sleep(2_000);
        await sendKeys(site, [key]);
      }
      await site.until(async () => (await site.records(TOPIC)).length === 5);
      expect(await drain(site)).toEqual([0, 2, 4, 5]);
    }));
});

describe("retryNow and retryAll", () => {
  it("end the wait of jobs in the window and in pages, and keep their attempts", () =>
    withJobs(600, small, async ({ queues, simulation, site }) => {
      await failEven(site, 600);
      expect(await queues.retryNow(GROUP, at(1))).toBe(false);
      expect(await queues.retryNow(GROUP, [at(2), at(598)])).toBe(2);
      expect(await queues.remove(GROUP, at(4))).toBe(true);
      expect(await drain(site)).toEqual([2, 598]);
      const crew = new Crew(site);
      crew.onStart = (run) => run.end();
      crew.hire();
      await simulation.sleep(2_000);
      expect(await queues.retryAll(GROUP)).toBe(297);
      await simulation.sleep(2_000);
      expect(crew.runs.map(({ record }) => record.attempt)).toEqual(times(297, 2));
    }));
});

describe("clear", () => {
  it("removes retrying, parked and waiting jobs, and no running one, also right after a failover", () =>
    withJobs(9_000, { ...small, nodes: 3 }, async ({ queues, simulation, site }) => {
      await failEven(site, 9_000);
      await sendKeys(site, times(500, null));
      const crew = new Crew(site).hire({ concurrency: 2 });
      await site.until(() => crew.runs.length === 2);
      await queues.remove(GROUP, at(9_400));
      await killLeader(site, 60_000);
      expect(await queues.clear(GROUP)).toBe(4_500 + 497);
      expect(await figuresOf(site)).toMatchObject({ waiting: 0, running: 2, delayed: 0 });
      expect(await statesOf(site, [0, 1, 8_998, 9_000, 9_499])).toEqual([
        "removed",
        "done",
        "removed",
        "running",
        "removed",
      ]);
      await sendKeys(site, [null]);
      crew.runs[0].end();
      await simulation.sleep(5_000);
      expect(crew.offsets).toEqual([9_000, 9_001, 9_500]);
      expect(crew.runs[1].signal.aborted).toBe(false);
    }));

  it("removes nothing from an open transaction on, if that outlasts the call", () =>
    withJobs(2, {}, async ({ queues, site }) => {
      const end = await openTransaction(site, TOPIC, "job");
      await sendKeys(site, [null]);
      const failure = {
        message: expect.stringContaining("open transaction"),
        details: { changed: 2 },
      };
      await expect(queues.clear(GROUP)).rejects.toMatchObject(failure);
      await end(true);
      expect(await drain(site)).toEqual([2, 3]);
      expect(await statesOf(site, [0, 1, 2])).toEqual(["removed", "removed", "done"]);
    }));

  it("takes only the chosen states, and counts no marker of a transaction", () =>
    withJobs(4, {}, async ({ queues, site }) => {
      await failEven(site, 4);
      const client = clientOf(site);
      const job = { topic: TOPIC, value: "job" };
      await client.transaction((transaction) => {
        transaction.send(job);
        transaction.send(job);
      });
      await using producer = new Producer({ client: site.client });
      await producer.send({ ...job, delayMs: "1h" });
      expect(await queues.clear(GROUP, { states: ["waiting"] })).toBe(2);
      await producer.send(job);
      expect(await queues.clear(GROUP, { states: ["delayed"] })).toBe(1);
      expect(await figuresOf(site)).toMatchObject({ waiting: 1, delayed: 2 });
      expect(await drain(site)).toEqual([7]);
    }));
});

describe("removed jobs", () => {
  async function removeSome(site) {
    await site.write(TOPIC, numbered(6));
    await openQueue(site);
    await site.admin.queues.remove(GROUP, [at(0), at(2), at(5)]);
  }

  it("stay removed in both kinds of restore, which remove no new job at a recurring offset", () =>
    World.run(async (world) => {
      const { prod } = world;
      await prod.admin.createTopic(TOPIC);
      await removeSome(prod);
      await prod.admin.backups.create();
      await prod.write(TOPIC, ["after the backup"]);
      await prod.admin.queues.remove(GROUP, at(6));
      await prod.admin.restoreTopic(TOPIC, { as: "copy" });
      const { site } = await world.restore();
      await site.write(TOPIC, ["new", "new"]);
      expect(await drain(site)).toEqual([1, 3, 4, 6, 7]);
      expect(await drain(prod, "copy")).toEqual([1, 3, 4]);
      expect(await statesOf(prod, [0, 1, 5], "copy")).toEqual(["removed", "done", "removed"]);
    }));

  it.each([{}, { now: true, consistent: true }])("stay removed in a promotion with %j", (how) =>
    withSites(async ({ eu, simulation, us }) => {
      await us.admin.mirrors.create(TOPIC, { from: eu.address });
      await removeSome(eu);
      await simulation.sleep(15_000);
      await us.admin.mirrors.promote(TOPIC, how);
      await us.write(TOPIC, ["new"]);
      expect(await drain(us)).toEqual([1, 3, 4, 6]);
      expect(await statesOf(us, [0, 1, 5])).toEqual(["removed", "done", "removed"]);
    }),
  );
});
