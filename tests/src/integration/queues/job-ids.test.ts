// A job has one id for its sender, its handler and every method, and its outcome outlasts the window.

import { silentLogger } from "@millrace/runtime";
import { createTestBroker } from "@millrace/testing";
import { defineQueue, json } from "millrace";
import { describe, expect, it, onTestFinished } from "vitest";

async function scene(options = {}, brokerOptions = {}) {
  const broker = await createTestBroker(brokerOptions);
  onTestFinished(() => broker.close());
  const client = broker.client();
  const queue = client.queue(defineQueue("reports", options));
  const stateOf = async (id) => (await queue.job(id)).state;
  const untilState = (id, state) => expect.poll(() => stateOf(id), { timeout: 20_000 }).toBe(state);
  return { broker, client, queue, stateOf, untilState };
}

const fail = () => Promise.reject(new Error("the database is down"));

describe("jobId", () => {
  it.each([
    ["a plain job", {}],
    ["a job with an id", { id: "mine" }],
    ["a delayed job", { delayMs: "1m" }],
    ["a delayed job with an id", { id: "mine", delayMs: "1m" }],
  ])("is the same in add, in each attempt and in job, for %s", async (_, options) => {
    const { broker, queue, stateOf, untilState } = await scene({
      retry: { attempts: 2, backoffMs: 10 },
    });
    const added = await queue.add({}, options);
    const ids = [added.jobId, added.id ?? added.jobId];
    const first = options.delayMs ? "delayed" : "waiting";
    for (const id of ids) {
      expect(await queue.job(id)).toMatchObject({ state: first, jobId: added.jobId });
    }
    const seen = [];
    void queue.work(({ attempt, id, jobId }) => {
      seen.push({ id, jobId });
      return attempt === 1 ? fail() : undefined;
    });
    await broker.advance("1m");
    await untilState(added.jobId, "done");
    const expected = { id: options.id, jobId: options.id ?? added.jobId };
    expect(seen).toEqual([expected, expected]);
    expect(await stateOf(ids[1])).toBe("done");
  });

  it("cancels a delayed job by any of its ids, also after a restart, and only in its own queue", async () => {
    const { broker, client, queue, stateOf } = await scene();
    const add = (id) => queue.add({}, { id, delayMs: "1h" });
    const ids = [
      (await add()).jobId,
      (await add()).id,
      (await add("a")).id,
      (await add("b")).jobId,
    ];
    await broker.restart();
    const other = client.queue(defineQueue("others"));
    for (const id of ids) {
      expect([await other.cancel(id), (await other.job(id)).state]).toEqual([false, "unknown"]);
      expect([await queue.cancel(id), await queue.cancel(id)]).toEqual([true, false]);
      expect(await stateOf(id)).toBe("unknown");
    }
    expect((await queue.counts()).delayed).toBe(0);
  });

  it("takes no room in the index of ids, and survives a rescheduling", async () => {
    const { broker, client, queue, untilState } = await scene();
    const { id, jobId } = await queue.add({}, { delayMs: "1h" });
    await queue.add({});
    await client.admin().scheduled.reschedule(id, { delayMs: "2h" });
    await untilState(jobId, "delayed");
    await broker.advance("2h");
    await untilState(jobId, "waiting");
    expect((await broker.records("reports")).map((it) => it.recordId)).toEqual([
      undefined,
      undefined,
    ]);
  });

  it("names no job of another queue, or of a recreated one", async () => {
    const { client, queue, stateOf } = await scene();
    const other = client.queue(defineQueue("others"));
    await Promise.all([queue.ready(), other.ready()]);
    const timestamp = Date.now();
    await client
      .producer()
      .send(["reports", "others"].map((topic) => ({ topic, value: "1", timestamp })));
    const [{ jobId }] = await client.admin().queues.jobs("reports", { state: "waiting" });
    expect([await stateOf(jobId), (await other.job(jobId)).state]).toEqual(["waiting", "unknown"]);
    // A child may have its parent's id as its own.
    await other.add({}, { id: jobId });
    expect(await other.job(jobId)).toMatchObject({ state: "waiting", offset: 1 });

    await client.admin().deleteTopic("reports");
    await expect.poll(() => queue.add({}).then(({ offset }) => offset)).toBe(0);
    expect(await stateOf(jobId)).toBe("unknown");
  });

  it("is not passed on with a job's headers", async () => {
    const { broker, queue } = await scene();
    await queue.add({}, { delayMs: 0 });
    await expect.poll(async () => (await broker.records("reports")).length).toBe(1);
    const [{ headers }] = await broker.records("reports");
    const { jobId } = await queue.add({}, { headers });
    expect(await queue.job(jobId)).toMatchObject({ offset: 1, jobId });
  });

  it("cannot be the id of another job of its queue, which would get the first one's outcome", async () => {
    const { queue } = await scene();
    const { jobId } = await queue.add("first");
    await expect(queue.add("second", { id: jobId })).rejects.toThrow(
      "generated for an earlier job",
    );
    expect((await queue.counts()).waiting).toBe(1);
  });

  it.each(["", "victim", "x".repeat(400)])(
    "is not taken from a garbled header: %#",
    async (value) => {
      const { client, queue, untilState } = await scene();
      await queue.ready();
      const headers = [{ key: "__job.token", value }];
      await client.producer().send({ topic: "reports", value: "1", headers });
      const [listed] = await client.admin().queues.jobs("reports", { state: "waiting" });
      const seen = [];
      void queue.work(({ jobId }) => void seen.push(jobId));
      await untilState(listed.jobId, "done");
      expect(seen).toEqual([listed.jobId]);
    },
  );

  it("is known within a transaction only for a job with an id", async () => {
    const { client, queue } = await scene();
    const added = await client.transaction((transaction) =>
      Promise.all([queue.add({}, { transaction, id: "a" }), queue.add({}, { transaction })]),
    );
    expect(added).toEqual([{ jobId: "a" }, { jobId: undefined }]);
  });

  it("finds a job in an added partition before any worker has come", async () => {
    const { client, queue, stateOf } = await scene();
    await queue.ready();
    await client.admin().createPartitions("reports", 2);
    const place = await client
      .producer()
      .send({ topic: "reports", partition: 1, value: "1", recordId: "a" });
    expect([place.partition, await stateOf("a")]).toEqual([1, "waiting"]);
  });
});

describe("an outcome", () => {
  it("is known after a job that retried for longer than the window, also after a restart", async () => {
    const retry = { attempts: 2, backoffMs: "3h", backoffMaxMs: "3h" };
    const { broker, queue, stateOf, untilState } = await scene({ retry });
    const ids = [
      (await queue.add("good", { id: "good" })).jobId,
      (await queue.add("good", { delayMs: 0 })).jobId,
      (await queue.add("bad", { id: "bad" })).jobId,
    ];
    void queue.work(({ attempt, data }) => (attempt === 1 || data === "bad" ? fail() : undefined));
    await expect.poll(async () => (await queue.counts()).retrying).toBe(3);
    await broker.advance("181m");
    await untilState("bad", "failed");
    await untilState(ids[1], "done");
    await broker.advance("59m");
    await untilState((await queue.add("good", { id: "other" })).jobId, "retrying");
    await broker.restart();
    expect(await Promise.all(ids.map(stateOf))).toEqual(["done", "done", "failed"]);
  });

  it("is known behind many later failures, and a failure for as long as its letter is open", async () => {
    const { broker, client, queue, stateOf, untilState } = await scene({ retry: { attempts: 1 } });
    const first = [await queue.add(0), await queue.add(1), await queue.add(1, { id: "bad" })];
    await Promise.all(Array.from({ length: 600 }, (_, index) => queue.add(index)));
    void queue.work(({ data }) => (data % 2 === 1 ? fail() : undefined), { concurrency: 50 });
    await expect
      .poll(async () => Object.values(await queue.counts()), { timeout: 20_000 })
      .toEqual([0, 0, 0, 0]);
    const ids = first.map(({ jobId }) => jobId);
    expect(await Promise.all(ids.map(stateOf))).toEqual(["done", "failed", "failed"]);

    await broker.restart();
    for (let round = 0; round < 3; round++) {
      await broker.advance("2h");
      await untilState((await queue.add(0)).jobId, "done");
    }
    for (const id of ids.slice(1)) {
      const error = "Error: the database is down";
      expect(await queue.job(id)).toMatchObject({ state: "failed", attempts: 1, error, jobId: id });
    }
    const letters = await client.deadLetters("reports-dead");
    await letters.finish(letters.open.filter(({ record }) => record.recordId === "bad"));
    expect(await stateOf("bad")).toBe("unknown");
  });

  it("is not done while an earlier job of the id is unfinished", async () => {
    const retry = { attempts: 2, backoffMs: "1h", backoffMaxMs: "1h" };
    const { broker, client, queue, stateOf, untilState } = await scene({ retry });
    await queue.ready();
    await client
      .admin()
      .alterConfig({ topic: "reports" }, { set: { "deduplication.window.ms": 0 } });
    const done = [];
    void queue.work(({ attempt, data }) =>
      data === "old" && attempt === 1 ? fail() : done.push(data),
    );
    await queue.add("old", { id: "profile" });
    await untilState("profile", "retrying");
    await queue.add("new", { id: "profile" });
    await expect.poll(async () => [done, (await queue.counts()).running]).toEqual([["new"], 0]);
    expect(await stateOf("profile")).toBe("retrying");
    await broker.advance("61m");
    await untilState("profile", "done");
  });
});

describe("retentionMs", () => {
  it("applies to a new topic, and not to its dead letters, which stay while they are open", async () => {
    const { client, queue, untilState } = await scene({ retentionMs: "30d" });
    void queue.work(() => undefined);
    await untilState((await queue.add({})).jobId, "done");
    const configs = await client
      .admin()
      .describeConfigs([{ topic: "reports" }, { topic: "reports-dead" }]);
    const retentions = configs.map(
      ({ entries }) => entries.find(({ key }) => key === "retention.ms").value,
    );
    expect(retentions.map(Number)).toEqual([2_592_000_000, 604_800_000]);
    expect(() => defineQueue("reports", { retentionMs: 30 })).toThrow(/retentionMs/);
  });
});

describe("maxDelayMs", () => {
  const debounce = { id: "page", delayMs: "10m", replace: true, maxDelayMs: "25m" };

  it("lets a debounced job run despite steady changes, also through a restart", async () => {
    const { broker, queue } = await scene();
    const definition = defineQueue("reports");
    for (let edit = 0; edit < 8; edit++) {
      await queue.add(edit, debounce);
      await queue.job("page");
      if (edit === 1) {
        await broker.restart();
      }
      await broker.advance("7m");
    }
    // The first four edits come within 25 minutes, and so do the next four.
    await expect.poll(() => broker.jobs(definition)).toEqual([3, 7]);
    const [{ headers }] = await broker.records("reports");
    expect(headers.map(({ key }) => key)).not.toContain("__delay.max");
  });

  it("loses no last value among replacements that never pause", async () => {
    const { broker, queue } = await scene();
    const definition = defineQueue("reports");
    let edit = 0;
    while ((await broker.records("reports").catch(() => [])).length < 3) {
      const options = { id: "page", delayMs: 200, replace: true, maxDelayMs: 200 };
      await Promise.all(Array.from({ length: 20 }, () => queue.add(++edit, options)));
    }
    await expect.poll(async () => (await broker.jobs(definition)).at(-1)).toBe(edit);
    const jobs = await broker.jobs(definition);
    expect(jobs).toEqual([...new Set(jobs)].sort((a, b) => a - b));
  });

  it.each([
    [{ delayMs: 5, maxDelayMs: 10 }, /needs an id/],
    [{ ...debounce, maxDelayMs: "1m" }, /at least delayMs/],
  ])("refuses %o", async (options, message) => {
    const { queue } = await scene();
    await expect(queue.add({}, options)).rejects.toThrow(message);
  });
});

describe("a newcomer's mistake", () => {
  const warningsOf = async (options, act) => {
    await using broker = await createTestBroker();
    const warnings = [];
    const logger = { ...silentLogger, warn: (_, text) => warnings.push(text), child: () => logger };
    await act(broker.client({ logger }).queue(defineQueue("reports", options)));
    return warnings;
  };

  it("of leaving out the key of a limited queue gets one warning", async () => {
    const addTwo = (queue) => Promise.all([queue.add(1), queue.add(2), queue.add(3, { key: "a" })]);
    const warnings = await warningsOf({ maxRunningPerKey: 1 }, addTwo);
    expect(warnings).toEqual([expect.stringContaining("has no key")]);
  });

  it("of a number as the key names the types that a key may have", async () => {
    const { queue } = await scene();
    await expect(queue.add(1, { key: 17 })).rejects.toThrow("a string or a Uint8Array");
  });

  it("of deleting a queue tells the callers that wait for its results", async () => {
    const { client, queue } = await scene({ result: json() });
    const result = queue.result((await queue.add(1)).jobId).catch((error) => error);
    await queue.counts();
    await client.admin().deleteTopic("reports");
    expect(await result).toMatchObject({
      code: "UNKNOWN_JOB",
      message: expect.stringContaining("was deleted"),
    });
  });
});
