// Node's streams, async contexts and order of tasks, which need the real event loop.

import { AsyncLocalStorage } from "node:async_hooks";
import { compose, PassThrough, Readable, Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { silentLogger } from "@millrace/runtime";
import { createNodeRuntime } from "@millrace/runtime/node";
import { createTestBroker, type TestBroker } from "@millrace/testing";
import { json, Millrace, pipeRecords } from "millrace";
import { afterEach, beforeEach, describe, expect, it } from "vitest";

const group = { group: "archive", topics: "rows", from: "earliest" };
const down = new Error("the database is down");
const request = new AsyncLocalStorage();
let broker: TestBroker;
let client: Millrace;
let warnings: { text: string; request: unknown }[];

beforeEach(async () => {
  broker = await createTestBroker({ topics: ["rows"] });
  await broker
    .client()
    .producer()
    .send(Array.from({ length: 100 }, (_, n) => ({ topic: "rows", value: `${n}` })));
  warnings = [];
  const ignore = () => undefined;
  const warn = (_, text) => warnings.push({ text, request: request.getStore() });
  const logger = {
    trace: ignore,
    debug: ignore,
    info: ignore,
    warn,
    error: warn,
    fatal: warn,
    child: () => logger,
  };
  client = new Millrace({ bootstrap: broker.url, logger });
});

afterEach(async () => {
  request.disable();
  await client.close();
  await broker.close();
});

const nodeSink = (store) =>
  new Writable({
    objectMode: true,
    write: (record, _, done) => void store(record).then(() => done(), done),
  });
const webSink = (write) => new WritableStream({ write }, { highWaterMark: 16 });
const failAt20 = ({ offset }) => (offset === 20 ? Promise.reject(down) : Promise.resolve());
const readers = Object.entries({
  "a group": () => client.consumer(group),
  "a typed group": () =>
    client.consumer({ ...group, topics: client.topic("rows", { value: json() }) }),
  "a queue": () => client.consumer({ ...group, mode: "queue" }),
});

describe.each([
  ["a Writable", nodeSink],
  ["a WritableStream", webSink],
])("pipeRecords into %s", (_, sinkOf) => {
  it.each(readers)("commits for %s only what the sink has taken", async (_, open) => {
    const first = open();
    await expect(pipeRecords(first, sinkOf(failAt20))).rejects.toBe(down);
    await first.close();
    const second = open();
    const stored = new Set();
    const piped = pipeRecords(
      second,
      sinkOf(async ({ offset }) => stored.add(offset)),
    );
    await expect.poll(() => stored.size).toBe(80);
    await second.close();
    await piped;
    expect(Math.min(...stored)).toBe(20);
  });
});

describe("pipeRecords", () => {
  it.each([true, false])("follows end: %s", async (end) => {
    const sink = nodeSink(async () => undefined);
    await pipeRecords(client.consumer(group).records({ until: "end" }), sink, { end });
    expect([sink.writableFinished, sink.listenerCount("error")]).toEqual([end, 0]);
  });

  it.each([{}, { mode: "queue" }])(
    "frees an idle consumer %j when its sink fails",
    async (mode) => {
      const consumer = client.consumer({ ...group, ...mode, from: "latest" });
      for (let round = 0; round < 2; round++) {
        const sink = nodeSink(async () => undefined);
        const piped = pipeRecords(consumer, sink);
        await consumer.ready();
        sink.destroy(down);
        await expect(piped).rejects.toBe(down);
      }
    },
  );

  it("refuses a source or a sink that would buffer records", async () => {
    const refusal = { code: "INVALID_ARGUMENT" };
    const composed = compose(new PassThrough(), nodeSink(failAt20));
    await expect(pipeRecords(client.consumer(group), composed)).rejects.toMatchObject(refusal);
    await expect(pipeRecords(Readable.from([]), nodeSink(failAt20))).rejects.toMatchObject(refusal);
    await expect(pipeRecords(client.consumer(group), new PassThrough())).rejects.toMatchObject(
      refusal,
    );
  });
});

async function* passing(records) {
  yield* records;
}

describe.each([
  ["pipeline", (consumer) => pipeline(consumer, nodeSink(failAt20))],
  ["pipeline with a generator", (consumer) => pipeline(consumer, passing, nodeSink(failAt20))],
  ["Readable.from", (consumer) => pipeline(Readable.from(consumer), nodeSink(failAt20))],
  ["ReadableStream.from", (consumer) => ReadableStream.from(consumer).pipeTo(webSink(failAt20))],
])("%s", (_, pipe) => {
  it.each(readers)("over %s is refused before the first record", async (_, open) => {
    await expect(pipe(open())).rejects.toMatchObject({
      code: "INVALID_ARGUMENT",
      message: expect.stringContaining("pipeRecords"),
    });
  });
});

it("does its background work outside the context of the request that has first used it", async () => {
  const consumer = client.consumer(group);
  await request.run("the first request", async () => {
    await client.producer().send({ topic: "rows", value: "100" });
    await consumer.ready();
  });
  warnings.length = 0;
  await broker.restart();
  await expect.poll(() => warnings.length).toBeGreaterThan(0);
  expect(warnings.filter((warning) => warning.request !== undefined)).toEqual([]);
});

it.each(readers)(
  "lets %s start many handlers in each turn of a busy event loop",
  async (_, open) => {
    // Each turn seems to take 20 ms, and the handlers none.
    const node = createNodeRuntime({ logger: silentLogger });
    const startTurns = [];
    let turn = 0;
    const work = () => {
      turn += 1;
      return startTurns.length < 100 && setImmediate(work);
    };
    await client.close();
    const runtime = { ...node, clock: { ...node.clock, monotonicMs: () => 20 * turn } };
    client = new Millrace({ bootstrap: broker.url, runtime });
    const consumer = open();
    const handle = () => {
      if (startTurns.push(turn) === 1) {
        work();
      }
      return new Promise(() => undefined);
    };
    void consumer.run(handle, { concurrency: 100, ...("seek" in consumer && { orderBy: "key" }) });
    await expect.poll(() => startTurns.length).toBe(100);
    await consumer.close({ timeoutMs: 0 });
    expect(startTurns.at(-1)).toBeLessThan(8);
  },
);
