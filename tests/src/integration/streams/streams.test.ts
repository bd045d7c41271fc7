import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { memoryStore, Streams, type StreamsOptions, tumbling } from "@millrace/streams";
import { diskStore } from "@millrace/streams/disk";
import { createTestBroker, type TestBroker } from "@millrace/testing";
import { json, type Millrace } from "millrace";
import { afterEach, beforeEach, expect, it, onTestFinished } from "vitest";
import { millrace } from "../../support/cli/millrace.js";

let broker: TestBroker;
let client: Millrace;

beforeEach(async () => {
  broker = await createTestBroker();
  client = broker.client();
  await broker.createTopic("in", { partitions: 2 });
  await broker.createTopic("out");
});
afterEach(() => broker.close());

const appWith = (options: Partial<StreamsOptions> = {}) =>
  new Streams({ client, name: "app", commitIntervalMs: 10, ...options });

function counter(options: Partial<StreamsOptions> = {}, store = "n") {
  const app = appWith(options);
  app.stream("in", { value: json<number>() }).count(store).updates().to("out");
  return app;
}

const send = (count: number, key = (_: number) => "a", value = "1") =>
  client
    .producer()
    .send(Array.from({ length: count }, (_, index) => ({ topic: "in", key: key(index), value })));
const output = async (topic = "out") =>
  (await broker.records(topic)).map((record) => record.json());
const cli = (...words: string[]) => millrace(["streams", ...words, "--bootstrap", broker.url]);

/** Runs until the output has this many records, and returns the last health. */
async function runUntil(app: Streams, count: number) {
  const stop = new AbortController();
  const running = app.run({ signal: stop.signal });
  await Promise.race([
    running,
    expect.poll(async () => (await output()).length).toBeGreaterThanOrEqual(count),
  ]);
  const health = app.health();
  stop.abort();
  await running;
  return health;
}

it("restores a memory store from the changelog, and a disk store from its tail", async () => {
  const directory = mkdtempSync(join(tmpdir(), "millrace-streams-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const restoredAfter = async (count: number, store?: StreamsOptions["store"]) => {
    await send(1, () => "0");
    const { tasks } = await runUntil(counter({ store }), count);
    return tasks.reduce((sum, task) => sum + task.restoredRecords, 0);
  };
  await send(1_000, String);
  await restoredAfter(1_001, diskStore({ directory }));
  expect(await restoredAfter(1_002)).toBeGreaterThan(400);
  const tail = await restoredAfter(1_003, diskStore({ directory }));
  expect(tail).toBeGreaterThan(0);
  expect(tail).toBeLessThan(20);
  expect((await output()).slice(-2)).toEqual([3, 4]);
});

it("processes expired records, and passes their expiry on only with their own values", async () => {
  await broker.createTopic("copies");
  await client.producer().send([
    { topic: "in", key: "a", value: "1", ttlMs: 1 },
    { topic: "in", key: "a", value: "2", ttlMs: 3_600_000 },
  ]);
  await new Promise((resolve) => setTimeout(resolve, 5));
  const app = appWith();
  const input = app.stream("in");
  input.to("copies");
  input.count("n").updates().to("out");
  await runUntil(app, 2);
  const headersOf = async (topic: string) =>
    (await broker.records(topic)).flatMap(({ headers }) => headers.map(({ key }) => key));
  expect(await output()).toEqual([1, 2]);
  expect(await headersOf("out")).toEqual([]);
  expect(await headersOf("copies")).toEqual(["__expires.at", "__expires.at"]);
});

it("emits the last window of a quiet stream whose other partition is empty", async () => {
  const app = appWith({ idleMs: 300 });
  app
    .stream("in")
    .keyBy("all", () => "k")
    .window(tumbling({ sizeMs: 500, graceMs: 0 }))
    .count("n")
    .final()
    .to("out");
  await client.producer().send({ topic: "in", value: "1", timestamp: 1_000 });
  await runUntil(app, 1);
  expect(await output()).toEqual([{ start: 1_000, end: 1_500, result: 1 }]);
});

it("reads a table to its end before the stream", async () => {
  await broker.createTopic("rows", { partitions: 2 });
  await send(1);
  for (let value = 1; value <= 20; value++) {
    await client.transaction((tx) => tx.send({ topic: "rows", key: "a", value: String(value) }));
  }
  const app = appWith();
  app
    .stream("in")
    .join(app.table("rows"), (_, row) => row)
    .to("out");
  await runUntil(app, 1);
  expect(await output()).toEqual([20]);
});

it("stops at a bad record with its earlier work committed, and continues with deadLetter", async () => {
  for (const value of ["1", "{", "1"]) {
    await send(1, undefined, value);
  }
  await expect(counter().run()).rejects.toMatchObject({
    code: "INVALID_RECORD",
    details: { topic: "in", offset: 1 },
  });
  await expect.poll(() => output()).toEqual([1]);
  expect(await runUntil(counter({ deadLetter: "dead" }), 2)).toMatchObject({ deadLetters: 1 });
  expect(await output()).toEqual([1, 2]);
  expect((await client.deadLetters("dead")).open).toMatchObject([
    { origin: { topic: "in", offset: 1 }, group: "app" },
  ]);
});

it("dead-letters a record whose output is too large for its topic", async () => {
  const app = appWith({ deadLetter: "dead" });
  app
    .stream("in", { value: json<number>() })
    .map(({ value }) => randomBytes(value).toString("base64"))
    .to("out");
  await send(1, undefined, "2000000");
  await send(1, undefined, "1");
  await runUntil(app, 1);
  await expect.poll(() => output("dead")).toEqual([2_000_000]);
});

it("raises the limit of a keyBy topic with that of its input", async () => {
  const measuring = () => {
    const app = appWith();
    app
      .stream("in")
      .keyBy("again", () => "b")
      .map(({ value }) => value.length)
      .to("out");
    return app;
  };
  await send(1, undefined, '"x"');
  await runUntil(measuring(), 1);
  await client.admin().alterConfig({ topic: "in" }, { set: { "max.message.bytes": 7_000_000 } });
  await send(1, undefined, JSON.stringify(randomBytes(4_500_000).toString("base64")));
  await runUntil(measuring(), 2);
  expect(await output()).toEqual([1, 6_000_000]);
});

it("dead-letters a record whose send cannot be stored, and keeps no state of it", async () => {
  await broker.createTopic("small", { config: { "max.message.bytes": "1000" } });
  await broker.createTopic("table", { config: { "cleanup.policy": "compact" } });
  const refused = [
    { topic: "missing", value: 1 },
    { topic: "no name", value: 1 },
    { topic: "small", value: crypto.getRandomValues(new Uint8Array(2_000)) },
    { topic: "small", value: 1, partition: 99 },
    { topic: "table", value: 1 },
  ];
  const app = appWith({ deadLetter: "dead", retry: { attempts: 1 } });
  app
    .stream("in", { value: json<number>() })
    .process<number, number>("route", ({ value }, { send, state }) => {
      const count = (state.get() ?? 0) + 1;
      state.set(count);
      send(refused[value] ?? { topic: "small", value });
      return [count];
    })
    .to("out");
  for (const value of [9, 0, 1, 2, 3, 4, 8]) {
    await send(1, undefined, String(value));
  }
  await runUntil(app, 2);
  expect(await output()).toEqual([1, 2]);
  await expect.poll(async () => (await output("small")).sort()).toEqual([8, 9]);
  await expect.poll(() => output("dead")).toEqual([0, 1, 2, 3, 4]);
});

it("stops when the memory store is full, and loses nothing", async () => {
  await send(100, String);
  await expect(counter({ store: memoryStore({ maxBytes: 5_000 }) }).run()).rejects.toMatchObject({
    code: "BUFFER_FULL",
    details: { store: "n" },
  });
  await runUntil(counter(), 100);
  expect(await output()).toEqual(Array(100).fill(1));
});

it("does not count again after the group's offsets are gone", async () => {
  await send(2);
  await runUntil(counter(), 2);
  await client.admin().deleteGroup("app");
  await send(1);
  await runUntil(counter(), 3);
  expect(await output()).toEqual([1, 2, 3]);
});

it("refuses a changed topology, more partitions and a deleted changelog", async () => {
  const refused = (text: string) => ({
    code: "INVALID_CONFIG_VALUE",
    message: expect.stringMatching(new RegExp(`${text}.*streams reset app`)),
  });
  await send(1);
  await runUntil(counter(), 1);
  await expect(counter({}, "renamed").run()).rejects.toMatchObject(refused("store renamed"));
  const app = counter();
  const running = expect(app.run()).rejects.toMatchObject(refused("topic in"));
  await expect.poll(() => app.health().tasks).toHaveLength(2);
  await client.admin().createPartitions("in", 3, { allowReordering: true });
  await running;
  await expect(counter().run()).rejects.toMatchObject(refused("topic in"));
  await client.admin().deleteTopic("app.changelog");
  await expect(counter().run()).rejects.toMatchObject(refused("app.changelog was deleted"));

  await broker.createTopic("app.changelog");
  expect((await millrace(["streams", "reset", "app", "--yes", "-b", broker.url])).code).toBe(0);
  const names = (await client.admin().listTopics()).map(({ name }) => name);
  expect(names.sort()).toEqual(["app.changelog", "in", "out"]);
});

it("refuses unequal partition counts in a join, a missing topic, and a foreign internal topic", async () => {
  const unequal = appWith();
  unequal.stream("in").join(unequal.table("out"), () => 1);
  await expect(unequal.run()).rejects.toMatchObject({ code: "INVALID_CONFIG_VALUE" });
  const missing = appWith();
  missing.stream("in").to("nowhere");
  await expect(missing.run()).rejects.toMatchObject({ code: "UNKNOWN_TOPIC_OR_PARTITION" });
  await broker.createTopic("app.changelog", { partitions: 2 });
  await client.producer().send({ topic: "app.changelog", value: "mine" });
  await expect(counter().run()).rejects.toMatchObject({ code: "INVALID_CONFIG_VALUE" });
});

it("gives a keyBy topic the partition count of its table", async () => {
  await broker.createTopic("rows", { partitions: 5 });
  await client.producer().send({ topic: "rows", key: "b", value: "7" });
  await send(1);
  const app = appWith();
  app
    .stream("in")
    .keyBy("b", () => "b")
    .join(app.table("rows"), (_, row) => row)
    .to("out");
  await runUntil(app, 1);
  expect(await output()).toEqual([7]);
  expect((await client.admin().describeTopic("app.b")).partitions).toHaveLength(5);
});

it("ends when its client closes", async () => {
  const own = broker.client();
  const app = counter({ client: own });
  const running = app.run();
  await expect.poll(() => app.health().tasks).toHaveLength(2);
  await own.close();
  await running;
  expect(app.health().state).toBe("stopped");
});

it("lists, describes and resets an application on the command line", async () => {
  await broker.createTopic("network.topology");
  await client.producer().send({ topic: "network.topology", value: "a ring" });
  await send(2);
  const stop = new AbortController();
  const running = counter().run({ signal: stop.signal });
  await expect.poll(() => output()).toEqual([1, 2]);
  expect(JSON.parse((await cli("list", "--json")).stdout)).toMatchObject([
    { name: "app", members: 1, tasks: 2 },
  ]);
  expect((await cli("describe", "app")).stdout).toMatch(/app\.changelog.*\n[\s\S]*n +count +in/);
  expect((await cli("reset", "app", "--yes")).stderr).toContain("stop its processes");
  stop.abort();
  await running;

  await cli("reset", "app", "--yes", "--keep-offsets");
  await send(1);
  await runUntil(counter({}, "renamed"), 3);
  await cli("reset", "app", "--yes");
  expect((await cli("describe", "app")).stderr).toContain("no stream application");
  await runUntil(counter(), 6);
  expect(await output()).toEqual([1, 2, 1, 1, 2, 3]);
});
