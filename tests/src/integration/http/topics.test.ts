import { request } from "node:http";
import { createTestBroker } from "@millrace/testing";
import * as fc from "fast-check";
import type { Millrace } from "millrace";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { call, events, lines, originOf } from "./api.js";

let broker: Awaited<ReturnType<typeof createTestBroker>>;
let client: Millrace;
let count = 0;

beforeAll(async () => {
  broker = await createTestBroker({ allowedOrigins: ["https://shop.example"] });
  client = broker.client();
});
afterAll(() => broker.close());

async function newTopic(partitions = 1, config = {}): Promise<string> {
  const topic = `http-${count++}`;
  await client.admin().createTopic(topic, { partitions, config });
  return topic;
}

async function stream(path: string, headers = {}) {
  const abort = new AbortController();
  onTestFinished(() => abort.abort());
  const url = `${originOf(broker)}/v1/topics/${path}`;
  const response = await fetch(url, { headers, signal: abort.signal });
  const all = events(response);
  return { response, next: async () => (await all.next()).value };
}

async function readAll(topic: string, query = "") {
  const records = [];
  for (let cursor = "-1"; ;) {
    const { body } = await call(broker, `${topic}?offset=${cursor}${query}`);
    records.push(...body.records);
    cursor = body.cursor;
    if (body.upToDate) {
      return records;
    }
  }
}

const valuesOf = ({ body }) => body.records.map(({ value }) => value);
const base64 = (bytes: Uint8Array) => Buffer.from(bytes).toString("base64");

describe("POST", () => {
  it("stores the body byte for byte, in the partition that the SDK gives the key", async () => {
    const topic = await newTopic(7);
    const value = '{ "id": 12345678901234567890 }\r\n';
    const { partition } = await client.producer().send({ topic, key: "é 42", value: "first" });
    const headers = { "x-event": "push" };
    const sent = await call(broker, `${topic}?key=%C3%A9+42&headers=X-Event,absent`, {
      body: value,
      headers,
    });
    expect(sent.body).toEqual({ records: [{ partition, offset: 1 }] });
    expect((await readAll(topic))[1]).toMatchObject({
      key: "é 42",
      value,
      headers: [{ key: "x-event", value: "push" }],
    });
  });

  it("takes lines as people save them, and names the offset of each", async () => {
    const topic = await newTopic(2);
    const body = [
      '\ufeff{"key":7,"value":{"n": 9007199254740993},"partition":1}\r',
      "",
      '{"value":null,"key":"k","partition":0,"headers":{"a":"1"},"timestamp":1700000000000}',
      '{"valueBase64":"/w==","partition":1}',
      '{"topic":"t","offset":3,"value":{"base64":"/g=="},"partition":1}',
      "",
    ];
    expect((await call(broker, topic, lines(...body))).body.records).toEqual([
      { partition: 1, offset: 0 },
      { partition: 0, offset: 0 },
      { partition: 1, offset: 1 },
      { partition: 1, offset: 2 },
    ]);
    expect(await readAll(topic, "&partition=1")).toMatchObject([
      { key: "7", value: '{"n": 9007199254740993}' },
      { key: null, valueBase64: "/w==" },
      { valueBase64: "/g==" },
    ]);
    expect(await readAll(topic, "&partition=0")).toMatchObject([
      { value: null, timestamp: 1_700_000_000_000, headers: [{ key: "a", value: "1" }] },
    ]);
  });

  it.each([
    "{",
    "[1]",
    '{"key":"a"}',
    '{"value":"a","vaule":1}',
    '{"value":"a","value":"b"}',
    '{"value":"a","valueBase64":"YQ=="}',
    '{"valueBase64":"!"}',
    '{"value":"\\ud800"}',
    '{"value":"a","partition":1.5}',
    '{"value":"a","headers":{"n":1}}',
  ])("names the malformed line %s, and stores none of the others", async (line) => {
    const topic = await newTopic();
    const { body, status } = await call(broker, topic, lines({ value: "a" }, "", line));
    expect([status, body.code, body.message]).toEqual([
      400,
      "INVALID_REQUEST",
      expect.stringContaining("line 3"),
    ]);
    expect(await readAll(topic)).toEqual([]);
  });

  it("refuses with a status that fits the cause", async () => {
    const topic = await newTopic(1, { "max.message.bytes": "1000" });
    const compacted = await newTopic(1, { "cleanup.policy": "compact" });
    for (const [path, init, status] of [
      ["missing", { body: "a" }, 404],
      [`${topic}?partition=1`, { body: "a" }, 404],
      [`${topic}?partition=x`, { body: "a" }, 400],
      [`${topic}?kye=1`, { body: "a" }, 400],
      [`${topic}?headers=Authorization`, { body: "a" }, 400],
      [topic, { body: "a", headers: { "content-encoding": "gzip" } }, 400],
      [topic, { body: "a", headers: { "content-encoding": "br" } }, 400],
      [topic, lines(""), 400],
      [topic, { body: "a".repeat(990) }, 413],
      [topic, { body: "a".repeat(1001) }, 413],
      [compacted, { body: "a" }, 400],
    ] as const) {
      expect([path, (await call(broker, path, init)).status]).toEqual([path, status]);
    }
    expect(await readAll(topic)).toEqual([]);
  });

  it("refuses an endless body before its end", async () => {
    const topic = await newTopic(1, { "max.message.bytes": "1000" });
    const post = request(`${originOf(broker)}/v1/topics/${topic}`, { method: "POST" });
    post.on("error", () => {}).write("a".repeat(2_000));
    expect(await new Promise((resolve) => post.on("response", resolve))).toMatchObject({
      statusCode: 413,
    });
    post.destroy();
  });

  it("gives 504 and each outcome when only some records are stored", async () => {
    const topic = await newTopic(2, { "cleanup.policy": "compact" });
    const both = lines({ key: "a", value: "1", partition: 0 }, { value: "2", partition: 1 });
    expect(await call(broker, topic, both)).toMatchObject({
      status: 504,
      body: { records: [{ offset: 0 }, { error: { code: "INVALID_RECORD", definite: true } }] },
    });
  });
});

describe("GET", () => {
  it("pages through compressed batches of all partitions, and skips what was rolled back", async () => {
    const topic = await newTopic(3);
    const producer = client.producer({ compression: "gzip" });
    const values = Array.from({ length: 900 }, (_, index) => `${index} ${"x".repeat(1_000)}`);
    await Promise.all(
      values.map((value, index) => producer.send({ topic, partition: index % 3, value })),
    );
    await client.transaction((tx) => tx.send({ topic, partition: 0, value: "committed" }));
    for (const query of ["", "&limit=70"]) {
      const records = await readAll(topic, query);
      const inPartition = (wanted) => records.filter(({ partition }) => partition === wanted);
      expect(inPartition(1).map(({ value }) => value)).toEqual(
        values.filter((_, at) => at % 3 === 1),
      );
      expect(records.length).toBeGreaterThanOrEqual(900);
    }
    await expect.poll(async () => (await readAll(topic)).length).toBe(901);
    expect(valuesOf(await call(broker, `${topic}?partition=2&offset=299`))).toEqual([values[899]]);
  });

  it("waits in a long poll for the next record, also in an added partition", async () => {
    const topic = await newTopic();
    await call(broker, topic, { body: "old" });
    const { body } = await call(broker, `${topic}?offset=now`);
    expect(body).toMatchObject({ records: [], upToDate: true });
    const polled = call(broker, `${topic}?offset=${body.cursor}&live=long-poll`);
    await call(broker, topic, { body: "new" });
    expect(valuesOf(await polled)).toEqual(["new"]);
    await client.admin().createPartitions(topic, 2);
    await call(broker, `${topic}?partition=1`, { body: "added" });
    expect(valuesOf(await call(broker, `${topic}?offset=${(await polled).body.cursor}`))).toEqual([
      "added",
    ]);
  });

  it("counts a long poll as a connection, so that new sockets cannot displace it", async () => {
    await using own = await createTestBroker({ topics: ["t"] });
    const connections = async () =>
      (await (await fetch(`${originOf(own)}/health`)).json()).connections;
    const polls = Array.from({ length: 20 }, () => call(own, "t?live=long-poll"));
    await expect.poll(connections).toBeGreaterThanOrEqual(20);
    await call(own, "t", { body: "a" });
    expect((await Promise.all(polls)).flatMap(valuesOf)).toHaveLength(20);
    await expect.poll(connections).toBeLessThan(20);
  });

  it("gives 410 with the earliest valid cursor after a trim and after a new creation", async () => {
    const topic = await newTopic(2);
    const { cursor } = (await call(broker, topic)).body;
    await call(broker, `${topic}?partition=0`, lines({ value: "a" }, { value: "b" }));
    await client.admin().deleteRecords(topic, [{ partition: 0, beforeOffset: 1 }]);
    const trimmed = await call(broker, `${topic}?offset=${cursor}`);
    expect([trimmed.status, trimmed.body.code]).toEqual([410, "OFFSET_OUT_OF_RANGE"]);
    expect(valuesOf(await call(broker, `${topic}?offset=${trimmed.body.cursor}`))).toEqual(["b"]);
    await client.admin().deleteTopic(topic);
    await client.admin().createTopic(topic);
    await call(broker, topic, { body: "c" });
    const recreated = await call(broker, `${topic}?offset=${cursor}&live=sse`);
    expect(recreated.status).toBe(410);
    expect(valuesOf(await call(broker, `${topic}?offset=${recreated.body.cursor}`))).toEqual(["c"]);
  });

  it("refuses what it cannot read as asked", async () => {
    const topic = await newTopic(257);
    const { cursor } = (await call(broker, `${topic}?partition=1,0`)).body;
    for (const [query, status] of [
      ["", 400],
      ["partition=0,1&offset=5", 400],
      ["partition=0&offset=5", 410],
      ["partition=257", 404],
      ["partition=0&offset=yesterday", 400],
      ["partition=0&live=true", 400],
      ["partition=0&limit=0", 400],
      [`partition=2&offset=${cursor}`, 400],
      [`partition=0,1&offset=${cursor}`, 200],
    ]) {
      expect([query, (await call(broker, `${topic}?${query}`)).status]).toEqual([query, status]);
    }
  });
});

describe("an event stream", () => {
  it("resumes at Last-Event-ID, also before its first record, and no value forges an event", async () => {
    const topic = await newTopic(2);
    const path = `${topic}?offset=now&live=sse&encoding=json`;
    const first = await stream(path);
    expect(first.response.headers.get("x-accel-buffering")).toBe("no");
    const { id: start } = await first.next();
    await call(broker, `${topic}?partition=1`, { body: '{\r\n\r\n"a":\n\n1}' });
    await call(broker, `${topic}?partition=1&key=%0A%0Adata:%201`, {
      body: "\n\nid: 1\ndata: 2\n\n",
    });
    const [one, two] = [await first.next(), await first.next()];
    expect([one.data.value, two.data.offset]).toEqual([{ a: 1 }, 1]);
    for (const [id, expected] of [
      [start, one],
      [one.id, two],
    ]) {
      const resumed = await stream(path, { "last-event-id": id });
      await resumed.next();
      expect(await resumed.next()).toEqual(expected);
    }
  });

  it("ends with an error event when its topic is deleted", async () => {
    const topic = await newTopic();
    const { next } = await stream(`${topic}?live=sse`);
    await next();
    await client.admin().deleteTopic(topic);
    expect(await next()).toMatchObject({
      event: "error",
      data: { code: "UNKNOWN_TOPIC_OR_PARTITION" },
    });
    expect(await next()).toBeUndefined();
  });
});

describe("a web page", () => {
  it("can neither write nor read from a foreign origin, and can from an allowed one", async () => {
    const topic = await newTopic();
    for (const [origin, status] of [
      ["https://evil.example", 403],
      ["null", 403],
      ["https://shop.example", 200],
    ]) {
      const headers = { origin };
      const asked = {
        method: "OPTIONS",
        headers: { origin, "access-control-request-method": "POST" },
      };
      const replies = [
        await call(broker, topic, { headers, body: origin }),
        await call(broker, topic, { headers }),
      ];
      expect(replies.map((reply) => reply.status)).toEqual([status, status]);
      for (const reply of [
        ...replies,
        await fetch(`${originOf(broker)}/v1/topics/${topic}`, asked),
      ]) {
        expect(reply.headers.get("access-control-allow-origin")).toBe(
          status === 200 ? origin : null,
        );
      }
    }
    const read = await call(broker, topic);
    expect(valuesOf(read)).toEqual(["https://shop.example"]);
    expect(Object.fromEntries(read.headers)).toMatchObject({
      "x-content-type-options": "nosniff",
      "content-security-policy": expect.stringContaining("sandbox"),
      "cache-control": "private, no-store, no-transform",
    });
  });
});

describe("between HTTP and the SDK", () => {
  const text = (string: string) => new TextEncoder().encode(string);
  const bytes = fc.option(
    fc.oneof(
      fc.uint8Array(),
      fc.string({ unit: "binary" }).map(text),
      fc.bigInt(-(2n ** 63n), 2n ** 64n).map((number) => text(`{"n":[${number}]}`)),
      fc.constantFrom("null", '"a"', '{"base64":"YQ=="}', "\ufeff1").map(text),
    ),
  );
  const record = fc.record({
    key: bytes,
    value: bytes,
    headers: fc.array(fc.record({ key: fc.string(), value: bytes }), { maxLength: 2 }),
  });
  const plain = ({ headers, key, value }) => ({
    key: key && base64(key),
    value: value && base64(value),
    headers: headers.map((header) => [header.key, header.value && base64(header.value)]),
  });

  it.each(["text", "json", "base64"])(
    "bytes, nulls and 64-bit numbers stay the same as %s",
    (encoding) =>
      fc.assert(
        fc.property(fc.array(record, { minLength: 1 }), async (records) => {
          const [from, to] = [await newTopic(), await newTopic()];
          const producer = client.producer();
          await Promise.all(records.map((each) => producer.send({ topic: from, ...each })));
          const page = await call(broker, `${from}?encoding=${encoding}`);
          const copied = page.text
            .split("\n")
            .slice(1, -2)
            .map((line) => line.replace(/,$/, ""));
          await call(broker, encoding === "json" ? `${to}?encoding=json` : to, lines(...copied));
          // JSON may gain or lose white space around its tokens.
          const isLoose = (value) =>
            encoding === "json" && value !== null && /^\s|\s$/.test(Buffer.from(value).toString());
          const exact = (all) => all.filter((_, at) => !isLoose(records[at].value)).map(plain);
          expect(exact(await broker.records(to))).toEqual(exact(records));
        }),
        { numRuns: 25 },
      ),
  );
});
