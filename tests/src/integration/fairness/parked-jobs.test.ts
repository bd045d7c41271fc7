// Jobs that wait for a retry take no places, and keep their attempts wherever their queue goes.

import { expect, it } from "vitest";
import { clientOf } from "../backups/shop.js";
import { numbered, World } from "../backups/world.js";
import { withSites } from "../mirrors/sites.js";

const JOBS = 600;
const small = { planted: { changeBroker: (parts) => ({ ...parts, limits: { queuePlaces: 50 } }) } };
const retries = numbered(JOBS)
  .filter((_, at) => at % 2 === 0)
  .map((value) => `${value}:2`)
  .sort();

/** Works until `count` jobs have run. The first attempt of each even job fails. */
async function work(site, count, topic = "orders") {
  const seen = [];
  const worker = clientOf(site).consumer({ group: "packers", topics: topic, mode: "queue" });
  const running = worker.run(
    (job) => {
      seen.push(`${job.text()}:${job.attempt}`);
      if (job.attempt === 1 && job.offset % 2 === 0) {
        void job.release({ delayMs: 30_000 + job.offset });
      }
    },
    { concurrency: 500 },
  );
  await site.until(() => seen.length >= count);
  await worker.close();
  await running;
  return seen.sort();
}

async function pagesAt(site) {
  const request = { groupId: "packers", partitions: null, withProgress: true };
  return (await site.client.request("any", "offsetFetch", request)).body.partitions[0].pages;
}

async function fail(site) {
  await site.write("orders", numbered(JOBS));
  expect(await work(site, JOBS)).toEqual(
    numbered(JOBS)
      .map((value) => `${value}:1`)
      .sort(),
  );
  expect(await pagesAt(site)).toHaveLength(3);
}

it("keeps parked jobs through a power loss and both kinds of restore", () =>
  World.run(async (world) => {
    const { prod, simulation } = world;
    await prod.admin.createTopic("orders");
    await fail(prod);
    const { queues } = prod.admin;
    const state = (offset) => queues.job("packers", { topic: "orders", partition: 0, offset });
    expect(await state(2)).toMatchObject({ state: "retrying", attempts: 1 });
    expect(await state(3)).toMatchObject({ state: "done" });
    expect(await queues.jobs("packers", { state: "retrying", limit: 2 })).toMatchObject([
      { offset: 0 },
      { offset: 2 },
    ]);
    await prod.admin.backups.create();
    await prod.admin.restoreTopic("orders", { as: "copy" });
    const { site } = await world.restore();
    prod.host.hosts[0].crash({ powerLoss: true }, 1_000);
    await simulation.sleep(5_000);
    expect(await work(prod, JOBS / 2)).toEqual(retries);
    expect(await work(prod, JOBS / 2, "copy")).toEqual(retries);
    expect(await work(site, JOBS / 2)).toEqual(retries);
  }, small));

it("forgets parked jobs at a reset", () =>
  World.run(async ({ prod }) => {
    await prod.admin.createTopic("orders");
    await fail(prod);
    await prod.admin.alterGroupOffsets("packers", [
      { topic: "orders", partition: 0, offset: JOBS },
    ]);
    await prod.write("orders", ["new"]);
    expect(await work(prod, 1)).toEqual(["new:1"]);
    expect(await pagesAt(prod)).toBeUndefined();
  }, small));

it.each([{}, { now: true, consistent: true }])("keeps parked jobs in a promotion with %j", (how) =>
  withSites(
    async ({ eu, simulation, us }) => {
      await us.admin.mirrors.create("orders", { from: eu.address });
      await fail(eu);
      await simulation.sleep(15_000);
      await us.admin.mirrors.promote("orders", how);
      expect(await work(us, JOBS / 2)).toEqual(retries);
    },
    { eu: small, us: { nodes: 3 } },
  ),
);

it("keeps parked jobs in a cut that exceeds one record, also through a restart", () =>
  withSites(
    async ({ eu, simulation, us }) => {
      await fail(eu);
      await eu.admin.createTopic("wide", { partitions: 10 });
      const { topicId } = await eu.admin.describeTopic("wide");
      const metadata = "x".repeat(4_000);
      const partitions = numbered(10).map((_, partition) => ({
        topicId,
        partition,
        offset: 0,
        epoch: -1,
        metadata,
      }));
      for (const groupId of numbered(110)) {
        await eu.client.request("any", "offsetCommit", {
          groupId,
          memberId: null,
          partitions,
        });
      }
      await us.admin.mirrors.create("*", { from: eu.address });
      await simulation.sleep(10_000);
      const [{ highWatermark }] = (await us.admin.describeTopic("__millrace_cuts")).partitions;
      // Two cuts in two parts and a head each, and the deletion of the first one's parts.
      expect(highWatermark).toBe(8);
      eu.retire();
      us.host.hosts[0].crash({ powerLoss: true }, 1_000);
      await simulation.sleep(5_000);
      const [{ name }] = await us.admin.mirrors.list();
      await us.admin.mirrors.promote(name, { now: true, consistent: true });
      expect(await work(us, JOBS / 2)).toEqual(retries);
    },
    { eu: small },
  ));

it("keeps the bucket of a slow rate limit through restarts", () =>
  World.run(async ({ prod, simulation }) => {
    const restart = async () => {
      prod.host.hosts[0].crash({ powerLoss: true }, 1_000);
      await simulation.sleep(10_000);
    };
    await prod.admin.createTopic("orders");
    await prod.admin.queues.setRateLimit("packers", { max: 1, perMs: 120_000 });
    await restart();
    await prod.write("orders", numbered(3));
    const seen = [];
    const worker = clientOf(prod).consumer({ group: "packers", topics: "orders", mode: "queue" });
    void worker.run((job) => seen.push(job.text()));
    await simulation.sleep(60_000);
    await restart();
    expect(seen).toEqual(["v0"]);
    await simulation.sleep(55_000);
    expect(seen).toEqual(["v0", "v1"]);
  }));
