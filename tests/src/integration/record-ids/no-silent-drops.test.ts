// An id drops only a record that its own sender has repeated, and never without a sign.

import { randomBytes } from "node:crypto";
import { createTestBroker, type TestBroker } from "@millrace/testing";
import { CompressionTypes, Kafka, logLevel, Partitioners } from "kafkajs";
import { Millrace } from "millrace";
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { call, lines } from "../http/api.js";

let broker: TestBroker;
let client: Millrace;
let warnings: string[];
let topic: string;
let count = 0;

beforeAll(async () => {
  broker = await createTestBroker();
});
afterAll(() => broker.close());
beforeEach(async () => {
  topic = `drops-${count++}`;
  await broker.createTopic(topic, { partitions: 3 });
  warnings = [];
  const ignore = () => {};
  const warn = (_, message) => warnings.push(message);
  const levels = { trace: ignore, debug: ignore, info: ignore, error: warn, fatal: warn };
  const logger = { ...levels, warn, child: () => logger };
  client = new Millrace({ bootstrap: broker.url, logger });
  return () => client.close();
});

const valuesIn = async (name = topic) =>
  (await broker.records(name)).map((record) => record.text()).sort();
const send = (value, fields = {}) =>
  client.producer().send({ topic, value, recordId: "a", ...fields });
const post = async (init, query = "", key = "k") => {
  const headers = { "idempotency-key": key, ...init.headers };
  return (await call(broker, topic + query, { ...init, headers })).body;
};
const problemsOf = async (name) =>
  (await client.admin().describeCluster()).problems.filter(({ message }) => message.includes(name));

async function kafkaProducer() {
  const kafka = new Kafka({ brokers: [broker.kafka], logLevel: logLevel.NOTHING });
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  onTestFinished(() => producer.disconnect());
  return producer;
}

const kafkaHeadersOf = ({ headers }) =>
  Object.fromEntries(headers.map(({ key, value }) => [key, Buffer.from(value)]));

describe("a duplicate with another value", () => {
  it("is reported to a producer, which warns", async () => {
    await send("first");
    expect(await send("first")).not.toHaveProperty("differs");
    expect(warnings).toEqual([]);
    expect(await send("second")).toMatchObject({ duplicate: true, differs: true });
    expect(warnings).toEqual([expect.stringContaining(topic)]);
    expect([await valuesIn(), await problemsOf(topic)]).toEqual([["first"], []]);
  });

  it("is noticed within one batch, and in another partition", async () => {
    const list = ["x", "x", "y"].map((value) => ({ topic, value, recordId: "b" }));
    const sent = [...(await client.producer().send(list))];
    expect(sent.map(({ differs }) => differs)).toEqual([undefined, undefined, true]);
    await client.admin().createPartitions(topic, 4);
    const partition = (sent[0].partition + 1) % 3;
    expect(await send("x", { recordId: "b", partition })).not.toHaveProperty("differs");
    expect(await send("z", { recordId: "b", partition })).toMatchObject({ differs: true });
  });

  it("is reported by a transaction, delayed or not", async () => {
    await send("first");
    await send("first", { recordId: "later", delayMs: "1h" });
    const { duplicates } = await client.transaction((tx) => {
      tx.send({ topic, value: "new", recordId: "new" });
      tx.send({ topic, value: "first", recordId: "a" });
      tx.send({ topic, value: "second", recordId: "later", delayMs: "1h" });
      tx.send({ topic, value: "new", recordId: "new later", delayMs: "1h" });
      return tx;
    });
    expect(duplicates).toEqual([
      { topic, recordId: "a", differs: false },
      { topic, recordId: "later", differs: true },
    ]);
    expect(warnings).toEqual([expect.stringContaining(topic)]);
  });

  it("is reported over HTTP", async () => {
    await call(broker, `${topic}?recordId=a`, { body: "first" });
    const { body } = await call(broker, `${topic}?recordId=a`, { body: "second" });
    expect(body).toMatchObject({ records: [{ duplicate: true, differs: true }] });
    expect(body.warning).toContain(topic);
    expect((await call(broker, `${topic}?recordId=`, { body: "x" })).status).toBe(400);
    expect((await call(broker, `${topic}?recordId=a`, lines({ value: "x" }))).status).toBe(400);
  });

  it("makes health name the topic of a Kafka client", async () => {
    const producer = await kafkaProducer();
    const sendOwn = (value) =>
      producer.send({ topic, messages: [{ key: "k", value, headers: { "__record.id": "a" } }] });
    await sendOwn("first");
    await sendOwn("first");
    expect(await problemsOf(topic)).toEqual([]);
    await sendOwn("second");
    expect([await valuesIn(), (await problemsOf(topic)).length]).toEqual([["first"], 1]);
  });

  it("makes health name the topic of a late delivery", async () => {
    await send("first");
    await send("second", { delayMs: 0 });
    await expect.poll(() => problemsOf(topic)).toHaveLength(1);
  });
});

describe("an Idempotency-Key", () => {
  it("stores each content once, and finds the first record", async () => {
    const first = (await post({ body: "created" })).records[0];
    const second = (await post({ body: "paid" })).records[0];
    await broker.restart();
    expect((await post({ body: "paid" })).records).toEqual([{ ...second, duplicate: true }]);
    expect((await post({ body: "created" })).records).toEqual([{ ...first, duplicate: true }]);
    expect(await valuesIn()).toEqual(["created", "paid"]);
    expect(await client.admin().findRecord({ topic, recordId: "k" })).toMatchObject(first);
  });

  it("stores the lines of another request, also those that equal earlier ones", async () => {
    await post(lines({ value: "a" }, { value: "a" }, { value: "b" }));
    await post(lines({ value: "a" }));
    await post(lines({ value: "a" }));
    expect(await valuesIn()).toEqual(["a", "a", "a", "b"]);
  });

  it("names the same id in Latin-1 and in UTF-8", async () => {
    await post({ body: "x" }, "", "Müller");
    await post({ body: "x" }, "", Buffer.from("Müller").toString("latin1"));
    expect((await broker.records(topic)).map(({ recordId }) => recordId)).toEqual(["Müller"]);
  });

  it("gives way to a body that fits only without it", async () => {
    await client.admin().alterConfig({ topic }, { set: { "max.message.bytes": "2000" } });
    const reply = await post({ body: randomBytes(1_920) }, "", "k".repeat(60));
    expect(reply).toMatchObject({ records: [{ offset: 0 }], warning: expect.any(String) });
  });
});

describe("a Kafka service that forwards headers", () => {
  it.each(["None", "GZIP"])("has all its records stored as copies (%s)", async (codec) => {
    const results = `${topic}-results`;
    await broker.createTopic(results);
    await post({ body: "cart" });
    await send("order");
    const producer = await kafkaProducer();
    for (const input of await broker.records(topic)) {
      const messages = ["1", "2"].map((value) => ({ value, headers: kafkaHeadersOf(input) }));
      await producer.send({ topic: results, messages, compression: CompressionTypes[codec] });
    }
    expect(await valuesIn(results)).toEqual(["1", "1", "2", "2"]);
    await broker.restart();
    expect(await send("own", { topic: results })).toMatchObject({ duplicate: false });
  });

  it("is deduplicated by an id that it sets among them", async () => {
    await send("order");
    const [input] = await broker.records(topic);
    const headers = { ...kafkaHeadersOf(input), "__record.id": "own" };
    const messages = [{ key: "k", value: "result", headers }];
    await (await kafkaProducer()).send({ topic, messages: [...messages, ...messages] });
    expect(await valuesIn()).toEqual(["order", "result"]);
  });
});

it("stores a record that was read and is sent back", async () => {
  await send("again");
  const [record] = await broker.records(topic);
  await client.producer().send(record);
  await client.transaction((tx) => tx.send(record));
  expect(await valuesIn()).toEqual(["again", "again", "again"]);
});

it("takes a record that fits only without its mark", async () => {
  await client.admin().alterConfig({ topic }, { set: { "max.message.bytes": "200" } });
  const value = "x".repeat(110);
  await send(value);
  await client.transaction((tx) => tx.send({ topic, value, recordId: "b" }));
  expect(await send(value, { recordId: "b" })).toMatchObject({ duplicate: true });
});

describe("a forwarded append id without room for its mark", () => {
  it("is left out of an HTTP send", async () => {
    await client.admin().alterConfig({ topic }, { set: { "max.message.bytes": "2000" } });
    const value = randomBytes(1_916);
    const headers = { "__append.id": "7" };
    const reply = await call(broker, `${topic}?headers=__append.id`, { body: value, headers });
    expect(reply.body).toMatchObject({ records: [{ offset: 0 }] });
    const [record] = await broker.records(topic);
    expect([value.equals(record.value), record.header("__append.id")]).toEqual([true, null]);
  });

  it("is left out of a schedule's runs", async () => {
    const headers = [{ key: "__append.id", value: "7" }];
    await client
      .admin()
      .schedules.upsert({ id: topic, topic, everyMs: 1_000, value: "run", headers });
    const consumer = client.consumer({ topics: topic, from: "earliest" });
    const [record] = await consumer.poll({ timeoutMs: "1m" });
    await client.admin().schedules.delete(topic);
    expect(record.headers.filter(({ key }) => key.startsWith("__append"))).toEqual([]);
  });
});
