// Schedules and the ids of delayed records through compaction, restores and switch-overs.

import { InternalProducer } from "@millrace/broker";
import { ClusterClient } from "@millrace/client-core";
import { Producer } from "@millrace/client-producer";
import { expect, it, vi } from "vitest";
import { submitting } from "../../harnesses/sim/cluster/planted-bugs.js";
import { cutLink, Site } from "../../harnesses/sim/site.js";
import { clientOf } from "../backups/shop.js";
import { World } from "../backups/world.js";
import { withSites } from "../mirrors/sites.js";
import { gapsOf, HOUR_MS, powerCut, runTimesIn, valuesIn } from "./helpers.js";

const topic = "orders";
const tick = { id: "tick", topic, everyMs: 1_000, value: "tick" };
const send = (site: Site, recordId: string, delayMs = HOUR_MS) =>
  clientOf(site).producer().send({ topic, recordId, value: recordId, delayMs });

/** Leaves a schedule and a record in each state. Returns the broker's id of the rescheduled one. */
async function fill(site: Site): Promise<string> {
  await site.admin.schedules.upsert(tick);
  await send(site, "delivered", 0);
  await send(site, "waiting");
  await send(site, "waiting");
  await send(site, "cancelled");
  await clientOf(site).transaction((tx) => tx.cancel({ topic, recordId: "cancelled" }));
  const { id } = await send(site, "moved", 1_000);
  await site.admin.scheduled.reschedule(id, { delayMs: 2 * HOUR_MS });
  await site.until(async () => (await runTimesIn(site)).length > 1);
  return id;
}

async function expectFilled(site: Site, movedId: string): Promise<void> {
  const { records } = await site.admin.scheduled.list({ topic });
  expect(records.map(({ recordId }) => recordId)).toEqual(["waiting", "moved"]);
  for (const recordId of ["delivered", "waiting", "moved", "cancelled"]) {
    expect((await send(site, recordId)).duplicate, recordId).toBe(recordId !== "cancelled");
  }
  expect(await site.admin.scheduled.cancel(movedId)).toBe(true);
  expect(await site.admin.schedules.list()).toMatchObject([{ id: "tick", topic }]);
  const { length } = await runTimesIn(site);
  await site.until(async () => (await runTimesIn(site)).length > length + 2);
  expect(Math.min(...gapsOf(await runTimesIn(site)))).toBe(1_000);
}

it("survive compaction and a restart, as does an envelope that was stored twice", () =>
  World.run(async ({ simulation }) => {
    const schedule = "__millrace_scheduled";
    const eager = { "max.compaction.lag.ms": "5000", "delete.retention.ms": "1000" };
    const changeBroker = submitting("createTopics", (request) => ({
      ...request,
      topics: request.topics.map((it) =>
        it.name === schedule ? { ...it, config: { ...it.config, ...eager } } : it,
      ),
    }));
    const prod = await Site.start(simulation, "eager", { planted: { changeBroker } });
    await prod.admin.createTopic(topic);
    const client = new ClusterClient({ runtime: prod.client.runtime, bootstrap: prod.address });
    const request = client.request.bind(client);
    client.request = async (target, api, ...rest) => {
      await (api === "produce" && request(target, api, ...rest));
      return await request(target, api, ...rest);
    };
    const twice = { topic, recordId: "waiting", value: "", delayMs: HOUR_MS };
    expect((await new Producer({ client, idempotent: false }).send(twice)).duplicate).toBe(false);
    const id = await fill(prod);
    await simulation.sleep(120_000);
    expect((await prod.records(schedule)).length).toBeLessThan(200);
    await powerCut(prod);
    await expectFilled(prod, id);
  }));

it("survive a restore of the cluster", () =>
  World.run(async (world) => {
    await world.prod.admin.createTopic(topic);
    const id = await fill(world.prod);
    await world.prod.admin.backups.create();
    const { site } = await world.restore();
    await expectFilled(site, id);
  }));

it("count a delivery that had arrived at the backup, although the delay log did not know it", () => {
  const { sendTo } = InternalProducer.prototype;
  const hanging = vi.spyOn(InternalProducer.prototype, "sendTo");
  hanging.mockImplementation(async function (...parameters) {
    await sendTo.apply(this, parameters);
    await new Promise(() => {});
  });
  return World.run(async (world) => {
    const { prod, simulation } = world;
    await prod.admin.createTopic(topic);
    await send(prod, "arrived", 0);
    await simulation.sleep(1_000);
    await prod.admin.backups.create();
    expect((await prod.admin.scheduled.list()).records).toHaveLength(1);
    hanging.mockRestore();
    const { site } = await world.restore();
    await simulation.sleep(30_000);
    await prod.admin.deleteTopic(topic);
    await prod.admin.restoreTopic(topic);
    for (const each of [site, prod]) {
      expect((await send(each, "arrived")).duplicate).toBe(true);
      expect(await valuesIn(each)).toEqual(["arrived"]);
    }
  });
});

it.each([0, 5_000])("return with their topic, %i ms after its deletion", (awayMs) =>
  World.run(async ({ prod, simulation }) => {
    await prod.admin.createTopic(topic);
    const id = await fill(prod);
    await prod.admin.backups.create();
    await prod.admin.scheduled.reschedule(id, { delayMs: 3 * HOUR_MS });
    await prod.admin.restoreTopic(topic, { as: "copy" });
    await simulation.sleep(3_000);
    await prod.admin.deleteTopic(topic);
    await simulation.sleep(awayMs);
    await prod.admin.restoreTopic(topic);
    await expectFilled(prod, id);
    expect(await prod.admin.scheduled.cancel({ topic: "copy", recordId: "moved" })).toBe(true);
  }),
);

it.each([1, 3])("move with a planned switch-over and back, on %i brokers", (nodes) =>
  withSites(
    async ({ eu, simulation, us }) => {
      const id = await fill(eu);
      await us.admin.mirrors.create(topic, { from: eu.address });
      await simulation.sleep(12_000);
      await expect(us.admin.schedules.delete("tick")).rejects.toMatchObject({
        code: "POLICY_VIOLATION",
      });
      await us.admin.mirrors.promote(topic);
      await expect(eu.admin.scheduled.cancel({ topic, recordId: "waiting" })).rejects.toMatchObject(
        { code: "POLICY_VIOLATION" },
      );
      const before = await runTimesIn(eu);
      await simulation.sleep(5_000);
      expect([await runTimesIn(eu), await eu.admin.schedules.list()]).toEqual([before, []]);
      expect((await runTimesIn(us)).length).toBeGreaterThan(before.length + 3);
      await eu.admin.mirrors.reverse(topic, { from: us.address });
      await simulation.sleep(12_000);
      await eu.admin.mirrors.promote(topic);
      await expectFilled(eu, id);
    },
    { eu: { nodes }, us: { nodes } },
  ),
);

it("skip no run after a disaster for a delayed record that claims to be a later run", () =>
  withSites(async ({ eu, simulation, us }) => {
    await eu.admin.schedules.upsert(tick);
    await us.admin.mirrors.create(topic, { from: eu.address });
    await simulation.sleep(15_000);
    const { cutTimeMs } = await us.mirror(Boolean);
    await us.mirror((mirror) => mirror.cutTimeMs > cutTimeMs);
    const headers = [
      { key: "__schedule.id", value: "tick" },
      { key: "__schedule.at", value: String(cutTimeMs + 99 * HOUR_MS) },
    ];
    await clientOf(eu).producer().send({ topic, value: "claim", delayMs: 100, headers });
    await simulation.sleep(3_000);
    cutLink(simulation, eu, us);
    await us.admin.mirrors.promote(topic, { now: true });
    const before = await valuesIn(us);
    expect(before).toContain("claim");
    await simulation.sleep(10_000);
    expect((await valuesIn(us)).length).toBeGreaterThan(before.length + 5);
  }));

it.each([false, true])(
  "repeat no run after a disaster, and return no stale state (consistent: %s)",
  (consistent) =>
    withSites(async ({ eu, simulation, us }) => {
      const id = await fill(eu);
      await us.admin.mirrors.create(topic, { from: eu.address });
      await simulation.sleep(15_000);
      const { cutTimeMs } = await us.mirror(Boolean);
      await us.mirror((mirror) => mirror.cutTimeMs > cutTimeMs);
      await simulation.sleep(3_000);
      const heal = cutLink(simulation, eu, us);
      await eu.admin.scheduled.reschedule(id, { delayMs: 3 * HOUR_MS });
      await us.admin.mirrors.promote(topic, { now: true, consistent });
      await expectFilled(us, id);
      await us.admin.schedules.delete("tick");
      heal();
      await eu.admin.mirrors.reverse(topic, { from: us.address });
      await simulation.sleep(12_000);
      await eu.admin.mirrors.promote(topic);
      await simulation.sleep(5_000);
      expect(await eu.admin.schedules.list()).toEqual([]);
      expect(await eu.admin.scheduled.get({ topic, recordId: "moved" })).toBeUndefined();
      expect(await valuesIn(eu)).toEqual(await valuesIn(us));
    }),
);
