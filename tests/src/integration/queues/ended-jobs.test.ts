// A job's last attempt, failures without letters, the clearing of some, and the count of done jobs.

import { withBudgets } from "@millrace/runtime";
import { defineQueue, json, Millrace, originalOf } from "millrace";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { loadModules } from "../../harnesses/sim/everything/load-modules.js";
import { Site } from "../../harnesses/sim/site.js";
import { simulated } from "../sdk/sdk-world.js";

await loadModules();

const fail = () => Promise.reject(new Error("down"));
const once = { retry: { attempts: 1 } };
const range = (length: number): number[] => Array.from({ length }, (_, index) => index);
const failedIds = async (queue) =>
  (await queue.jobs({ state: "failed" })).jobs.map(({ jobId }) => jobId).sort();

it.each([
  ["retry", { retry: { attempts: 3 } }],
  ["retryFor", { retryFor: () => ({ attempts: 3 }) }],
])("tells the last attempt by %s, after two crashes and a postponement", (_, options) =>
  simulated(async ({ client, sleep, world }) => {
    const mails = defineQueue("mails", options);
    await client.queue(mails).add(1);
    for (const name of ["first", "second"]) {
      const machine = world.simulation.node(name);
      const doomed = new Millrace({ bootstrap: world.prod.host.urls, runtime: machine.runtime() });
      await new Promise((resolve) => {
        void doomed.queue(mails).work(() => new Promise(() => resolve()));
      });
      await sleep(2_000);
      machine.crash();
    }
    const seen = [];
    void client.queue(mails).work((job) => {
      seen.push([job.attempt, job.failedAttempts, job.isLastAttempt]);
      return seen.length === 1 ? job.postpone({ delayMs: 1 }) : fail();
    });
    await sleep(90_000);
    expect(seen.map(String)).toEqual(["3,0,false", "3,0,false", "4,1,false", "5,2,true"]);
  }),
);

it("writes a letter only for unfit data with keepFailed: false, and still reports each failure", () =>
  simulated(async ({ client, sleep, warnings, world }) => {
    const options = { ...once, data: z.string(), result: json(), keepFailed: false };
    const queue = client.queue(defineQueue("mails", options));
    const handlers = {
      throws: fail,
      rejects: (job) => job.reject(),
      releases: (job) => job.release(),
      hangs: () => sleep(2_000),
    };
    const ids = Object.keys(handlers);
    for (const id of ids) {
      await queue.add(id, { id });
    }
    await client.queue(defineQueue("mails")).add(17, { id: "unfit" });
    const finals = [];
    const worker = queue.worker();
    worker.on("failed", ({ isFinal, jobId }) => isFinal && finals.push(jobId));
    void worker.run((job) => handlers[job.data](job), { timeoutMs: 1_000 });
    await sleep(10_000);
    expect([finals, await failedIds(queue)]).toEqual([[...ids, "unfit"], ["unfit"]]);
    expect(warnings.filter((text) => text === "a record failed")).toHaveLength(5);
    expect(await world.metrics()).toMatch(/queue_records_total\{.*"rejected".*\} 5/);
    expect([(await queue.job("throws")).state, await queue.retry("throws")]).toEqual([
      "failed",
      false,
    ]);
    await expect(queue.result("throws")).rejects.toMatchObject({ code: "JOB_FAILED" });
  }));

describe("clear", () => {
  it("drops the failed jobs with some ids, or above an age since their failure", () =>
    simulated(async ({ client, sleep }) => {
      const queue = client.queue(defineQueue("mails", once));
      const clear = (options) => queue.clear({ states: ["failed"], ...options });
      const { jobId } = await queue.add(1);
      await Promise.all(["a", "b", "late"].map((id) => queue.add(id, { id })));
      void queue.work(({ data }) => sleep(data === "late" ? 60_000 : 0).then(fail), {
        concurrency: 4,
      });
      await sleep(70_000);
      expect([await clear({ jobIds: [] }), await clear({ olderThanMs: "2m" })]).toEqual([0, 0]);
      expect(await clear({ jobIds: [jobId, "missing"] })).toBe(1);
      expect(await clear({ jobIds: ["a", "late"], olderThanMs: "30s" })).toBe(1);
      expect([await clear({ olderThanMs: "30s" }), await failedIds(queue)]).toEqual([1, ["late"]]);
    }));

  it("refuses a selection without a value, which would apply to all failed jobs", () =>
    simulated(async ({ client, sleep }) => {
      const queue = client.queue(defineQueue("mails", once));
      await queue.add(1, { id: "a" });
      void queue.work(fail);
      await sleep(5_000);
      for (const call of [
        () => queue.clear({ states: ["failed"], jobIds: undefined }),
        () => queue.clear({ states: ["failed"], olderThanMs: undefined }),
        () => queue.clear({ jobIds: undefined }),
        () => queue.retryFailed({ jobIds: undefined }),
      ]) {
        await expect(call()).rejects.toThrow("leave it out for all jobs");
      }
      expect(await failedIds(queue)).toEqual(["a"]);
    }));

  it("refuses both options for other states, and removes nothing", () =>
    simulated(async ({ client }) => {
      const queue = client.queue(defineQueue("mails"));
      await queue.add(1, { id: "a" });
      for (const states of [undefined, [], ["waiting"], ["failed", "waiting"]]) {
        for (const filter of [{ jobIds: ["a"] }, { jobIds: [] }, { olderThanMs: 0 }]) {
          await expect(queue.clear({ states, ...filter })).rejects.toMatchObject({
            code: "INVALID_CONFIG_VALUE",
          });
        }
      }
      expect((await queue.job("a")).state).toBe("waiting");
    }));

  it("is refused on a mirror, which counts the same done jobs", () =>
    simulated(async ({ client, sleep, world }) => {
      const mails = defineQueue("mails", { ...once, result: json() });
      await Promise.all([0, 1].map((data) => client.queue(mails).add(data)));
      void client.queue(mails).work(({ data }) => data || fail());
      const standby = await Site.start(world.simulation, "standby");
      await standby.admin.mirrors.create("all", { from: world.prod.address, topics: "*" });
      await sleep(20_000);
      const runtime = world.simulation.node("operator").runtime();
      await using other = new Millrace({ bootstrap: standby.host.urls, runtime });
      await expect(other.queue(mails).clear({ states: ["failed"] })).rejects.toMatchObject({
        code: "POLICY_VIOLATION",
      });
      const counts = await other.queue(mails).counts({ states: ["failed", "done"] });
      expect(counts).toEqual({ failed: 1, done: 1 });
    }));
});

it.each([
  ["without results", undefined, 1, 100],
  ["with results, in short reads on three brokers", json(), 3, 7],
])("counts the jobs that the list of done jobs has, %s", (_, result, nodes, offsets) =>
  withBudgets(
    ({ defaultLimit, name }) => (name === "queue.count.offsets" ? offsets : defaultLimit),
    () =>
      simulated(
        async ({ client, sleep }) => {
          const queue = client.queue(defineQueue("mails", { ...once, result, partitions: nodes }));
          const counted = async () => {
            await sleep(10_000);
            const { jobs } = await queue.jobs({ state: "done", limit: 1_000, data: false });
            expect(await queue.counts({ states: ["done"] })).toEqual({ done: jobs.length });
            return jobs.length;
          };
          expect(await counted()).toBe(0);
          await queue.remove((await queue.add("removed")).jobId);
          await client.transaction((transaction) => queue.add("done", { transaction }));
          await Promise.all(["done", "duplicate"].map((data) => queue.add(data, { id: "a" })));
          // So many separate failures need the pages of outcomes.
          await Promise.all(
            range(420).map((at) => queue.add(["done", "fails", "waits"][at % 3], { key: `${at}` })),
          );
          const handlers = { fails: fail, waits: (job) => job.postpone({ delayMs: "1h" }) };
          void queue.work((job) => handlers[job.data]?.(job) ?? 1, { concurrency: 50 });
          expect(await counted()).toBe(142);
          const [letter] = (await client.deadLetters("mails-dead")).open;
          await client.producer().send(originalOf(letter, "mails", { group: "another" }));
          delete handlers.waits;
          await client.admin().queues.retryAll("mails");
          expect(await counted()).toBe(282);
          const topic = result ? "mails-results" : "mails";
          await client.admin().deleteRecords(topic, [{ partition: 0, beforeOffset: 20 }]);
          expect(await counted()).toBeLessThan(282);
          expect(await queue.counts()).not.toHaveProperty("done");
        },
        { nodes },
      ),
  ),
);

it("gives failedAt in a queue with results", () =>
  simulated(async ({ client, sleep }) => {
    const queue = client.queue(defineQueue("mails", { ...once, result: json() }));
    await queue.add(1, { id: "a" });
    void queue.work(fail);
    await sleep(5_000);
    const [{ failedAt }] = (await queue.jobs({ state: "failed" })).jobs;
    expect([failedAt > 0, (await queue.job("a")).failedAt]).toEqual([true, failedAt]);
  }));

it("finds, moves, hurries and removes a delayed job by its generated id", () =>
  simulated(async ({ client, sleep, warnings }) => {
    const queue = client.queue(defineQueue("mails"));
    const { scheduled } = client.admin();
    const [moved, cancelled, hurried, removed] = await Promise.all(
      range(4).map(async (data) => (await queue.add(data, { delayMs: "1h" })).jobId),
    );
    const named = (recordId) => ({ topic: "mails", recordId });
    const state = async (jobId) => (await queue.job(jobId)).state;
    expect(await scheduled.get(named(moved))).toMatchObject({ topic: "mails" });
    expect(await scheduled.reschedule(named(moved), { delayMs: 100 })).toBe(true);
    expect(await scheduled.cancel(named(cancelled))).toBe(true);
    expect([await queue.retryNow(hurried), await state(hurried)]).toEqual([true, "waiting"]);
    expect([await queue.remove(removed), await state(removed)]).toEqual([true, "removed"]);
    await sleep(1_000);
    expect([await state(moved), warnings]).toEqual(["waiting", []]);
  }));

it("keeps a sender's priorities after another client has created the queue again", () =>
  simulated(async ({ client, connect, sleep }) => {
    const queue = client.queue(defineQueue("mails", { prioritized: true }));
    await queue.add(1, { priority: 1 });
    const other = connect();
    await other.admin().queues.setPrioritized("mails", false);
    await other.admin().deleteTopic("mails");
    await other.queue(defineQueue("mails")).ready();
    await sleep(1_000);
    await queue.add(2, { priority: 2 });
    expect(await other.admin().queues.settings("mails")).toMatchObject({ prioritized: true });
  }));
