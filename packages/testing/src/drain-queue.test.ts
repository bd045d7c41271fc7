import { silentLogger } from "@millrace/runtime";
import { defineQueue, json } from "millrace";
import { expect, it } from "vitest";
import { createTestBroker } from "./test-broker.js";

const mails = defineQueue("mails", { retry: { attempts: 3, backoffMs: "1m", backoffMaxMs: "1m" } });

it("drains a queue through all attempts, and names the jobs without a worker", async () => {
  await using broker = await createTestBroker();
  const lines = [];
  const logger = { ...silentLogger, warn: (fields) => lines.push(fields) };
  const queue = broker.client({ logger }).queue(mails);
  const { jobId } = await queue.add(1);
  await queue.add(2, { delayMs: "1h" });
  await expect(broker.drain(mails, { timeoutMs: 0 })).rejects.toThrow("has 1 waiting");
  void queue.work(() => Promise.reject(new Error("no paper")));
  await broker.drain(mails, { timeoutMs: "1m" });
  expect(await queue.job(jobId)).toMatchObject({ state: "failed", attempts: 3 });
  expect(await queue.counts()).toMatchObject({ delayed: 1, failed: 1 });
  expect(lines).toContainEqual(expect.objectContaining({ jobId, isFinal: true }));
});

it("takes settings that are no text, and reads a typed topic", async () => {
  const config = { "key.index": true, "retention.ms": -1 };
  await using broker = await createTestBroker({ topics: [{ name: "accounts", config }] });
  const accounts = broker.client().topic("accounts", { value: json() });
  await broker
    .client()
    .key(accounts, "ada")
    .append({ value: { amount: 5 } }, { expect: "none" });
  expect(await broker.records(accounts)).toMatchObject([{ value: { amount: 5 } }]);
});

it("drains a queue with a slow limit, and keeps that limit", async () => {
  await using broker = await createTestBroker();
  const limit = { max: 1, perMs: 3_600_000 };
  const slow = defineQueue("slow", { limit: "1/1h" });
  const client = broker.client();
  const queue = client.queue(slow);
  await Promise.all([1, 2, 3].map((data) => queue.add(data)));
  const done = [];
  void queue.work(({ data }) => void done.push(data));
  await broker.drain(slow, { timeoutMs: "20s" });
  expect(done.sort()).toEqual([1, 2, 3]);
  expect((await client.admin().queues.settings("slow")).rateLimit).toEqual(limit);
});

it("skips three postponements, and then leaves a job that sleeps for long", async () => {
  await using broker = await createTestBroker({ startAt: new Date("2040-02-02") });
  const queue = broker.client().queue(mails);
  const calls = { long: 0, short: 0 };
  void queue.work(async (job) => {
    calls[job.data] += 1;
    job.progress({ awaits: "approval" });
    if (job.data === "long" || calls.short < 7) {
      await job.postpone({ delayMs: job.data === "long" ? "1d" : 50 });
    }
  });
  const { jobId } = await queue.add("long");
  await queue.add("short");
  await broker.drain(mails, { timeoutMs: "1m" });
  expect(calls).toEqual({ long: 4, short: 7 });
  expect(await queue.job(jobId)).toMatchObject({
    state: "retrying",
    progress: { awaits: "approval" },
  });
});

it("suspends a slow rate per key, and names a paused key", async () => {
  await using broker = await createTestBroker();
  const hooks = defineQueue("hooks", { limitPerKey: "1/m" });
  const client = broker.client();
  const queue = client.queue(hooks);
  await Promise.all([1, 2, 3].map((data) => queue.add(data, { key: "a" })));
  void queue.work(() => undefined);
  await broker.drain(hooks, { timeoutMs: "20s" });
  expect(await client.admin().queues.settings("hooks")).toMatchObject({ limitPerKey: { max: 1 } });
  await queue.pause({ key: "a" });
  await queue.add(4, { key: "a" });
  await expect(broker.drain(hooks, { timeoutMs: 0 })).rejects.toThrow("paused keys");
});

it.each(["2020-02-02", "2040-02-02"])("delivers at a time after a start on %s", async (day) => {
  const startAt = new Date(day);
  await using broker = await createTestBroker({ startAt });
  const queue = broker.client().queue(mails);
  await queue.add(1, { deliverAt: startAt.getTime() + 86_400_000 });
  await broker.advance("23h");
  expect(await queue.counts()).toMatchObject({ delayed: 1, waiting: 0 });
  await broker.advance("1h");
  await expect.poll(() => broker.jobs(mails)).toEqual([1]);
});

it("refuses a start that is no time", async () => {
  await expect(async () => createTestBroker({ startAt: new Date("soon") })).rejects.toThrow(
    "startAt",
  );
});
