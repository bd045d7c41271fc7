// A unique job is a duplicate exactly while a job with its id is unfinished.

import { defineQueue, isDefinite, json } from "millrace";
import { describe, expect, it } from "vitest";
import { unfiltered } from "../../support/unfiltered-headers.js";
import { simulated } from "../sdk/sdk-world.js";

const pages = defineQueue("pages", { result: json(), retry: { attempts: 2, backoffMs: "1m" } });
const unique = { id: "page", unique: true };
const range = (length: number): number[] => Array.from({ length }, (_, index) => index);
const winners = (added): number => added.filter(({ duplicate }) => !duplicate).length;

describe.each([1, 3])("with %i brokers", (nodes) => {
  it("an id is taken in each unfinished state, and free after each end", () =>
    simulated(
      async ({ client, sleep, warnings }) => {
        const queue = client.queue(pages);
        const expectTaken = async (state: string): Promise<void> => {
          expect(await queue.job("page")).toMatchObject({ state, data: "first" });
          for (const delayMs of [undefined, "2h"]) {
            const added = await queue.add("other", { ...unique, delayMs });
            expect(added).toMatchObject({ jobId: "page", duplicate: true, differs: true });
          }
        };
        await queue.add("first", { ...unique, delayMs: "5s" });
        await expectTaken("delayed");
        await sleep(6_000);
        await expectTaken("waiting");
        void queue.work(async ({ data }) => {
          await (data === "first" && sleep(2_000).then(() => Promise.reject(new Error("down"))));
          return data;
        });
        await sleep(1_000);
        await expectTaken("running");
        await sleep(2_000);
        await expectTaken("retrying");
        await queue.retryNow("page");
        await expect(queue.result("page")).rejects.toMatchObject({ code: "JOB_FAILED" });
        for (const round of range(10)) {
          const added = await queue.add(round, { ...unique, delayMs: round % 2 });
          expect(added).toMatchObject({ duplicate: false, replicas: nodes, fsynced: true });
          expect(await queue.result("page")).toBe(round);
        }
        await queue.pause();
        for (const [end, delayMs] of [
          ["cancel", "1h"],
          ["remove", "1h"],
          ["remove", 0],
          ["remove", 0],
        ]) {
          expect(await queue.add(end, { ...unique, delayMs })).toMatchObject({ duplicate: false });
          expect(await queue[end]("page")).toBe(true);
        }
        expect(warnings.join()).not.toMatch(/duplicate/);
      },
      { nodes },
    ));

  it("one of racing senders wins, whether they delay or not", () =>
    simulated(
      async ({ client, connect, sleep }) => {
        await client.queue(pages).ready();
        const queues = range(6).map(() => connect().queue(pages));
        const race = (id: number) =>
          queues.map(async (queue, at) => {
            await sleep((id * at) % 7);
            return await queue.add(at, {
              id: `${id}`,
              unique: true,
              delayMs: [0, 2, 500][(id + at) % 3],
            });
          });
        const added = await Promise.all(range(20).map((id) => Promise.all(race(id))));
        expect(added.map(winners)).toEqual(range(20).map(() => 1));
        await sleep(2_000);
        expect(await queues[0].counts()).toMatchObject({ delayed: 0, waiting: 20 });
      },
      { nodes },
    ));
});

it("jobs without a delay wait at once, in the order of their calls", () =>
  simulated(async ({ client }) => {
    await client
      .admin()
      .createTopic("pages", { partitions: 1, config: { "max.message.bytes": 20_000 } });
    const queue = client.queue(pages);
    const add = (id: number) => queue.add(id, { id: `${id % 1_100}`, unique: true });
    const added = await Promise.all(range(1_200).map(add));
    expect(added.map(({ offset }) => offset)).toEqual(range(1_200).map((id) => id % 1_100));
    expect(await queue.counts()).toMatchObject({ delayed: 0, waiting: 1_100 });
  }));

it.each([0, 2_000])("an id stays taken beyond a deduplication window of %i ms", (windowMs) =>
  simulated(async ({ client, sleep }) => {
    const config = { "deduplication.window.ms": windowMs };
    await client.admin().createTopic("pages", { partitions: 1, config });
    await client.queue(pages).add(1, unique);
    await sleep(120_000);
    expect(await client.queue(pages).add(1, unique)).toMatchObject({ duplicate: true, offset: 0 });
  }),
);

it("a job with a plain id counts, and a plain id keeps its window", () =>
  simulated(async ({ client }) => {
    const queue = client.queue(pages);
    for (const delayMs of ["1m", undefined]) {
      await queue.add(1, { id: "page", delayMs });
      expect(await queue.add(2, unique)).toMatchObject({ duplicate: true });
      await queue.remove("page");
    }
    expect(await queue.add(3, { id: "page", unique: false })).toMatchObject({ duplicate: true });
    expect(await queue.add(4, unique)).toMatchObject({ duplicate: false });
  }));

it("the listeners of a job's end can add its id again", () =>
  simulated(async ({ client, sleep }) => {
    const queue = client.queue(defineQueue("pages", { retry: { attempts: 1 } }));
    const runs = [];
    const next = ({ data }) => data < 6 && queue.add(data + 1, unique);
    const worker = queue.worker();
    worker.on("failed", (event) => void next(event));
    worker.onCompleted(next);
    void worker.run(({ data }) => runs.push(data) % 2 && Promise.reject(new Error("down")));
    await queue.add(1, unique);
    await sleep(10_000);
    expect(runs).toEqual([1, 2, 3, 4, 5, 6]);
  }));

it("unique jobs keep their priorities, and hold their ids while they are parked", () =>
  simulated(async ({ client, sleep }) => {
    const queue = client.queue(defineQueue("pages", { prioritized: true }));
    const add = (priority: number) =>
      queue.add(priority, { id: `${priority}`, unique: true, priority, delayMs: priority % 2 });
    await Promise.all(range(30).reverse().map(add));
    await sleep(1_000);
    const runs = [];
    void queue.work(({ data }) => runs.push(data) && sleep(2_000), { concurrency: 1 });
    await sleep(1_000);
    expect(winners(await Promise.all(range(30).map(add)))).toBe(0);
    await sleep(70_000);
    expect(runs).toEqual(range(30));
    expect(winners(await Promise.all(range(30).map(add)))).toBe(30);
  }));

it("the retry of a failed job holds its id", () =>
  simulated(async ({ client }) => {
    const queue = client.queue(pages);
    void queue.work((job) => job.reject(new Error("down")));
    await queue.add(1, unique);
    await expect(queue.result("page")).rejects.toMatchObject({ code: "JOB_FAILED" });
    await queue.pause();
    expect(await queue.retry("page")).toBe(true);
    expect(await queue.add(2, unique)).toMatchObject({ duplicate: true, offset: 1 });
  }));

it("a record that has only copied an id does not hold it", () =>
  simulated(async ({ client }) => {
    const queue = client.queue(pages);
    void queue.work(async ({ headers }) => {
      await queue.pause();
      return (
        await client.producer().send({ topic: "pages", value: "0", headers: unfiltered(headers) })
      ).offset;
    });
    await queue.add(1, unique);
    expect(await queue.result("page")).toBe(1);
    expect(await queue.add(2, unique)).toMatchObject({ duplicate: false, offset: 2 });
  }));

describe("a job that will never run holds no id", () => {
  it("after its ttlMs", () =>
    simulated(async ({ client, sleep }) => {
      const queue = client.queue(pages);
      await queue.add(1, { ...unique, ttlMs: "5s" });
      expect(await queue.add(2, unique)).toMatchObject({ duplicate: true });
      await sleep(6_000);
      expect(await queue.add(3, unique)).toMatchObject({ duplicate: false });
    }));

  it("if it is delayed, and its topic will drop it", () =>
    simulated(async ({ client, sleep }) => {
      const queue = client.queue(pages);
      await queue.add(1, { id: "page", delayMs: "1m" });
      await queue.add(2, { id: "page" });
      void queue.work(({ data }) => data);
      await sleep(2_000);
      expect(await queue.add(3, unique)).toMatchObject({ duplicate: false });
      expect(await queue.result("page")).toBe(3);
    }));
});

it("a delayed job answers to the broker's id, and can be replaced and hurried", () =>
  simulated(async ({ client }) => {
    const queue = client.queue(pages);
    const later = { ...unique, delayMs: "1h" };
    const { id } = await queue.add(1, later);
    expect(await queue.add(1, { id: "page", delayMs: "1h" })).toMatchObject({
      duplicate: true,
      id,
    });
    expect(await client.admin().scheduled.cancel(id)).toBe(true);
    void queue.work(({ data }) => data);
    await queue.add(2, later);
    await queue.retryNow("page");
    expect(await queue.result("page")).toBe(2);
    await queue.add(3, later);
    await queue.add(4, { id: "page", delayMs: 1, replace: true });
    expect(await queue.result("page")).toBe(4);
    expect(await queue.counts()).toMatchObject({ delayed: 0 });
  }));

it("a sender needs only the right to write, also before the queue has a group", () =>
  simulated(async ({ client }) => {
    const admin = client.admin();
    await admin.createTopic("pages", { partitions: 1 });
    await admin.users.create("root", "the superuser's password");
    const rule = { effect: "allow", patternType: "literal" };
    await admin.acls.add([
      { ...rule, principal: "root", operation: "all", resourceType: "everything", name: "" },
      { ...rule, principal: "ANONYMOUS", operation: "write", resourceType: "topic", name: "pages" },
    ]);
    await admin.acls.enforce();
    const queue = client.queue(pages);
    expect(winners([await queue.add(1, unique), await queue.add(2, unique)])).toBe(1);
    await expect(queue.counts()).rejects.toThrow(/AUTHORIZATION_FAILED/);
  }));

it("a closing client stores its jobs, and a deleted queue is created again", () =>
  simulated(async ({ client, connect }) => {
    const sender = connect();
    const queue = sender.queue(pages);
    await queue.add(1, unique);
    await client.admin().deleteTopic("pages");
    expect(await queue.add(2, unique)).toMatchObject({ duplicate: false, offset: 0 });
    const newcomer = connect();
    const last = newcomer.queue(pages).add(3, { id: "last", unique: true });
    await newcomer.close();
    expect(await last).toMatchObject({ offset: 1 });
  }));

it("refuses what cannot work, with the reason", () =>
  simulated(async ({ client }) => {
    const queue = client.queue(pages);
    await expect(queue.add(1, { unique: true })).rejects.toThrow(/unique: it needs an id/);
    await expect(queue.add(1, { ...unique, unique: "yes" })).rejects.toThrow(/unique: expected/);
    await expect(queue.add(1, { ...unique, replace: true })).rejects.toThrow(/choose one/);
    await expect(
      client.transaction((transaction) => queue.add(1, { ...unique, transaction })),
    ).rejects.toThrow(/unique: a transaction/);
    const wide = client.queue(defineQueue("wide", { partitions: 2 }));
    const error = await wide.add(1, unique).catch((it) => it);
    expect([error.code, isDefinite(error)]).toEqual(["POLICY_VIOLATION", true]);
    expect(error.message).toMatch(/one partition/);
  }));

it.each([0, 100])(
  "the largest job is stored with a delay of %i ms, and a larger one refused",
  (delayMs) =>
    simulated(async ({ client, sleep }) => {
      const queue = client.queue(pages);
      const add = (length: number) =>
        queue.add("x".repeat(length), { ...unique, delayMs, ttlMs: "1h" });
      const { code, message } = await add(1_048_576).catch((it) => it);
      expect(code).toBe("RECORD_TOO_LARGE");
      const [, size, limit] = /takes (\d+) .* is (\d+)/.exec(message).map(Number);
      await add(1_048_576 - size + limit);
      await sleep(2_000);
      expect(await queue.counts()).toMatchObject({ waiting: 1 });
    }),
);
