// The guide's insert in bulk, as it is written there, through the faults of a bad day.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Millrace } from "millrace";
import { expect, it } from "vitest";
import { ownRoot } from "../releases/checkout.js";
import { Shop } from "./shop.js";

const ROW_COUNT = 2_000;
const BAD_ROW = "777";
const guide = readFileSync(join(ownRoot, "docs/guides/consuming.md"), "utf8");
const section = guide.split(/^## /m).find((text) => text.startsWith("Insert in bulk"));
const examples = Array.from(section.matchAll(/```ts\n([\s\S]*?)```/g), ([, code]) => code);
const AsyncFunction = Object.getPrototypeOf(async () => {}).constructor;

const failure = (code) => Object.assign(new Error(`the database failed with ${code}`), { code });

/** Returns the function that starts one more process of the example. */
function serviceOf(shop, database, method) {
  const code = examples.find((text) => text.includes(method));
  return () => {
    const app = shop.app();
    const client = new Millrace(app.options);
    const store = async (rows) => {
      await app.process.sleep(rows.length === 1 ? 10 : 1_500);
      if (database.isDown || rows.includes(database.badRow)) {
        throw failure(database.isDown ? "ECONNREFUSED" : "22P02");
      }
      database.rows.push(...rows);
    };
    new AsyncFunction("client", "store", code)(client, store).catch((error) =>
      database.errors.push(error),
    );
    return { client, machine: app.process.machine };
  };
}

async function deploy(shop, start, running) {
  const next = start();
  await shop.sleep(3_100);
  await running.client.close();
  return next;
}

const orders = { records: ROW_COUNT, partitions: 4 };

it.each(["runBatches", "poll"])("repeats no row in clean deploys: %s", (method) =>
  Shop.run(orders, async (shop) => {
    const database = { rows: [], errors: [] };
    const start = serviceOf(shop, database, method);
    for (let count = 0, running = start(); count < 3; count++) {
      running = await deploy(shop, start, running);
    }
    expect(database.rows.length).toBeLessThan(ROW_COUNT);
    await shop.sleep(60_000);
    expect(database.errors).toEqual([]);
    expect([database.rows.length, new Set(database.rows).size]).toEqual([ROW_COUNT, ROW_COUNT]);
  }),
);

it("keeps every row through a kill, a deploy, a bad row, and outages of database and broker", () =>
  Shop.run(orders, async (shop) => {
    const database = { rows: [], errors: [], badRow: BAD_ROW };
    const start = serviceOf(shop, database, "runBatches");
    const killed = start();
    await shop.until(() => database.rows.length > 0);
    await shop.sleep(1_000);
    killed.machine.crash();
    await deploy(shop, start, start());
    database.isDown = true;
    await shop.sleep(120_000);
    database.isDown = false;
    const { length } = database.rows;
    await shop.until(() => database.rows.length > length);
    shop.site.host.hosts[0].crash({ powerLoss: true }, 60_000);
    expect(database.rows.length).toBeLessThan(ROW_COUNT / 2);
    await shop.sleep(150_000);
    expect(database.errors).toEqual([]);
    expect(new Set(database.rows).size).toBe(ROW_COUNT - 1);
    expect((await shop.site.records("orders-dead")).map(({ value }) => value)).toEqual([BAD_ROW]);
  }));

it("lets the loop over poll survive a broker that is away for a minute", () =>
  Shop.run(orders, async (shop) => {
    const database = { rows: [], errors: [] };
    serviceOf(shop, database, "poll")();
    await shop.until(() => database.rows.length > 0);
    shop.site.host.hosts[0].crash({ powerLoss: true }, 60_000);
    await shop.sleep(150_000);
    expect([database.errors, new Set(database.rows).size]).toEqual([[], ROW_COUNT]);
  }));
