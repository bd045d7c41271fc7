// The shutdown of a client that has several readers.

import { Millrace } from "millrace";
import { describe, expect, it } from "vitest";
import { Shop } from "./shop.js";

const alone = { topics: "orders", from: "earliest" };

async function secondsOf(shop, work) {
  const sinceMs = shop.simulation.nowMs;
  await work;
  return Math.round((shop.simulation.nowMs - sinceMs) / 1000);
}

it.each([
  ["consumers", (client) => client.consumer(alone).records(), 3],
  ["watches", (client) => client.key("stock", "tea").watch(), 3],
  [
    "members with a slow onRevoked",
    (client, count, shop) =>
      client
        .consumer({ ...alone, group: `group-${count}`, onRevoked: () => shop.sleep(2_000) })
        .records(),
    5,
  ],
])("waits once for six stalled %s", (_, open, seconds) =>
  Shop.run({ records: 1 }, async (shop) => {
    await shop.site.admin.createTopic("stock", { config: { "key.index": "true" } });
    await shop.site.write("stock", ["tea=1"]);
    const client = new Millrace(shop.app().options);
    const loops = [];
    while (loops.length < 6) {
      loops.push(open(client, loops.length, shop));
      await loops.at(-1).next();
    }
    expect(await secondsOf(shop, client.close())).toBe(seconds);
    await Promise.all(loops.map((loop) => loop.return()));
  }),
);

/** Starts a job of 20 seconds, and resolves when it runs. */
async function startJob(shop, client, after = () => undefined) {
  let hasBegun = false;
  void client.consumer({ ...alone, group: "reports", mode: "queue" }).run(async () => {
    hasBegun = true;
    await shop.sleep(20_000);
    after();
  });
  await shop.until(() => hasBegun);
}

it("gives a body that begins during the shutdown its whole time", () =>
  Shop.run({ records: 1 }, async (shop) => {
    const client = new Millrace(shop.app().options);
    await startJob(shop, client);
    const loop = async () => {
      for await (const _ of client.consumer({ topics: "invoices", from: "earliest" })) {
        await shop.sleep(2_500);
        await client.producer().send({ topic: "orders", value: "receipt" });
      }
    };
    const ended = Promise.all([loop(), client.close()]);
    await shop.sleep(19_000);
    await shop.site.write("invoices", ["late"]);
    await ended;
    expect(await shop.site.records("orders")).toHaveLength(2);
  }));

it("hands over the partitions of a poll while a later job still runs", () =>
  Shop.run({ records: 1 }, async (shop) => {
    const client = new Millrace(shop.app().options);
    let onRevoked: () => void;
    const handedOver = new Promise((resolve) => (onRevoked = resolve));
    const consumer = client.consumer({ topics: "invoices", group: "warehouse", onRevoked });
    const loop = async () => {
      while (!client.isClosed) {
        await consumer.poll();
      }
    };
    void loop();
    await consumer.ready();
    await startJob(shop, client);
    await shop.sleep(2_000);
    void client.close();
    expect(await secondsOf(shop, handedOver)).toBe(0);
  }));

it("keeps the reader of an onRevoked open, although a job ends meanwhile", () =>
  Shop.run({ records: 3 }, async (shop) => {
    const client = new Millrace(shop.app().options);
    const offsets = [];
    const onRevoked = async () => {
      for await (const { offset } of client.consumer(alone).records({ until: "end" })) {
        offsets.push(offset);
        await shop.sleep(1_000);
      }
    };
    await client.consumer({ topics: "invoices", group: "warehouse", onRevoked }).ready();
    await startJob(shop, client);
    await shop.sleep(18_500);
    await client.close();
    expect(offsets).toEqual([0, 1, 2]);
  }));

it("keeps an earlier watch going for a running job", () =>
  Shop.run({ records: 1 }, async (shop) => {
    await shop.site.admin.createTopic("stock", { config: { "key.index": "true" } });
    const client = new Millrace(shop.app().options);
    const seen = [];
    const follow = async () => {
      for await (const record of client.key("stock", "tea").watch()) {
        seen.push(record.text());
      }
    };
    const following = follow();
    await startJob(shop, client, () => seen.push("the job ends"));
    const closed = client.close();
    await shop.sleep(5_000);
    await shop.site.write("stock", ["tea=1"]);
    await Promise.all([closed, following]);
    expect(seen).toEqual(["1", "the job ends"]);
  }));

describe("a loop with until", () => {
  it.each([
    ["throws if a close cuts it short", 0, (client) => void client.close(), "CLOSED"],
    ["ends if a close meets its last record", 2, (client) => void client.close(), undefined],
    ["throws if its own signal aborts", 0, (_, stop) => stop.abort(), "ABORTED"],
  ])("%s", (_, lastOffset, end, code) =>
    Shop.run({ records: 3 }, async (shop) => {
      const client = new Millrace(shop.app().options);
      const stop = new AbortController();
      const records = client.consumer(alone).records({ until: "end", signal: stop.signal });
      const loop = async () => {
        for await (const { offset } of records) {
          if (offset === lastOffset) {
            end(client, stop);
          }
        }
      };
      expect(await loop().catch((error) => error.code)).toBe(code);
    }),
  );
});
