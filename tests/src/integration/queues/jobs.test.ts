// The outcomes and states of jobs through the SDK, against a real broker in the test's process.

import { EXPIRY_HEADER } from "@millrace/protocol";
import { createTestBroker, type TestBroker } from "@millrace/testing";
import { type Admin, json, originalOf, type QueueJob } from "millrace";
import { afterAll, beforeAll, beforeEach, expect, it } from "vitest";

let broker: TestBroker;
let client: ReturnType<TestBroker["client"]>;
let queues: Admin["queues"];
let topic = "";
let count = 0;

beforeAll(async () => {
  broker = await createTestBroker();
  client = broker.client();
  queues = client.admin().queues;
});
afterAll(() => broker.close());
beforeEach(async () => {
  topic = `jobs${count++}`;
  await client.admin().createTopic(topic, { partitions: 1 });
});

async function join(group = topic) {
  const worker = client.consumer({ group, topics: topic, mode: "queue" });
  await worker.ready();
  return worker;
}
const send = (...ids: string[]) =>
  client.producer().send(ids.map((id) => ({ topic, value: id, recordId: id })));
const job = (recordId: string) => queues.job(topic, { topic, recordId });
const stateAt = async (offset: number) =>
  (await queues.job(topic, { topic, partition: 0, offset })).state;

it("reports every state of a job, also after the workers have left", async () => {
  await send("done", "failed", "retrying", "running", "waiting");
  await client.producer().send({ topic, value: "x", recordId: "delayed", delayMs: "1h" });
  const worker = await join();
  const records = worker.records();
  await (await records.next()).value.accept();
  await (await records.next()).value.reject();
  await (await records.next()).value.release({ delayMs: "1h" });
  await records.next();
  const attemptsByState = {
    done: null,
    failed: 1,
    retrying: 1,
    running: 1,
    waiting: 0,
    delayed: 0,
    unknown: null,
  };
  for (const [state, attempts] of Object.entries(attemptsByState)) {
    expect(await job(state)).toMatchObject({ state, attempts });
  }
  const [{ memberId }] = (await client.admin().describeGroup(topic)).members;
  expect(await queues.jobs(topic, { state: "running" })).toMatchObject([
    { recordId: "running", memberId },
  ]);
  const [retrying] = await queues.jobs(topic, { state: "retrying" });
  expect(retrying.retryAt).toBeGreaterThan(retrying.timestamp + 3_599_000);
  await worker.close({ timeoutMs: 0 });
  expect(await Promise.all([0, 1, 2, 3, 5].map(stateAt))).toEqual([
    "done",
    "failed",
    "retrying",
    "waiting",
    "unknown",
  ]);
  await client.admin().alterGroupOffsets(topic, [{ topic, partition: 0, offset: 4 }]);
  expect(await Promise.all([1, 3, 4].map(stateAt))).toEqual(["unknown", "unknown", "waiting"]);
});

it("calls neither an expired job nor a transaction's marker done", async () => {
  await client.admin().createPartitions(topic, 2);
  await client.transaction((transaction) => {
    transaction.send({ topic, partition: 0, value: "x" });
    transaction.send({ topic, partition: 1, value: "x" });
  });
  const end = async () => (await client.admin().describeTopic(topic)).partitions[0].logEndOffset;
  await expect.poll(end).toBe(2);
  const expired = await client
    .producer()
    .send({ topic, partition: 0, value: "x", headers: [{ key: EXPIRY_HEADER, value: "1" }] });
  await using worker = await join();
  expect(await queues.jobs(topic, { state: "waiting", limit: 2 })).toMatchObject([
    { offset: 0 },
    { offset: expired.offset },
  ]);
  void worker.run(() => undefined);
  await expect.poll(() => stateAt(expired.offset)).toBe("failed");
  expect(await stateAt(1)).toBe("unknown");
});

it("pages through the waiting jobs of many batches and partitions", async () => {
  await client.admin().createPartitions(topic, 2);
  const producer = client.producer();
  const values = Array.from({ length: 150 }, (_, index) => String(index));
  for (const value of values) {
    await producer.send({ topic, partition: Number(value) < 120 ? 0 : 1, value });
  }
  await (await join()).close();
  for (const limit of [40, 1_000]) {
    const jobs: QueueJob[] = [];
    for (let pages = Math.ceil(values.length / limit); pages > 0; pages--) {
      jobs.push(...(await queues.jobs(topic, { state: "waiting", limit, after: jobs.at(-1) })));
    }
    expect(jobs.map(({ value }) => new TextDecoder().decode(value))).toEqual(values);
  }
});

it("counts no attempt for a postponed job, which stays the oldest", async () => {
  const [{ timestamp }] = await send("17");
  await using worker = client
    .topic(topic, { value: json() })
    .consumer({ group: topic, mode: "queue" });
  const seen: unknown[] = [];
  void worker.run(
    (record) => {
      seen.push([record.recordId, record.attempt]);
      return record.postpone({ delayMs: seen.length < 10 ? 0 : "1h" });
    },
    { deadLetter: `${topic}-dead` },
  );
  await expect.poll(() => job("17")).toMatchObject({ state: "retrying", attempts: 0 });
  expect(seen).toEqual(Array(10).fill(["17", 1]));
  expect(await client.admin().describeQueue(topic)).toMatchObject([{ oldestTimestamp: timestamp }]);
});

it("keeps reason, stack and id in each group's dead letter, and stores its replay", async () => {
  const deadLetter = `${topic}-dead`;
  const letters = async () => (await client.deadLetters(deadLetter)).open;
  await send("receipt");
  await using first = await join();
  await using second = await join(`${topic}-other`);
  const failures: unknown[] = [];
  first.on("failed", ({ error }) => failures.push(error));
  const checkAddress = () => new Error(`bad address ${"x".repeat(9_000)}`);
  for (const worker of [first, second]) {
    void worker.run((record) => record.reject(checkAddress()), { deadLetter });
  }
  await expect.poll(letters).toHaveLength(2);
  const [letter] = await letters();
  expect(letter.cause).toContain("bad address");
  expect(letter.stack).toContain("at checkAddress");
  expect(failures).toHaveLength(1);
  await client.producer().send(originalOf(letter, topic, { group: topic }));
  await expect.poll(letters).toHaveLength(3);
  expect((await letters()).map(({ record }) => record.recordId)).toEqual(Array(3).fill("receipt"));
});

it("refuses bad input", async () => {
  await client.admin().alterGroupOffsets("ordinary", [{ topic, partition: 0, offset: 0 }]);
  await (await join()).close();
  for (const [call, code] of [
    [() => queues.pause("ordinary"), "GROUP_ID_NOT_FOUND"],
    [() => queues.setRateLimit(topic, { max: 0, perMs: 1_000 }), "INVALID_ARGUMENT"],
    [() => queues.setRateLimit(topic, { max: 1, duration: 1_000 }), "INVALID_ARGUMENT"],
    [() => queues.setRateLimit(topic, undefined), "INVALID_ARGUMENT"],
    [() => queues.job(topic, { topic }), "INVALID_ARGUMENT"],
    [() => queues.job(topic, { topic, partition: 7, offset: 0 }), "UNKNOWN_TOPIC_OR_PARTITION"],
    [() => queues.job("nobody", { topic, partition: 0, offset: 0 }), "GROUP_ID_NOT_FOUND"],
    [() => queues.jobs(topic, { state: "done" }), "INVALID_CONFIG_VALUE"],
  ] as const) {
    await expect(call()).rejects.toMatchObject({ code });
  }
  expect(() =>
    client.consumer({ group: topic, topics: topic, mode: "queue", priority: true }),
  ).toThrow("priority");
});

it("counts neither dropped duplicates nor the markers of transactions as waiting", async () => {
  await join();
  await send("a", "a", "b");
  await send("a", "b");
  await client.transaction((tx) => tx.send({ topic, value: "c" }));
  await send("b", "d");
  await expect.poll(() => queues.jobs(topic, { state: "waiting" })).toHaveLength(4);
  expect(await client.admin().describeQueue(topic)).toMatchObject([{ waiting: 4 }]);
});

it("waits for a backoffMs that exceeds the default backoffMaxMs", async () => {
  const sentMs = Date.now();
  await send("a", "b", "c");
  const retry = { attempts: 2, backoffMs: 600_000 };
  void (await join()).run(() => Promise.reject(new Error("later")), { retry });
  const retrying = () => queues.jobs(topic, { state: "retrying" });
  await expect.poll(retrying).toHaveLength(3);
  for (const { retryAt } of await retrying()) {
    expect(retryAt).toBeGreaterThan(sentMs + 599_000);
  }
});
