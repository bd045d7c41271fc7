// Retries and dead letters of `run`, against a real broker in the test's process.

import { spawn } from "node:child_process";
import { fileURLToPath } from "node:url";
import { createTestBroker, type TestBroker } from "@millrace/testing";
import { deadLetterHeaders } from "millrace";
import { afterEach, beforeEach, describe, expect, it } from "vitest";

let broker: TestBroker;
let client: ReturnType<TestBroker["client"]>;

beforeEach(async () => {
  broker = await createTestBroker({ topics: ["payments"] });
  client = broker.client();
});

afterEach(() => broker.close());

const join = () => client.consumer({ group: "billing", topics: "payments", from: "earliest" });

async function send(...records: readonly (readonly [key: string, value: string])[]): Promise<void> {
  await client.producer().send(records.map(([key, value]) => ({ topic: "payments", key, value })));
}

/** How a worker's process ended: its exit code, or the signal that killed it. */
function life(topic: string, count: number): Promise<string> {
  const program = fileURLToPath(
    new URL("../../../dist/integration/groups/poison-worker.js", import.meta.url),
  );
  const parameters = [program, broker.url, topic, String(count), "3"];
  const worker = spawn(process.execPath, parameters, { stdio: ["ignore", "ignore", "pipe"] });
  // The console shows it if the test fails.
  worker.stderr.on("data", (chunk) => console.error(String(chunk)));
  return new Promise((resolve) =>
    worker.once("exit", (code, signal) => resolve(signal ?? String(code))),
  );
}

const soon = { timeout: 20_000 };

describe("run with retries", () => {
  it("lets only records of the same key wait", async () => {
    await send(["a", "1"], ["b", "1"], ["a", "2"], ["b", "2"]);
    const done: string[] = [];
    const consumer = join();
    const running = consumer.run(
      (record, { attempt }) => {
        const name = `${record.keyText()}${record.text()}`;
        if (name === "a1" && attempt < 3) {
          throw new Error("not yet");
        }
        done.push(name);
      },
      { concurrency: 4, orderBy: "key", retry: { attempts: 5, backoffMs: 50 } },
    );
    await expect.poll(() => done.length, soon).toBe(4);
    expect(done).toEqual(["b1", "b2", "a1", "a2"]);
    await consumer.close();
    await running;
  });

  it("sends a record to the dead-letter topic after its last attempt, whole and with its story", async () => {
    await send(["a", "bad"], ["a", "good"]);
    const done: string[] = [];
    let attempts = 0;
    const consumer = join();
    const running = consumer.run(
      (record) => {
        if (record.text() === "bad") {
          attempts++;
          throw new TypeError("no amount");
        }
        done.push(record.text() ?? "");
      },
      { retry: { attempts: 3, backoffMs: 10 }, deadLetter: "payments-dead" },
    );
    await expect.poll(() => done, soon).toEqual(["good"]);
    await consumer.close();
    await running;
    expect(attempts).toBe(3);
    const [dead, ...others] = await broker.records("payments-dead");
    expect(others).toEqual([]);
    expect([dead?.keyText(), dead?.text()]).toEqual(["a", "bad"]);
    const headers = Object.fromEntries(
      (dead?.headers ?? []).map(({ key, value }) => [
        key,
        new TextDecoder().decode(value ?? undefined),
      ]),
    );
    expect(headers).toMatchObject({
      [deadLetterHeaders.topic]: "payments",
      [deadLetterHeaders.partition]: "0",
      [deadLetterHeaders.offset]: "0",
      [deadLetterHeaders.group]: "billing",
      [deadLetterHeaders.attempts]: "3",
      [deadLetterHeaders.message]: "TypeError: no amount",
    });
  });

  it("does nothing twice after a takeover, though a record before it is not done", async () => {
    await send(["a", "1"], ["b", "1"], ["c", "1"]);
    const done: string[] = [];
    const options = {
      concurrency: 4,
      orderBy: "key",
      retry: { attempts: 9, backoffMs: 60_000, backoffMaxMs: 60_000 },
    } as const;
    const first = join();
    const attempts: number[] = [];
    const running = first.run((record, { attempt }) => {
      if (record.keyText() === "a") {
        attempts.push(attempt);
        throw new Error("later");
      }
      done.push(record.keyText() ?? "");
    }, options);
    await expect.poll(() => done.length, soon).toBe(2);
    await first.close();
    await running;
    const second = join();
    const again = second.run((record, { attempt }) => {
      attempts.push(attempt);
      done.push(record.keyText() ?? "");
    }, options);
    await expect.poll(() => done.length, soon).toBe(3);
    await second.close();
    await again;
    expect(done).toEqual(["b", "c", "a"]);
    expect(attempts).toEqual([1, 2]);
  });

  it("counts no attempt that gives way to another member", async () => {
    await broker.createTopic("shared", { partitions: 2 });
    await client
      .producer()
      .send([0, 1].map((partition) => ({ topic: "shared", partition, value: "x" })));
    const options = { deadLetter: "payments-dead", concurrency: 2 } as const;
    const member = () => client.consumer({ group: "way", topics: "shared", from: "earliest" });
    const first = member();
    let begun = 0;
    const running = first.run((_, { signal }) => {
      begun++;
      return new Promise((_resolve, reject) => {
        signal.addEventListener("abort", () => reject(signal.reason));
      });
    }, options);
    await expect.poll(() => begun, soon).toBe(2);
    const second = member();
    const attempts: number[] = [];
    const again = second.run((_, { attempt }) => void attempts.push(attempt), options);
    await expect.poll(() => attempts, soon).toEqual([1]);
    await first.close();
    await expect.poll(() => attempts, soon).toEqual([1, 1]);
    await second.close();
    await Promise.all([running, again]);
    expect(await broker.records("payments-dead")).toEqual([]);
  });

  it("gives up the record that ends its process each time, and none that was at work beside it", async () => {
    const topic = "orders";
    await client.admin().createTopic(topic, { partitions: 3 });
    const values = ["1", "2", "poison", "3", "4", "5", "6", "7"];
    await client.producer().send(values.map((value) => ({ topic, key: value, value })));
    const exits: string[] = [];
    while (exits.length < 8 && exits.at(-1) !== "0") {
      exits.push(await life(topic, values.length));
    }
    // Two lives to find out that it is one of these records, and its three attempts.
    expect(exits).toEqual([...Array.from({ length: 5 }, () => "SIGKILL"), "0"]);
    const dead = await broker.records(`${topic}-dead`);
    expect(dead.map((record) => record.text())).toEqual(["poison"]);
  });

  it("sets aside what fails with a value that is not text, and the largest record that its topic takes", async () => {
    const largest = "x".repeat(1_048_588 - 100);
    await send(["a", "bare"], ["a", largest]);
    const consumer = join();
    const running = consumer.run(
      () => {
        throw Object.create(null);
      },
      { deadLetter: "payments-dead" },
    );
    await expect.poll(async () => (await broker.records("payments-dead")).length, soon).toBe(2);
    await consumer.close();
    await running;
  });

  it("refuses what it cannot do", async () => {
    const consumer = join();
    await expect(consumer.run(() => {}, { retry: { attempts: 0 } })).rejects.toThrow(
      "retry.attempts: expected an integer from 1",
    );
    await consumer.close();
  });
});
