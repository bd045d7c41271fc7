// A delayed record is the same record, later: its id, its partition and its expiry. In virtual time.

import { partitionForKey } from "@millrace/protocol";
import { describe, expect, it } from "vitest";
import { clientOf } from "../backups/shop.js";
import { numbered, World } from "../backups/world.js";
import { powerCut, valuesIn } from "./helpers.js";

const topic = "orders";
const name = { topic, recordId: "x" };

const scenario =
  (body, nodes = 1) =>
  () =>
    World.run(
      async ({ prod, simulation }) => {
        await prod.admin.createTopic(topic, { partitions: 1 });
        const client = clientOf(prod);
        const send = (value, fields = {}) =>
          client.producer().send({ ...name, value, delayMs: 1_000, ...fields });
        await body({ client, prod, send, sleep: (ms) => simulation.sleep(ms) });
      },
      { nodes },
    );

async function recordsIn(client) {
  const records = [];
  const consumer = client.consumer({ topics: topic, from: "earliest" });
  for await (const record of consumer.records({ until: "end" })) {
    records.push(record.copy());
  }
  return records;
}

const debouncers = {
  replace: ({ send }, value, delayMs) => send(value, { delayMs, replace: true }),
  "cancel and send": ({ client }, value, delayMs) =>
    client.transaction((tx) => {
      tx.cancel(name);
      tx.send({ ...name, value, delayMs });
    }),
};

describe.each(Object.keys(debouncers))("%s", (way) => {
  const debounce = debouncers[way];

  it(
    "delivers the last value of each burst, and findRecord finds the newest",
    scenario(async (scene) => {
      const { prod, send, sleep } = scene;
      await send("same", { delayMs: undefined });
      for (const burst of [["draft", "same"], ["same"], ["draft", "draft", "last"]]) {
        for (const value of burst) {
          await debounce(scene, value, 5_000);
        }
        await powerCut(prod);
        await sleep(10_000);
      }
      expect(await valuesIn(prod)).toEqual(["same", "same", "same", "last"]);
      expect(await prod.admin.findRecord(name)).toMatchObject({ offset: 3 });
      expect(await send("plain")).toMatchObject({ duplicate: true, differs: true });
    }),
  );

  it(
    "delivers a value that races with the delivery of the one before",
    scenario(async (scene) => {
      for (const [index, value] of numbered(60).entries()) {
        await debounce(scene, "draft", 30);
        await scene.sleep(index * 0.9);
        await debounce(scene, value, 30);
        await scene.sleep(1_000);
        expect((await valuesIn(scene.prod)).at(-1)).toBe(value);
      }
      const drafts = (await valuesIn(scene.prod)).filter((value) => value === "draft");
      expect(drafts.length).toBeGreaterThan(0);
      expect(drafts.length).toBeLessThan(60);
    }, 3),
  );
});

it(
  "replaces a rescheduled record, whose id is then taken",
  scenario(async ({ prod, send, sleep }) => {
    await send("first", { delayMs: "1h" });
    await prod.admin.scheduled.reschedule(name, { delayMs: "2h" });
    await send("second", { replace: true });
    await sleep(2_000);
    expect(await send("third", { delayMs: undefined })).toMatchObject({
      duplicate: true,
    });
    expect([await valuesIn(prod), (await prod.admin.scheduled.list()).records]).toEqual([
      ["second"],
      [],
    ]);
  }),
);

it.each([
  ["a trim", ({ admin }) => admin.deleteRecords(topic, [{ partition: 0, beforeOffset: 1 }])],
  [
    "a window of 0",
    ({ admin }) => admin.alterConfig({ topic }, { set: { "deduplication.window.ms": "0" } }),
  ],
])("frees a delivered id by %s", (_, free) =>
  scenario(async ({ prod, send, sleep }) => {
    await send("first");
    await sleep(2_000);
    expect(await send("first", { delayMs: 0 })).toMatchObject({ duplicate: true });
    await free(prod);
    await sleep(1_000);
    expect(await send("second", { delayMs: 0 })).toMatchObject({ duplicate: false });
    await sleep(2_000);
    expect((await valuesIn(prod)).at(-1)).toBe("second");
  }, 3)(),
);

it(
  "begins the ttlMs at a late delivery, and passes no expiry on",
  scenario(async ({ client, prod, send, sleep }) => {
    await send("late", { ttlMs: 30_000 });
    await powerCut(prod, 60_000);
    await sleep(2_000);
    const deliverAt = prod.client.runtime.clock.nowMs() - 86_400_000;
    await send("past", { recordId: "y", delayMs: undefined, deliverAt, ttlMs: 30_000 });
    const [{ headers }] = await recordsIn(client);
    await send("follow-up", { recordId: undefined, headers });
    await sleep(2_000);
    const lifetimes = (await recordsIn(client)).map(
      ({ expiresAt, timestamp }) => expiresAt && Math.round((expiresAt - timestamp) / 1_000),
    );
    expect(lifetimes).toEqual([30, 30, undefined]);
  }),
);

it(
  "counts the time of a slow send neither against the delay nor against the ttlMs",
  scenario(async ({ client, prod, send, sleep }) => {
    await send("before", { recordId: "y" });
    const outage = powerCut(prod, 20_000);
    await send("slow", { ttlMs: 5_000 });
    await outage;
    await sleep(1_500);
    const { expiresAt, timestamp } = (await recordsIn(client)).find((it) => it.text() === "slow");
    expect(Math.round((expiresAt - timestamp) / 10)).toBe(500);
  }),
);

it(
  "places a record among today's partitions, unless its sender chose one",
  scenario(async ({ client, prod, send, sleep }) => {
    const keys = numbered(12);
    const later = { delayMs: "1m", recordId: undefined };
    for (const key of keys) {
      await send("by key, first", { ...later, key });
      await send("by key, second", { ...later, key });
      await send("by id", { ...later, recordId: key });
      await send("chosen", { ...later, key, partition: 0 });
    }
    await prod.admin.createPartitions(topic, 4);
    await sleep(70_000);
    const records = await recordsIn(client);
    for (const key of keys) {
      const own = records.filter((record) => (record.keyText() ?? record.recordId) === key);
      const placed = own.filter((record) => record.text() !== "chosen");
      const partition = partitionForKey(new TextEncoder().encode(key), 4);
      expect(placed.map((record) => record.partition)).toEqual([partition, partition, partition]);
      const byKey = placed.filter((record) => record.key !== null);
      expect(byKey.map((record) => [record.text(), record.headers.map(({ key }) => key)])).toEqual([
        ["by key, first", ["__send.id"]],
        ["by key, second", ["__send.id"]],
      ]);
      expect(own.find((record) => record.text() === "chosen").partition).toBe(0);
    }
  }, 3),
);

it.each(["upsert", "delete"])("retires a schedule's refused run at its %s", (change) =>
  scenario(async ({ prod, sleep }) => {
    const { admin } = prod;
    const sweep = { id: "sweep", topic, everyMs: 1_000, value: "old" };
    const problems = async () =>
      (await admin.describeCluster()).problems.filter(({ message }) => message.includes("sweep"));
    await admin.schedules.upsert(sweep);
    await admin.alterConfig({ topic }, { set: { "cleanup.policy": "compact" } });
    await sleep(5_000);
    expect(await problems()).toHaveLength(1);
    await (change === "delete"
      ? admin.schedules.delete("sweep")
      : admin.schedules.upsert({ ...sweep, key: "k", value: "new" }));
    await sleep(1_500);
    expect(await problems()).toEqual([]);
    expect(new Set(await valuesIn(prod))).toEqual(new Set(change === "delete" ? [] : ["new"]));
  })(),
);
