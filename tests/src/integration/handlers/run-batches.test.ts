import { json, Millrace } from "millrace";
import { describe, expect, it } from "vitest";
import { Shop } from "./shop.js";

const alone = { topics: "orders", from: "earliest" };
const group = { ...alone, group: "warehouse" };
const untilEnd = { until: "end" };
const letters = { deadLetter: "orders-dead" };
const clientOf = (shop) => new Millrace(shop.app().options);
const numbersOf = (records) => records.map((record) => record.json());
const committed = async (shop) =>
  (await shop.site.admin.listGroupOffsets("warehouse")).map(({ offset }) => offset);
const buried = async (shop) => (await shop.site.records("orders-dead")).map(({ value }) => value);

/** Runs to the end, and returns each list that the handler was given. */
async function listsOf(shop, options, handle = () => undefined) {
  const lists = [];
  const note = (records) => {
    lists.push(numbersOf(records));
    return handle(lists.at(-1), records);
  };
  await clientOf(shop)
    .consumer(group)
    .runBatches(note, { ...untilEnd, ...options });
  return lists;
}

const refusing = (bad) => (numbers) => {
  if (numbers.includes(bad)) {
    throw new Error("a bad row");
  }
};

describe("a list", () => {
  it("joins and splits batches, and has one partition's records in order", () =>
    Shop.run({ records: 6, partitions: 2 }, async (shop) => {
      await shop.site.write("orders", ["6", "8"]);
      const lists = await listsOf(shop, { maxRecords: 2, lingerMs: "1h" });
      expect(lists.filter(([first]) => first % 2 === 0)).toEqual([[0, 2], [4, 6], [8]]);
      expect(lists.filter(([first]) => first % 2 === 1)).toEqual([[1, 3], [5]]);
      expect(await committed(shop)).toEqual([5, 3]);
    }));

  it("lingers from its first record, and counts for nothing meanwhile", () =>
    Shop.run({ records: 1 }, async (shop) => {
      const lists = [];
      const consumer = clientOf(shop).consumer(group);
      void consumer.runBatches((records) => lists.push(numbersOf(records)), { lingerMs: "10s" });
      await consumer.ready();
      await shop.sleep(5_000);
      await shop.site.write("orders", ["1"]);
      await shop.sleep(4_000);
      expect([lists, await committed(shop)]).toEqual([[], [0]]);
      await shop.sleep(3_000);
      expect([lists, await committed(shop)]).toEqual([[[0, 1]], [2]]);
    }));

  it("grows while the one before it runs", () =>
    Shop.run({ records: 1 }, async (shop) => {
      const lists = [];
      const insert = (records) => lists.push(numbersOf(records)) && shop.sleep(5_000);
      void clientOf(shop).consumer(group).runBatches(insert, { lingerMs: 0, concurrency: 4 });
      await shop.until(() => lists.length > 0);
      await shop.site.write("orders", ["1", "2", "3"]);
      await shop.sleep(6_000);
      expect(lists).toEqual([[0], [1, 2, 3]]);
    }));

  it("is full at its partition's share of the memory", () =>
    Shop.run({ records: 1 }, async (shop) => {
      await shop.site.write("orders", Array(6).fill("1".repeat(500)));
      const sizes = [];
      await clientOf(shop)
        .consumer({ ...alone, maxPartitionBytes: 1_000, maxPrefetchBytes: 1_000 })
        .runBatches(({ length }) => sizes.push(length), untilEnd);
      expect(sizes).toEqual([3, 2, 2]);
    }));

  it("leaves out expired records and the markers of transactions", () =>
    Shop.run({ records: 1 }, async (shop) => {
      const client = clientOf(shop);
      await client.producer().send({ topic: "orders", value: "1", ttlMs: 1 });
      await client.transaction((tx) => tx.send({ topic: "orders", value: "2" }));
      await shop.sleep(1_000);
      await shop.site.write("orders", ["4"]);
      expect(await listsOf(shop, {})).toEqual([[0, 2, 4]]);
      expect(await committed(shop)).toEqual([5]);
    }));

  it("follows a seek, and is left to the next reader by a signal", () =>
    Shop.run({ records: 4 }, async (shop) => {
      const consumer = clientOf(shop).consumer(group);
      const stop = new AbortController();
      const lists = [];
      const options = { maxRecords: 3, lingerMs: "1h", signal: stop.signal };
      const running = consumer.runBatches((records) => lists.push(numbersOf(records)), options);
      await shop.sleep(10_000);
      consumer.seek("orders", 0, 0);
      await shop.sleep(1_000);
      stop.abort();
      await running;
      lists.push(numbersOf(await consumer.poll({ timeoutMs: "5s" })));
      expect(lists).toEqual([[0, 1, 2], [0, 1, 2], [3]]);
    }));
});

describe("a failed list", () => {
  const retry = { attempts: 2, backoffMs: 10 };

  it("is retried whole, although its handler has emptied it", () =>
    Shop.run({ records: 3 }, async (shop) => {
      let failures = 1;
      const fail = (_, records) => records.splice(0) && failures-- > 0 && refusing(0)([0]);
      expect((await listsOf(shop, { retry }, fail)).join(" ")).toBe("0,1,2 0,1,2");
    }));

  it("ends a run without deadLetter, and stays unprocessed", () =>
    Shop.run({ records: 4 }, async (shop) => {
      await expect(listsOf(shop, { retry, maxRecords: 2 }, refusing(3))).rejects.toThrow("bad row");
      await shop.sleep(10_000);
      expect(await committed(shop)).toEqual([2]);
    }));

  it.each([
    ["after its last attempt", retry, "0,1,2 0,1,2 0,1 0 1 1 2 3,4"],
    [
      "at once after a refused error",
      { ...retry, isRetriable: () => false },
      "0,1,2 0,1 0 1 2 3,4",
    ],
  ])("is halved %s", (_, policy, expected) =>
    Shop.run({ records: 5 }, async (shop) => {
      const lists = await listsOf(shop, { ...letters, retry: policy, maxRecords: 3 }, refusing(1));
      expect(lists.join(" ")).toBe(expected);
      expect([await buried(shop), await committed(shop)]).toEqual([["1"], [5]]);
    }),
  );

  it("takes two calls for each halving, and retries no half", () =>
    Shop.run({ records: 64 }, async (shop) => {
      const lists = await listsOf(shop, { ...letters, retry }, refusing(37));
      expect(lists.map(({ length }) => length)).toEqual([
        64, 64, 32, 32, 16, 8, 4, 4, 2, 1, 1, 1, 2, 8, 16,
      ]);
      expect([await buried(shop), await committed(shop)]).toEqual([["37"], [64]]);
    }));

  it("fails at its time limit", () =>
    Shop.run({ records: 2 }, async (shop) => {
      const hang = (numbers) => numbers.includes(1) && shop.sleep(60_000);
      await listsOf(shop, { ...letters, timeoutMs: "1s" }, hang);
      expect(await buried(shop)).toEqual(["1"]);
    }));

  it.each(["1s", "15s"])("finds the record that ends its process, after lingering %s", (lingerMs) =>
    Shop.run({ records: 6 }, async (shop) => {
      const rows = new Set();
      for (let starts = 0; starts < 6 && rows.size < 5; starts++) {
        const app = shop.app();
        const insert = async (records) => {
          if (numbersOf(records).includes(3)) {
            app.process.machine.crash();
            await app.process.sleep(1);
          }
          for (const number of numbersOf(records)) {
            rows.add(number);
          }
        };
        void new Millrace(app.options).consumer(group).runBatches(insert, { ...letters, lingerMs });
        await shop.sleep(60_000);
      }
      expect([[...rows], await buried(shop)]).toEqual([[0, 1, 2, 4, 5], ["3"]]);
    }),
  );
});

describe("a typed topic's invalid record", () => {
  async function read(shop, onInvalid, options, handle = () => undefined) {
    await shop.site.write("orders", ["{", "3"]);
    const lists = [];
    const consumer = clientOf(shop)
      .topic("orders", { value: json() })
      .consumer({ group: "warehouse", from: "earliest", onInvalid });
    const note = (records) => handle(lists.push(records.map(({ value }) => value)));
    const outcome = await consumer.runBatches(note, { ...untilEnd, ...options }).then(
      () => "ok",
      ({ code }) => code,
    );
    await consumer.close();
    return [lists.join(" "), outcome, ...(await committed(shop))];
  }

  it.each([
    ["ends the run after the records before it", "fail", {}, ["0,1", "INVALID_RECORD", 2]],
    ["becomes the only dead letter", "fail", letters, ["0,1 3", "ok", 4]],
    ["is left out", "skip", {}, ["0,1,3", "ok", 4]],
  ])("%s", (_, onInvalid, options, expected) =>
    Shop.run({ records: 2 }, async (shop) => {
      expect(await read(shop, onInvalid, options)).toEqual(expected);
    }),
  );

  it("goes to onInvalid once, although its list is retried", () =>
    Shop.run({ records: 2 }, async (shop) => {
      let count = 0;
      const failFirst = (number) => refusing(1)([number]);
      const seen = await read(shop, () => count++, { retry: { attempts: 2 } }, failFirst);
      expect([count, ...seen]).toEqual([1, "0,1,3 0,1,3", "ok", 4]);
    }));
});

describe("until", () => {
  it("holds beside later records, which the next run gets", () =>
    Shop.run({ records: 6, partitions: 2 }, async (shop) => {
      const consumer = clientOf(shop).consumer(group);
      const rows = [];
      const insert = (records) => shop.sleep(2_000).then(() => rows.push(...numbersOf(records)));
      await consumer.runBatches(insert, { until: { offset: 2 }, maxRecords: 1 });
      expect([rows.splice(0).sort(), await committed(shop)]).toEqual([
        [0, 1, 2, 3],
        [2, 2],
      ]);
      await consumer.runBatches(insert, untilEnd);
      expect(rows.sort()).toEqual([4, 5]);
    }));

  it("waits for its commit while the broker is away for a minute", () =>
    Shop.run({ records: 2 }, async (shop) => {
      const lists = await listsOf(shop, {}, () => shop.site.host.hosts[0].crash({}, 60_000));
      expect([lists, await committed(shop)]).toEqual([[[0, 1]], [2]]);
    }));

  it.each([
    ["CLOSED", ({ client }) => void client.close()],
    ["CLOSED", ({ consumer }) => void consumer.close()],
    ["ABORTED", ({ stop }) => stop.abort()],
  ])("rejects with %s if it is stopped before, and keeps what is done", (code, end) =>
    Shop.run({ records: 4 }, async (shop) => {
      const client = clientOf(shop);
      const [consumer, stop] = [client.consumer(group), new AbortController()];
      const options = { ...untilEnd, maxRecords: 2, signal: stop.signal };
      const running = consumer.runBatches(() => end({ client, consumer, stop }), options);
      await expect(running).rejects.toMatchObject({ code });
      await client.close();
      expect(await committed(shop)).toEqual([2]);
    }),
  );

  it("does not resolve because it has lost the partition of its last list", () =>
    Shop.run({ records: 2, partitions: 2 }, async (shop) => {
      const app = shop.app();
      const other = clientOf(shop).consumer(group);
      const consumer = new Millrace(app.options).consumer(group);
      other.pause();
      void other.run(() => undefined);
      await Promise.all([other.ready(), consumer.ready()]);
      await shop.until(() => [other, consumer].every((each) => each.partitions().length === 1));
      let freezes = 1;
      const rows = [];
      const insert = async (records, { signal }) => {
        await app.process.sleep(2_000);
        app.process.machine.pause(freezes-- > 0 ? 60_000 : 0);
        await app.process.sleep(100_000, signal);
        rows.push(...numbersOf(records));
      };
      await consumer.runBatches(insert, untilEnd);
      expect(rows).toHaveLength(1);
    }));

  it("stays open in a shutdown for the handler that awaits it", () =>
    Shop.run({ records: 1 }, async (shop) => {
      const client = clientOf(shop);
      const rows = [];
      await client.consumer({ ...group, group: "outer" }).run(async () => {
        const copy = client.consumer(group).runBatches((list) => rows.push(...list), untilEnd);
        void client.close();
        await copy;
      });
      expect(rows).toHaveLength(1);
    }));
});

it("refuses what lists cannot do", () =>
  Shop.run({ records: 1 }, async (shop) => {
    const client = clientOf(shop);
    const typed = client.topic("orders", { value: json() });
    const refused = [{ transactional: true }, { orderBy: "key" }, { maxRecords: 0 }];
    const calls = [
      ...refused.map((options) => client.consumer(group).runBatches(() => undefined, options)),
      typed.consumer({}).runBatches("no function"),
      client.consumer({ ...group, mode: "queue" }).runBatches(() => undefined),
      typed.consumer({ group: "jobs", mode: "queue" }).runBatches(() => undefined),
    ];
    const outcomes = await Promise.allSettled(calls);
    expect(outcomes.map(({ reason }) => reason.message.split(": ").slice(0, 2).join(" "))).toEqual(
      ["transactional", "orderBy", "maxRecords", "handler", "mode", "mode"].map(
        (name) => `INVALID_CONFIG_VALUE ${name}`,
      ),
    );
  }));
