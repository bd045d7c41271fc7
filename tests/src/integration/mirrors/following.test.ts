import type { BrokerOptions } from "@millrace/broker";
import { Transactions } from "@millrace/client-producer/transactions";
import { SimObjectStore } from "@millrace/simulation";
import type { LogManager } from "@millrace/storage";
import { describe, expect, it } from "vitest";
import { Site } from "../../harnesses/sim/site.js";
import { numbered, withSites } from "./sites.js";

const refused = { code: "POLICY_VIOLATION" };
const at = (offset: number) => [{ topic: "orders", partition: 0, offset }];
const offsetOf = async (site: Site, group: string) =>
  (await site.admin.listGroupOffsets(group).catch(() => []))[0]?.offset;

describe.each([
  ["Millrace", "ws://eu-1:9092"],
  ["Kafka's protocol", "kafka://eu-1:9092"],
])("a mirror over %s", (_, from) => {
  it("has the source's offsets, timestamps and topic id, and refuses changes", () =>
    withSites(async ({ eu, us }) => {
      await eu.write("orders", numbered(3));
      await new Transactions(eu.client).run((tx) => tx.send({ topic: "orders", value: "in one" }));
      await us.admin.mirrors.create("orders", { from });
      await eu.write("orders", numbered(3, 3));
      const mirror = await us.caughtUp();
      expect(mirror).toMatchObject({ state: "running", topics: [{ lagRecords: 0, lagMs: 0 }] });
      expect(await us.read("orders")).toHaveLength(7);
      expect(await us.read("orders")).toEqual(await eu.read("orders"));
      const { topicId } = await eu.admin.describeTopic("orders");
      expect(await us.admin.describeTopic("orders")).toMatchObject({ topicId });

      await expect(us.write("orders", ["no"])).rejects.toMatchObject(refused);
      const inTransaction = new Transactions(us.client).run((tx) =>
        tx.send({ topic: "orders", value: "no" }),
      );
      await expect(inTransaction).rejects.toMatchObject(refused);
      await expect(us.admin.createPartitions("orders", 2)).rejects.toMatchObject(refused);
      const trimmed = us.admin.deleteRecords("orders", [{ partition: 0, beforeOffset: 1 }]);
      await expect(trimmed).rejects.toMatchObject(refused);
      await eu.write("orders", ["after"]);
      await us.caughtUp();
      expect(await us.read("orders")).toEqual(await eu.read("orders"));
    }));

  it("follows new topics, partitions, settings and trimming", () =>
    withSites(
      async ({ eu, us, simulation }) => {
        await us.admin.mirrors.create("ord*", { from });
        await eu.admin.createTopic("other");
        await eu.admin.createTopic("ordinals", { config: { "cleanup.policy": "compact" } });
        await eu.admin.createPartitions("orders", 2);
        await eu.admin.alterConfig({ topic: "orders" }, { set: { "retention.bytes": 1 << 30 } });
        await eu.write("ordinals", ["a=1"]);
        await eu.write("orders", numbered(5), 1);
        await simulation.sleep(6_000);
        await eu.admin.deleteRecords("orders", [{ partition: 1, beforeOffset: 3 }]);
        // A mirror keeps the records of its last cut, and takes one every five seconds.
        await simulation.sleep(5_000);
        const { topics } = await us.caughtUp();
        expect(topics.map(({ name }) => name)).toEqual(["orders", "ordinals"]);
        expect(await us.read("orders")).toHaveLength(2);
        expect(await us.read("orders")).toEqual(await eu.read("orders"));
        expect(await us.read("ordinals")).toEqual(await eu.read("ordinals"));
        const keys = ["retention.bytes", "retention.ms"];
        const { entries } = await us.admin.describeConfig({ topic: "orders" }, { keys });
        expect(entries.map(({ value }) => value)).toEqual([String(1 << 30), "-1"]);
      },
      { eu: { broker: { "log.retention.ms": "-1" } } },
    ));

  it("copies a compacted log with its gaps, and goes on after both sides have compacted", () => {
    const broker = { "log.cleaner.backoff.ms": "1000" };
    const keyed = (first: number) => numbered(30, first).map((value, at) => `k${at % 3}=${value}`);
    return withSites(
      async ({ eu, us, simulation }) => {
        const config = {
          "cleanup.policy": "compact",
          "segment.ms": 1000,
          "min.cleanable.dirty.ratio": 0,
        };
        await eu.admin.createTopic("table", { partitions: 1, config });
        const writeAndCompact = async (first: number) => {
          await eu.write("table", keyed(first));
          await simulation.sleep(2_000);
          await eu.write("table", [`last=${first}`]);
          await simulation.sleep(5_000);
        };
        await writeAndCompact(0);
        await us.admin.mirrors.create("table", { from });
        await us.caughtUp();
        expect(await us.read("table")).toHaveLength(4);
        await us.admin.mirrors.pause("table");
        await writeAndCompact(30);
        await us.admin.mirrors.resume("table");
        await us.caughtUp();
        await writeAndCompact(60);
        const source = await eu.read("table");
        expect(source.length).toBeLessThan(6);
        expect(await us.read("table")).toEqual(expect.arrayContaining(source));
        expect((await us.read("table")).length).toBeLessThan(8);
      },
      { eu: { broker }, us: { broker } },
    );
  });

  it("copies group offsets, never beyond the copied records", () =>
    withSites(async ({ eu, us }) => {
      await eu.write("orders", numbered(10));
      await eu.admin.alterGroupOffsets("billing", at(4));
      await us.admin.mirrors.create("orders", { from });
      await us.until(async () => (await offsetOf(us, "billing")) === 4);
      await eu.admin.alterGroupOffsets("billing", at(2));
      await us.until(async () => (await offsetOf(us, "billing")) === 2);
      await us.admin.mirrors.alter("orders", { bytesPerSecond: 1 });
      await eu.write("orders", numbered(10, 10));
      await eu.admin.alterGroupOffsets("billing", at(20));
      await us.until(async () => (await offsetOf(us, "billing")) !== 2);
      expect(await offsetOf(us, "billing")).toBe((await us.read("orders")).length);
      expect(await offsetOf(us, "billing")).toBeLessThan(20);
    }));

  it("copies the last records once, into a writable topic", () =>
    withSites(async ({ eu, us }) => {
      await eu.write("orders", numbered(10));
      await us.admin.mirrors.create("orders", { from, last: 3, once: true });
      expect(await us.read("orders")).toEqual((await eu.read("orders")).slice(-3));
      expect(await us.admin.mirrors.list()).toEqual([]);
      await us.write("orders", ["mine"]);
      await eu.write("orders", ["the source stays writable"]);
      expect((await us.read("orders")).at(-1)).toMatch(/^0@10 /);
    }));

  it("continues at the end of a source that has no records left", () =>
    withSites(async ({ eu, us }) => {
      await eu.write("orders", numbered(10));
      await eu.admin.deleteRecords("orders", [{ partition: 0, beforeOffset: 10 }]);
      await us.admin.mirrors.create("orders", { from });
      await us.admin.mirrors.promote("orders");
      await us.write("orders", ["next"]);
      expect(await us.read("orders")).toEqual([expect.stringMatching(/^0@10 /)]);
    }));
});

it("begins at an offset far beyond what one batch can span, on all replicas", () => {
  let logs: LogManager | undefined;
  const changeBroker = (parts: BrokerOptions) => {
    ({ logs } = parts);
    return parts;
  };
  return withSites(
    async ({ eu, us }) => {
      await logs?.getLog("orders", 0)?.truncateFullyAndStartAt(2 ** 34 + 5);
      await eu.write("orders", numbered(2));
      await us.admin.mirrors.create("orders", { from: eu.address });
      await us.caughtUp();
      for (const host of us.host.hosts) {
        host.crash({ powerLoss: true }, 100);
      }
      await eu.write("orders", numbered(2, 2));
      await us.caughtUp();
      expect(await us.read("orders")).toEqual(await eu.read("orders"));
      await us.until(async () => (await us.admin.describeCluster()).problems.length === 0);
    },
    { eu: { planted: { changeBroker } }, us: { nodes: 3 } },
  );
});

it("pauses, resumes, and keeps its topics when it is deleted", () =>
  withSites(async ({ eu, us, simulation }) => {
    await us.admin.mirrors.create("orders", { from: eu.address });
    await us.caughtUp();
    await us.admin.mirrors.pause("orders");
    await eu.write("orders", numbered(3));
    await simulation.sleep(10_000);
    expect(await us.read("orders")).toEqual([]);
    const [paused] = await us.admin.mirrors.list();
    expect(paused).toMatchObject({ state: "paused", problems: [] });
    expect(paused?.topics[0]?.lagMs).toBeGreaterThanOrEqual(10_000);
    await us.admin.mirrors.resume("orders");
    await us.caughtUp();
    await us.admin.mirrors.delete("orders");
    await us.write("orders", ["mine"]);
    expect(await us.read("orders")).toHaveLength(4);
    await expect(us.admin.mirrors.pause("orders")).rejects.toMatchObject({
      code: "RESOURCE_NOT_FOUND",
    });
  }));

it("stays below its bandwidth limit, and reports the lag meanwhile", () =>
  withSites(async ({ eu, us, simulation, metrics }) => {
    await eu.write("orders", Array(100).fill("x".repeat(10_000)));
    await us.admin.mirrors.create("orders", { from: eu.address, bytesPerSecond: 100_000 });
    await simulation.sleep(5_000);
    const lagRecords = (await us.admin.mirrors.list())[0]?.topics[0]?.lagRecords;
    expect(lagRecords).toBeGreaterThan(45);
    expect(lagRecords).toBeLessThan(60);
    expect(await metrics()).toMatch(/millrace_mirror_lag_records\{mirror="orders"\} [45]\d\n/);
    await us.caughtUp();
    expect(await us.read("orders")).toHaveLength(100);
  }));

it("refuses loops, existing topics, missing topics and bad addresses", () =>
  withSites(async ({ eu, us, simulation }) => {
    const create = (site: Site, name: string, from: string) =>
      site.admin.mirrors.create(name, { from });
    await expect(create(eu, "x*", eu.address)).rejects.toMatchObject(refused);
    await expect(create(us, "missing", eu.address)).rejects.toMatchObject({
      code: "RESOURCE_NOT_FOUND",
    });
    for (const from of ["ws://eu-1:1", "http://eu-1", "kafka://eu-1", "kafka://eu-1:1", ""]) {
      await expect(create(us, "orders", from)).rejects.toMatchObject({
        code: expect.stringMatching(/^INVALID_/),
      });
    }
    await expect(create(us, "ord(ers)", eu.address)).rejects.toMatchObject({
      code: "INVALID_REQUEST",
    });
    await create(us, "orders", eu.address);
    await create(us, "orders", eu.address);
    await expect(create(us, "orders", "kafka://eu-1:9092")).rejects.toMatchObject({
      code: "DUPLICATE_RESOURCE",
    });
    await expect(create(us, "ord*", eu.address)).rejects.toMatchObject(refused);
    const back = us.admin.mirrors.create("back", { topics: "orders", to: "kafka://eu-1:9092" });
    await expect(back).rejects.toThrow(/loop/);
    const asia = await Site.start(simulation, "asia");
    await create(asia, "orders", us.address);
    await eu.admin.deleteTopic("orders");
    await expect(create(eu, "orders", asia.address)).rejects.toThrow(/loop/);
  }));

it("sends committed records to Kafka, through restarts of both sides", () =>
  withSites(async ({ eu, us, simulation }) => {
    const values = async (site: Site) =>
      (await site.read("orders")).map((line) => line.replace(/@\d+/, ""));
    await eu.write("orders", ["k=v", ...numbered(5)]);
    await new Transactions(eu.client).run((tx) => tx.send({ topic: "orders", value: "in one" }));
    await eu.admin.mirrors.create("orders", { to: "kafka://us-1:9092" });
    await eu.caughtUp();
    for (const { host } of [eu, us]) {
      host.hosts[0]?.crash({}, 5_000);
      await eu.write("orders", numbered(2));
      await eu.caughtUp();
    }
    await eu.admin.createPartitions("orders", 2, { allowReordering: true });
    await eu.write("orders", ["second"], 1);
    await simulation.sleep(6_000);
    await eu.caughtUp();
    expect(await values(us)).toEqual(await values(eu));
    await expect(eu.admin.mirrors.promote("orders")).rejects.toMatchObject(refused);
    await eu.admin.mirrors.delete("orders");
    expect(await eu.admin.mirrors.list()).toEqual([]);
  }));

it("gives a paused mirror no lag of 0", () =>
  withSites(async ({ eu, us }) => {
    await us.admin.mirrors.create("orders", { from: "ws://eu-1:9092" });
    await us.caughtUp();
    await us.admin.mirrors.pause("orders");
    await eu.write("orders", numbered(50));
    expect(await us.admin.mirrors.list()).toMatchObject([{ topics: [{ lagRecords: null }] }]);
  }));

it("reports an unknown lag for a paused mirror, and none for a promoted or a finished one", () =>
  withSites(async ({ eu, metrics, simulation, us }) => {
    const unknown = /lag_unknown_partitions\{.*\} [1-9]/;
    await eu.admin.createTopic("stock", { partitions: 1 });
    await us.admin.mirrors.create("stock", { from: "ws://eu-1:9092", once: true });
    await us.admin.mirrors.create("orders", { from: "ws://eu-1:9092" });
    await simulation.sleep(60_000);
    expect(await metrics()).not.toMatch(unknown);
    await us.admin.mirrors.pause("orders");
    expect(await metrics()).toMatch(unknown);
    expect(await metrics()).not.toContain('mirror_lag_records{mirror="orders"');
    await us.admin.mirrors.promote("orders", { now: true });
    await simulation.sleep(10_000);
    expect(await metrics()).not.toMatch(unknown);
  }));

it("copies and restores topics whose source refuses every record", () =>
  withSites(
    async ({ eu, simulation }) => {
      const objectStore = new SimObjectStore(simulation.node("bucket").runtime());
      const broker = { "remote.storage.url": "s3://backups" };
      const copy = await Site.start(simulation, "asia", { broker, objectStore });
      await eu.admin.createTopic("offers", { config: { "max.message.bytes": 1_000 } });
      await eu.write("offers", ["last"]);
      await copy.admin.mirrors.create("o*", { from: "ws://eu-1:9092" });
      await copy.caughtUp();
      await eu.admin.alterConfig({ topic: "offers" }, { delete: ["max.message.bytes"] });
      await simulation.sleep(30_000);
      expect(await copy.admin.mirrors.list()).toMatchObject([{ problems: [] }]);
      await copy.admin.mirrors.promote("o*", { now: true });
      await copy.admin.backups.create();
      await copy.admin.restoreTopic("offers", { as: "restored" });
      expect(await copy.read("restored")).toHaveLength(1);
      for (const name of ["orders", "offers", "restored"]) {
        const { config } = await copy.admin.describeTopic(name);
        expect(config.find(({ key }) => key === "max.message.bytes")?.value).toBe("0");
      }
    },
    { eu: { broker: { "message.max.bytes": "0" } } },
  ));
