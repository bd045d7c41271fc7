import { EXPIRY_HEADER } from "@millrace/protocol";
import { json, Millrace } from "millrace";
import { describe, expect, it } from "vitest";
import { Shop } from "./shop.js";

const alone = { topics: "orders", from: "earliest" };
const group = { ...alone, group: "warehouse" };
const long = { timeoutMs: "20s" };
const clientOf = (shop) => new Millrace(shop.app().options);
const poll = async (consumer, maxRecords) =>
  (await consumer.poll({ ...long, maxRecords })).map((record) => record.json());
const committed = async (shop) =>
  (await shop.site.admin.listGroupOffsets("warehouse")).map(({ offset }) => offset);

it("joins and splits batches, and is empty after its timeout", () =>
  Shop.run({ records: 3 }, async (shop) => {
    await shop.site.write("orders", ["3", "4"]);
    const consumer = clientOf(shop).consumer(alone);
    expect([await poll(consumer, 2), await poll(consumer, 2), await poll(consumer, 2)]).toEqual([
      [0, 1],
      [2, 3],
      [4],
    ]);
    const sinceMs = shop.simulation.nowMs;
    expect(await consumer.poll({ timeoutMs: 700 })).toEqual([]);
    expect(shop.simulation.nowMs - sinceMs).toBeCloseTo(700, -1);
    await shop.site.write("orders", ["5"]);
    await shop.sleep(1_000);
    expect(await consumer.poll({ timeoutMs: 0 })).toHaveLength(1);
  }));

it("commits a list at the next poll or commit, and not by time, close or onRevoked", () =>
  Shop.run({ records: 6 }, async (shop) => {
    const consumer = clientOf(shop).consumer({ ...group, onRevoked: () => consumer.commit() });
    const offsets = [];
    const next = () => poll(consumer, 2);
    for (const step of [next, next, () => consumer.commit(), next, () => consumer.close()]) {
      await step();
      await shop.sleep(3_000);
      offsets.push(...(await committed(shop)));
    }
    expect(offsets).toEqual([0, 2, 4, 4, 4]);
  }));

it("commits no transaction's marker before the records that precede it", () =>
  Shop.run({ records: 1 }, async (shop) => {
    const client = clientOf(shop);
    for (const value of ["1", "2"]) {
      await client.transaction((tx) => tx.send({ topic: "orders", value }));
    }
    const consumer = client.consumer(group);
    expect(await poll(consumer)).toEqual([0, 1, 2]);
    expect(consumer.processedPosition("orders", 0)).toBe(0);
    await consumer.commit();
    expect(await committed(shop)).toEqual([5]);
  }));

it("follows seek and pause, and takes turns with a loop", () =>
  Shop.run({ records: 6 }, async (shop) => {
    const consumer = clientOf(shop).consumer(group);
    await poll(consumer, 3);
    consumer.seek("orders", 0, 1);
    expect(await poll(consumer, 1)).toEqual([1]);
    await expect(consumer.records().next()).rejects.toMatchObject({ code: "INVALID_ARGUMENT" });
    await consumer.commit();
    for await (const record of consumer) {
      expect(record.json()).toBe(2);
      break;
    }
    expect(await poll(consumer, 1)).toEqual([3]);
    consumer.pause();
    expect(await poll(consumer)).toEqual([]);
    consumer.resume();
    expect(await poll(consumer)).toEqual([4, 5]);
  }));

it("refuses bad options, a second call at once, and calls after its end", () =>
  Shop.run({ records: 1 }, async (shop) => {
    const consumer = clientOf(shop).consumer({ topics: "invoices" });
    for (const options of [{ maxRecords: 0 }, { timeoutMs: -1 }, { timeoutMs: "soon" }]) {
      await expect(consumer.poll(options)).rejects.toMatchObject({ code: "INVALID_CONFIG_VALUE" });
    }
    const waiting = consumer.poll(long);
    await expect(consumer.poll()).rejects.toMatchObject({ code: "INVALID_ARGUMENT" });
    await consumer.close();
    expect(await waiting).toEqual([]);
    await expect(consumer.poll()).rejects.toMatchObject({ code: "CLOSED" });
  }));

it.each([
  ["fail", [[0, 1], "INVALID_RECORD", "INVALID_RECORD"], 2],
  ["skip", [[0, 1, 3], [], []], 4],
])("follows onInvalid: %s", (onInvalid, expected, offset) =>
  Shop.run({ records: 2 }, async (shop) => {
    await shop.site.write("orders", ["{", "3"]);
    const client = clientOf(shop);
    const consumer = client.consumer({
      ...group,
      topics: client.topic("orders", { value: json() }),
      onInvalid,
    });
    const next = () =>
      consumer.poll(long).then(
        (records) => records.map(({ value }) => value),
        ({ code }) => code,
      );
    expect([await next(), await next(), await next()]).toEqual(expected);
    await consumer.close();
    expect(await committed(shop)).toEqual([offset]);
  }),
);

it("does not decode a record that a listener's seek has passed", () =>
  Shop.run({ records: 2 }, async (shop) => {
    const client = clientOf(shop);
    const expired = { value: "2", headers: [{ key: EXPIRY_HEADER, value: "1" }] };
    const records = [expired, { value: "{" }, { value: "4" }];
    await client.producer().send(records.map((record) => ({ topic: "orders", ...record })));
    const consumer = client.topic("orders", { value: json() }).consumer({ from: { offset: 2 } });
    consumer.on("expired", () => consumer.seek("orders", 0, 4));
    expect((await consumer.poll(long)).map(({ value }) => value)).toEqual([4]);
  }));

it.each([
  ["SIGTERM", ({ client }) => client.close(), { mayRepeat: false }],
  ["a kill", ({ app }) => app.process.machine.crash(), { mayRepeat: true }],
  ["a failing insert", (service) => Object.assign(service, { isDown: true }), { mayRepeat: false }],
])("inserts every record through rebalances and %s", (_, stop, { mayRepeat }) =>
  Shop.run({ records: 1_000, partitions: 4 }, async (shop) => {
    const rows = [];
    const insertAll = async (service) => {
      await using consumer = service.client.consumer(group);
      while (!service.client.isClosed) {
        const numbers = await poll(consumer, 30);
        await service.app.process.sleep(1_500);
        if (service.isDown) {
          return;
        }
        rows.push(...numbers);
        await consumer.commit();
      }
    };
    const start = () => {
      const app = shop.app();
      const service = { app, client: new Millrace(app.options) };
      void insertAll(service);
      return service;
    };
    for (let round = 0, service = start(); round < 5; round++) {
      const next = start();
      await shop.sleep(4_100);
      await stop(service);
      service = next;
    }
    expect(rows.length).toBeLessThan(1_000);
    await shop.until(async () => (await committed(shop)).every((offset) => offset === 250));
    expect(new Set(rows).size).toBe(1_000);
    expect(rows.length).toBeLessThanOrEqual(mayRepeat ? 1_150 : 1_000);
  }),
);

describe("an invalid record beside busy partitions", () => {
  async function pollUpToIt(shop) {
    await shop.site.write("orders", ["{"]);
    const client = clientOf(shop);
    const consumer = client.topic("orders", { value: json() }).consumer({ from: "earliest" });
    await consumer.ready();
    while (consumer.position("orders", 0) !== 1) {
      await consumer.poll(long);
    }
    await shop.site.write("orders", ["3", "4"], 1);
    await shop.site.write("orders", ["5", "6"], 2);
    await shop.sleep(1_000);
    return consumer;
  }

  it("is thrown by the next call", () =>
    Shop.run({ records: 3, partitions: 3 }, async (shop) => {
      const consumer = await pollUpToIt(shop);
      await expect(consumer.poll(long)).rejects.toMatchObject({ code: "INVALID_RECORD" });
    }));

  it.each([
    ["a seek", (consumer) => consumer.seek("orders", 0, 2)],
    ["a pause", (consumer) => consumer.pause([{ topic: "orders", partition: 0 }])],
  ])("is not thrown after %s", (_, avoid) =>
    Shop.run({ records: 3, partitions: 3 }, async (shop) => {
      const consumer = await pollUpToIt(shop);
      avoid(consumer);
      expect(await consumer.poll(long)).not.toEqual([]);
    }),
  );

  it("is thrown by the next owner alone if its partition is revoked", () =>
    Shop.run({ records: 0, partitions: 2 }, async (shop) => {
      const join = () =>
        clientOf(shop)
          .topic("orders", { value: json() })
          .consumer({ group: "warehouse", from: "earliest" });
      const values = async (member) => (await member.poll(long)).map(({ value }) => value);
      await shop.site.write("orders", ["0", "{"], 1);
      const first = join();
      expect(await values(first)).toEqual([0]);
      const second = join();
      const refusal = second.poll(long).catch((error) => error);
      await shop.sleep(2_000);
      await shop.site.write("orders", ["1"], 0);
      expect(await values(first)).toEqual([1]);
      expect(await refusal).toMatchObject({ code: "INVALID_RECORD" });
      expect(second.position("orders", 1)).toBe(1);
    }));
});

describe("a list during a rebalance", () => {
  const manual = { ...group, autoCommit: false };

  /** The consumer has a list of one partition, and then gains the other. */
  async function gainBeside(shop, onAssigned) {
    const leaving = clientOf(shop).consumer(manual);
    const consumer = clientOf(shop).consumer({ ...manual, onAssigned: () => onAssigned(consumer) });
    await Promise.all([leaving.ready(), consumer.ready()]);
    await shop.until(() => leaving.partitions().length === 1);
    expect(await poll(consumer)).toHaveLength(2);
    await leaving.close();
    await shop.sleep(2_000);
    return consumer;
  }

  it("is stored by a commit, although another partition's listener is slow", () =>
    Shop.run({ records: 4, partitions: 2 }, async (shop) => {
      const consumer = await gainBeside(shop, () => shop.sleep(5_000));
      await consumer.commit();
      expect((await committed(shop)).sort()).toEqual([0, 2]);
      expect(await poll(consumer)).toHaveLength(2);
    }));

  it("is not stored by the listener's own commit, and its body can ask for the lag", () =>
    Shop.run({ records: 4, partitions: 2 }, async (shop) => {
      const consumer = await gainBeside(shop, (own) => own.commit());
      const sinceMs = shop.simulation.nowMs;
      expect(await consumer.lag()).toHaveLength(2);
      expect(shop.simulation.nowMs - sinceMs).toBeLessThan(1_000);
      await shop.sleep(200_000);
      expect(await committed(shop)).toEqual([0, 0]);
    }));

  it("holds up onRevoked for one list, and not for the next one too", () =>
    Shop.run({ records: 2, partitions: 2 }, async (shop) => {
      const events = [];
      const consumer = clientOf(shop).consumer({
        ...group,
        onRevoked: () => events.push("revoked"),
      });
      await poll(consumer);
      await shop.sleep(1_000);
      await shop.site.write("orders", ["2"], 0);
      await shop.site.write("orders", ["3"], 1);
      void clientOf(shop).consumer(group).ready();
      await shop.sleep(10_000);
      events.push((await poll(consumer)).length);
      expect(events).toEqual(["revoked", 1]);
    }));

  it("does not begin while onRevoked runs, so that the two can share a buffer", () =>
    Shop.run({ records: 2, partitions: 2 }, async (shop) => {
      const events = [];
      const onRevoked = async () => {
        events.push("flushing");
        await shop.site.write("orders", ["2"], 0);
        await shop.site.write("orders", ["3"], 1);
        await shop.sleep(3_000);
        events.push("flushed");
      };
      const consumer = clientOf(shop).consumer({ ...manual, onRevoked });
      await poll(consumer);
      void clientOf(shop).consumer(manual).ready();
      events.push((await poll(consumer)).length);
      expect(events).toEqual(["flushing", "flushed", 1]);
    }));

  it("holds up queued listeners for half of rebalanceTimeoutMs in all", () =>
    Shop.run({ records: 1, partitions: 4 }, async (shop) => {
      const times = [];
      const onRevoked = () => times.push(shop.simulation.nowMs);
      await poll(clientOf(shop).consumer({ ...group, onRevoked, rebalanceTimeoutMs: "60s" }));
      for (const _ of [1, 2, 3]) {
        void clientOf(shop).consumer(group).ready();
        await shop.sleep(4_000);
      }
      await shop.sleep(35_000);
      expect(times).toHaveLength(2);
    }));

  it.each([
    ["a slow onLost", { onLost: () => new Promise(() => undefined) }],
    ["no listener", {}],
  ])("is left out by a commit with a warning if its partition is lost, with %s", (_, listeners) =>
    Shop.run({ records: 1 }, async (shop) => {
      const { options, process } = shop.app();
      const consumer = new Millrace(options).consumer({ ...manual, ...listeners });
      await poll(consumer);
      process.machine.pause(60_000);
      await shop.sleep(65_000);
      await consumer.commit();
      expect(await committed(shop)).toEqual([0]);
      expect(process.warnings.filter((text) => text.startsWith("commit()"))).toHaveLength(1);
    }),
  );

  it("is left out by a commit with a warning if a listener could not wait for it", () =>
    Shop.run({ records: 1 }, async (shop) => {
      const { options, process } = shop.app();
      const onRevoked = () => shop.sleep(2_000);
      const consumer = new Millrace(options).consumer({ ...manual, onRevoked });
      await poll(consumer);
      const closed = consumer.close();
      await shop.sleep(4_000);
      await Promise.all([consumer.commit(), closed]);
      expect(await committed(shop)).toEqual([0]);
      expect(process.warnings.filter((text) => text.startsWith("commit()"))).toHaveLength(1);
      await expect(consumer.commit()).rejects.toThrow();
    }));

  it("is stored by a commit during a shutdown, beside the listener of an idle partition", () =>
    Shop.run({ records: 1, partitions: 2 }, async (shop) => {
      const client = clientOf(shop);
      const consumer = client.consumer({ ...manual, onRevoked: () => shop.sleep(2_000) });
      await poll(consumer);
      const closed = client.close();
      await shop.sleep(1_000);
      await consumer.commit();
      await closed;
      expect((await committed(shop)).sort()).toEqual([0, 1]);
    }));
});
