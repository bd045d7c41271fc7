// Schedules in one cluster, in virtual time.

import { expect, it } from "vitest";
import { clientOf } from "../backups/shop.js";
import { numbered, World } from "../backups/world.js";
import { gapsOf, HOUR_MS, jumpClocks, powerCut, runTimesIn, valuesIn } from "./helpers.js";

const tick = { id: "tick", topic: "orders", everyMs: 10_000, value: "a" };

const withOrders = (body: (world: World) => Promise<void>, nodes = 1) =>
  World.run(
    async (world) => {
      await world.prod.admin.createTopic("orders", { partitions: 1 });
      await body(world);
    },
    { nodes },
  );

it("runs at its interval, however often it is upserted, until it is deleted", () =>
  withOrders(async (world) => {
    const { prod, simulation } = world;
    const { schedules } = prod.admin;
    expect([await schedules.list(), await schedules.delete("tick")]).toEqual([[], false]);
    const [first, second] = await Promise.all([schedules.upsert(tick), schedules.upsert(tick)]);
    await simulation.sleep(5_000);
    const ends = await prod.endOffsets("__millrace_scheduled");
    expect([second, await schedules.upsert(tick)]).toEqual([first, first]);
    expect(await prod.endOffsets("__millrace_scheduled")).toEqual(ends);
    expect(await schedules.list()).toEqual([first]);
    expect((await prod.admin.scheduled.list()).records).toEqual([]);
    await simulation.sleep(20_000);
    await schedules.upsert({ ...tick, value: "b" });
    await simulation.sleep(10_000);
    expect(await world.metrics()).toContain("millrace_schedules 1");
    expect([await schedules.delete("tick"), await schedules.delete("tick")]).toEqual([true, false]);
    await simulation.sleep(20_000);
    expect(await valuesIn(prod)).toEqual(["a", "a", "b"]);
    expect(await runTimesIn(prod)).toEqual([0, 10_000, 20_000].map((ms) => first.nextAt + ms));
    expect(await world.metrics()).toContain('millrace_schedule_runs_total{outcome="started"} 3');
  }));

it.each([
  ["30 2 * * *", "2037-03-28T00:00Z", ["28T01:30", "29T01:00", "30T00:30"]],
  ["30 2 * * *", "2037-10-24T00:00Z", ["24T00:30", "25T00:30", "26T01:30"]],
  ["30 2,14 * * *", "2037-10-25T00:00Z", ["25T00:30", "25T13:30", "26T01:30"]],
  ["30 * * * *", "2037-03-29T00:00Z", ["29T00:30", "29T01:30", "29T02:30"]],
  ["30 * * * *", "2037-10-25T00:00Z", ["25T00:30", "25T01:30", "25T02:30"]],
])("runs %s in Berlin across the change of clocks after %s", (cron, from, expected) =>
  withOrders(async ({ prod, simulation }) => {
    const goTo = (ms: number) => jumpClocks(prod, ms - prod.machines[0].clock.nowMs());
    goTo(Date.parse(from));
    await prod.admin.schedules.upsert({
      ...tick,
      everyMs: undefined,
      cron,
      timeZone: "Europe/Berlin",
    });
    for (const _ of expected) {
      goTo((await prod.admin.schedules.list())[0].nextAt - 1_000);
      await simulation.sleep(2_000);
    }
    const arrivals = (await prod.records("orders")).map(({ timestamp }) => new Date(timestamp));
    expect(arrivals.map((date) => date.toISOString().slice(8, 16))).toEqual(expected);
  }),
);

it.each([{}, { everyMs: undefined, cron: "*/10 * * * * *" }])(
  "makes one run of those that an outage missed: %o",
  (timing) =>
    withOrders(async ({ prod, simulation }) => {
      await prod.admin.schedules.upsert({ ...tick, ...timing });
      await prod.until(async () => (await valuesIn(prod)).length === 1);
      await powerCut(prod, 52_000);
      await simulation.sleep(20_000);
      expect(gapsOf(await runTimesIn(prod))).toEqual([10_000, 50_000, 10_000]);
    }),
);

it("lists schedules in pages, of all topics or of one", () =>
  withOrders(async ({ prod: { admin } }) => {
    const { schedules } = admin;
    expect(await schedules.page()).toEqual({ schedules: [], next: undefined });
    await admin.createTopic("other");
    const ids = Array.from({ length: 12 }, (_, index) => `s-${10 + index}`);
    for (const [index, id] of ids.entries()) {
      await schedules.upsert({ ...tick, id, topic: index % 3 === 0 ? "other" : "orders" });
    }
    const pagesOf = async (options) => {
      const { next, schedules: page } = await schedules.page(options);
      const later = next === undefined ? [] : await pagesOf({ ...options, after: next });
      return [page.map(({ id }) => id), ...later];
    };
    expect(await pagesOf({ limit: 4 })).toEqual([ids.slice(0, 4), ids.slice(4, 8), ids.slice(8)]);
    expect(await pagesOf({ limit: 3, topic: "other" })).toEqual([
      ["s-10", "s-13", "s-16"],
      ["s-19"],
    ]);
    await expect(schedules.page({ limit: 1_001 })).rejects.toMatchObject({
      code: "INVALID_CONFIG_VALUE",
    });
  }));

it("makes one run of those that its topic refused", () =>
  withOrders(async (world) => {
    const { prod, simulation } = world;
    const set = (policy: string) =>
      prod.admin.alterConfig({ topic: "orders" }, { set: { "cleanup.policy": policy } });
    await prod.admin.schedules.upsert(tick);
    await set("compact");
    await simulation.sleep(45_000);
    expect(world.stalls).toContain("compacted");
    await set("delete");
    await simulation.sleep(10_000);
    expect(gapsOf(await runTimesIn(prod))).toEqual([40_000]);
  }));

it("delivers each run once when brokers lose power in the middle of it", () =>
  withOrders(async ({ prod, simulation }) => {
    const everyMs = 30_000;
    const { nextAt } = await prod.admin.schedules.upsert({ ...tick, everyMs });
    const times = Array.from({ length: 24 }, (_, index) => nextAt + index * everyMs);
    for (const [index, time] of times.entries()) {
      await simulation.sleep(time - prod.client.runtime.clock.nowMs() + index / 2);
      const { hosts } = prod.host;
      for (const host of index % 2 === 0 ? hosts : [hosts[index % 3]]) {
        host.crash({ powerLoss: true }, 1_000);
      }
    }
    await simulation.sleep(20_000);
    expect(await runTimesIn(prod)).toEqual(times);
  }, 3));

it("ends with its topic, and does not run in a new topic of that name", () =>
  withOrders(async ({ prod, simulation }) => {
    await prod.admin.schedules.upsert(tick);
    await prod.admin.schedules.upsert({ ...tick, id: "other" });
    await prod.admin.deleteTopic("orders");
    await prod.admin.createTopic("orders");
    expect(await prod.admin.schedules.list()).toEqual([]);
    await prod.admin.schedules.upsert({ ...tick, value: "new" });
    await simulation.sleep(25_000);
    expect(await valuesIn(prod)).toEqual(["new", "new"]);
  }));

it("follows its key to an added partition, and moves to another topic", () =>
  withOrders(async ({ prod, simulation }) => {
    await prod.admin.createTopic("mail", { partitions: 1 });
    await prod.admin.schedules.upsert(tick);
    await prod.admin.schedules.upsert({ ...tick, topic: "mail", key: "k" });
    await prod.admin.createPartitions("mail", 7);
    await simulation.sleep(15_000);
    const { partition } = await clientOf(prod)
      .producer()
      .send({ topic: "mail", key: "k", value: "" });
    expect(await prod.records("mail")).toMatchObject([{ partition }, { partition }]);
    expect(await valuesIn(prod)).toEqual([]);
  }));

it("lists more schedules than a page has", () =>
  withOrders(async ({ prod }) => {
    const ids = numbered(4_100).sort();
    await Promise.all(
      ids.map((id) => prod.admin.schedules.upsert({ ...tick, id, everyMs: HOUR_MS })),
    );
    expect((await prod.admin.schedules.list()).map(({ id }) => id)).toEqual(ids);
  }));

it("refuses bad input with its cause", () =>
  withOrders(async ({ prod }) => {
    const daily = { ...tick, everyMs: undefined, cron: "@daily" };
    for (const [fields, code, cause] of [
      [{ cron: "61 * * * *" }, "INVALID_SCHEDULE", "minute"],
      [{ cron: "0 0 30 2 *" }, "INVALID_SCHEDULE", "no time"],
      [{ cron: "2099-01-01T00:00:00" }, "INVALID_SCHEDULE", "cron"],
      [{ timeZone: "Mars/Base" }, "INVALID_SCHEDULE", "Mars/Base"],
      [{ headers: [{ key: "__record.id", value: "x" }] }, "INVALID_SCHEDULE", "__record.id"],
      [{ everyMs: 1_000 }, "INVALID_CONFIG_VALUE", "either"],
      [{ cron: undefined, everyMs: 5 }, "INVALID_CONFIG_VALUE", "everyMs"],
      [{ tz: "UTC" }, "INVALID_CONFIG_VALUE", "timeZone"],
      [{ id: "é".repeat(129) }, "INVALID_CONFIG_VALUE", "256"],
      [{ value: "x".repeat(300_000) }, "MESSAGE_TOO_LARGE", "limit"],
      [{ topic: "nope" }, "UNKNOWN_TOPIC_OR_PARTITION", "nope"],
    ] as const) {
      await expect(prod.admin.schedules.upsert({ ...daily, ...fields })).rejects.toMatchObject({
        code,
        message: expect.stringContaining(cause),
      });
    }
    expect(await prod.admin.schedules.list()).toEqual([]);
  }));
