// A defined queue's worker: its events, its pause, and the retries of single jobs.

import { defineQueue, json } from "millrace";
import { expect, it } from "vitest";
import { z } from "zod";
import { simulated } from "../sdk/sdk-world.js";

const fail = () => Promise.reject(new Error("refused"));

it.each([
  ["retry", fail, (queue, id) => queue.retry(id), true],
  [
    "retry after a rejection",
    (job) => job.reject(new Error("no")),
    (queue, id) => queue.retry(id),
    true,
  ],
  ["retryFailed", fail, (queue) => queue.retryFailed(), 1],
])("%s works from the listener of a final failure", (_, end, retry, outcome) =>
  simulated(async ({ client, sleep }) => {
    const queue = client.queue(defineQueue("mails", { retry: { attempts: 1 } }));
    const worker = queue.worker();
    const retries = [];
    worker.on("failed", ({ jobId }) => retries.push(retry(queue, jobId)));
    void worker.run((job) => retries.length < 3 && end(job));
    const { jobId } = await queue.add(1);
    await sleep(10_000);
    expect(await Promise.all(retries)).toEqual([outcome, outcome, outcome]);
    expect(await queue.job(jobId)).toMatchObject({ state: "done" });
  }),
);

it.each([undefined, json()])("onCompleted hears of exactly the jobs that are done (%#)", (result) =>
  simulated(async ({ client, sleep }) => {
    const queue = client.queue(defineQueue("mails", { result, retry: { attempts: 2 } }));
    const handlers = {
      returns: () => 1,
      accepts: (job) => job.accept(2),
      throwsLater: (job) => job.accept(3).then(fail),
      recovers: (job) => (job.attempt === 1 ? job.release() : 4),
      fails: fail,
      rejects: (job) => job.reject(),
      isRemoved: (job) => queue.remove(job.jobId),
      timesOut: () => sleep(3_000),
    };
    const worker = queue.worker();
    const seen = [];
    expect(() => worker.on("completed", () => undefined)).toThrow(/onCompleted/);
    worker.onCompleted(fail);
    worker.onCompleted(() => seen.push("unsubscribed"))();
    worker.onCompleted(async (event) => seen.push([event, (await queue.job(event.jobId)).state]));
    for (const id of Object.keys(handlers)) {
      await queue.add(id, { id });
      void queue.result(id).catch(() => undefined);
    }
    void worker.run((job) => handlers[job.data](job), { timeoutMs: 2_000 });
    await sleep(20_000);
    expect(seen.sort(([a], [b]) => a.result - b.result)).toEqual(
      Object.keys(handlers)
        .slice(0, 4)
        .map((id, at) => [{ jobId: id, data: id, result: at + 1 }, "done"]),
    );
    expect(() => worker.onCompleted("log")).toThrow("listener");
  }),
);

it("a paused worker finishes its job, and leaves the next ones with all their attempts", () =>
  simulated(async ({ client, sleep }) => {
    const queue = client.queue(defineQueue("mails"));
    const [worker, other] = [queue.worker(), queue.worker()];
    const seen = [];
    worker.onCompleted(({ data, result }) => seen.push([data, result]));
    void worker.run((job) => sleep(5_000).then(() => job.attempt), { concurrency: 5 });
    await queue.add("running");
    await sleep(3_000);
    worker.pause();
    await queue.add("for the other");
    await other.run((job) => seen.push([job.data, job.attempt]) && void other.close());
    await queue.add("later");
    await sleep(60_000);
    expect(Object.fromEntries(seen)).toEqual({ running: 1, "for the other": 1 });
    worker.resume();
    await sleep(100);
    await worker.close();
    expect(seen.slice(2)).toEqual([["later", 1]]);
  }));

it.each([fail, (job) => job.release()])(
  "retryFor overrides the options that it names (%#)",
  (end) =>
    simulated(async ({ client, sleep, warnings }) => {
      const cases = {
        fewer: [1, () => ({ attempts: 1 })],
        more: [8, () => ({ attempts: 8 })],
        none: [3, () => undefined],
        unset: [3, () => ({ attempts: undefined })],
        zero: [3, () => ({ attempts: 0 }), "attempts"],
        number: [3, () => 1, "got a number"],
        unknown: [3, () => ({ backoff: 1 }), "backoffMs"],
        async: [3, fail, "synchronous"],
        throws: [3, () => JSON.parse("{"), "JSON"],
      };
      const retry = { attempts: 3, backoffMs: 5 };
      const retryFor = ({ data }) => cases[data][1]();
      const queue = client.queue(defineQueue("mails", { data: z.string(), retry, retryFor }));
      for (const [id, [attempts, , problem]] of Object.entries(cases)) {
        const worker = queue.worker();
        void worker.run(end);
        await queue.add(id, { id });
        await sleep(5_000);
        expect(await queue.job(id), id).toMatchObject({ state: "failed", attempts });
        expect(warnings.at(-1)).toMatch(new RegExp(problem ? `retryFor.*${problem}` : "failed$"));
        await worker.close();
      }
      expect(() => defineQueue("mails", { retryFor: retry })).toThrow("retryFor");
      expect(() => defineQueue("mails", { retryFor: async () => retry })).toThrow("async");
      await expect(queue.add("a", { attempts: 3 })).rejects.toThrow("retryFor");
      await expect(queue.add("a", { backoff: 3 })).rejects.toThrow("retryFor");
    }),
);

it("counts with states gives a plain object of those states", () =>
  simulated(async ({ client }) => {
    const queue = client.queue(defineQueue("mails"));
    await queue.add(1);
    const counts = await queue.counts({ states: ["waiting", "failed"] });
    expect(counts).toStrictEqual({ waiting: 1, failed: 0 });
    expect(Object.keys(await queue.counts())).not.toContain("failed");
    await expect(queue.counts({ states: ["completed"] })).rejects.toThrow('write "done"');
    await expect(queue.counts({ states: ["active"] })).rejects.toThrow('write "running"');
    await expect(queue.counts({ states: ["active"] })).rejects.toThrow("running");
    await expect(queue.counts(["failed"])).rejects.toThrow(/states|object/);
  }));
