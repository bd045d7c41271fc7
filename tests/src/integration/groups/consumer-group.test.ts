// Members of a group against a real broker in the test's process.

import { silentLogger } from "@millrace/runtime";
import { createTestBroker, type TestBroker } from "@millrace/testing";
import { Millrace } from "millrace";
import { afterEach, beforeEach, describe, expect, it } from "vitest";

let broker: TestBroker;
let client: ReturnType<TestBroker["client"]>;

beforeEach(async () => {
  broker = await createTestBroker();
  await broker.createTopic("orders", { partitions: 4 });
  client = broker.client();
});

afterEach(() => broker.close());

type Consumer = ReturnType<typeof client.consumer>;

const join = (options: object = {}): Consumer =>
  client.consumer({ group: "billing", topics: "orders", from: "earliest", ...options });

async function send(...values: readonly string[]): Promise<void> {
  const producer = client.producer();
  await producer.send(values.map((value) => ({ topic: "orders", key: value, value })));
}

async function read(consumer: Consumer, count: number): Promise<string[]> {
  const values: string[] = [];
  const loop = consumer[Symbol.asyncIterator]();
  while (values.length < count) {
    const { value } = await loop.next();
    values.push(value?.text() ?? "");
  }
  // Asking for the next one says that the last one is processed.
  const next = loop.next();
  await Promise.race([next, new Promise((resolve) => setTimeout(resolve, 50))]);
  return values.sort();
}

const numbers = (from: number, to: number): string[] =>
  Array.from({ length: to - from }, (_, index) => String(from + index).padStart(3, "0"));

describe("a consumer group", () => {
  it("goes on where it was after a restart", async () => {
    await send(...numbers(0, 20));
    const first = join();
    expect(await read(first, 20)).toEqual(numbers(0, 20));
    await first.close();
    await send(...numbers(20, 30));
    const second = join();
    expect(await read(second, 10)).toEqual(numbers(20, 30));
    await second.close();
  });

  it("shares the partitions, and every record reaches one member", async () => {
    const seen: string[] = [];
    const one = join();
    const two = join();
    const runs = [one, two].map((consumer) =>
      consumer.run((record) => {
        seen.push(record.text() ?? "");
      }),
    );
    await expect.poll(() => one.partitions().length, { timeout: 20_000 }).toBe(2);
    await expect.poll(() => two.partitions().length, { timeout: 20_000 }).toBe(2);
    await send(...numbers(0, 100));
    await expect.poll(() => seen.length, { timeout: 20_000 }).toBe(100);
    await one.close();
    await expect.poll(() => two.partitions().length, { timeout: 20_000 }).toBe(4);
    await send(...numbers(100, 200));
    await expect.poll(() => seen.length, { timeout: 20_000 }).toBe(200);
    await two.close();
    await Promise.all(runs);
    expect(seen.sort()).toEqual(numbers(0, 200));
  });

  it("waits for a handler before it hands its partition on, and tells the handler", async () => {
    const told: string[] = [];
    let release = (): void => {};
    const held = new Promise<void>((resolve) => {
      release = resolve;
    });
    const one = join({
      onRevoked: (partitions: readonly object[]) => told.push(`revoked ${partitions.length}`),
    });
    await send(...numbers(0, 40));
    const signals: AbortSignal[] = [];
    const running = one.run(
      async (_, { signal }) => {
        signals.push(signal);
        await held;
      },
      { concurrency: 4 },
    );
    await expect.poll(() => signals.length, { timeout: 20_000 }).toBe(4);
    const two = join();
    const ready = two.ready();
    await expect
      .poll(() => signals.filter(({ aborted }) => aborted).length, { timeout: 20_000 })
      .toBe(2);
    expect(two.partitions()).toEqual([]);
    release();
    await ready;
    await expect.poll(() => two.partitions().length, { timeout: 20_000 }).toBe(2);
    expect(told).toEqual(["revoked 1", "revoked 1"]);
    await one.close();
    await two.close();
    await running;
  });

  it("begins with the earliest record, and says once how many there are", async () => {
    await send(...numbers(0, 5));
    const logged: object[] = [];
    const info = (fields: object): void => void logged.push(fields);
    const other = broker.client({ logger: { ...silentLogger, info, warn: info } });
    const first = other.consumer({ group: "billing", topics: "orders" });
    expect(await read(first, 5)).toEqual(numbers(0, 5));
    await first.close();
    for (const options of [{}, { group: "chosen", from: "earliest" }] as const) {
      const consumer = other.consumer({ group: "billing", topics: "orders", ...options });
      await consumer.lag();
      await consumer.close();
    }
    expect(logged).toEqual([{ group: "billing", topics: ["orders"], records: 5 }]);
  });

  it("commits where it began, so that a restart skips nothing", async () => {
    await send(...numbers(0, 5));
    const first = join({ from: "latest" });
    await first.ready();
    await first.close();
    await send(...numbers(5, 10));
    const second = join({ from: "latest" });
    expect(await read(second, 5)).toEqual(numbers(5, 10));
    await second.close();
  });

  it("keeps what the user commits by hand", async () => {
    await broker.createTopic("single");
    await client.producer().send(["a", "b", "c"].map((value) => ({ topic: "single", value })));
    const first = join({ topics: "single" });
    for await (const record of first) {
      if (record.text() === "b") {
        await first.commit([{ topic: "single", partition: 0, offset: record.offset + 1 }]);
        break;
      }
    }
    await first.close();
    const second = join({ topics: "single" });
    expect(await read(second, 1)).toEqual(["c"]);
    await second.close();
  });

  it.each([true, false])(
    "brings no record again that was committed before the loop was left (autoCommit: %s)",
    async (autoCommit) => {
      await broker.createTopic("single");
      const topics = "single";
      await client.producer().send(["a", "b", "c"].map((value) => ({ topic: topics, value })));
      const first = join({ topics, autoCommit });
      for await (const record of first) {
        if (record.text() === "b") {
          await first.commit();
          break;
        }
      }
      await first.close();
      const second = join({ topics });
      expect(await read(second, 1)).toEqual(["c"]);
      await second.close();
    },
  );

  it("tells which partitions come, and that they go when it closes", async () => {
    const told: string[] = [];
    const tell = (word: string) => (partitions: readonly object[]) =>
      told.push(`${word} ${partitions.length}`);
    const consumer = join({ onAssigned: tell("assigned"), onRevoked: tell("revoked") });
    await consumer.ready();
    await consumer.close();
    expect(told).toEqual(["assigned 4", "revoked 4"]);
  });

  it("hands on what it does not work on while a handler takes long at close()", async () => {
    await send(...numbers(0, 40));
    let release = (): void => {};
    const held = new Promise<void>((resolve) => {
      release = resolve;
    });
    const one = join();
    const busy = new Set<number>();
    const running = one.run(async ({ partition }) => {
      busy.add(partition);
      await held;
    });
    await expect.poll(() => busy.size, { timeout: 20_000 }).toBe(1);
    const closing = one.close();
    const two = join();
    const ready = two.ready();
    await expect.poll(() => two.partitions().length, { timeout: 20_000 }).toBe(3);
    release();
    await Promise.all([closing, running, ready]);
    await expect.poll(() => two.partitions().length, { timeout: 20_000 }).toBe(4);
    await two.close();
  });

  it("takes a partition away from a record that has held it up for rebalanceTimeoutMs, and says so", async () => {
    await send(...numbers(0, 40));
    const told: string[] = [];
    const tell = (word: string) => (partitions: readonly object[]) =>
      told.push(`${word} ${partitions.length}`);
    const one = join({
      rebalanceTimeoutMs: 500,
      onRevoked: tell("revoked"),
      onLost: tell("lost"),
    });
    let release = (): void => {};
    const held = new Promise<void>((resolve) => {
      release = resolve;
    });
    const busy = new Set<number>();
    const running = one.run(
      async ({ partition }) => {
        busy.add(partition);
        await held;
      },
      { concurrency: 4 },
    );
    await expect.poll(() => busy.size, { timeout: 20_000 }).toBe(4);
    const two = join();
    await two.ready();
    expect(two.partitions().length).toBeGreaterThan(0);
    await expect.poll(() => told, { timeout: 20_000 }).toEqual(["lost 1", "lost 1"]);
    release();
    await Promise.all([one.close(), two.close(), running]);
  });

  it("says so when its topic does not exist", async () => {
    const consumer = join({ topics: "ordrs" });
    await expect(consumer.ready()).rejects.toThrow("UNKNOWN_TOPIC_OR_PARTITION");
    await consumer.close();
  });

  it("says so when its topic is deleted, and goes on when it exists again", async () => {
    const lines: string[] = [];
    const warn = (_: unknown, message: string): void => void lines.push(message);
    const own = new Millrace({
      bootstrap: broker.url,
      logger: { ...silentLogger, warn, child: () => ({ ...silentLogger, warn }) },
    });
    const seen: (string | null)[] = [];
    const running = own
      .consumer({ group: "billing", topics: "orders", from: "earliest" })
      .run((record) => void seen.push(record.text()));
    await send("before");
    await expect.poll(() => seen).toEqual(["before"]);
    await client.admin().deleteTopic("orders");
    await expect.poll(() => lines.join(), { timeout: 20_000 }).toContain("a topic was deleted");
    await broker.createTopic("orders", { partitions: 2 });
    await send("after");
    await expect.poll(() => seen, { timeout: 20_000 }).toEqual(["before", "after"]);
    await own.close();
    await running;
  });
});
