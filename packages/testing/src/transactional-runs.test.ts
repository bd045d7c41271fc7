// `run` with `transactional: true`, from a topic to a topic, through brokers that fail and members that come and go.

import { MillraceError, partitionForKey } from "@millrace/protocol";
import type { RunOptions } from "millrace";
import { describe, expect, it } from "vitest";
import { createTestBroker, createTestCluster, type TestBroker, type TestCluster } from "./index.js";

type Source = Pick<TestBroker | TestCluster, "client" | "records">;

const numbers = (count: number): readonly string[] =>
  Array.from({ length: count }, (_, index) => String(index));

async function fill(source: Source, count: number): Promise<readonly string[]> {
  const values = numbers(count);
  const producer = source.client().producer();
  await producer.send(values.map((value) => ({ topic: "orders", key: value, value })));
  return values;
}

const member = (source: Source) =>
  source
    .client()
    .consumer({ group: "billing", topics: "orders", from: "earliest", retryBackoffMs: 10 });

/** Sorted as text. */
async function invoices(source: Source, topic = "invoices"): Promise<readonly string[]> {
  return (await source.records(topic)).map((record) => record.text() ?? "").sort();
}

/** Resolves when as many invoices as orders are there. */
async function untilAll(source: Source, count: number, topics = "invoices"): Promise<void> {
  const reader = source.client().consumer({ topics, from: "earliest" });
  let seen = 0;
  for await (const _ of reader) {
    seen++;
    if (seen === count) {
      break;
    }
  }
  await reader.close();
}

const options = { transactional: true, concurrency: 8, orderBy: "key" } as const;

describe("a transactional run", () => {
  it("commits results and positions together, and a restart goes on behind them", async () => {
    await using broker = await createTestBroker({ topics: ["orders", "invoices"] });
    const values = await fill(broker, 50);
    const first = member(broker);
    const running = first.run((order, tx) => {
      tx.send({ topic: "invoices", key: order.key, value: order.text() });
    }, options);
    await untilAll(broker, 50);
    await first.close();
    await running;
    const second = member(broker);
    const again = second.run((order, tx) => tx.send({ topic: "invoices", value: order.text() }), {
      ...options,
    });
    await second.ready();
    expect(second.positions().reduce((sum, { offset }) => sum + offset, 0)).toBe(50);
    await second.close();
    await again;
    expect(await invoices(broker)).toEqual([...values].sort());
  });

  it("ends with an error when somebody deletes a topic that its results go to", async () => {
    await using broker = await createTestBroker({ topics: ["orders", "invoices"] });
    await fill(broker, 50);
    const consumer = member(broker);
    let handled = 0;
    const running = consumer.run(async (order, tx) => {
      handled++;
      if (handled === 20) {
        await broker.client().admin().deleteTopic("invoices");
      }
      tx.send({ topic: "invoices", value: order.text() });
    }, options);
    await expect(running).rejects.toMatchObject({ code: "UNKNOWN_TOPIC_OR_PARTITION" });
    expect(consumer.positions()).not.toEqual([]);
    await consumer.close();
  });

  it("takes back what a failing handler sent, and nothing else", async () => {
    await using broker = await createTestBroker({ topics: ["orders", "invoices"] });
    const values = await fill(broker, 20);
    const consumer = member(broker);
    const running = consumer.run(
      (order, { attempt, send }) => {
        send({ topic: "invoices", value: order.text() });
        if (order.text() === "7" && attempt < 3) {
          throw new Error("no such customer yet");
        }
      },
      { ...options, retry: { attempts: 3, backoffMs: 1 } },
    );
    await untilAll(broker, 20);
    await consumer.close();
    await running;
    expect(await invoices(broker)).toEqual([...values].sort());
  });

  it("has one dead letter for a record that fails for good, and fails for one that cannot be stored", async () => {
    await using broker = await createTestBroker({ topics: ["orders", "invoices", "orders-dead"] });
    await broker.createTopic("small", { config: { "max.message.bytes": "200" } });
    await fill(broker, 10);
    const consumer = member(broker);
    const running = consumer.run(
      (order, tx) => {
        const isLarge = order.text() === "7";
        tx.send({ topic: "invoices", value: order.text() });
        tx.send({
          topic: "small",
          value: isLarge ? crypto.getRandomValues(new Uint8Array(1_000)) : "x",
        });
      },
      { ...options, deadLetter: "orders-dead" },
    );
    await Promise.all([untilAll(broker, 9), untilAll(broker, 1, "orders-dead")]);
    await consumer.close();
    await running;
    expect(await invoices(broker, "orders-dead")).toEqual(["7"]);
    expect(await invoices(broker)).toEqual(numbers(10).filter((value) => value !== "7"));
    expect(await broker.records("small")).toHaveLength(9);
  });

  it("processes each record once while members come and go", async () => {
    await using broker = await createTestBroker({ topics: [] });
    await broker.createTopic("orders", { partitions: 8 });
    await broker.createTopic("invoices", { partitions: 3 });
    const values = await fill(broker, 400);
    const start = () => {
      const consumer = member(broker);
      const running = consumer.run(async (order, tx) => {
        await new Promise((resolve) => setTimeout(resolve, 5));
        tx.send({ topic: "invoices", key: order.key, value: order.text() });
      }, options);
      return { consumer, running };
    };
    const all = [start()];
    const done = untilAll(broker, 400);
    for (let round = 0; round < 3; round++) {
      all.push(start());
      await all.at(-1)?.consumer.ready();
      broker.dropConnections();
      await all[round]?.consumer.close();
    }
    await done;
    for (const { consumer, running } of all) {
      await consumer.close();
      await running;
    }
    expect(await invoices(broker)).toEqual([...values].sort());
  });

  it("commits once when its coordinator is killed", async () => {
    await using cluster = await createTestCluster({ brokers: 3 });
    const admin = cluster.client().admin();
    await admin.createTopic("orders", { partitions: 4, replicationFactor: 3 });
    await admin.createTopic("invoices", { partitions: 4, replicationFactor: 3 });
    const values = await fill(cluster, 200);
    const consumer = member(cluster);
    const running = consumer.run(async (order, tx) => {
      await new Promise((resolve) => setTimeout(resolve, 10));
      tx.send({ topic: "invoices", key: order.key, value: order.text() });
    }, options);
    const done = untilAll(cluster, 200);
    await consumer.ready();
    const shard = partitionForKey(new TextEncoder().encode("billing"), 16);
    await (await cluster.leader("__consumer_offsets", shard)).kill();
    await done;
    await consumer.close();
    await running;
    expect(await invoices(cluster)).toEqual([...values].sort());
  });

  it("says what it cannot do", async () => {
    await using broker = await createTestBroker({ topics: ["orders"] });
    const client = broker.client();
    const refused = async (consumer: object, run: RunOptions = {}): Promise<string> =>
      await client
        .consumer({ topics: "orders", ...consumer })
        .run(() => undefined, { transactional: true, ...run })
        .then(String, (error: Error) => error.message);
    expect(await refused({})).toContain('group: "..."');
    expect(await refused({ group: "g", autoCommit: false })).toContain("autoCommit");
    expect(await refused({ group: "g", isolation: "uncommitted" })).toContain("isolation");
    await fill(broker, 1);
    const consumer = member(broker);
    const plain = consumer.run((_, context) => {
      (context as unknown as { send(record: object): void }).send({ topic: "orders", value: "x" });
    });
    await expect(plain).rejects.toThrow("transactional: true");
    let late: (() => void) | undefined;
    const running = consumer.run((order, tx) => {
      late = () => tx.send({ topic: "orders", value: order.text() });
      throw new Error("enough");
    }, options);
    await expect(running).rejects.toThrow("enough");
    expect(late).toThrow(MillraceError);
    await expect(
      consumer.commit([{ topic: "orders", partition: 0, offset: 0 }]),
    ).rejects.toMatchObject({ code: "INVALID_ARGUMENT" });
  });
});
