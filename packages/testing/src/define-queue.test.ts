import { defineQueue } from "millrace";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { z } from "zod";
import { createTestBroker, type TestBroker } from "./index.js";

const emails = defineQueue("emails", {
  data: z.object({ to: z.string() }),
  retry: { attempts: 2, backoffMs: 1 },
  limit: "1000/s",
});
let broker: TestBroker;

beforeEach(async () => {
  broker = await createTestBroker();
});
afterEach(() => broker.close());

describe("defineQueue", () => {
  it("shows its jobs before any worker", async () => {
    const queue = broker.client().queue(emails);
    await queue.add({ to: "a" }, { id: "1" });
    await queue.add({ to: "b" }, { id: "2", delayMs: "1h" });
    expect(await queue.counts()).toEqual({ delayed: 1, waiting: 1, running: 0, retrying: 0 });
    expect(await queue.job("1")).toMatchObject({ state: "waiting", attempts: 0 });
    expect(await queue.cancel("2")).toBe(true);
    expect(await broker.jobs(emails)).toEqual([{ to: "a" }]);
  });

  it("sets failed and unreadable jobs aside, and goes on", async () => {
    const client = broker.client();
    const queue = client.queue(emails);
    await queue.add({ to: "bad" });
    await client.producer().send({ topic: "emails", value: "{" });
    await client.transaction((transaction) => queue.add({ to: "a" }, { id: "1", transaction }));
    const done = [];
    const working = queue.work(({ data, id }) => {
      if (data.to === "bad") {
        throw new Error("no such address");
      }
      done.push([id, data.to]);
    });
    await expect.poll(() => done).toEqual([["1", "a"]]);
    await expect
      .poll(async () => (await client.deadLetters(emails.deadLetter)).open)
      .toHaveLength(2);
    expect((await client.admin().queues.settings("emails")).rateLimit).toEqual({
      max: 1000,
      perMs: 1000,
    });
    await client.close();
    await working;
  });

  it("debounces, and runs a schedule", async () => {
    const queue = broker.client().queue(emails);
    await queue.schedule("digest", { everyMs: "1h" }, { to: "all" });
    for (const to of ["a", "b"]) {
      await queue.add({ to }, { id: "page", delayMs: "5m", replace: true });
    }
    await broker.advance("61m");
    await expect
      .poll(async () => (await broker.jobs(emails)).map(({ to }) => to).sort())
      .toEqual(["all", "b"]);
    expect(await queue.unschedule("digest")).toBe(true);
  });

  it("stores a first job that was added just before the close, and ends a starting worker", async () => {
    const client = broker.client();
    const added = client.queue(emails).add({ to: "a" });
    const working = client.queue(emails).work(() => {});
    await client.close();
    await Promise.all([added, working]);
    expect(await broker.jobs(emails)).toEqual([{ to: "a" }]);
  });

  it("stores a later job that was added just before the close", async () => {
    const client = broker.client();
    await client.queue(emails).add({ to: "a" });
    await Promise.all([client.queue(emails).add({ to: "b" }), client.close()]);
    expect(await broker.jobs(emails)).toEqual([{ to: "a" }, { to: "b" }]);
  });

  it("ends a worker that waits for its broker", async () => {
    const client = broker.client();
    await broker.kill();
    const stop = new AbortController();
    const aborted = client.queue(emails).work(() => {}, { signal: stop.signal });
    const closed = client.queue(emails).work(() => {});
    stop.abort();
    await expect(aborted).resolves.toBeUndefined();
    await client.close();
    await expect(closed).resolves.toBeUndefined();
  });

  it("reports a deleted group, and creates it at the next call", async () => {
    const client = broker.client();
    const queue = client.queue(emails);
    await queue.add({ to: "a" });
    await client.admin().deleteGroup("emails", { keepTopic: true });
    await expect(queue.counts()).rejects.toMatchObject({ code: "GROUP_ID_NOT_FOUND" });
    expect(await queue.counts()).toMatchObject({ waiting: 1 });
  });

  it("skips the runs of a schedule that have outlived their ttlMs", async () => {
    const queue = broker.client().queue(emails);
    await queue.schedule("sweep", { everyMs: "1h", ttlMs: "1h" }, { to: "all" });
    for (const runs of [1, 2, 3]) {
      await broker.advance("61m");
      await expect.poll(() => broker.jobs(emails)).toHaveLength(runs);
    }
    const offsets = [];
    const worker = queue.worker();
    const running = worker.run(({ offset }) => offsets.push(offset));
    await expect.poll(() => queue.counts()).toMatchObject({ waiting: 0, running: 0 });
    await worker.close();
    await running;
    expect(offsets).toHaveLength(1);
  });

  it.each([{ id: "1" }, { delayMs: 500 }])("refuses a debounce with only %o", async (options) => {
    const queue = broker.client().queue(emails);
    await queue.ready();
    await expect(queue.add({ to: "a" }, { ...options, replace: true })).rejects.toThrow("replace");
    expect(await queue.counts()).toMatchObject({ delayed: 0, waiting: 0 });
  });

  it.each([0, 257])("names an id of %i bytes as its caller wrote it", async (length) => {
    const client = broker.client();
    const id = "x".repeat(length);
    const naming = (name: RegExp) => ({
      code: "INVALID_ARGUMENT",
      reason: expect.stringMatching(name),
    });
    await expect(client.queue(emails).add({ to: "a" }, { id })).rejects.toMatchObject(
      naming(/^id: /),
    );
    await expect(
      client.admin().queues.job("emails", { topic: "emails", jobId: id }),
    ).rejects.toMatchObject(naming(/jobId: /));
  });

  it("refuses a wrong name, schema, option or job", async () => {
    expect(() => defineQueue("e:mails")).toThrow("name");
    expect(() => defineQueue("a", { data: { to: "string" } })).toThrow("data");
    expect(() => defineQueue("a", { limit: "10 a second" })).toThrow("such as 100/s");
    expect(() => defineQueue("a", z.string())).toThrow("{ data: schema }");
    expect(() => defineQueue("a", { attempts: 3 })).toThrow("retry");
    expect(() => defineQueue("a", { retry: { attempts: 3, backof: 1 } })).toThrow("backof");
    expect(() => broker.client().queue("emails")).toThrow("defineQueue");
    const queue = broker.client().queue(emails);
    await expect(queue.add({ to: 1 })).rejects.toMatchObject({ code: "INVALID_RECORD" });
    await expect(queue.add({ to: "a" }, { delay: 5 })).rejects.toThrow("delayMs");
    await expect(queue.add("welcome", { to: "a" })).rejects.toThrow("a job has no name");
    const times = { everyMs: "1h", topic: "other" };
    await expect(queue.schedule("a", times, { to: "a" })).rejects.toThrow("topic");
    await expect(queue.schedule("", { everyMs: "1h" }, { to: "a" })).rejects.toThrow("not empty");
    await expect(queue.work(() => {}, { retry: { attempts: 1 } })).rejects.toThrow("defineQueue");
  });
});

describe("a table", () => {
  it("looks again for a topic that was created after it", async () => {
    const table = broker.client().table("status");
    await expect(table.ready()).rejects.toMatchObject({ code: "UNKNOWN_TOPIC_OR_PARTITION" });
    await broker.createTopic("status", { config: { "cleanup.policy": "compact" } });
    await Promise.all([table.ready(), table.ready()]);
    await table.set("a", 1);
    expect(table.get("a")).toBe(1);
  });
});
