// The SDK against a real broker in this process, over real sockets and files.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { silentLogger } from "@millrace/runtime";
import { createBrowserRuntime } from "@millrace/runtime/browser";
import { type RunningServer, startServer } from "@millrace/server";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { WebSocket } from "ws";
import { Millrace as BrowserMillrace } from "./browser.js";
import { type ConsumerRecord, Millrace } from "./index.js";
import { MillraceReader } from "./reader.js";

const directory = mkdtempSync(join(tmpdir(), "millrace-sdk-"));
let server: RunningServer;

const start = (port: number): Promise<RunningServer> =>
  startServer({ port, dataDirectory: join(directory, "data"), logger: silentLogger });

const quiet = (bootstrap: string): Millrace => new Millrace({ bootstrap, logger: silentLogger });

async function read(
  records: AsyncIterable<ConsumerRecord>,
  count: number,
): Promise<ConsumerRecord[]> {
  const all: ConsumerRecord[] = [];
  for await (const record of records) {
    all.push(record);
    if (all.length === count) {
      break;
    }
  }
  return all;
}

beforeAll(async () => {
  server = await start(0);
});

afterAll(async () => {
  await server.stop();
  rmSync(directory, { recursive: true });
});

describe("Millrace", () => {
  it("brings headers along, as text by their name", async () => {
    await using client = quiet(server.url);
    await client.admin().createTopic("traced");
    const headers = [
      { key: "trace", value: "1" },
      { key: "trace", value: "2" },
    ];
    await client.producer().send({ topic: "traced", value: "a", headers });
    const [record] = await read(client.consumer({ topics: "traced", from: "earliest" }), 1);
    expect([record?.header("trace"), record?.header("other")]).toEqual(["2", null]);
    expect(JSON.parse(JSON.stringify(record))).toMatchObject({ value: "a", headers });
  });

  it("creates a topic, sends to it and reads it back in order", async () => {
    await using client = quiet(server.url);
    expect(client.clusterId).toBeNull();
    await client.admin().createTopic("orders", { partitions: 3 });
    const producer = client.producer();
    const sent = await Promise.all(
      Array.from({ length: 300 }, (_, number) =>
        producer.send({ topic: "orders", key: `${number % 10}`, value: `${number}` }),
      ),
    );
    expect(client.clusterId).toBe(server.clusterId);
    const places = new Set(sent.map(({ partition, offset }) => `${partition}/${offset}`));
    expect(places.size).toBe(300);
    expect(sent.every(({ fsynced, replicas }) => fsynced && replicas === 1)).toBe(true);
    const records = await read(client.consumer({ topics: ["orders"], from: "earliest" }), 300);
    for (let key = 0; key < 10; key++) {
      const values = records
        .filter((record) => record.keyText() === `${key}`)
        .map((record) => Number(record.text()));
      expect(values).toEqual(Array.from({ length: 30 }, (_, index) => index * 10 + key));
    }
  });

  it("tells a console what happens, a line of text each", async () => {
    const lines: string[] = [];
    const write = (line: string): number => lines.push(line);
    const logger = { debug: write, info: write, warn: write, error: write };
    await using client = new Millrace({ bootstrap: server.url, logger });
    await client.admin().createTopic("failing");
    await client.producer().send({ topic: "failing", value: "bad" });
    const consumer = client.consumer({ topics: "failing", from: "earliest" });
    const running = consumer.run(() => Promise.reject(new TypeError("no amount")));
    await expect(running).rejects.toThrow("no amount");
    const [line] = lines.filter((each) => each.includes("a record failed"));
    expect(line).toContain("WARN  a record failed topic=failing partition=0 offset=0 attempts=1");
    expect(line).toMatch(/^\d{4}-\d\d-\d\dT[\d:.]+Z WARN /);
    expect(line).toContain("TypeError: no amount");
    expect(lines.filter((each) => each.includes(" DEBUG "))).toEqual([]);
  });

  it("warns of a second argument, which it ignores", async () => {
    const warnings = [];
    const logger = { info() {}, error() {}, warn: (line) => warnings.push(line) };
    await new Millrace({ bootstrap: server.url, logger }, undefined).close();
    expect(warnings).toEqual([]);
    await new Millrace({ bootstrap: server.url, logger }, { clientId: "shop" }).close();
    expect(warnings).toEqual([
      expect.stringContaining("new Millrace({ bootstrap: url, ...options })"),
    ]);
  });

  it("speaks from the browser entry too, over a browser's WebSocket", async () => {
    const runtime = createBrowserRuntime({ logger: silentLogger, webSocket: WebSocket as never });
    await using client = new BrowserMillrace({ bootstrap: server.url, runtime });
    await client.admin().createTopic("from-a-page");
    await client.producer().send({ topic: "from-a-page", value: "hello" });
    const [record] = await read(client.consumer({ topics: ["from-a-page"], from: "earliest" }), 1);
    expect(record?.text()).toBe("hello");
  });

  it("goes on by itself after the broker was stopped and started again", async () => {
    await using client = quiet(server.url);
    await client.admin().createTopic("steady");
    const producer = client.producer();
    const consumer = client.consumer({ topics: ["steady"], from: "earliest" });
    await producer.send({ topic: "steady", value: "before" });
    const reading = read(consumer, 2);
    const { port } = server;
    await server.stop();
    const sending = producer.send({ topic: "steady", value: "after" });
    server = await start(port);
    expect((await sending).offset).toBe(1);
    expect((await reading).map((record) => record.text())).toEqual(["before", "after"]);
  });

  it("gives up what cannot be sent when the time given to close is over", async () => {
    const client = quiet("ws://127.0.0.1:1");
    const lost = client
      .producer()
      .send({ topic: "orders", value: "never" })
      .catch((error: unknown) => error);
    await client.close({ timeoutMs: 20 });
    expect(await lost).toMatchObject({ code: "CLOSED", details: { definite: true } });
  });

  it.each([
    ["group", {}],
    ["queue", { mode: "queue" }],
  ])("lets the running handler of a %s send while it closes", async (group, options) => {
    const client = quiet(server.url);
    const [topics, next] = [`jobs-${group}`, `next-${group}`];
    await client.admin().createTopic(topics);
    await client.admin().createTopic(next);
    const producer = client.producer();
    await producer.send({ topic: topics, value: "job" });
    let closing: Promise<void> | undefined;
    await client.consumer({ group, topics, from: "earliest", ...options }).run(async () => {
      closing = client.close();
      await sleep(50);
      await producer.send({ topic: next, value: "sent" });
      await client.transaction((it) => it.send({ topic: next, value: "committed" }));
      await client.consumer({ topics }).ready();
    });
    await closing;
    expect(() => client.consumer({ topics })).toThrow("closed");
    await using reader = quiet(server.url);
    const records = await read(reader.consumer({ topics: next, from: "earliest" }), 2);
    expect(records.map((record) => record.text())).toEqual(["sent", "committed"]);
  });

  it("sends what producers hold before it closes, and then is closed for everybody", async () => {
    const client = quiet(server.url);
    const admin = client.admin();
    await admin.createTopic("last-words");
    const producer = client.producer({ lingerMs: 10_000 });
    const consumer = client.consumer({ topics: ["last-words"], from: "earliest" });
    const waiting = read(consumer, 1000).catch((error: unknown) => error);
    const sending = Array.from({ length: 100 }, (_, number) =>
      producer.send({ topic: "last-words", value: `${number}` }),
    );
    await Promise.all([client.close(), client.close()]);
    expect((await Promise.all(sending)).map(({ offset }) => offset)).toEqual(
      Array.from({ length: 100 }, (_, offset) => offset),
    );
    await waiting;
    expect(client.isClosed).toBe(true);
    await expect(producer.send({ topic: "last-words", value: "x" })).rejects.toMatchObject({
      code: "CLOSED",
    });
    await expect(admin.listTopics()).rejects.toMatchObject({ code: "CLOSED" });
    expect(() => client.producer()).toThrow("CLOSED");
    await client.close();
  });

  it("says how to create a topic that does not exist, from producer and consumer", async () => {
    await using client = quiet(server.url);
    const hint = "millrace topics create nowhere";
    await expect(client.producer().send({ topic: "nowhere", value: "x" })).rejects.toThrow(hint);
    await expect(read(client.consumer({ topics: ["nowhere"] }), 1)).rejects.toThrow(hint);
  });

  it("gives up a record after deliveryTimeoutMs while no broker answers, and says why", async () => {
    // Nothing listens at port 1.
    await using client = quiet("ws://127.0.0.1:1");
    const producer = client.producer({ deliveryTimeoutMs: 300, requestTimeoutMs: 200 });
    await expect(producer.send({ topic: "orders", value: "x" })).rejects.toMatchObject({
      code: "DELIVERY_TIMEOUT",
      retriable: true,
      message: expect.stringContaining("nothing listens"),
    });
  });

  it("administers topics, configurations and offsets", async () => {
    await using client = quiet(server.url);
    const admin = client.admin();
    await admin.createTopic("ledger", { partitions: 2, config: { "retention.ms": 60_000 } });
    expect(await admin.createTopic("ledger", { ifNotExists: true })).toMatchObject({
      partitions: 2,
      created: false,
    });
    await expect(admin.createTopic("ledger")).rejects.toMatchObject({
      code: "TOPIC_ALREADY_EXISTS",
    });
    await admin.alterConfig({ topic: "ledger" }, { set: { "retention.ms": 120_000 } });
    const { entries } = await admin.describeConfig({ topic: "ledger" }, { keys: ["retention.ms"] });
    expect(entries).toMatchObject([{ key: "retention.ms", value: "120000", source: "topic" }]);
    await admin.createPartitions("ledger", 4);
    const producer = client.producer();
    for (let number = 0; number < 5; number++) {
      await producer.send({
        topic: "ledger",
        partition: 3,
        value: `${number}`,
        timestamp: number + 1,
      });
    }
    const at = async (spec: Parameters<typeof admin.listOffsets>[1]) =>
      (await admin.listOffsets("ledger", spec, { partitions: [3] }))[0]?.offset;
    expect(await at("latest")).toBe(5);
    expect(await at({ timestamp: 3 })).toBe(2);
    expect(await at({ timestamp: 999 })).toBeNull();
    expect(await at("maxTimestamp")).toBe(4);
    expect(await admin.deleteRecords("ledger", [{ partition: 3, beforeOffset: 2 }])).toEqual([
      { partition: 3, lowWatermark: 2 },
    ]);
    expect(await at("earliest")).toBe(2);
    const { partitions } = await admin.describeTopic("ledger");
    expect(partitions[3]).toMatchObject({ logStartOffset: 2, highWatermark: 5, state: "online" });
    const results = await admin.deleteTopics(["ledger", "nowhere"]);
    expect(results.map(({ ok }) => ok)).toEqual([true, false]);
    await expect(admin.describeTopic("ledger")).rejects.toMatchObject({
      code: "UNKNOWN_TOPIC_OR_PARTITION",
    });
  });

  it("skips nothing when a kept position is gone, by retention or with its topic", async () => {
    await using client = quiet(server.url);
    const admin = client.admin();
    const fill = async (values: readonly string[]): Promise<void> => {
      await admin.createTopic("kept");
      await client.producer().send(values.map((value) => ({ topic: "kept", value })));
    };
    await fill(["0", "1", "2", "3", "4"]);
    const first = client.consumer({ topics: "kept", from: "earliest" });
    for await (const record of first) {
      if (record.offset === 1) {
        break;
      }
    }
    const positions = first.processedPositions();
    expect(positions).toMatchObject([{ topic: "kept", partition: 0, offset: 1 }]);

    await admin.deleteRecords("kept", [{ partition: 0, beforeOffset: 3 }]);
    const later = await read(client.consumer({ partitions: positions }), 2);
    expect(later.map((record) => record.text())).toEqual(["3", "4"]);

    await admin.deleteTopic("kept");
    await fill(["new 0", "new 1"]);
    const last = await read(client.consumer({ partitions: positions }), 2);
    expect(last.map((record) => record.text())).toEqual(["new 0", "new 1"]);
  });

  it("says what a consumer waits for when the broker advertises a wrong address", async () => {
    const options = { port: 0, dataDirectory: join(directory, "lost"), logger: silentLogger };
    const first = await startServer(options);
    await using before = quiet(first.url);
    await before.admin().createTopic("x");
    await first.stop();
    const lost = await startServer({ ...options, advertise: "ws://127.0.0.1:1" });
    await using client = quiet(`ws://127.0.0.1:${lost.port}`);
    const consumer = client.consumer({ topics: "x", from: "earliest" });
    const waiting = consumer.records().next();
    await expect.poll(() => consumer.health().stalledMs).toBeGreaterThan(0);
    expect(consumer.health().partitions).toMatchObject([
      {
        topic: "x",
        partition: 0,
        state: "stalled",
        code: "CONNECTION_FAILED",
        reason: expect.stringContaining("ws://127.0.0.1:1"),
      },
    ]);
    await client.close();
    await waiting;
    await lost.stop();
  });

  it("refuses an address that cannot be one, at once", () => {
    expect(() => new Millrace("http://127.0.0.1:9092")).toThrow("write ws:// instead");
    expect(() => new Millrace([])).toThrow("at least one");
  });
});

describe("the light reader", () => {
  const open = (): MillraceReader =>
    new MillraceReader({
      bootstrap: server.url,
      logger: silentLogger,
      runtime: createBrowserRuntime({ webSocket: WebSocket as never }),
    });

  it("reads in a group, and commits when it closes", async () => {
    await using client = quiet(server.url);
    await client.admin().createTopic("light");
    for (const value of ["first", "second"]) {
      await client.producer({ compression: "lz4" }).send({ topic: "light", value });
      await using reader = open();
      const consumer = reader.consumer({ topics: "light", group: "light", from: "earliest" });
      const records = await read(consumer.records({ until: "end" }), 10);
      expect(records.map((record) => record.text())).toEqual([value]);
    }
  });

  it("reads and follows one key", async () => {
    await using client = quiet(server.url);
    await using reader = open();
    await client.admin().createTopic("inboxes", { config: { "key.index": "true" } });
    const producer = client.producer();
    await producer.send(["ada", "bob"].map((key) => ({ topic: "inboxes", key, value: key })));
    const inbox = reader.key("inboxes", "ada");
    const { records, version } = await inbox.read();
    await producer.send({ topic: "inboxes", key: "ada", value: "news" });
    const later = await read(inbox.watch({ after: version }), 1);
    expect([...records, ...later].map((record) => record.text())).toEqual(["ada", "news"]);
  });

  it("refuses a wrong address, a queue, and a consumer after its close", async () => {
    const refusal = (code: string): Error => expect.objectContaining({ code });
    expect(() => new MillraceReader(undefined as never)).toThrow(/bootstrap/);
    const reader = open();
    expect(() => reader.consumer({ topics: "light", group: "g", mode: "queue" } as never)).toThrow(
      refusal("INVALID_CONFIG_VALUE"),
    );
    await reader.close();
    expect(() => reader.consumer({ topics: "light" })).toThrow(refusal("CLOSED"));
  });
});

it.each([
  ["plain", {}, /concurrency: 100/],
  ["ordered", { concurrency: 8 }, /handlers are free/],
  ["keyed", { concurrency: 8, orderBy: "key" }, /^none$/],
] as const)("advises a %s run with a backlog", async (name, options, advice) => {
  await using client = quiet(server.url);
  const topic = `advice-${name}`;
  await client.admin().createTopic(topic);
  await client
    .producer()
    .send(Array.from({ length: 700 }, (_, at) => ({ topic, key: `${at}`, value: "" })));
  const consumer = client.consumer({ topics: topic, from: "earliest" });
  const seen: string[] = [];
  await consumer.run(async () => {
    await new Promise(setImmediate);
    if (seen.push(consumer.health().advice ?? "none") === 700) {
      void consumer.close();
    }
  }, options);
  expect(seen[100]).toBe("none");
  expect(seen[600]).toMatch(advice);
});
