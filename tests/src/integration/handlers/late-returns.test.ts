// A handler of a transactional run returns between the timeout of `close` and the last commit.

import { Millrace } from "millrace";
import { expect, it } from "vitest";
import { Shop } from "./shop.js";

const group = { group: "billing", topics: "orders", from: "earliest" };
const options = { transactional: true, concurrency: 8, orderBy: "key", retry: { attempts: 5 } };
const invoices = async (shop) => (await shop.site.records("invoices")).map(({ value }) => value);

/** Each record's first handler waits for its release. The last commit waits for `onRevoked`. */
async function closeWhile(shop, handlerOf, whileClosing) {
  const release = [];
  const start = (hold) => {
    const app = shop.app();
    const client = new Millrace(app.options);
    const consumer = client.consumer({ ...group, onRevoked: () => app.process.sleep(1_000) });
    void consumer.run(handlerOf(client, hold), options);
    return client;
  };
  const first = start(({ offset }) => new Promise((resolve) => (release[offset] = resolve)));
  await shop.until(() => release.length === 2);
  const closed = first.close({ timeoutMs: 100 });
  await shop.sleep(500);
  await whileClosing(release);
  await closed;
  start(() => undefined);
  await shop.sleep(20_000);
}

it("stores the output once, although an earlier record is unfinished", () =>
  Shop.run({ records: 2 }, async (shop) => {
    const handlerOf = (_, hold) => async (record, tx) => {
      await hold(record);
      tx.send({ topic: "invoices", value: record.text() });
    };
    await closeWhile(shop, handlerOf, (release) => release[1]());
    expect((await invoices(shop)).sort()).toEqual(["0", "1"]);
  }));

it("stores an append once, although an earlier record is unfinished", () =>
  Shop.run({ records: 2 }, async (shop) => {
    await shop.site.admin.createTopic("accounts", { config: { "key.index": "true" } });
    const handlerOf = (client, hold) => async (record, tx) => {
      await hold(record);
      tx.append(client.key("accounts", "a"), { value: record.text() }, { expect: "any" });
    };
    await closeWhile(shop, handlerOf, (release) => release[1]());
    expect((await shop.site.records("accounts")).map(({ value }) => value)).toEqual(["1", "0"]);
  }));

it("delivers a record again whose append conflicts behind a slow commit", () =>
  Shop.run({ records: 2 }, async (shop) => {
    await shop.site.admin.createTopic("accounts", { config: { "key.index": "true" } });
    const release = [];
    const start = (hold) => {
      const client = new Millrace(shop.app().options);
      const key = client.key("accounts", "a");
      const book = async ({ offset }, tx) => {
        const { version } = await key.latest();
        await hold(offset);
        if (offset === 1) {
          tx.append(key, { value: "payment" }, { expect: version });
        }
      };
      void client.consumer({ ...group, commitIntervalMs: 30_000 }).run(book, options);
      return client;
    };
    const first = start((offset) => new Promise((resolve) => (release[offset] = resolve)));
    await shop.until(() => release[0] && release[1]);
    await shop.site.write("accounts", ["a=another writer"]);
    release[0]();
    await shop.sleep(300);
    shop.site.machines[0].pause(400);
    const closed = first.close({ timeoutMs: 100 });
    await shop.sleep(300);
    release[1]();
    await closed.catch(() => undefined);
    start(() => undefined);
    await shop.sleep(60_000);
    const events = await shop.site.records("accounts");
    expect(events.map(({ value }) => value)).toEqual(["another writer", "payment"]);
  }));

it("ends a closed run without the conflict of an append that an outage has held up", () =>
  Shop.run({ records: 2 }, async (shop) => {
    await shop.site.admin.createTopic("accounts", { config: { "key.index": "true" } });
    const release = [];
    const start = (hold) => {
      const client = new Millrace(shop.app().options);
      const key = client.key("accounts", "a");
      const book = async ({ offset }, tx) => {
        const { version } = await key.latest();
        await hold(offset);
        if (offset === 0) {
          tx.append(key, { value: "payment" }, { expect: version });
        }
      };
      // A static member keeps its partition while it closes.
      const run = client.consumer({ ...group, instanceId: "one" }).run(book, options);
      return { client, outcome: run.catch(({ code }) => code) };
    };
    const first = start((offset) => new Promise((resolve) => (release[offset] = resolve)));
    await shop.until(() => release[0] && release[1]);
    await shop.site.write("accounts", ["a=another writer"]);
    // The outage outlasts the append's last commit. The other handler keeps the run from ending.
    shop.site.host.hosts[0].crash({}, 12_000);
    release[0]();
    await shop.sleep(500);
    const closed = first.client.close({ timeoutMs: 60_000 });
    await shop.sleep(25_000);
    release[1]();
    await closed;
    expect(await first.outcome).toBeUndefined();

    start(() => undefined);
    await shop.sleep(20_000);
    const events = await shop.site.records("accounts");
    expect(events.map(({ value }) => value)).toEqual(["another writer", "payment"]);
  }));
