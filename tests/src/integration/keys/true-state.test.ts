// A reader reports no end and no state that it cannot know, and waits for nothing that it does not need.

import * as sdk from "millrace";
import { expect, it } from "vitest";
import { Shop } from "../handlers/shop.js";
import { TOPIC, World } from "../tables/waits/world.js";
import { INDEXED } from "./keyed-topics.js";

async function countToEnd(consumer): Promise<number> {
  let count = 0;
  for await (const _ of consumer.records({ until: "end" })) {
    count++;
  }
  return count;
}

const increment = (count = 0) => count + 1;

it("update fails only for a row whose record the log has lost", () =>
  Shop.run({ records: 1 }, async (shop) => {
    const client = new sdk.Millrace(shop.app().options);
    await client.admin().createTopic("counters", { config: INDEXED });
    const table = client.table("counters");
    await table.set("lost", 41);
    await client.admin().deleteRecords("counters", [{ partition: 0, beforeOffset: 1 }]);
    await expect(table.update("lost", increment)).rejects.toMatchObject({ code: "VERSION_LOST" });
    expect(await table.update("new", increment)).toBe(1);
    await table.set("lost", table.get("lost"));
    expect(await table.update("lost", increment)).toBe(42);
  }));

it("update ends beside another key's open transaction, and its row never goes back", () =>
  World.run(sdk, async (world) => {
    const table = world.client.table(TOPIC);
    await table.ready();
    const commit = await world.hold(["other"]);
    await world.other.producer().send({ topic: TOPIC, key: "visits", value: "1" });
    expect(await world.endsWithin(2_000, table.update("visits", increment))).toBe(true);
    expect([...table]).toEqual([["visits", 2]]);
    const changes = table.changes();
    await commit();
    await table.set("last", 0);
    expect([(await changes.next()).value.key, (await changes.next()).value.key]).toEqual([
      "other",
      "last",
    ]);
    await table.set("visits", 7);
    expect(table.get("visits")).toBe(7);
  }));

it("readers with keys need no partition that cannot have them", () =>
  World.run(sdk, async (world) => {
    const { admin, host } = world.site;
    await admin.createTopic("rows", { partitions: 3, replicationFactor: 1, config: INDEXED });
    const { partition } = await world.other
      .producer()
      .send({ topic: "rows", key: "a", value: "1" });
    const { leaderId } = (await admin.describeTopic("rows")).partitions[(partition + 1) % 3];
    const { url } = (await admin.describeCluster()).brokers.find(
      ({ nodeId }) => nodeId === leaderId,
    );
    world.site.machines[host.urls.indexOf(url)].pause(600_000);
    await world.simulation.sleep(10_000);
    const table = world.client.table("rows", { keys: "a" });
    const counted = countToEnd(
      world.client.consumer({ topics: "rows", keys: "a", from: "earliest" }),
    );
    expect(await world.endsWithin(10_000, Promise.all([table.ready(), counted]))).toBe(true);
    expect([table.get("a"), await counted]).toEqual([1, 1]);
  }));

it.each([
  ["is killed", (machine) => machine.crash(), 10],
  ["is silent", (machine) => machine.pause(600_000), 10],
  ["lives", () => {}, 0],
])("a member without partitions, beside an owner that %s", (_, fault, count) =>
  Shop.run({ records: 10 }, async (shop) => {
    const memberIn = ({ options }) =>
      new sdk.Millrace(options).consumer({ group: "nightly", topics: "orders", from: "earliest" });
    const first = shop.app();
    await memberIn(first).records().next();
    fault(first.process.machine);
    expect(await countToEnd(memberIn(shop.app()))).toBe(count);
  }),
);

it("a key's records show their own append ids, and no forwarded ones", () =>
  Shop.run({ records: 1 }, async (shop) => {
    const client = new sdk.Millrace(shop.app().options);
    await client.admin().createTopic("accounts", { config: INDEXED });
    const key = client.key("accounts", "a");
    await key.append([{ value: "1" }, { value: "2" }], { expect: "any", appendId: "plain" });
    await client.transaction((tx) =>
      tx.append(key, { value: "3" }, { expect: "any", appendId: "tx" }),
    );
    const consumer = client.consumer({ topics: "accounts", from: "earliest" });
    for await (const { headers, offset } of consumer.records({ until: "end" })) {
      if (offset === 1) {
        await client.producer().send({ topic: "accounts", key: "a", value: "4", headers });
      }
    }
    const typed = client.key(client.topic("accounts", { key: sdk.text(), value: sdk.json() }), "a");
    for (const log of [key, typed]) {
      const { records } = await log.read();
      expect(records.map(({ appendId }) => appendId)).toEqual([
        undefined,
        "plain",
        "tx",
        undefined,
      ]);
    }
  }));

it("update changes a row that fits its topic only compressed", () =>
  Shop.run({ records: 1 }, async (shop) => {
    const client = new sdk.Millrace(shop.app().options);
    await client
      .admin()
      .createTopic("rows", { config: { ...INDEXED, "max.message.bytes": 2_000 } });
    const value = JSON.stringify({ revision: 0, text: "x".repeat(5_000) });
    await client.producer({ compression: "gzip" }).send({ topic: "rows", key: "may", value });
    const tables = [client.table("rows"), client.table("rows")];
    await Promise.all(
      tables.map((it) => it.update("may", (row) => ({ ...row, revision: row.revision + 1 }))),
    );
    expect(Math.max(...tables.map((it) => it.get("may").revision))).toBe(2);
  }));
