// `queue.jobs`: its entries, its order and its pages.

import { withBudgets } from "@millrace/runtime";
import { defineQueue, json } from "millrace";
import { expect, it } from "vitest";
import { z } from "zod";
import { unfiltered } from "../../support/unfiltered-headers.js";
import { simulated } from "../sdk/sdk-world.js";

const states = ["done", "failed", "retrying", "running", "delayed", "waiting"];
const fail = () => Promise.reject(new Error("refused"));
const idsOf = (jobs) => jobs.map(({ jobId }) => jobId);

async function listAll(queue, state, limit = 2) {
  const all = [];
  let after: string | undefined;
  do {
    const { jobs, next } = await queue.jobs({ state, limit, after });
    expect(jobs.length).toBeGreaterThanOrEqual(next ? limit : Number(after !== undefined));
    all.push(...jobs);
    after = next;
  } while (after !== undefined);
  return all;
}

const tiny = { "queue.list.bytes": 1, "queue.list.offsets": 1, "queue.list.batches": 1 };

it.each([
  ["without results", undefined, 1, {}],
  ["with results and tiny responses", json(), 1, tiny],
  ["with results on three brokers", json(), 3, {}],
  ["with tiny responses on three brokers", undefined, 3, tiny],
])("lists each state as queue.job shows it, %s", (_, result, nodes, budgets) =>
  withBudgets(
    ({ defaultLimit, name }) => budgets[name] ?? defaultLimit,
    () =>
      simulated(
        async ({ client, sleep }) => {
          await client.admin().createTopic("mails-dead", { partitions: nodes });
          const queue = client.queue(defineQueue("mails", { result, partitions: nodes }));
          const worker = queue.worker();
          const handlers = {
            done: (job) => (job.attempt === 1 ? job.release() : sleep(50).then(() => job.data.at)),
            failed: (job) => job.reject(new Error("refused")),
            retrying: (job) => job.release({ delayMs: "1h" }),
            running: () => sleep(60_000),
          };
          void worker.run((job) => handlers[job.data.state](job), { concurrency: 20 });
          await sleep(5_000);
          const added = new Map();
          for (const state of states) {
            added.set(state, []);
            if (state === "waiting") {
              worker.pause();
            }
            for (const [at, size] of [1, 2_000, 2_000, 1].entries()) {
              const delayMs = state === "delayed" ? "1h" : [1][at];
              const options = { id: at > 1 ? `${state}-${at}` : undefined, delayMs };
              added
                .get(state)
                .push(await queue.add({ state, at, text: "x".repeat(size) }, options));
              await sleep(2_000);
            }
          }
          for (const [state, sent] of added) {
            const jobs = await listAll(queue, state);
            const ids = idsOf(["done", "failed"].includes(state) ? sent.toReversed() : sent);
            const shown = await Promise.all(ids.map((id) => queue.job(id)));
            if (state.endsWith("ing")) {
              shown.sort((a, b) => a.partition - b.partition);
            }
            const expected = shown.map(({ retryAt: _rounded, ...job }) => ({
              ...job,
              data: { ...job.data, state },
            }));
            expect(jobs, state).toMatchObject(expected);
            expect(
              (await queue.jobs({ state, data: false })).jobs.map((job) => "data" in job),
            ).toEqual(ids.map(() => false));
          }
          const [done] = await listAll(queue, "done");
          expect([done.attempts, done.result, done.finishedAt - done.startedAt]).toEqual(
            result ? [2, 3, expect.closeTo(50, -1)] : [null, undefined, Number.NaN],
          );
          await worker.close({ timeoutMs: 0 });
        },
        { nodes },
      ),
  ),
);

it.each([undefined, json()])(
  "leaves out repeats, removed jobs and finished letters (%#)",
  (result) =>
    simulated(async ({ client, sleep }) => {
      const queue = client.queue(defineQueue("mails", { result, retry: { attempts: 1 } }));
      const handlers = {
        done: () => 1,
        removed: () => queue.remove("removed"),
        retried: fail,
        failed: fail,
        last: fail,
      };
      for (const id of Object.keys(handlers)) {
        await client.transaction((transaction) => queue.add(id, { id, transaction }));
      }
      void queue.work((job) => handlers[job.data]());
      await sleep(5_000);
      for (const topic of result ? ["mails-dead", "mails-results"] : ["mails-dead"]) {
        await using reader = client.consumer({ topics: [topic], from: "earliest" });
        for await (const { headers, key, value } of reader.records({ until: "end" })) {
          await client.producer().send([
            { topic, headers: unfiltered(headers), key, value },
            { topic, value: "foreign" },
          ]);
        }
      }
      handlers.retried = handlers.done;
      await queue.retry("retried");
      await sleep(2_000);
      expect(idsOf(await listAll(queue, "done", 1))).toEqual(["retried", "done"]);
      expect(idsOf(await listAll(queue, "failed", 1))).toEqual(["last", "failed"]);
      expect((await queue.counts()).failed).toBe(2);
      expect(await queue.counts({ states: ["done"] })).toEqual({ done: 2 });
      await queue.clear({ states: ["failed"] });
      expect(await listAll(queue, "failed")).toEqual([]);
    }),
);

it("gives a job with forwarded headers its own id", () =>
  simulated(async ({ client, sleep }) => {
    const queue = client.queue(defineQueue("mails", { result: json() }));
    const worker = queue.worker();
    await queue.add(1, { id: "first" });
    void worker.run(async ({ data, headers }) => {
      worker.pause();
      await (data === 1
        ? client.producer().send({ topic: "mails", value: "2", headers })
        : sleep(1));
      return data;
    });
    await sleep(3_000);
    const [jobId] = idsOf(await listAll(queue, "waiting"));
    expect(await queue.job(jobId)).toMatchObject({ data: 2 });
    worker.resume();
    await sleep(3_000);
    expect(idsOf(await listAll(queue, "done"))).toEqual([jobId, "first"]);
  }));

it("lists jobs whose results do not fit, or whose records are deleted", () =>
  simulated(async ({ client, sleep, warnings }) => {
    const queue = client.queue(defineQueue("mails", { result: json(), retry: { attempts: 1 } }));
    const text = "x".repeat(5_000);
    await Promise.all([queue.add(1, { id: "a" }), queue.add(text, { id: "b" })]);
    void queue.work(({ data }) => (data === 1 ? 2 : fail()));
    await sleep(3_000);
    const [unfit] = await listAll(
      client.queue(defineQueue("mails", { result: z.string() })),
      "done",
    );
    expect([unfit.data, unfit.result, warnings.at(-1)]).toEqual([
      1,
      undefined,
      expect.stringContaining("does not fit"),
    ]);
    await client.admin().deleteRecords("mails", [{ partition: 0, beforeOffset: 2 }]);
    expect(await listAll(queue, "done")).toMatchObject([{ jobId: "a", result: 2, valueBytes: 0 }]);
    expect(await listAll(queue, "failed")).toMatchObject([{ jobId: "b", data: text }]);
  }));

it("lists the jobs that wait before their queue has a group", () =>
  simulated(async ({ client }) => {
    await client.admin().createTopic("mails", { partitions: 2 });
    await client
      .producer()
      .send([0, 0, 1].map((partition, at) => ({ topic: "mails", partition, value: `${at}` })));
    const queue = client.queue(defineQueue("mails"));
    for (const state of states) {
      const jobs = await listAll(queue, state);
      expect(jobs.map(({ data }) => data)).toEqual(state === "waiting" ? [0, 1, 2] : []);
    }
    expect(await client.admin().listGroups()).toEqual([]);
  }));

it("creates nothing, takes the largest limit, and refuses bad options", () =>
  simulated(async ({ client }) => {
    const queue = client.queue(defineQueue("mails"));
    for (const state of states) {
      expect(await queue.jobs({ state })).toEqual({ jobs: [], next: undefined });
    }
    expect(await client.admin().listTopics()).toEqual([]);
    for (const [state, delayMs] of [["waiting"], ["delayed", "1h"]]) {
      await Promise.all(Array.from({ length: 1_001 }, (_, at) => queue.add(at, { delayMs })));
      expect(new Set(idsOf(await listAll(queue, state, 1_000))).size).toBe(1_001);
    }
    const { next } = await queue.jobs({ state: "waiting" });
    for (const [options, reason] of [
      [undefined, /state|options/],
      [{ state: "completed" }, '"done"'],
      [{ state: "done", limit: 0 }, "limit"],
      [{ state: "done", start: 0 }, "after"],
      [{ state: "done", after: next }, "this queue and state"],
      [{ state: "done", after: "" }, "after"],
      [{ state: "done", after: {} }, "after"],
      [{ state: "done", signal: AbortSignal.abort() }, /abort/i],
    ]) {
      await expect(queue.jobs(options)).rejects.toThrow(reason);
    }
  }));

it("gives the priorities of delayed and waiting jobs", () =>
  simulated(async ({ client }) => {
    const queue = client.queue(defineQueue("mails", { prioritized: true }));
    for (const [state, delayMs] of [["waiting"], ["delayed", "1h"]]) {
      const job = await queue.job((await queue.add(1, { priority: 7, delayMs })).jobId);
      expect(await listAll(queue, state)).toEqual([{ ...job, priority: 7 }]);
    }
  }));
