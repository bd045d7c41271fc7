// A promotion and a reversal account for every topic of their pattern, and for every record.

import { Producer } from "@millrace/client-producer";
import { expect, it } from "vitest";
import { cutLink, type Site } from "../../harnesses/sim/site.js";
import { openTransaction } from "../backups/open-transaction.js";
import { numbered, withSites } from "./sites.js";

const values = async (site: Site, topic: string) =>
  (await site.records(topic)).map(({ value }) => value);

async function reverse(old: Site, next: Site, name = "*") {
  const warnings: string[] = [];
  const onWarning = (message: string) => warnings.push(message);
  const { topics } = await old.admin.mirrors.reverse(name, { from: next.address, onWarning });
  return { warnings, topic: (topic: string) => topics.find((it) => it.name === topic) };
}

async function strandRefunds(eu: Site, us: Site) {
  await us.admin.mirrors.create("*", { from: eu.address });
  await us.caughtUp();
  await us.admin.mirrors.pause("*");
  await eu.admin.createTopic("refunds", { partitions: 1 });
  await eu.write("refunds", numbered(5));
  await us.admin.mirrors.promote("*", { now: true });
}

it.each([1, 3])("saves a topic whose name the promoted cluster uses too, on %i brokers", (nodes) =>
  withSites(
    async ({ eu, us }) => {
      await strandRefunds(eu, us);
      await us.admin.createTopic("refunds", { partitions: 2 });
      await us.write("refunds", ["new"]);
      const { topic, warnings } = await reverse(eu, us);
      expect(warnings).toEqual([]);
      expect(topic("refunds").lostRecords).toBe(5);
      expect(await values(eu, topic("refunds").lostTopic)).toEqual(numbered(5));
      await eu.admin.mirrors.promote("*");
      await eu.write("refunds", ["back"]);
      await reverse(us, eu);
      await us.caughtUp();
      expect(await values(us, "refunds")).toEqual(["new", "back"]);
    },
    { eu: { nodes } },
  ),
);

it("names a topic that never arrived, and saves it when its name is taken later", () =>
  withSites(async ({ eu, us }) => {
    await strandRefunds(eu, us);
    expect((await reverse(eu, us)).warnings).toEqual([expect.stringContaining("refunds")]);
    expect(await values(eu, "refunds")).toEqual(numbered(5));
    await us.admin.createTopic("refunds", { partitions: 1 });
    await eu.mirror(({ problems }) => problems[0]?.cause === "conflict");
    const { topic } = await reverse(eu, us);
    expect(await values(eu, topic("refunds").lostTopic)).toEqual(numbered(5));
    await eu.caughtUp();
    expect(await values(eu, "refunds")).toEqual([]);
  }));

it("releases a topic that the promoted cluster has deleted, at the promotion back", () =>
  withSites(async ({ eu, us }) => {
    await eu.admin.createTopic("carts", { partitions: 1 });
    await us.admin.mirrors.create("*", { from: eu.address });
    await us.admin.mirrors.promote("*");
    await us.admin.deleteTopic("carts");
    const { topic, warnings } = await reverse(eu, us);
    expect(warnings).toEqual([expect.stringContaining("carts")]);
    expect(topic("carts")).toBeUndefined();
    const { mirror } = await eu.admin.mirrors.promote("*");
    expect(mirror.notes).toEqual([expect.stringContaining("carts")]);
    await eu.write("carts", ["again"]);
  }));

it("fails a promotion back that would leave out a re-created topic", () =>
  withSites(async ({ eu, us }) => {
    await eu.admin.createTopic("carts", { partitions: 1 });
    await us.admin.mirrors.create("*", { from: eu.address });
    await us.admin.mirrors.promote("*");
    await us.admin.deleteTopic("carts");
    await reverse(eu, us);
    await us.admin.createTopic("carts", { partitions: 1 });
    await us.write("carts", ["new"]);
    await expect(eu.admin.mirrors.promote("*")).rejects.toMatchObject({ code: "POLICY_VIOLATION" });
    await reverse(eu, us);
    await eu.admin.mirrors.promote("*");
    expect(await values(eu, "carts")).toEqual(["new"]);
  }));

it("does not call a promotion complete while a conflict keeps a topic away", () =>
  withSites(async ({ eu, us }) => {
    await us.admin.mirrors.create("*", { from: eu.address });
    await us.admin.createTopic("refunds");
    await eu.admin.createTopic("refunds");
    await us.mirror(({ problems }) => problems.length > 0);
    expect(await us.admin.mirrors.promote("*", { now: true })).toMatchObject({
      missingRecords: null,
      mirror: { notes: [expect.stringContaining("refunds")] },
    });
  }));

it.each([1, 3])("revives no record of a batch that a trim has split, on %i brokers", (nodes) =>
  withSites(
    async ({ eu, us }) => {
      await eu.write("orders", ["copied"]);
      await us.admin.mirrors.create("*", { from: eu.address });
      await us.caughtUp();
      await us.admin.mirrors.promote("*", { now: true });
      const producer = new Producer({ client: eu.client });
      await producer.send(numbered(10).map((value) => ({ topic: "orders", value })));
      await producer.close();
      await eu.admin.deleteRecords("orders", [{ partition: 0, beforeOffset: 7 }]);
      const { lostRecords, lostTopic } = (await reverse(eu, us)).topic("orders");
      expect(lostRecords).toBe(4);
      expect(await values(eu, lostTopic)).toEqual(numbered(4, 6));
    },
    { eu: { nodes } },
  ),
);

it("follows a promoted cluster that has trimmed beyond its promotion", () =>
  withSites(async ({ eu, us }) => {
    await eu.write("orders", numbered(2));
    await us.admin.mirrors.create("*", { from: eu.address });
    await us.admin.mirrors.promote("*");
    await us.write("orders", numbered(5, 2));
    await us.admin.deleteRecords("orders", [{ partition: 0, beforeOffset: 5 }]);
    await reverse(eu, us);
    await eu.admin.mirrors.promote("*");
    expect(await eu.read("orders")).toEqual(await us.read("orders"));
  }));

it("counts only the readable records that a consistent promotion moves", () =>
  withSites(async ({ eu, us, simulation }) => {
    await us.admin.mirrors.create("*", { from: eu.address });
    await us.mirror(({ cutTimeMs }) => cutTimeMs !== undefined);
    await openTransaction(eu, "orders", "open");
    await (await openTransaction(eu, "orders", "aborted"))(false);
    await (await openTransaction(eu, "orders", "committed"))(true);
    await eu.write("orders", ["plain"]);
    await simulation.sleep(700);
    cutLink(simulation, eu, us);
    const { mirror } = await us.admin.mirrors.promote("*", { now: true, consistent: true });
    const [{ lostRecords, lostTopic }] = mirror.topics;
    expect(await values(us, lostTopic)).toEqual(["committed", "plain"]);
    expect(lostRecords).toBe(2);
  }));

it("says that a promoted partial copy lacks the earlier records", () =>
  withSites(async ({ eu, us }) => {
    await eu.write("orders", numbered(5));
    await us.admin.mirrors.create("*", { from: eu.address, last: 2 });
    const { mirror } = await us.admin.mirrors.promote("*");
    expect(mirror).toMatchObject({ last: 2, notes: [expect.stringContaining("orders")] });
  }));

it("says that no topic matches only when the source has said so", () =>
  withSites(async ({ eu, us }) => {
    const created = us.admin.mirrors.create("*", { from: eu.address });
    const notes: string[] = [];
    for (let topics = 0; topics === 0;) {
      const [mirror] = await us.admin.mirrors.list();
      notes.push(...(mirror?.notes ?? []));
      topics = mirror?.topics.length ?? 0;
    }
    await created;
    expect(notes).toEqual([]);
  }));

it("sends Kafka the timestamps that the source has accepted", () =>
  withSites(async ({ eu, us }) => {
    const set = { "message.timestamp.after.max.ms": 10_000_000_000 };
    await eu.admin.alterConfig({ topic: "orders" }, { set });
    const producer = new Producer({ client: eu.client });
    const timestamp = Math.floor(eu.client.runtime.clock.nowMs()) + 5_000_000_000;
    await producer.send({ topic: "orders", value: "next month", timestamp });
    await producer.close();
    await eu.admin.mirrors.create("orders", { to: "kafka://us-1:9092" });
    await eu.caughtUp();
    expect(await us.records("orders")).toMatchObject([{ timestamp }]);
  }));
