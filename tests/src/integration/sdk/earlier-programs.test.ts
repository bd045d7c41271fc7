// Calls that programs written against an earlier release make.

import { silentLogger } from "@millrace/runtime";
import { createTestBroker, type TestBroker } from "@millrace/testing";
import type { PartitionPosition } from "millrace";
import { afterEach, beforeEach, expect, it } from "vitest";

let broker: TestBroker;
let client: ReturnType<TestBroker["client"]>;
let warnings: string[];
let logger: typeof silentLogger;

beforeEach(async () => {
  const topic = { name: "t", owner: "billing" };
  broker = await createTestBroker({ topics: [topic] });
  warnings = [];
  logger = { ...silentLogger, warn: (_, message) => void warnings.push(message) };
  client = broker.client({ logger, maxFrameBytes: 100_000_000 });
});
afterEach(() => broker.close());

it("passes results on as arguments, without a warning", async () => {
  const admin = client.admin();
  const sent = await client.producer().send({ topic: "t", value: "a" });
  const offsets = await admin.listOffsets("t", "earliest");
  const kept: PartitionPosition[] = [{ topic: "t", partition: 0, offset: 0 }];
  const listed = offsets.map((at) => ({ ...at, topic: "t", offset: at.offset ?? 0 }));
  const lags = await client.consumer({ topics: "t" }).lag();
  for (const partitions of [[sent], kept, listed, lags]) {
    const consumer = client.consumer({ partitions, from: "earliest" });
    expect((await consumer.records().next()).value?.text()).toBe("a");
  }
  const copies = (await admin.listTopics()).map((topic) => ({ ...topic, name: "copy" }));
  expect(await admin.createTopics(copies)).toMatchObject([{ ok: true }]);
  const spec = { name: "other", partitions: 2 };
  await admin.createTopic(spec.name, spec);
  await admin.deleteRecords(
    "t",
    offsets.map((at) => ({ ...at, beforeOffset: 1 })),
  );
  expect(warnings).toEqual([]);
});

it("warns once about an unknown option, in the client's log", async () => {
  const options = { signal: undefined, team: "billing", timeoutMs: 5_000 };
  const { team } = options;
  for (let round = 0; round < 2; round++) {
    const producer = broker.client({ logger, ...{ team } }).producer({ lingerMs: 0, ...{ team } });
    await producer.send({ topic: "t", value: "a" }, options);
    await client.admin().listTopics(options);
  }
  const names = warnings.map((message) => message.split(":")[0]);
  expect(names).toEqual(["team", "team", "team", "timeoutMs", "team"]);
});

it("goes to the first record from behind the end with an explicit onOutOfRange", async () => {
  await client.producer().send({ topic: "t", value: "a" });
  const options = { topics: "t", from: { offset: 99 } };
  const explicit = client.consumer({ ...options, onOutOfRange: "earliest" });
  expect((await explicit.records().next()).value?.offset).toBe(0);
  await expect(client.consumer(options).records().next()).rejects.toThrow("OFFSET_OUT_OF_RANGE");
});

it("names the value or the limit in a refusal", async () => {
  const producer = client.producer();
  await expect(producer.send({ topic: "t", value: "", timestamp: 1.5 })).rejects.toThrow("1.5");
  const error = await producer.send({ topic: "t".repeat(1e6), value: "" }).catch((each) => each);
  expect(error.code).toBe("INVALID_TOPIC_EXCEPTION");
  expect(error.message.length).toBeLessThan(1_000);
});
