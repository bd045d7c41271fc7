// The leader decides how a job ends, and no header or clock gives it another job's outcome.

import { defineQueue, json, originalOf } from "millrace";
import { describe, expect, it } from "vitest";
import { unfiltered } from "../../support/unfiltered-headers.js";
import { simulated } from "../sdk/sdk-world.js";
import { killLeader, TOPIC } from "./controlled-queue.js";

const reports = (options = {}) =>
  defineQueue(TOPIC, { result: json(), retry: { attempts: 1 }, ...options });
const fail = () => Promise.reject(new Error("no paper"));

describe("a record with another job's headers", () => {
  it.each([
    [{ delayMs: 1 }, {}],
    [{ delayMs: 1 }, { delayMs: 1 }],
    [{ delayMs: 1 }, { recordId: "own", delayMs: 1 }],
    [{ id: "quote" }, {}],
  ])("of %o, sent with %o, is a job of its own", (options, forged) =>
    simulated(async ({ client, sleep }) => {
      const queue = client.queue(reports({ partitions: 2 }));
      const seen = [];
      void queue.work((job) => seen.push(job) && job.data);
      const { jobId } = await queue.add(500, options);
      await queue.result(jobId);
      const [{ headers, partition }] = seen;
      await client.producer().send({
        topic: TOPIC,
        value: "10",
        headers: unfiltered(headers),
        partition: 1 - partition,
        ...forged,
      });
      await sleep(2_000);
      expect(seen[1].jobId).not.toBe(jobId);
      expect([await queue.result(jobId), await queue.result(seen[1].jobId)]).toEqual([500, 10]);
    }),
  );

  it("does not take the id of a job that is still delayed", () =>
    simulated(async ({ client }) => {
      const queue = client.queue(reports());
      const { jobId } = await queue.add(500, { delayMs: "10s" });
      const forged = { topic: TOPIC, value: "10", headers: [{ key: "__job.token", value: jobId }] };
      await client.producer().send([forged, { ...forged, delayMs: "1h" }]);
      void queue.work(({ data }) => data);
      expect(await queue.result(jobId, { timeoutMs: "20s" })).toBe(500);
    }));

  it.each([{ delayMs: 1 }, { id: "quote" }])("keeps the id if it is a replay of %o", (options) =>
    simulated(async ({ client }) => {
      const queue = client.queue(reports({ partitions: 2 }));
      let runs = 0;
      void queue.work(({ jobId }) => (++runs === 1 ? fail() : jobId));
      const { jobId } = await queue.add(500, options);
      await expect(queue.result(jobId)).rejects.toMatchObject({ code: "JOB_FAILED" });
      const [letter] = (await client.deadLetters(`${TOPIC}-dead`)).open;
      await client.producer().send({
        ...originalOf(letter, TOPIC),
        partition: 1 - letter.origin.partition,
        timestamp: 5,
      });
      expect([await queue.result(jobId), (await queue.job(jobId)).state]).toEqual([jobId, "done"]);
    }),
  );
});

it("orders the jobs and the removal of an id in several partitions against their timestamps", () =>
  simulated(async ({ client, connect, world }) => {
    const queue = client.queue(reports({ partitions: 3 }));
    await queue.ready();
    void queue.work(({ data }) => data);
    const nowMs = Math.floor(world.simulation.node("clock").runtime().clock.nowMs());
    for (const partition of [0, 1, 2]) {
      const timestamp = nowMs + 1_800_000 - 60_000 * partition;
      await client
        .producer()
        .send({ topic: TOPIC, recordId: "a", partition, timestamp, value: `${partition}` });
      expect([await queue.result("a"), (await queue.job("a")).result]).toEqual([
        partition,
        partition,
      ]);
    }
    await connect().queue(reports()).add(3, { id: "a", delayMs: "1h", replace: true });
    await expect(queue.result("a", { timeoutMs: "1s" })).rejects.toMatchObject({
      code: "REQUEST_TIMED_OUT",
    });
    await queue.remove("a");
    await expect(queue.result("a")).rejects.toMatchObject({ code: "JOB_REMOVED" });
  }));

it("runs a job at retryNow, within the window of an earlier job with its id", () =>
  simulated(async ({ client }) => {
    const queue = client.queue(reports());
    void queue.work(({ data }) => data);
    await queue.add("May", { id: "a" });
    await queue.result("a");
    expect((await queue.add("June", { id: "a", delayMs: "2h" })).duplicate).toBe(false);
    expect([await queue.retryNow("a"), await queue.result("a")]).toEqual([true, "June"]);
  }));

it("gives a job either its removal, or its result or dead letter, however close they are", () =>
  simulated(
    async ({ client, connect, sleep }) => {
      const queue = client.queue(reports());
      const worker = connect().queue(reports());
      const removals = new Map();
      void worker.work(async ({ data, jobId }) => {
        removals.set(
          jobId,
          sleep(data).then(() => queue.remove(jobId)),
        );
        await sleep(60);
        return data % 2 === 0 ? "done" : fail();
      });
      const ends = [];
      for (let data = 0; data < 120; data += 3) {
        const { jobId } = await queue.add(data);
        const end = await queue.result(jobId).catch(({ code }) => code);
        expect(await removals.get(jobId)).toBe(end === "JOB_REMOVED");
        ends.push(end);
      }
      await sleep(2_000);
      expect(new Set(ends)).toEqual(new Set(["JOB_REMOVED", "JOB_FAILED", "done"]));
      const { open } = await client.deadLetters(`${TOPIC}-dead`);
      expect(open).toHaveLength(ends.filter((end) => end === "JOB_FAILED").length);
    },
    { nodes: 3 },
  ));

it("knows each outcome among 600 failures after a failover, without a dead letter or a worker", () =>
  simulated(
    async ({ client, sleep, world: { prod } }) => {
      const queue = client.queue(defineQueue(TOPIC));
      const jobs = await Promise.all(Array.from({ length: 1_200 }, (_, index) => queue.add(index)));
      const worker = client.consumer({ group: TOPIC, topics: TOPIC, mode: "queue" });
      void worker.run((job) => (job.json() % 2 === 1 ? job.reject() : undefined), {
        concurrency: 50,
      });
      await sleep(10_000);
      await worker.close();
      await killLeader(prod, 20_000);
      for (let index = 0; index < jobs.length; index += 73) {
        expect((await queue.job(jobs[index].jobId)).state).toBe(
          index % 2 === 1 ? "failed" : "done",
        );
      }
    },
    { nodes: 3 },
  ));
