// A defined queue shows what its jobs do, and retries, removes and limits them.

import { createTestBroker } from "@millrace/testing";
import { defineQueue, json } from "millrace";
import { describe, expect, it, onTestFinished, vi } from "vitest";

const patient = { attempts: 5, backoffMs: "1h", backoffMaxMs: "1h" };
const fail = () => Promise.reject(new Error("the target is down"));
const untilAborted = (signal) =>
  new Promise((resolve) => signal.addEventListener("abort", () => resolve(signal.reason)));
const codeOf = (promise) => promise.then(() => "no error").catch(({ code }) => code);

async function scene(options = {}, brokerOptions = {}) {
  const broker = await createTestBroker(brokerOptions);
  onTestFinished(() => broker.close());
  const client = broker.client();
  const queue = client.queue(defineQueue("hooks", { retry: patient, ...options }));
  const until = (id, fields) =>
    expect.poll(() => queue.job(id), { timeout: 20_000 }).toMatchObject(fields);
  return { broker, client, queue, until };
}

describe("queue.job", () => {
  it("shows a running job's start, worker and progress, also after a restart", async () => {
    const { broker, queue, until } = await scene();
    const { jobId } = await queue.add({});
    const stop = new AbortController();
    const refusals = [];
    void queue.work((job) => {
      job.progress({ percent: 40 });
      for (const value of ["é".repeat(600), undefined, new Map()]) {
        refusals.push(codeOf((async () => job.progress(value))()));
      }
      return untilAborted(stop.signal);
    });
    const running = { state: "running", progress: { percent: 40 }, worker: expect.any(String) };
    await until(jobId, { ...running, startedAt: expect.any(Number) });
    await broker.restart();
    await until(jobId, running);
    stop.abort();
    expect(await Promise.all(refusals)).toEqual(Array(3).fill("INVALID_ARGUMENT"));
  });

  it.each([
    ["throws", fail, "Error: the target is down"],
    ["releases", (job) => job.release({ delayMs: "1h", error: new Error("busy") }), "Error: busy"],
    [
      "throws a long text",
      () => Promise.reject(new Error("😀".repeat(2_000))),
      expect.stringContaining("😀"),
    ],
  ])("shows the error of a job whose handler %s", async (_, handler, error) => {
    const { queue, until } = await scene();
    void queue.work(handler);
    await until((await queue.add({})).jobId, { state: "retrying", error });
  });
});

describe("retryNow", () => {
  it("runs a retrying or delayed job, and no other", async () => {
    const { queue, until } = await scene();
    void queue.work(({ attempt, data }) =>
      data === "fails" && attempt === 1 ? fail() : undefined,
    );
    const retrying = await queue.add("fails");
    await until(retrying.jobId, { state: "retrying" });
    const delayed = [
      await queue.add(1, { delayMs: "1d" }),
      await queue.add(2, { id: "a", delayMs: "1d" }),
    ];
    for (const { jobId } of [retrying, ...delayed]) {
      expect(await queue.retryNow(jobId)).toBe(true);
      await until(jobId, { state: "done" });
      expect(await queue.retryNow(jobId)).toBe(false);
    }
  });
});

describe("remove", () => {
  it.each([
    ["waiting", {}],
    ["waiting", { id: "a" }],
    ["delayed", { delayMs: "10m" }],
    ["delayed", { id: "a", delayMs: "10m" }],
  ])("keeps a %s job with %o from running, and tells its callers", async (state, options) => {
    const { broker, queue, until } = await scene({ result: json() });
    const { jobId } = await queue.add("removed", options);
    await until(jobId, { state });
    const waiting = codeOf(queue.result(jobId));
    expect([await queue.remove(jobId), await queue.remove(jobId)]).toEqual([true, false]);
    expect(await waiting).toBe("JOB_REMOVED");
    await broker.restart();
    await broker.advance("50m");
    const handler = vi.fn(({ data }) => data);
    void queue.work(handler);
    expect(await queue.result((await queue.add("kept")).jobId)).toBe("kept");
    expect(handler).toHaveBeenCalledOnce();
    expect((await queue.job(jobId)).state).toBe("removed");
    expect(await codeOf(queue.result(jobId))).toBe("JOB_REMOVED");
  });

  it("takes the listed records of delayed jobs, beside other jobs", async () => {
    const { client, queue, until } = await scene();
    const { queues, scheduled } = client.admin();
    const added = [
      await queue.add(1),
      await queue.add(2, { delayMs: "1h" }),
      await queue.add(3, { id: "a", delayMs: "2h" }),
    ];
    const kept = await queue.add(4, { delayMs: "3h" });
    await client.queue(defineQueue("mails")).add(5);
    const waiting = await queues.jobs("hooks", { state: "waiting" });
    const [first, second, third] = (await scheduled.list({ topic: "hooks" })).records;

    await expect(queues.remove("mails", [first])).rejects.toThrow(
      "queue mails reads no topic hooks",
    );
    await expect(queues.remove("hooks", [{ topic: "hooks", id: "a" }])).rejects.toThrow(
      "jobs[0].id",
    );
    await expect(queues.remove("hooks", [first, { ...waiting[0], partition: 9 }])).rejects.toThrow(
      "topic hooks has no partition 9",
    );
    await expect(queues.remove("hooks", [first.id])).rejects.toThrow(
      "expected a job of queues.jobs()",
    );
    expect(await queues.remove("hooks", [first, ...waiting, second])).toBe(3);
    expect(await queues.remove("hooks", first)).toBe(false);
    for (const { jobId } of added) {
      await until(jobId, { state: "removed" });
    }
    expect(await queues.retryNow("hooks", [first, ...Array(300).fill(third)])).toBe(1);
    await until(kept.jobId, { state: "waiting" });
  });

  it("frees the id of a delayed job", async () => {
    const { queue } = await scene({ result: json() });
    void queue.work(({ data }) => data);
    await queue.add("first", { id: "a", delayMs: "1h" });
    await queue.remove("a");
    expect((await queue.add("second", { id: "a", delayMs: 1 })).duplicate).toBe(false);
    expect(await queue.result("a")).toBe("second");
  });

  it.each([
    ["returns", (reason) => reason.code],
    ["throws", (reason) => Promise.reject(reason)],
  ])("aborts a running job, which leaves nothing if it then %s", async (_, end) => {
    const { broker, queue, until } = await scene({ result: json(), retry: { attempts: 1 } });
    const reasons = [];
    const worker = queue.worker();
    const running = worker.run(async (_job, { signal }) => {
      reasons.push(await untilAborted(signal));
      return await end(reasons[0]);
    });
    const { jobId } = await queue.add({});
    await until(jobId, { state: "running" });
    expect(await queue.remove(jobId)).toBe(true);
    expect(await codeOf(queue.result(jobId))).toBe("JOB_REMOVED");
    await worker.close();
    await running;
    expect(reasons.map(({ code }) => code)).toEqual(["JOB_REMOVED"]);
    expect([await broker.records("hooks-dead"), await broker.records("hooks-results")]).toEqual([
      [],
      [],
    ]);
  });

  it("ends every unfinished job of a debounced id", async () => {
    const { queue, until } = await scene();
    void queue.work(fail);
    await queue.add({}, { id: "a", delayMs: 0, replace: true });
    await until("a", { state: "retrying" });
    await queue.pause();
    await queue.add({}, { id: "a", delayMs: 0, replace: true });
    await expect.poll(() => queue.counts()).toMatchObject({ retrying: 1, waiting: 1, delayed: 0 });
    await queue.add({}, { id: "a", delayMs: "1h", replace: true });
    expect(await queue.remove("a")).toBe(true);
    expect(Object.values(await queue.counts())).toEqual([0, 0, 0, 0]);
    await until("a", { state: "removed" });
  });

  it("catches a job that is being delivered", async () => {
    const { queue } = await scene();
    const removals = Array.from({ length: 60 }, async (_, delayMs) =>
      queue.remove((await queue.add({}, { delayMs })).jobId),
    );
    expect(new Set(await Promise.all(removals))).toEqual(new Set([true]));
    expect(Object.values(await queue.counts())).toEqual([0, 0, 0, 0]);
  });
});

it("clear removes all jobs that do not run", async () => {
  const { queue, until } = await scene({ result: json() });
  const stop = new AbortController();
  void queue.work(({ data }) =>
    data === "fails" ? fail() : untilAborted(stop.signal).then(() => data),
  );
  const jobs = [await queue.add("fails"), await queue.add("runs")];
  await until(jobs[1].jobId, { state: "running" });
  jobs.push(await queue.add("waits"), await queue.add("later", { delayMs: "1h" }));
  expect(await queue.clear()).toBe(3);
  stop.abort();
  const ends = await Promise.all(jobs.slice(0, 3).map(({ jobId }) => codeOf(queue.result(jobId))));
  expect(ends).toEqual(["JOB_REMOVED", "no error", "JOB_REMOVED"]);
  expect((await queue.counts()).delayed).toBe(0);
});

describe("maxRunning and maxRunningPerKey", () => {
  it("hold for all workers, in a new queue of one partition", async () => {
    const limits = { maxRunning: 3, maxRunningPerKey: 2 };
    const { broker, client, queue } = await scene(limits, { config: { "num.partitions": "3" } });
    for (const key of ["a", "a", "a", "b", "c"]) {
      await queue.add({}, { key });
    }
    const stop = new AbortController();
    const keys = [];
    const handler = (job) => {
      keys.push(job.keyText());
      return stop.signal.aborted || untilAborted(stop.signal);
    };
    void queue.work(handler, { concurrency: 10 });
    void queue.work(handler, { concurrency: 10 });
    await expect.poll(() => keys.toSorted()).toEqual(["a", "a", "b"]);
    expect(await queue.counts()).toMatchObject({ running: 3, waiting: 2 });
    stop.abort();
    await expect.poll(() => keys.length).toBe(5);

    await broker
      .client()
      .queue(defineQueue("hooks", { maxRunning: null }))
      .ready();
    const settings = await client.admin().queues.settings("hooks");
    expect(settings).toEqual({ paused: false, rateLimit: null, maxRunningPerKey: 2 });
  });

  it("are refused for several partitions", async () => {
    expect(() =>
      defineQueue("a", { maxRunning: null, maxRunningPerKey: 1, partitions: 2 }),
    ).toThrow(/one partition/);
    const { queue } = await scene(
      { maxRunning: 1 },
      { topics: [{ name: "hooks", partitions: 2 }] },
    );
    await expect(queue.work(() => {})).rejects.toMatchObject({ code: "INVALID_CONFIG" });
  });
});
