// Every control header through every way to pass a record's headers on.

import { Streams } from "@millrace/streams";
import { createTestBroker, type TestBroker } from "@millrace/testing";
import { bytes, type ConsumerRecord, defineQueue, Millrace, originalOf } from "millrace";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { millrace } from "../../support/cli/millrace.js";
import { originOf } from "../http/api.js";
import { neutralHeaders, table as reads } from "./reads/index.js";

/** It tells an inherited header from one that the writer adds. As an expiry it is far ahead. */
const INHERITED = "9999999999999";
const all = [
  ...neutralHeaders,
  ...reads.columns.filter((name) => name.startsWith("__")),
  "__TypeId__",
  "tenant",
];

const usersOwn = ["__TypeId__", "tenant"];
const ofJob = [...usersOwn, "__job.priority", "__key_schema_id", "__value_schema_id"];
const withId = [...ofJob, "__record.copy", "__record.id", "__record.mark"];
const ofSend = [...withId, "__append.id"];
const ofAppend = [...withId, "__step"];
const ofStream = [...ofSend, "__append.mark", "__expires.at", "__schedule.at", "__schedule.id"];
const ofLetter = all.filter((name) => !/^__(dlq\.|expires\.at|append\.mark)/.test(name));

let broker: TestBroker;
let client: Millrace;
let traced: Millrace;
let source: ConsumerRecord;

const lineOf = (record) =>
  JSON.stringify({ key: "k", value: "1", headers: record.toJSON().headers });
const load = (topic, input) =>
  millrace(["produce", topic, "--bootstrap", broker.url, "--input-format", "records"], { input });
const firstOf = (topic) =>
  vi.waitFor(
    async () => (await broker.records(topic))[0] ?? Promise.reject(new Error(`${topic} is empty`)),
    { timeout: 20_000 },
  );

beforeAll(async () => {
  broker = await createTestBroker({ topics: ["source"] });
  client = broker.client();
  const tracing = {
    traceSend: (records, send) => Promise.resolve(records).then(send),
    traceAttempt: async (_, work) => await work(),
  };
  traced = new Millrace({ bootstrap: broker.url, tracing });
  const headers = all.map((key) => ({ key, value: INHERITED }));
  await load("source", JSON.stringify({ key: "k", value: "1", headers }));
  source = await firstOf("source");
});

afterAll(async () => {
  await traced.close();
  await broker.close();
});

const recordFor = (topic) => ({ topic, key: "k", value: "1", headers: source.headers });

async function post(path) {
  const response = await fetch(`${originOf(broker)}/v1/topics/${path}`, {
    method: "POST",
    headers: {
      "content-type": "application/x-ndjson",
      ...(path.includes("/") && { "if-match": '"any"' }),
    },
    body: lineOf(source),
  });
  expect(response.ok).toBe(true);
}

async function bury(topic, { by = client, ...options } = {}) {
  await using consumer = by.consumer({ group: topic, topics: "source", from: "earliest" });
  const fail = () => Promise.reject(new Error("refused"));
  void consumer.run(fail, { retry: { attempts: 1 }, deadLetter: topic, ...options });
  await firstOf(topic);
}

async function replayOf(topic) {
  await bury(`${topic}-dead`);
  const [letter] = (await client.deadLetters(`${topic}-dead`)).open;
  return originalOf(letter, topic, { group: "billing" });
}

const story = ["__dlq.errors.topic", "__dlq.errors.offset", "__dlq.errors.message"];
const address = ["__dlq.replay.for", "__dlq.replay.seal"];

/** Each way with the headers that it inherits, and some that it adds. */
const ways = {
  send: [ofSend, (topic) => client.producer().send(recordFor(topic))],
  "delayed send": [ofSend, (topic) => client.producer().send({ ...recordFor(topic), delayMs: 1 })],
  transaction: [ofSend, (topic) => client.transaction((tx) => tx.send(recordFor(topic)))],
  "traced transaction": [ofSend, (topic) => traced.transaction((tx) => tx.send(recordFor(topic)))],
  "HTTP send": [ofSend, post],
  schedule: [
    ofJob,
    // A schedule refuses a record id.
    (topic) => {
      const headers = source.headers.filter(({ key }) => !key.startsWith("__record."));
      return client
        .admin()
        .schedules.upsert({ ...recordFor(topic), headers, id: topic, everyMs: 1_000 });
    },
  ],
  job: [ofJob, (topic) => client.queue(defineQueue(topic)).add(1, { headers: source.headers })],
  "job with headers as text": [
    ofJob,
    (topic) => client.queue(defineQueue(topic)).add(1, { headers: source.toJSON().headers }),
  ],
  "delayed job in a traced transaction": [
    ofJob,
    (topic) =>
      traced.transaction((transaction) =>
        traced
          .queue(defineQueue(topic))
          .add(1, { headers: source.headers, delayMs: 1, transaction }),
      ),
    ["__job.token"],
  ],
  append: [
    ofAppend,
    (topic) =>
      client.key(topic, "k").append({ value: "1", headers: source.headers }, { expect: "any" }),
  ],
  "append in a transaction": [
    ofAppend,
    (topic) =>
      client.transaction((tx) =>
        tx.append(
          client.key(topic, "k"),
          { value: "1", headers: source.toJSON().headers },
          { expect: "any" },
        ),
      ),
  ],
  "HTTP append": [withId, (topic) => post(`${topic}/keys/k`)],
  stream: [
    ofStream,
    async (topic) => {
      const app = new Streams({ client, name: topic });
      app.stream("source", { value: bytes() }).to(topic, { value: bytes() });
      const running = app.run();
      await firstOf(topic);
      await app.close();
      await running;
    },
  ],
  "dead letter": [ofLetter, bury, story],
  "dead letter of a traced transactional run": [
    ofLetter,
    (topic) => bury(topic, { by: traced, transactional: true }),
    story,
  ],
  replay: [ofLetter, async (topic) => client.producer().send(await replayOf(topic)), address],
  "replay in a traced transaction": [
    ofLetter,
    async (topic) => {
      const replay = await replayOf(topic);
      await traced.transaction((tx) => tx.send(replay));
    },
    address,
  ],
  "replay that a program has built again": [
    ofLetter,
    async (topic) => {
      const { headers, key, value } = await replayOf(topic);
      const copies = headers.map((header) => ({ ...header }));
      await client.producer().send({ topic, key, value, headers: copies });
    },
    address,
  ],
  "send after its record became a letter": [
    ofSend,
    async (topic) => {
      await using consumer = client.consumer({ group: topic, topics: "source", from: "earliest" });
      let headers = [];
      const fail = (record) => {
        ({ headers } = record);
        throw new Error("refused");
      };
      void consumer.run(fail, { retry: { attempts: 1 }, deadLetter: `${topic}-dead` });
      await firstOf(`${topic}-dead`);
      await client.producer().send({ ...recordFor(topic), headers });
    },
  ],
  "send with headers as text": [
    all.filter((name) => name !== "__append.mark"),
    (topic) => client.producer().send({ ...recordFor(topic), headers: source.toJSON().headers }),
  ],
  import: [all, (topic) => load(topic, lineOf(source))],
};

it.each(Object.keys(ways))("%s", async (name) => {
  const [inherited, write, added = []] = ways[name];
  const topic = name.replaceAll(" ", "-");
  const config = name.includes("append") ? { "key.index": "true" } : {};
  await client.admin().createTopic(topic, { partitions: 1, config });
  await write(topic);
  const record = await firstOf(topic);
  const namesOf = (isInherited) =>
    record
      .toJSON()
      .headers.flatMap(({ key, value }) => ((value === INHERITED) === isInherited ? [key] : []));
  expect(namesOf(true).sort()).toEqual(inherited.toSorted());
  expect(namesOf(false)).toEqual(expect.arrayContaining(added));
});
