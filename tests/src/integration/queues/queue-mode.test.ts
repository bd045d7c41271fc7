// Queue mode through the SDK, against a real broker in the test's process.

import { createTestBroker, type TestBroker } from "@millrace/testing";
import { json, type QueueRecord } from "millrace";
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";

let broker: TestBroker;
let client: ReturnType<TestBroker["client"]>;
let topic = "";
let count = 0;

beforeAll(async () => {
  broker = await createTestBroker({ config: { "group.share.record.lock.duration.ms": "1000" } });
  client = broker.client();
});
afterAll(() => broker.close());
beforeEach(async () => {
  topic = `jobs${count++}`;
  await client.admin().createTopic(topic, { partitions: 1 });
});

const soon = { timeout: 20_000 };
const never = (): Promise<never> => new Promise(() => undefined);
const join = (options = {}) =>
  client.consumer({ group: topic, topics: topic, mode: "queue", ...options });
const send = (...values: string[]) =>
  client.producer().send(values.map((value) => ({ topic, value })));
const figures = async () =>
  (
    await client
      .admin()
      .describeQueue(topic)
      .catch(() => [])
  )[0];
const drained = () =>
  expect.poll(figures, soon).toMatchObject({ waiting: 0, running: 0, delayed: 0 });
const letters = async () => (await client.deadLetters(`${topic}-dead`)).open;

async function take(worker: ReturnType<typeof join>): Promise<QueueRecord> {
  return (await worker.records().next()).value;
}

describe("a queue", () => {
  it("lets twenty workers hold twenty records of one compressed batch at once", async () => {
    const values = Array.from({ length: 40 }, (_, index) => String(index));
    await client.producer({ compression: "gzip" }).send(values.map((value) => ({ topic, value })));
    const seen: string[] = [];
    let open = (): void => {};
    const gate = new Promise<void>((resolve) => (open = resolve));
    const workers = Array.from({ length: 20 }, () => join());
    for (const worker of workers) {
      void worker.run((record) => seen.push(record.text() ?? "") && gate);
    }
    await expect.poll(figures, soon).toMatchObject({ running: 20, waiting: 20 });
    open();
    await drained();
    expect(new Set(seen)).toEqual(new Set(values));
    await Promise.all(workers.map((worker) => worker.close()));
  });

  it("goes on behind a job that hangs, and gives only that one to the next worker", async () => {
    await send("hangs", ...Array.from({ length: 8_000 }, () => "quick"));
    const first = join();
    void first.run((record) => record.text() === "hangs" && never(), { concurrency: 100 });
    await expect.poll(figures, soon).toMatchObject({ startOffset: 0, waiting: 0, running: 1 });
    expect((await client.admin().groupLag(topic))[0]?.lag).toBe(1);
    await first.close({ timeoutMs: 0 });
    await using second = join();
    const record = await take(second);
    expect(record.offset).toBe(0);
    await record.accept();
    expect(await figures()).toMatchObject({ startOffset: 8_001, oldestTimestamp: null });
  });

  it("retries, and writes a dead letter after the last attempt or a rejection", async () => {
    await send("bad", "rejected", "good");
    const attempts: number[] = [];
    await using worker = join();
    const handler = (record: QueueRecord) => {
      if (record.text() === "bad") {
        attempts.push(record.attempt);
        throw new Error("no address");
      }
      return record.text() === "rejected" && record.reject();
    };
    void worker.run(handler, { retry: { attempts: 3, backoffMs: 5 }, deadLetter: `${topic}-dead` });
    await drained();
    expect(attempts).toEqual([1, 2, 3]);
    const dead = (await letters()).map((letter) => [letter.record.text(), letter.attempts]);
    expect(dead.sort()).toEqual([
      ["bad", 3],
      ["rejected", 1],
    ]);
  });

  it("keeps a failed job, and ends the run, if there is no dead-letter topic", async () => {
    await send("bad");
    await using worker = join();
    await expect(worker.run(() => Promise.reject(new Error("down")))).rejects.toThrow("down");
    await expect.poll(figures, soon).toMatchObject({ waiting: 1, running: 0 });
  });

  it("buries a job that no worker survives, without running it again", async () => {
    await send("poison");
    for (let attempt = 1; attempt <= 5; attempt++) {
      await using worker = join();
      expect((await take(worker)).attempt).toBe(attempt);
    }
    await using last = join();
    void last.run(never, { deadLetter: `${topic}-dead` });
    await drained();
    expect(await letters()).toHaveLength(1);
  });

  it("stores a release's delay, and parks the jobs that the window cannot hold", async () => {
    await send(...Array.from({ length: 3_600 }, () => "later"));
    const worker = join();
    void worker.run((record) => void record.release({ delayMs: 2e9 }), { concurrency: 500 });
    await expect.poll(figures, soon).toMatchObject({ delayed: 3_600, waiting: 0, isFull: false });
    await worker.close();
    expect(await figures()).toMatchObject({ delayed: 3_600, running: 0 });
  });

  it("passes over aborted records and markers", async () => {
    await client.transaction((transaction) => transaction.send({ topic, value: "committed" }));
    await send("plain");
    const seen: unknown[] = [];
    await using worker = join();
    void worker.run((record) => seen.push(record.text()));
    await drained();
    expect(seen).toEqual(["committed", "plain"]);
  });

  it("starts where its first worker says, and again after a reset", async () => {
    await send("old");
    const worker = join({ from: "latest" });
    await worker.ready();
    await send("new");
    const record = await take(worker);
    expect(record.text()).toBe("new");
    await record.accept();
    expect(() => record.release()).toThrow(expect.objectContaining({ code: "INVALID_ARGUMENT" }));
    await worker.close();
    await client.admin().alterGroupOffsets(topic, [{ topic, partition: 0, offset: 0 }]);
    await using next = join();
    expect((await take(next)).text()).toBe("old");
  });

  it("shares its name with no ordinary group", async () => {
    const worker = join();
    await worker.ready();
    await worker.close();
    const wrongKind = { code: "INCONSISTENT_GROUP_PROTOCOL" };
    await using member = client.consumer({ group: topic, topics: topic });
    await expect(member.ready()).rejects.toMatchObject(wrongKind);
    await client.admin().alterGroupOffsets("plain", [{ topic, partition: 0, offset: 0 }]);
    await using other = join({ group: "plain" });
    await expect(other.run(never)).rejects.toMatchObject(wrongKind);
  });

  it("refuses what a queue cannot do", async () => {
    const invalid = expect.objectContaining({ code: "INVALID_CONFIG_VALUE" });
    expect(() => join({ group: undefined })).toThrow(invalid);
    expect(() => join({ mode: "queues" })).toThrow(invalid);
    expect(() => join({ from: { last: 1 } })).toThrow(invalid);
    await expect(join().run(never, { orderBy: "key" } as never)).rejects.toEqual(invalid);
    const missing = join({ topics: "missing" }).run(never);
    await expect(missing).rejects.toMatchObject({ code: "UNKNOWN_TOPIC_OR_PARTITION" });
  });

  it("decodes a typed topic", async () => {
    const typed = client.topic(topic, { value: json<{ to: string }>() });
    await typed.send({ value: { to: "ada" }, delayMs: 1 });
    await using worker = typed.consumer({ group: topic, mode: "queue" });
    for await (const record of worker) {
      expect([record.value, record.attempt]).toEqual([{ to: "ada" }, 1]);
      await record.accept();
      break;
    }
    await drained();
  });
});

describe("an expired record", () => {
  beforeEach(async () => {
    const records = [1, 600_000].map((ttlMs) => ({ topic, value: `ttl ${ttlMs}`, ttlMs }));
    await client.producer().send(records);
    await new Promise((resolve) => setTimeout(resolve, 5));
  });

  it.each([{}, { mode: "queue" }])("is skipped and counted by a loop of %o", async (mode) => {
    await using consumer = client.consumer({
      group: topic,
      topics: topic,
      from: "earliest",
      ...mode,
    });
    expect((await consumer.records().next()).value.text()).toBe("ttl 600000");
    expect(consumer.expiredCount).toBe(1);
  });

  it.each([{}, { mode: "queue" }])(
    "becomes a dead letter on request in a run of %o",
    async (mode) => {
      await using consumer = client.consumer({
        group: topic,
        topics: topic,
        from: "earliest",
        ...mode,
      });
      const seen: unknown[] = [];
      void consumer.run((record) => seen.push(record.text()), {
        deadLetter: `${topic}-dead`,
        deadLetterExpired: true,
      });
      await expect.poll(() => seen, soon).toEqual(["ttl 600000"]);
      const [letter] = await letters();
      expect([letter?.record.text(), letter?.record.expiresAt]).toEqual(["ttl 1", undefined]);
    },
  );
});

describe("a delayed record", () => {
  it("arrives whole and not before its time, unless it is cancelled", async () => {
    const producer = client.producer();
    const headers = [{ key: "h", value: "1" }];
    const sent = await producer.send([
      { topic, key: "k", value: "due", headers, delayMs: 100 },
      { topic, value: "plain" },
      { topic, value: "cancelled", deliverAt: new Date(Date.now() + 600_000) },
    ]);
    const [due, plain, later] = sent.toArray();
    expect(plain).toMatchObject({ offset: 0 });
    await using consumer = client.consumer({ topics: topic, from: { offset: 1 } });
    const record = (await consumer.records().next()).value;
    expect(record.toJSON()).toMatchObject({
      key: "k",
      value: "due",
      headers: [...headers, { key: "__send.id" }],
    });
    expect(record.timestamp).toBeGreaterThanOrEqual(due?.timestamp ?? Number.NaN);
    const { scheduled } = client.admin();
    const ids = async () => (await scheduled.list({ topic })).records.map(({ id }) => id);
    await expect.poll(ids, soon).toEqual([later?.id]);
    expect(await scheduled.cancel(due?.id ?? "")).toBe(false);
    expect(await scheduled.cancel(later?.id ?? "")).toBe(true);
    expect(await ids()).toEqual([]);
  });

  it("is listed page by page in the order of delivery, also from a transaction", async () => {
    await client.admin().createPartitions(topic, 4);
    const atMs = Date.now() + 600_000;
    await client.transaction((transaction) => {
      for (let index = 0; index < 25; index++) {
        transaction.send({
          topic,
          partition: index % 4,
          value: "x",
          deliverAt: atMs - (index % 3),
        });
      }
    });
    const { scheduled } = client.admin();
    const all = async () => await scheduled.list({ topic });
    await expect.poll(async () => (await all()).counts.get(topic), soon).toBe(25);
    const paged = [];
    while (paged.length < 25) {
      paged.push(...(await scheduled.list({ topic, limit: 4, after: paged.at(-1) })).records);
    }
    expect(paged).toEqual((await all()).records);
    expect(paged[0]?.deliverAt).toBe(atMs - 2);
  });

  it("is stored by a flush that follows its send", async () => {
    const producer = client.producer();
    const sent = producer.send({ topic, value: "x", delayMs: 600_000 });
    await producer.close();
    expect((await sent).id).toMatch(/^\d+-\d+-[0-9a-f]{16}$/);
  });

  it.each([
    [{ deliverAt: 1_800_000_000 }, "INVALID_ARGUMENT"],
    [{ delayMs: 367 * 86_400_000 }, "INVALID_ARGUMENT"],
    [{ delayMs: Number.NaN }, "INVALID_ARGUMENT"],
    [{ delayMs: 1, deliverAt: Date.now() }, "INVALID_ARGUMENT"],
    [{ delayMs: 1, partition: 9 }, "INVALID_ARGUMENT"],
    [{ ttlMs: 0 }, "INVALID_ARGUMENT"],
    [{ delayMs: 1, topic: "missing" }, "UNKNOWN_TOPIC_OR_PARTITION"],
    [{ delayMs: 1, topic: "__millrace_scheduled" }, "POLICY_VIOLATION"],
    [{ delayMs: 1, value: new Uint8Array(2 ** 21) }, "RECORD_TOO_LARGE"],
  ])("is refused alone in case %#", async (fields, code) => {
    const producer = client.producer();
    const good = producer.send({ topic, value: "x", delayMs: 1 });
    const bad = good.then(() => producer.send({ topic, value: "x", ...fields }));
    await expect(bad).rejects.toMatchObject({ code, details: { definite: true } });
  });
});
