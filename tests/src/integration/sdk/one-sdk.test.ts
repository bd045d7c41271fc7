// The ways to consume share one topic definition, one life cycle and one way to write durations.

import { Streams, testStreams, tumbling } from "@millrace/streams";
import { createTestBroker } from "@millrace/testing";
import { Consumer, ConsumerRecord, json, Millrace, QueueConsumer, text } from "millrace";
import { describe, expect, expectTypeOf, it } from "vitest";
import { z } from "zod";
import { simulated } from "./sdk-world.js";

const Order = z.object({ amount: z.number() });
type Order = z.infer<typeof Order>;
const compacted = { config: { "cleanup.policy": "compact" } };

async function all<T>(items: AsyncIterable<T>): Promise<T[]> {
  const list = [];
  for await (const item of items) {
    list.push(item);
  }
  return list;
}

describe("a topic's definition", () => {
  it("serves consumers, queues, tables and streams", async () => {
    await using broker = await createTestBroker();
    const client = broker.client();
    await client.admin().createTopics([{ name: "orders", ...compacted }, { name: "sums" }]);
    const orders = client.topic("orders", { value: Order, register: true });
    const sums = client.topic("sums", {
      key: json<{ id: string }>(),
      value: z.object({ at: z.coerce.date(), sum: z.number() }),
      register: true,
    });
    await orders.send({ key: "a", value: { amount: 2 }, headers: [{ key: "x", value: "y" }] });

    const table = client.table(orders);
    await table.ready();
    expectTypeOf(table.get).toEqualTypeOf<(key: string) => Order | undefined>();
    expect([...table]).toEqual([["a", { amount: 2 }]]);

    for await (const job of client.consumer({ mode: "queue", group: "q", topics: orders })) {
      expect([job.value.amount, job.attempt, job.header("x")]).toEqual([2, 1, "y"]);
      break;
    }

    const app = new Streams({ client, name: "app" });
    app
      .stream(orders)
      .map(({ value }) => ({ at: new Date(5), sum: value.amount }))
      .to(sums, { key: ({ key }) => ({ id: key ?? "" }) });
    const running = app.run();
    await expect.poll(() => app.health().processed, { timeout: 30_000 }).toBe(1);
    await app.close();
    await running;
    const consumer = client.consumer({ topics: sums, from: "earliest" });
    const [batch] = await all(consumer.batches({ until: "end" }));
    expect([...(batch ?? [])]).toMatchObject([
      { key: { id: "a" }, value: { at: new Date(5), sum: 2 } },
    ]);
  });

  it("gives a stream its types and its checks", async () => {
    await using client = new Millrace("ws://127.0.0.1:1");
    const orders = client.topic("orders", { key: text(), value: Order });
    const names = client.topic("names", { value: text() });
    const out = client.topic("out", { key: text(), value: text() });
    const app = new Streams({ name: "app" });
    const stream = app.stream(orders);
    stream.join(app.table(names), ({ value }, name) => `${name} ${value.amount}`).to(out);
    // @ts-expect-error The definition has the codecs.
    expect(() => app.stream(orders, { value: text() })).toThrow(/value: the definition/);
    const tester = testStreams(app);
    tester.write(names, { key: "a", value: "Ada" });
    tester.write(orders, { key: "a", value: { amount: 1 } });
    expect(tester.read(out)).toMatchObject([{ key: "a", value: "Ada 1" }]);

    const other = new Streams({ name: "other" });
    // @ts-expect-error An order is no text.
    other.stream(orders).to(out);
    expect(() => testStreams(other).write(orders, { key: "a", value: { amount: 1 } })).toThrow(
      /expected a string/,
    );
  });

  it("refuses an operator that returns a promise", () => {
    const app = new Streams({ name: "app" });
    const later = app.stream("in").filter(() => Promise.resolve(false));
    // @ts-expect-error Operators must be synchronous.
    later.to("out");
    expect(() => testStreams(app).write("in", { value: 1 })).toThrow(/synchronous/);
  });

  it("has consumers and records with every untyped method", () =>
    simulated(async ({ client }) => {
      await client.admin().createTopic("t");
      const topic = client.topic("t", { value: Order, producer: { lingerMs: "1ms" } });
      await topic.send({ key: "k", value: { amount: 1 } });
      await client.producer().send({ topic: "t", value: "not an order" });
      const consumer = topic.consumer({ group: "g", from: "earliest" });
      const [record] = await all(consumer.records({ until: { offset: 1 } }));
      const missing = (typed: unknown, { prototype }: { prototype: object }) =>
        Object.getOwnPropertyNames(prototype).filter((name) => !(name in Object(typed)));
      expect(missing(consumer, Consumer)).toEqual([]);
      expect(missing(topic.consumer({ mode: "queue", group: "q" }), QueueConsumer)).toEqual([]);
      expect(missing(record, ConsumerRecord)).toEqual([]);
      expect({ ...record?.copy() }).toMatchObject({ value: { amount: 1 }, headers: [] });
      expect(await consumer.lag()).toMatchObject([{ lag: 1 }]);
      const [batch] = await all(consumer.batches({ until: "end" }));
      expect(() => [...(batch ?? [])]).toThrow(/t-0@1/);
    }));
});

describe("every reader", () => {
  const gone = {
    code: "UNKNOWN_TOPIC_OR_PARTITION",
    reason: "the topic t was deleted",
    details: { topic: "t" },
  };

  it("reports a deleted topic with one error", () =>
    simulated(async ({ client, connect, sleep }) => {
      await client.admin().createTopics([{ name: "t", ...compacted }, { name: "out" }]);
      const plain = client.consumer({ topics: "t" });
      const group = client.consumer({ topics: "t", group: "g", from: "earliest" });
      const queue = client.consumer({ topics: "t", group: "q", mode: "queue" });
      const table = client.table("t");
      const app = new Streams({ client, name: "app" });
      app.stream("t").to("out");
      const errors: unknown[] = [];
      const readers: { on(name: "topicDeleted", listener: (error: unknown) => void): unknown }[] = [
        plain,
        group,
        queue,
        table,
        app,
      ];
      for (const reader of readers) {
        reader.on("topicDeleted", (error) => errors.push(error));
      }
      const runs = [plain.run(() => {}), group.run(() => {}), queue.run(() => {}), app.run()];
      const ends = Promise.allSettled(runs);
      await sleep(5_000);
      await connect().admin().deleteTopic("t");
      await sleep(30_000);
      expect(errors).toMatchObject(readers.map(() => gone));
      for (const reader of [plain, group, queue, table]) {
        expect(reader.health().partitions).toMatchObject([{ state: "stalled", code: gone.code }]);
      }
      expect(app.health().stalledMs).toBeGreaterThan(10_000);
      await Promise.all([group.close(), queue.close()]);
      expect(await ends).toMatchObject([
        { reason: gone },
        { status: "fulfilled" },
        { status: "fulfilled" },
        { reason: { code: "INVALID_CONFIG_VALUE", cause: gone } },
      ]);
    }));

  it.each([undefined, "g"])("names the deletion that ends a bounded loop, in group %s", (group) =>
    simulated(async ({ client, connect, sleep }) => {
      await client.admin().createTopic("t");
      const consumer = client.consumer({ topics: "t", group, from: "earliest" });
      const ends = Promise.allSettled([all(consumer.records({ until: { offset: 9 } }))]);
      await sleep(5_000);
      await connect().admin().deleteTopic("t");
      expect(await ends).toMatchObject([{ reason: gone }]);
    }),
  );

  it("reports a deleted topic as a stream when a group does", () =>
    simulated(async ({ client, connect, sleep }) => {
      await client.admin().createTopics([{ name: "t" }, { name: "out" }]);
      const app = new Streams({ client, name: "app" });
      app.stream("t").to("out");
      const ends = Promise.allSettled([app.run()]);
      await sleep(11_000);
      await connect().admin().deleteTopic("t");
      await sleep(6_000);
      expect(app.health().state).toBe("stopped");
      expect(await ends).toMatchObject([{ reason: { cause: gone } }]);
    }));

  it("warns about a listener for an unknown event", () =>
    simulated(async ({ client, warnings }) => {
      await client.admin().createTopic("t", compacted);
      const readers = [
        client.consumer({ topics: "t" }),
        client.consumer({ topics: "t", group: "q", mode: "queue" }),
        client.table("t"),
        new Streams({ client, name: "app" }),
      ] as { on(name: string, listener: () => void): unknown; close(): Promise<void> }[];
      for (const reader of readers) {
        reader.on("stalled", () => {});
        expect(() => reader.on("error", () => {})).toThrow(/on: error is no event.*stalled/);
        await reader.close();
      }
      expect(warnings).toEqual([]);
    }));

  it("pauses and resumes, as a queue and as a stream", () =>
    simulated(async ({ client, sleep }) => {
      await client.admin().createTopics([{ name: "t" }, { name: "out" }]);
      const seen: unknown[] = [];
      await using queue = client.consumer({ topics: "t", group: "q", mode: "queue" });
      await using app = new Streams({ client, name: "app", deadLetter: "dead" });
      app.on("failed", ({ isFinal, offset }) => seen.push(`failed ${offset} ${isFinal}`));
      app.stream("t").to("out");
      void queue.run((job) => seen.push(`job ${job.attempt}`));
      void app.run();
      await sleep(5_000);
      queue.pause();
      app.pause();
      await client.producer().send({ topic: "t", value: "no JSON" });
      await sleep(60_000);
      expect(seen).toEqual([]);
      expect(queue.health().partitions).toMatchObject([{ state: "paused", reason: "user" }]);
      expect(app.health()).toMatchObject({ isPaused: true, stalledMs: 0 });
      queue.resume();
      app.resume();
      await sleep(5_000);
      expect(seen.sort()).toEqual(["failed 0 true", "job 1"]);
      await app.close({ timeoutMs: "1m" });
      await app.run();
      expect(app.health().state).toBe("stopped");
    }));
});

describe("settings", () => {
  it("take durations with units", () =>
    simulated(async ({ client, sleep }) => {
      const admin = client.admin({ timeoutMs: "10s" });
      await admin.createTopic("t", { config: { "retention.ms": "7d" }, timeoutMs: "1m" });
      await admin.alterConfig({ topic: "t" }, { set: { "retention.bytes": "1GiB" } });
      const { config } = await admin.describeTopic("t");
      expect(config.filter(({ source }) => source === "topic")).toMatchObject([
        { key: "retention.bytes", value: "1073741824" },
        { key: "retention.ms", value: "604800000" },
      ]);
      await client.producer().send({ topic: "t", value: "x", delayMs: "1m", ttlMs: "1h" });
      const consumer = client.consumer({ topics: "t", from: "earliest", maxWaitMs: "1s" });
      await sleep(50_000);
      expect(await all(consumer.records({ until: "end" }))).toHaveLength(0);
      await sleep(20_000);
      expect(await all(consumer.records({ until: "end" }))).toHaveLength(1);
      expect(tumbling({ sizeMs: "1h30m", graceMs: "1.5s" })).toMatchObject({
        sizeMs: 5_400_000,
        graceMs: 1_500,
      });
      expect(() => client.producer({ lingerMs: "soon" })).toThrow(/lingerMs: Expected a duration/);
      expect(() => client.producer({ lingerMs: "1h" })).toThrow(/lingerMs: expected/);
      await expect(admin.createTopic("u", { config: { "retention.ms": "1M" } })).rejects.toThrow(
        /retention.ms: "1M" can mean/,
      );
    }));

  it("get a warning where a topic differs from what the program expects", () =>
    simulated(async ({ client, sleep, warnings }) => {
      const admin = client.admin();
      const same = { ifNotExists: true, partitions: 1, config: { "retention.ms": "1d" } };
      await admin.createTopic("t", same);
      await admin.createTopic("t", same);
      await admin.createTopic("c", compacted);
      await client.table("c").ready();
      expect(warnings).toEqual([]);
      await admin.createTopic("t", { ...same, partitions: 2 });
      await admin.createTopic("t", { ...same, ...compacted });
      await sleep(1_000);
      expect(warnings.join()).toMatch(/differs.*differs/);
    }));

  it("accept NestJS' logger", async () => {
    const lines: string[] = [];
    const logger = { log() {}, error() {}, warn: (line: string) => lines.push(line) };
    await new Millrace({ bootstrap: "ws://127.0.0.1:1", logger, colour: 1 } as never).close();
    // NestJS adds the time itself.
    expect(lines).toEqual([expect.stringMatching(/^WARN +colour: unknown option/)]);
  });

  it("reach the log with advice that can be copied", async () => {
    const lines: string[] = [];
    const logger = { log() {}, error() {}, warn: (line: string) => lines.push(line) };
    await using broker = await createTestBroker();
    await using client = new Millrace({ bootstrap: broker.url, logger });
    await client.admin().createTopic("t");
    client.consumer({ topics: "t", colour: "red" } as never);
    expect(lines).toEqual([expect.stringContaining("colour: unknown option")]);
  });
});
