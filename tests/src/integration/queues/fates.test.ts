// The fate of a job that fails, through the SDK and against a real broker.

import { randomUUID } from "node:crypto";
import { silentLogger } from "@millrace/runtime";
import { createTestBroker, type TestBroker } from "@millrace/testing";
import { cbor, defineQueue, isDefinite, Millrace } from "millrace";
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from "vitest";
import { z } from "zod";

let broker: TestBroker;
let count = 0;
const clients: Millrace[] = [];

beforeAll(async () => {
  broker = await createTestBroker();
});
afterEach(() => Promise.all(clients.splice(0).map((client) => client.close())));
afterAll(() => broker.close());

function connect() {
  const warnings: string[] = [];
  const logger = {
    ...silentLogger,
    warn: (_, message) => warnings.push(message),
    child: () => logger,
  };
  const client = new Millrace({ bootstrap: broker.url, logger });
  clients.push(client);
  return { client, warnings };
}

function setUp(options = {}) {
  const definition = defineQueue(`fates${count++}`, options);
  const { client, warnings } = connect();
  const queue = client.queue(definition);
  const ends = (state: string) =>
    vi.waitFor(async () => expect((await queue.job("a")).state).toBe(state), 20_000);
  const letters = async () => (await connect().client.deadLetters(definition.deadLetter)).open;
  return { client, definition, ends, letters, queue, warnings };
}

describe("a failure during a graceful shutdown", () => {
  it.each([
    ["rejects", (job) => job.reject(new Error("declined"))],
    ["rejects without waiting", (job) => void job.reject(new Error("declined"))],
    ["throws", () => Promise.reject(new Error("declined"))],
  ])("is stored if the handler %s", async (_, fail) => {
    const { client, definition, letters, queue } = setUp({ retry: { attempts: 1 } });
    await queue.add(1, { id: "a" });
    await queue.work(async (job) => {
      void client.close();
      await new Promise((resolve) => setTimeout(resolve, 50));
      await fail(job);
    });
    await client.close();
    expect(await letters()).toMatchObject([{ cause: "Error: declined" }]);
    expect((await connect().client.queue(definition).job("a")).state).toBe("failed");
  });

  it("is stored in an ordinary group", async () => {
    const { client } = connect();
    await client.admin().createTopic("payments");
    await client.producer().send({ topic: "payments", value: "17" });
    const decline = () => {
      void client.close();
      throw new Error("declined");
    };
    const consumer = client.consumer({ group: "charging", topics: "payments", from: "earliest" });
    await consumer.run(decline, { deadLetter: "payments-dead" });
    await client.close();
    const other = connect().client;
    expect((await other.deadLetters("payments-dead")).open).toHaveLength(1);
    expect(await other.admin().listGroupOffsets("charging")).toMatchObject([{ offset: 1 }]);
  });
});

it("counts a release as an attempt, and tells the worker's listeners", async () => {
  const { ends, letters, queue } = setUp({ retry: { attempts: 2 } });
  const worker = queue.worker();
  const failed = vi.fn();
  worker.on("failed", failed);
  const handler = vi.fn((job) => job.release());
  void worker.run(handler);
  await queue.add(1, { id: "a" });
  await ends("failed");
  expect(handler).toHaveBeenCalledTimes(2);
  expect(await letters()).toMatchObject([{ attempts: 2 }]);
  expect(failed.mock.calls).toMatchObject([[{ attempts: 2, isFinal: true }]]);
});

it("retries a job whose handler meets other data that does not fit", async () => {
  const { client, ends, queue } = setUp({ retry: { attempts: 2, backoffMs: 1 } });
  const offers = client.queue(defineQueue("offers", { data: z.number() }));
  void queue.work((job) => offers.add(job.attempt === 1 ? "no price" : 42));
  await queue.add(1, { id: "a" });
  await ends("done");
});

it.each([
  [undefined, 1],
  [() => true, 3],
])(
  "gives data that does not fit its retries only if isRetriable wants",
  async (isRetriable, attempts) => {
    const retry = { attempts: 3, backoffMs: 1, isRetriable };
    const { client, definition, ends, letters, queue } = setUp({ data: z.literal("old"), retry });
    await client.queue(defineQueue(definition.name)).add("new", { id: "a" });
    void queue.work(() => undefined);
    await ends("failed");
    expect(await letters()).toMatchObject([{ attempts }]);
  },
);

it.each([
  { mode: "group", value: "{ cut off", isTyped: false, attempts: 1 },
  { mode: "group", value: "{ cut off", isTyped: true, attempts: 1 },
  { mode: "group", value: '"no number"', isTyped: true, attempts: 3 },
  { mode: "queue", value: "{ cut off", isTyped: false, attempts: 3 },
])("lets no isRetriable hold a partition for undecodable bytes: %j", async (row) => {
  const { client, definition, letters } = setUp();
  const { deadLetter, name } = definition;
  await client.admin().createTopic(name);
  await client.admin().createTopic(deadLetter);
  await client.producer().send({ topic: name, value: row.value });
  const options = { group: name, from: "earliest", ...(row.mode === "queue" && { mode: "queue" }) };
  const consumer = row.isTyped
    ? client.topic(name, { value: z.number() }).consumer(options)
    : client.consumer({ ...options, topics: name });
  const retry = { attempts: 3, backoffMs: 1, isRetriable: () => true };
  void consumer.run((record) => record.json(), { retry, deadLetter });
  await expect.poll(letters).toMatchObject([{ attempts: row.attempts }]);
});

it("waits as long as a backoff function says", async () => {
  const backoffMs = vi.fn(() => "2h");
  const { ends, queue } = setUp({ retry: { attempts: 3, backoffMs } });
  const error = new Error("down");
  void queue.work(() => Promise.reject(error));
  await queue.add(1, { id: "a" });
  await ends("retrying");
  const { retryAt, timestamp } = await queue.job("a");
  expect(Math.round((retryAt - timestamp) / 600_000)).toBe(12);
  expect(backoffMs.mock.calls).toEqual([[1, error]]);
});

it("limits the warnings of failing jobs, and counts the others", async () => {
  const { client, queue, warnings } = setUp({ retry: { attempts: 1 } });
  await Promise.all(Array.from({ length: 100 }, (_, data) => queue.add(data)));
  const handler = vi.fn(() => Promise.reject(new Error("down")));
  void queue.work(handler, { concurrency: 50 });
  await vi.waitFor(() => expect(handler).toHaveBeenCalledTimes(100), 20_000);
  await client.close();
  expect(warnings).toHaveLength(21);
  expect(warnings.at(-1)).toContain("more records failed");
});

describe("the attempts of a job", () => {
  const key = z.string().default(() => randomUUID());

  it.each([
    ["a random key", z.object({ key })],
    ["a key within a list", z.object({ items: z.array(z.object({ key })) })],
    [
      "an object with a key",
      z.object({
        more: z
          .object({ id: z.string(), n: z.number() })
          .default(() => ({ id: randomUUID(), n: 1 })),
      }),
    ],
    ["the time", z.object({ at: z.number().default(() => Date.now()) })],
    ["a date", z.object({ at: z.coerce.date().default(() => new Date()) })],
    ["a date in CBOR", cbor(z.object({ at: z.date().default(() => new Date()) }))],
    [
      "a key beside a transformation",
      z.object({ key, text: z.string().transform((it) => it.length) }),
    ],
  ])("see the same data if the schema invents %s", async (_, data) => {
    const { ends, queue, warnings } = setUp({ data, retry: { attempts: 2, backoffMs: 20 } });
    const seen: unknown[] = [];
    await queue.add({ items: [{}], text: "abc" }, { id: "a" });
    expect(warnings).toEqual([]);
    void queue.work((job) => (seen.push(job.data) === 1 ? Promise.reject(new Error("x")) : 0));
    await ends("done");
    expect(seen[1]).toEqual(seen[0]);
  });

  it.each([
    ["a transformation invents it", z.object({}).transform(() => ({ key: randomUUID() }))],
    ["JSON cannot hold it", z.object({ at: z.date().default(() => new Date()) })],
  ])("cannot share a value if %s, which is said once", async (_, data) => {
    const { queue, warnings } = setUp({ data });
    await queue.add({});
    await queue.add({});
    expect(warnings).toEqual([expect.stringContaining("each attempt sees another one")]);
  });

  const file = key.transform((name) => `${name}.pdf`);
  const once = expect.stringMatching(/^[\da-f-]{36}\.pdf$/);
  it.each([
    ["a field", z.object({ file }), { file: once }],
    [
      "an item of a list",
      z.object({ items: z.array(z.object({ file })) }),
      { items: [{ file: once }] },
    ],
    [
      "the whole object",
      z.object({ key }).transform((it) => ({ key: `${it.key}.pdf` })),
      { key: once },
    ],
    [
      "a field that takes another's name",
      z
        .object({ key, name: z.string().default("none") })
        .transform((it) => ({ name: it.key, title: it.name })),
      { title: "none" },
    ],
  ])("see one transformation of %s, with a warning", async (_, data, expected) => {
    const { queue, warnings } = setUp({ data });
    await queue.add({ items: [{}] });
    expect(await new Promise((seen) => void queue.work((job) => seen(job.data)))).toMatchObject(
      expected,
    );
    expect(warnings).toEqual([expect.stringContaining("each attempt sees another one")]);
  });

  it("share a key although another default is transformed", async () => {
    const { client, definition, queue } = setUp({ data: z.object({ file, key }) });
    await queue.add({});
    const [job] = await client.admin().queues.jobs(definition.name, { state: "waiting" });
    expect(JSON.parse(new TextDecoder().decode(job.value))).toEqual({ key: expect.any(String) });
  });

  it("leave a constant default to the worker's schema", async () => {
    const { client, definition, queue } = setUp({ data: z.object({ n: z.number().default(1) }) });
    await queue.add({});
    const jobs = await client.admin().queues.jobs(definition.name, { state: "waiting" });
    expect(new TextDecoder().decode(jobs[0].value)).toBe("{}");
  });
});

it("reports a first add that never left as definite, and does not wait for it to close", async () => {
  const gone = await createTestBroker();
  await gone.close();
  const client = new Millrace({ bootstrap: gone.url, logger: silentLogger });
  const added = client.queue(defineQueue("emails")).add(1, { signal: AbortSignal.timeout(100) });
  expect(isDefinite(await added.catch((error) => error))).toBe(true);
  await client.close({ timeoutMs: "1h" });
});

it("creates a deleted queue again in the first add", async () => {
  const { definition, queue } = setUp();
  await queue.add(1);
  const admin = connect().client.admin();
  await admin.deleteTopic(definition.name);
  await admin.deleteGroup(definition.name);
  await Promise.all([queue.add(2), queue.add(3)]);
  expect((await queue.counts()).waiting).toBe(2);
});

it("refuses an error in place of the options of release", async () => {
  const { ends, queue } = setUp({ retry: { attempts: 1 } });
  void queue.work((job) => job.release(new Error("busy")));
  await queue.add(1, { id: "a" });
  await ends("failed");
  expect(JSON.stringify(await queue.job("a"))).toContain("release({ error })");
});

it("creates a deleted queue again for a transaction", async () => {
  const { client, definition, queue } = setUp();
  await queue.add(1);
  await connect().client.admin().deleteTopic(definition.name);
  const add = () => client.transaction((transaction) => queue.add(2, { transaction }));
  await add().catch(add);
  expect((await queue.counts()).waiting).toBe(1);
});

it("makes one producer for all definitions of a name", async () => {
  const { client } = connect();
  const producer = vi.spyOn(client, "producer");
  await Promise.all([1, 2, 3].map((data) => client.queue(defineQueue("receipts")).add(data)));
  expect(producer).toHaveBeenCalledTimes(1);
});

it("counts no retrying job that a trim has deleted from a paused queue", async () => {
  const { client, definition, ends, queue } = setUp({ retry: { attempts: 2, backoffMs: "1h" } });
  void queue.work(() => Promise.reject(new Error("down")));
  await queue.add(1, { id: "a" });
  await ends("retrying");
  await queue.pause();
  await client.admin().deleteRecords(definition.name, [{ partition: 0, beforeOffset: 1 }]);
  expect((await queue.counts()).retrying).toBe(0);
});
