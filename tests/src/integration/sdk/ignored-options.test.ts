// An option or a field that the SDK ignores gets a warning with its right place.

import { silentLogger } from "@millrace/runtime";
import { createTestBroker, type TestBroker } from "@millrace/testing";
import { defineQueue, json, Millrace } from "millrace";
import { afterAll, beforeAll, expect, it } from "vitest";

let broker: TestBroker;
const topic = "jobs";
const record = { topic, value: "x" };
const ended = AbortSignal.abort();
const queue = { group: "workers", topics: topic, mode: "queue" };

beforeAll(async () => {
  broker = await createTestBroker();
  await broker.client().admin().createTopic(topic);
});
afterAll(() => broker.close());

async function warningsOf(use: (client) => unknown): Promise<string[]> {
  const warnings: string[] = [];
  const warn = (_, message) => warnings.push(message);
  const logger = { ...silentLogger, warn, child: () => logger };
  await using client = new Millrace({ bootstrap: broker.url, logger });
  await use(client);
  return warnings;
}

it.each([
  [/jobId: .*recordId/, (client) => client.producer().send({ ...record, jobId: "a" })],
  [/delayMs: .*field of the record/, (client) => client.producer().send(record, { delayMs: 1 })],
  [/delay: .*delayMs/, (client) => client.producer().send(record, { delay: 1 })],
  [
    /limiter: .*setRateLimit/,
    (client) => client.consumer(queue).run(() => 0, { limiter: {}, signal: ended }),
  ],
  [/deadLetter: .*run\(/, (client) => client.consumer({ ...queue, deadLetter: "dead" })],
  [/retry: .*run\(/, (client) => client.consumer({ topics: topic, retry: { attempts: 2 } })],
  [/timeout: .*timeoutMs/, (client) => client.consumer({ topics: topic }).close({ timeout: 1 })],
  [/worker .*run\(/, (client) => client.queue(defineQueue(topic)).worker({ concurrency: 5 })],
])("refuses a known mistake with %s", async (expected, use) => {
  await expect(warningsOf(use)).rejects.toThrow(expected);
});

it.each([
  [
    /^colour: .*headers/,
    (client) =>
      client.producer().send([
        { ...record, colour: 1 },
        { ...record, colour: 2 },
      ]),
  ],
  [/priority: /, (client) => client.transaction((tx) => tx.send({ ...record, priority: 1 }))],
  [
    /attempts: .*run\(/,
    (client) => client.topic(topic, { value: json() }).send({ value: 1, attempts: 3 }),
  ],
  [/^force: .*timeoutMs/, (client) => client.consumer(queue).close({ force: true })],
  [/^limit: .*signal/, (client) => client.deadLetters(topic, { limit: 1 })],
])("warns once with %s", async (expected, use) => {
  expect(await warningsOf(use)).toEqual([expect.stringMatching(expected)]);
});

it("takes a record that was read without a warning", async () => {
  const forward = async (client) => {
    const typed = client.topic("typed", { value: json() });
    await client.admin().createTopic("typed");
    await typed.send({ value: 1 });
    for (const options of [{ from: "earliest" }, { group: "forwarders", mode: "queue" }]) {
      const { value: read } = await typed.consumer(options).records().next();
      await typed.send(read);
      await client.producer().send(read.untyped);
    }
  };
  expect(await warningsOf(forward)).toEqual([]);
});
