// A caller gets its own job's result, or an error that says why there is none.

import { randomBytes } from "node:crypto";
import { ClusterClient } from "@millrace/client-core";
import { silentLogger } from "@millrace/runtime";
import { createNodeRuntime } from "@millrace/runtime/node";
import { createTestBroker } from "@millrace/testing";
import { defineQueue, json } from "millrace";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { z } from "zod";

const Report = z.object({ text: z.string(), at: z.coerce.date().optional() });
const echo = ({ data }) => ({ text: String(data) });

async function scene(options = {}, brokerOptions = {}) {
  const broker = await createTestBroker(brokerOptions);
  onTestFinished(() => broker.close());
  const client = broker.client();
  const definition = defineQueue("reports", { result: Report, retry: { attempts: 1 }, ...options });
  const queue = client.queue(definition);
  /** The queue in a process that has seen nothing so far. */
  const elsewhere = () => broker.client().queue(definition);
  const untilState = (id, state) =>
    expect.poll(async () => (await queue.job(id)).state, { timeout: 20_000 }).toBe(state);
  return { broker, client, queue, elsewhere, untilState };
}

const codeOf = (promise) => promise.then(() => "no error").catch(({ code }) => code);

describe("a result", () => {
  it.each([
    ["a plain job", {}],
    ["a job with an id", { id: "mine" }],
    ["a delayed job", { delayMs: 50 }],
    ["a delayed job with an id", { id: "mine", delayMs: 50 }],
  ])("of %s reaches callers before and after its end", async (_, options) => {
    const { broker, elsewhere, queue, untilState } = await scene();
    const { id, jobId } = await queue.add("a", options);
    const waiting = [queue.result(jobId), elsewhere().result(id ?? jobId)];
    const report = { text: "a", at: new Date(5) };
    void elsewhere().work(() => report, { timeoutMs: "1m" });
    expect(await Promise.all(waiting)).toEqual([report, report]);
    await untilState(jobId, "done");
    expect((await queue.job(jobId)).result).toEqual(report);

    for (let round = 0; round < 3; round++) {
      await broker.advance("2h");
      await queue.result((await queue.add("b")).jobId);
    }
    await broker.restart();
    expect(await elsewhere().result(jobId)).toEqual(report);
    expect(await elsewhere().job(jobId)).toMatchObject({ state: "done", result: report });
  });

  it("has its job's key in a header, as the note of a failure has", async () => {
    const { client, queue } = await scene();
    void queue.work((job) => (job.data === "bad" ? Promise.reject(new Error("no")) : echo(job)));
    for (const [data, key] of [["a", "ada"], ["b"], ["bad", "bob"]]) {
      await codeOf(queue.result((await queue.add(data, { key })).jobId));
    }
    const keys = [];
    for await (const { headers } of client.consumer({
      topics: "reports-results",
      from: "earliest",
    })) {
      const { value } = headers.find(({ key }) => key === "__job.key");
      if (keys.push(value && Buffer.from(value).toString()) === 3) {
        break;
      }
    }
    expect(keys).toEqual(["ada", null, "bob"]);
  });

  it("needs no request for each of many jobs", async () => {
    const { elsewhere, queue } = await scene({ partitions: 3 });
    void elsewhere().work(echo, { concurrency: 100 });
    const run = async (data, id) => await queue.result((await queue.add(data, { id })).jobId);
    await run("first");
    await run("second");
    using requests = vi.spyOn(ClusterClient.prototype, "request");
    const numbers = Array.from({ length: 2_000 }, (_, index) => index);
    const reports = await Promise.all(
      numbers.map((it) => run(it, it % 2 ? `id-${it}` : undefined)),
    );
    expect(reports.map(({ text }) => Number(text))).toEqual(numbers);
    expect(requests.mock.calls.filter(([, api]) => api === "awaitJobs").length).toBeLessThan(1_000);
  });

  it("can be given to accept, and is not needed after postpone", async () => {
    const { queue } = await scene();
    let runs = 0;
    void queue.work((job) => {
      void (++runs === 1 ? job.postpone({ delayMs: 1 }) : job.accept({ text: "by hand" }));
    });
    expect(await queue.result((await queue.add({})).jobId)).toEqual({ text: "by hand" });
  });

  it("is that of the id's newest job, when the id is used again", async () => {
    const { broker, elsewhere, queue, untilState } = await scene();
    const worker = queue.worker();
    void worker.run(echo);
    await queue.add("first", { id: "a" });
    expect(await queue.result("a")).toEqual({ text: "first" });
    await queue.add("replaced", { id: "a", delayMs: 100, replace: true });
    expect(await queue.result("a")).toEqual({ text: "replaced" });
    await broker.advance("2h");
    await queue.add("again", { id: "a" });
    expect(await elsewhere().result("a")).toEqual({ text: "again" });

    // A worker without results does the next job of the id, and the queue then forgets that job.
    await worker.close();
    await broker.advance("2h");
    const plain = broker.client().queue(defineQueue("reports"));
    void plain.work(echo);
    await queue.add("lost", { id: "a" });
    expect(await codeOf(queue.result("a"))).toBe("NO_RESULT");
    for (let round = 0; round < 3; round++) {
      await broker.advance("2h");
      await untilState((await queue.add("other")).jobId, "done");
    }
    expect(await codeOf(elsewhere().result("a"))).toBe("NO_RESULT");
  });

  it.each([-60_000, 60_000])(
    "is the newest job's, if the sender's clock is off by %i ms",
    async (errorMs) => {
      const { broker, elsewhere, queue } = await scene();
      const platform = createNodeRuntime({ logger: silentLogger });
      const clock = Object.create(platform.clock, { nowMs: { value: () => Date.now() + errorMs } });
      const sender = broker
        .client({ runtime: { ...platform, clock } })
        .queue(defineQueue("reports"));
      void queue.work(echo);
      await sender.add("removed", { id: "a", delayMs: "1h" });
      await sender.remove("a");
      await sender.add("first", { id: "a" });
      await expect.poll(async () => (await queue.job("a")).state).toBe("done");
      expect(await elsewhere().result("a")).toEqual({ text: "first" });
      await sender.add("second", { id: "a", delayMs: 500, replace: true });
      expect(await elsewhere().result("a")).toEqual({ text: "second" });
    },
  );

  it("arrives from a partition that was added to the queue or to its results", async () => {
    const { client, elsewhere, queue } = await scene();
    await queue.ready();
    await Promise.all(
      ["reports", "reports-results"].map((it) => client.admin().createPartitions(it, 3)),
    );
    const sender = elsewhere();
    const jobs = await Promise.all(["a", "b", "c", "d"].map((key) => sender.add(key, { key })));
    expect(jobs.some(({ partition }) => partition > 0)).toBe(true);
    void queue.work(echo);
    const reports = await Promise.all(jobs.map(({ jobId }) => queue.result(jobId)));
    expect(reports.map(({ text }) => text)).toEqual(["a", "b", "c", "d"]);
  });

  it("is not that of an earlier job at the same offset", async () => {
    const { client, elsewhere, queue } = await scene();
    const worker = queue.worker();
    void worker.run(echo);
    await queue.add("before", { id: "a" });
    await queue.result("a");
    await worker.close();
    await client.admin().deleteTopic("reports");
    await client.admin().deleteGroup("reports");
    const next = elsewhere();
    expect((await next.add("after", { id: "a" })).offset).toBe(0);
    const waiting = next.result("a");
    expect(await codeOf(queue.result("a", { timeoutMs: 200 }))).not.toBe("no error");
    void next.work(echo);
    expect(await waiting).toEqual({ text: "after" });
  });

  it("spares a job its second run, if its worker died after storing it", async () => {
    const { broker, elsewhere, queue, untilState } = await scene({ retry: { attempts: 3 } });
    const { request } = ClusterClient.prototype;
    const blocked = vi.spyOn(ClusterClient.prototype, "request");
    onTestFinished(() => blocked.mockRestore());
    blocked.mockImplementation(function (target, api, ...rest) {
      return api === "queueAcknowledge"
        ? new Promise(() => {})
        : request.call(this, target, api, ...rest);
    });
    const dying = broker.client();
    void dying
      .queue(defineQueue("reports", { result: Report }))
      .work(echo)
      .catch(() => {});
    const { jobId } = await queue.add("once");
    await queue.result(jobId);
    await dying.close({ timeoutMs: 0 });
    blocked.mockRestore();
    const handler = vi.fn(echo);
    void elsewhere().work(handler);
    await untilState(jobId, "done");
    expect(handler).not.toHaveBeenCalled();
  });

  it("is stored without a second run, if its topic was deleted meanwhile", async () => {
    const { client, queue, untilState } = await scene({ maxRunning: 50 });
    await queue.ready();
    const handler = vi.fn(async (job) => {
      await client.admin().queues.setLimits("reports", { maxRunning: 2 });
      await client.admin().deleteTopic("reports-results");
      return echo(job);
    });
    void queue.work(handler);
    const { jobId } = await queue.add("kept");
    expect(await queue.result(jobId)).toEqual({ text: "kept" });
    await untilState(jobId, "done");
    expect(handler).toHaveBeenCalledOnce();
    expect(await client.admin().queues.settings("reports")).toMatchObject({ maxRunning: 2 });
  });
});

describe("a wait without a result", () => {
  it.each([
    ["throws", () => Promise.reject(new Error("no paper")), /no paper/],
    ["rejects", (job) => job.reject(new Error("declined")), /declined/],
    ["returns what does not fit", () => ({ text: 1 }), /result does not fit.*text/],
    ["returns nothing", () => undefined, /result does not fit/],
    [
      "returns too much",
      () => ({ text: randomBytes(2e6).toString("base64") }),
      /too large.*max.message.bytes/,
    ],
  ])("ends with the error if the handler %s", async (_, handler, message) => {
    const { client, elsewhere, queue } = await scene();
    void queue.work(handler);
    const { jobId } = await queue.add({});
    const failure = { code: "JOB_FAILED", message: expect.stringMatching(message) };
    await expect(queue.result(jobId)).rejects.toMatchObject(failure);
    await expect(elsewhere().result(jobId)).rejects.toMatchObject(failure);
    expect((await client.deadLetters("reports-dead")).open).toHaveLength(1);
  });

  it("does not do a job again whose result does not fit", async () => {
    const { queue } = await scene({ retry: { attempts: 5, backoffMs: 1 } });
    const handler = vi.fn(() => 17);
    void queue.work(handler);
    expect(await codeOf(queue.result((await queue.add({})).jobId))).toBe("JOB_FAILED");
    expect(handler).toHaveBeenCalledOnce();
  });

  it("ends for a job that expired, was cancelled, or never existed", async () => {
    const { broker, queue } = await scene();
    await queue.add("earlier", { id: "a" });
    const expiring = await queue.add({}, { ttlMs: 1 });
    await broker.advance("1s");
    void queue.work(echo);
    expect(await codeOf(queue.result(expiring.jobId))).toBe("JOB_FAILED");
    expect(await codeOf(queue.result("never added"))).toBe("UNKNOWN_JOB");

    await queue.result("a");
    await queue.add("later", { id: "a", delayMs: "1h", replace: true });
    using requests = vi.spyOn(ClusterClient.prototype, "request");
    const waiting = codeOf(queue.result("a"));
    // The second poll shows that the broker has seen the delayed job.
    const looks = () => requests.mock.calls.filter(([, api]) => api === "awaitJobs").length;
    await expect.poll(looks, { timeout: 10_000 }).toBeGreaterThan(1);
    await queue.cancel("a");
    expect(await waiting).toBe("UNKNOWN_JOB");
  });

  it("ends by its timeout, its signal, the deletion of the queue, and the client's close", async () => {
    const { broker, client, elsewhere, queue } = await scene();
    const { jobId } = await queue.add({});
    expect(await codeOf(queue.result(jobId, { timeoutMs: 20 }))).toBe("REQUEST_TIMED_OUT");
    expect(await codeOf(queue.result(jobId, { signal: AbortSignal.timeout(20) }))).toBe("ABORTED");
    expect(await codeOf(queue.result(jobId, { signal: AbortSignal.abort() }))).toBe("ABORTED");
    const other = elsewhere();
    await other.counts();
    const [closed, deleted] = [codeOf(queue.result(jobId)), codeOf(other.result(jobId))];
    await client.close();
    expect(await closed).toBe("CLOSED");
    await broker.client().admin().deleteTopic("reports");
    expect(await deleted).toMatch(/^UNKNOWN_/);
  });

  it("ends with NO_RESULT after keepMs", async () => {
    const config = { "log.retention.check.interval.ms": "1000" };
    const { broker, elsewhere, queue } = await scene({ keepMs: "1h" }, { config });
    void queue.work(echo);
    const { jobId } = await queue.add({});
    await queue.result(jobId);
    await broker.advance("59m");
    expect(await codeOf(elsewhere().result(jobId))).toBe("no error");
    await broker.advance("20m");
    await expect
      .poll(() => codeOf(elsewhere().result(jobId)), { timeout: 20_000 })
      .toBe("NO_RESULT");
  });

  it("names a stored result that the caller's schema refuses", async () => {
    const { client, queue } = await scene();
    void client.queue(defineQueue("reports", { result: json() })).work(() => 17);
    expect(await codeOf(queue.result((await queue.add({})).jobId))).toBe("INVALID_RECORD");
  });
});

describe("the definition", () => {
  it("without result ignores what the handler returns, and has no topic for it", async () => {
    const { client, queue, untilState } = await scene({ result: undefined });
    void queue.work(() => 1n);
    const { jobId } = await queue.add({});
    await untilState(jobId, "done");
    await expect(queue.result(jobId)).rejects.toThrow(/stores no results/);
    const names = (await client.admin().listTopics()).map(({ name }) => name);
    expect(names).not.toContain("reports-results");
    expect(() => defineQueue("reports", { keepMs: "1h" })).toThrow(/add result/);
  });

  it("refuses a topic of that name that has another purpose", async () => {
    const topics = [{ name: "reports-results", config: { "cleanup.policy": "compact" } }];
    const { queue } = await scene({}, { topics });
    await expect(queue.work(echo)).rejects.toThrow(/needs cleanup.policy=delete/);
  });
});
