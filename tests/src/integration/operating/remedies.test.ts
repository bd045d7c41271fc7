// Each remedy of troubleshooting.md that changes data or offsets, typed as it is printed. The shop's books
// must be right afterwards, apart from the loss that the page announces.

import { cp, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createTestCluster } from "@millrace/testing";
import { Kafka, logLevel } from "kafkajs";
import { defineQueue } from "millrace";
import { expect, it, onTestFinished } from "vitest";
import { Shop } from "./shop-on-call.js";

const succeeded = (text = "") => ({ code: 0, stdout: expect.stringContaining(text) });
const without = (orders, ...lost) => orders.filter((order) => !lost.includes(order));

it("skipping a stuck record repeats no later one", async () => {
  await using shop = await Shop.open();
  const orders = without(await shop.order(20), 5);
  shop.badOrders = [5];
  shop.start();
  await shop.hasServed(orders);
  await shop.stop();
  expect(await shop.type("reset-offsets")).toMatchObject(succeeded("skips 1"));
  shop.start();
  await shop.audit(orders);
});

it.each([
  ["queues retry charges --failed", {}],
  ["dead replay orders-dead", { page: "guides/retries.md" }],
])("%s charges no order twice", async (command, options) => {
  await using shop = await Shop.open();
  const orders = await shop.order(5);
  shop.isProviderSlow = true;
  shop.start();
  await expect.poll(() => shop.counts()).toEqual({ failed: 5, unfinished: 0 });
  expect(await shop.type("dead list charges")).toMatchObject(succeeded("timed out"));
  shop.isProviderSlow = false;
  const names = { "orders-dead": "charges-dead", charging: "charges" };
  expect(await shop.type(command, { ...options, names })).toMatchObject(succeeded("5"));
  await shop.audit(orders);
});

it("running retrying jobs now charges no order twice", async () => {
  await using shop = await Shop.open();
  const orders = await shop.order(5);
  Object.assign(shop, { isProviderSlow: true, backoffMs: 3_600_000 });
  shop.start();
  await using client = shop.broker.client();
  await expect
    .poll(async () => (await client.queue(defineQueue("charges")).counts()).retrying)
    .toBe(5);
  shop.isProviderSlow = false;
  const options = { page: "reference/cli.md", names: { webhooks: "charges" } };
  expect(await shop.type("retry webhooks --all", options)).toMatchObject(succeeded("5 jobs"));
  await shop.audit(orders);
});

it("replaying a group's letters writes only their invoices", async () => {
  await using shop = await Shop.open();
  const orders = await shop.order(5);
  shop.badOrders = [1, 3];
  shop.start({ retry: { attempts: 1 }, deadLetter: "orders-dead" });
  await expect.poll(() => shop.broker.records("orders-dead").catch(() => [])).toHaveLength(2);
  shop.badOrders = [];
  const options = { page: "guides/retries.md", names: { charging: "billing" } };
  for (const sent of ["2 records", "0 records"]) {
    expect(await shop.type("dead replay", options)).toMatchObject(succeeded(sent));
  }
  await shop.audit(orders);
});

it("freeing the disk loses only the unread records that the dry run names", async () => {
  await using shop = await Shop.open();
  const read = await shop.order(4);
  shop.start();
  await shop.hasServed(read);
  await shop.stop();
  const unread = await shop.order(4);
  expect(await shop.type("retention.ms")).toMatchObject(succeeded());
  const names = { 5000: "6" };
  const { stderr, stdout } = await shop.type("topics trim orders", { names, more: ["--dry-run"] });
  expect(stdout + stderr).toContain("billing");
  expect(await shop.type("topics trim orders", { names })).toMatchObject(succeeded());
  shop.start();
  await shop.audit([...read, ...without(unread, 4, 5)]);
});

/** Stops the broker, keeps a copy of the partition, and damages its third order. */
async function damage(shop) {
  await shop.broker.restart();
  await shop.broker.kill();
  const directory = join(shop.broker.dataDirectory, "orders-1");
  const segment = join(directory, "00000000000000000000.log");
  const bytes = await readFile(segment);
  const copy = await mkdtemp(join(tmpdir(), "millrace-copy-"));
  onTestFinished(() => rm(copy, { recursive: true }));
  await cp(directory, copy, { recursive: true });
  bytes[bytes.indexOf("customer-2")] ^= 1;
  await writeFile(segment, bytes);
  expect((await shop.type("log verify")).code).toBe(1);
  return { copy, directory };
}

it("a copy of a corrupt partition brings all orders back", async () => {
  await using shop = await Shop.open();
  const orders = await shop.order(5, 1);
  const { copy, directory } = await damage(shop);
  await rm(directory, { recursive: true });
  await cp(copy, directory, { recursive: true });
  await shop.broker.restart();
  shop.start();
  await shop.audit(orders);
});

it("a repair loses only the damaged record", async () => {
  await using shop = await Shop.open();
  const orders = await shop.order(5, 1);
  await damage(shop);
  expect((await shop.type("log repair")).code).toBe(1);
  expect(await shop.type("log repair", { more: ["--apply"] })).toMatchObject(succeeded());
  await shop.broker.restart();
  shop.start();
  await shop.audit(without(orders, 2));
});

it("aborting a transaction frees the orders behind it, and stores none of its own", async () => {
  await using shop = await Shop.open();
  const kafka = new Kafka({
    brokers: [shop.broker.kafka],
    logLevel: logLevel.NOTHING,
    connectionTimeout: 30_000,
  });
  const producer = kafka.producer({ transactionalId: "import", transactionTimeout: 600_000 });
  await producer.connect();
  const transaction = await producer.transaction();
  await transaction.send({ topic: "orders", messages: [{ partition: 0, value: "99" }] });
  await producer.disconnect();
  const orders = await shop.order(3);
  shop.start();
  const { stderr, stdout } = await shop.type("topics describe");
  const names = { 8589934592: /transactions? (?:\w+ )?(\d+)/i.exec(stdout + stderr)?.[1] };
  expect(await shop.type("transactions describe", { names }), stdout + stderr).toMatchObject(
    succeeded("orders"),
  );
  expect(await shop.type("transactions abort", { names })).toMatchObject(succeeded());
  await shop.audit(orders);
});

it("the deletion of a group or a queue is refused while it is in use, and spares the others", async () => {
  await using shop = await Shop.open();
  const orders = await shop.order(3);
  await using client = shop.broker.client();
  await client.admin().alterGroupOffsets("former", [{ topic: "orders", partition: 0, offset: 1 }]);
  await client.queue(defineQueue("unused")).add(1);
  shop.start();
  await shop.hasServed(orders);
  const remove = async (GROUP, QUEUE) => [
    (await shop.type("groups delete", { names: { GROUP } })).code === 0,
    (await shop.type("queues delete", { names: { QUEUE } })).code === 0,
  ];
  expect(await remove("billing", "charges")).toEqual([false, false]);
  expect(await remove("former", "unused")).toEqual([true, true]);
  await shop.audit(orders);
});

it("an unclean election loses only the unread orders that the replica lacks", async () => {
  const config = { "min.insync.replicas": "1" };
  const topics = [{ name: "orders", partitions: 2, replicationFactor: 2, config }, "invoices"];
  await using cluster = await createTestCluster({ topics });
  const { replicas } = (await cluster.client().admin().describeTopic("orders")).partitions[0];
  const leader = await cluster.leader("orders");
  const [follower, other] = [true, false].map((isReplica) =>
    cluster.brokers.find((it) => it !== leader && replicas.includes(it.nodeId) === isReplica),
  );
  await using shop = new Shop(other);
  const served = await shop.order(3);
  shop.start();
  await shop.hasServed(served);
  await cluster.inSync("orders");
  await follower.kill();
  served.push(...(await shop.order(3)));
  await shop.hasServed(served);
  await shop.stop();
  await shop.order(1);
  await leader.kill();
  await follower.restart();
  await expect
    .poll(async () => (await shop.type("elect orders --unclean")).stdout, { timeout: 60_000 })
    .toContain(`orders-0 is led by broker ${follower.nodeId}`);
  // These take the offsets of lost orders, which the group has committed.
  served.push(...(await shop.order(5)));
  shop.start();
  await shop.audit(served);
}, 180_000);

it("a shorter window makes room for ids, and keeps the recent ones", async () => {
  await using shop = await Shop.open({ "deduplication.ids.max": "4" });
  await using client = shop.broker.client();
  await client
    .admin()
    .alterConfig({ topic: "orders" }, { set: { "deduplication.window.ms": "1d" } });
  const send = (order) =>
    client.producer().send({ topic: "orders", value: `${order}`, recordId: `order-${order}` });
  await Promise.all([101, 102, 103].map(send));
  await shop.broker.advance("1h");
  await send(104);
  await expect(send(105)).rejects.toMatchObject({ code: "TOO_MANY_RECORD_IDS" });
  expect(await shop.type("deduplication.window.ms")).toMatchObject(succeeded());
  expect([(await send(105)).duplicate, (await send(104)).duplicate]).toEqual([false, true]);
  shop.start();
  await shop.audit([101, 102, 103, 104, 105]);
});
