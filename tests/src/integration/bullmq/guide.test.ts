// Each row of the tables in docs/guides/coming-from-bullmq.md has one scenario here, under the text of
// its first cell. The scenario runs on real BullMQ (`b`) and on Millrace (`m`).

import { once } from "node:events";
import { setTimeout } from "node:timers/promises";
import { createTestBroker } from "@millrace/testing";
import { defineQueue, json } from "millrace";
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from "vitest";
import { millrace } from "../../support/cli/millrace.js";
import { lacksTool } from "../../support/process/tools.js";
import { guide, guideRows } from "./guide.js";
import { BULLMQ_VERSION, loadBullMq, type Redis, startRedis } from "./peer.js";
import { Side } from "./sides.js";

const HOUR_MS = 3_600_000;
const lacksRedis = lacksTool("redis-server", "--version");
const rows: string[] = [];
let bullmq = {};
let redis: Redis;

beforeAll(async () => {
  vi.stubEnv("TZ", "Asia/Tokyo");
  if (!lacksRedis) {
    bullmq = loadBullMq();
    redis = await startRedis();
  }
});
afterAll(() => redis?.stop());

class BullSide extends Side {
  constructor(name: string) {
    super();
    this.name = name;
    this.queue = this.open("Queue", [name]);
  }

  /** BullMQ would otherwise connect to Redis's default port. */
  open(type: string, parameters: unknown[], options = {}) {
    const opened = new bullmq[type](...parameters, { ...options, connection: redis.connection });
    onTestFinished(() => opened.close(true));
    return opened;
  }

  add = (data, options?) => this.queue.add("job", data, options);
  state = (id) => this.queue.getJobState(id);

  /** BullMQ gives a signal only to a handler with three parameters. */
  work(handler?, options?) {
    const noting = this.noting(handler);
    return this.open(
      "Worker",
      [this.name, (job, token, signal) => noting(job, token, signal)],
      options,
    );
  }

  async drained() {
    const states = ["delayed", "waiting", "prioritized", "active", "waiting-children"];
    await this.until(async () => (await this.queue.getJobCountByTypes(...states)) === 0);
    return this.runs;
  }
}

class MillraceSide extends Side {
  constructor(broker, options) {
    super();
    this.broker = broker;
    this.client = broker.client();
    this.admin = this.client.admin();
    this.queue = this.client.queue(defineQueue("jobs", options));
  }

  add = (data, options?) => this.queue.add(data, options);
  state = async (id) => (await this.queue.job(id)).state;

  work(handler?, options?) {
    const worker = this.queue.worker();
    void worker.run(this.noting(handler), options);
    return worker;
  }

  async drained() {
    await this.until(async () => Object.values(await this.queue.counts()).every((it) => it === 0));
    return this.runs;
  }
}

/** `same` is the outcome of both halves, and `differs` lists that of BullMQ and that of Millrace. */
function row(
  name: string,
  { both, b = both, m = both, queue, same, differs = [same, same] },
): void {
  const queueName = `row-${rows.push(name)}`;
  it.skipIf(lacksRedis)(name, async () => {
    const broker = await createTestBroker();
    const sides = [new BullSide(queueName), new MillraceSide(broker, queue)];
    onTestFinished(async () => {
      for (const side of sides) {
        side.release();
      }
      await broker.close();
    });
    expect(await Promise.all([b(sides[0]), m(sides[1])])).toEqual(differs);
  });
}

/** Returns the halves of a scenario that differ only in one argument. */
const given = (ofBull, ofMillrace, scenario) => ({
  b: (b) => scenario(b, ofBull),
  m: (m) => scenario(m, ofMillrace),
});
const fail = () => Promise.reject(new Error("down"));
const range = (length: number): number[] => Array.from({ length }, (_, index) => index + 1);
const reaches = (side, id, state) => side.until(async () => (await side.state(id)) === state);
const outcome = (attempt) =>
  Promise.resolve()
    .then(attempt)
    .then(
      () => "accepted",
      ({ code }) => code ?? "refused",
    );
const hoursUntil = (atMs: number): number => Math.abs(Math.round((atMs - Date.now()) / HOUR_MS));
const oneAttempt = { retry: { attempts: 1 } };
const [jobId, id] = [{ jobId: "a" }, { id: "a" }];

async function addAll(side, list, optionsOf = (_) => ({})) {
  for (const data of list) {
    await side.add(data, optionsOf(data));
  }
}

async function run(side, list, handler?, options?) {
  await addAll(side, list, () => options);
  side.work(handler);
  return await side.drained();
}

/** Lets a job fail to its end, and returns the minutes of its waits. */
async function backoffOfMillrace({ client, until }, name, retry) {
  const queue = client.queue(defineQueue(name, { retry }));
  const waits = [];
  void queue.work(fail);
  await queue.add(1, id);
  for (;;) {
    const { retryAt, state } = await until(async () => {
      const job = await queue.job("a");
      return ["retrying", "failed"].includes(job.state) && job;
    });
    if (state === "failed") {
      return waits;
    }
    waits.push((retryAt - Date.now()) / 60_000);
    await queue.retryNow("a");
  }
}

// Defaults

row("attempts", {
  b: async (b) => (await run(b, [1], fail)).length,
  m: async (m) => 1 + (await backoffOfMillrace(m, "plain", undefined)).length,
  differs: [1, 5],
});

row("longest backoff", {
  async b(b) {
    const job = await b.add(1, { attempts: 10, backoff: { type: "exponential", delay: 10_000 } });
    let delayMs = 0;
    b.work(fail);
    for (const _ of range(9)) {
      await reaches(b, job.id, "delayed");
      delayMs += (await b.queue.getJob(job.id)).delay;
      await job.promote();
    }
    return Math.round(delayMs / 60_000);
  },
  async m(m) {
    const retry = { attempts: 10, backoffMs: "10s" };
    const capped = await backoffOfMillrace(m, "capped", retry);
    const raised = await backoffOfMillrace(m, "raised", { ...retry, backoffMaxMs: "1d" });
    return [Math.ceil(Math.max(...capped)), raised.reduce((sum, it) => sum + it) > 80];
  },
  differs: [85, [1, true]],
});

row("time zone of a cron schedule", {
  async b({ queue }) {
    await queue.upsertJobScheduler("s", { pattern: "0 0 * * *" });
    return new Date((await queue.getJobScheduler("s")).next).getUTCHours();
  },
  async m({ queue }) {
    const hourIn = async (timeZone?) =>
      new Date(
        (await queue.schedule("s", { cron: "0 0 * * *", timeZone }, 1)).nextAt,
      ).getUTCHours();
    return [await hourIn(), await hourIn("Asia/Tokyo")];
  },
  differs: [15, [0, 15]],
});

row("first run of an interval", {
  async b({ queue }) {
    await queue.upsertJobScheduler("s", { every: 24 * HOUR_MS });
    return hoursUntil((await queue.getJobScheduler("s")).next);
  },
  async m(m) {
    const { nextAt } = await m.queue.schedule("later", { everyMs: "1d" }, 1);
    await Promise.all(
      range(4).map(() => m.queue.schedule("s", { everyMs: "1d", immediately: true }, 2)),
    );
    m.work();
    return [hoursUntil(nextAt), await m.started(1)];
  },
  differs: [0, [24, [2]]],
});

row("runs of a schedule without a free worker", {
  async b({ queue }) {
    await queue.upsertJobScheduler("s", { every: 100 });
    await setTimeout(500);
    return await queue.count();
  },
  async m(m) {
    await m.queue.schedule("plain", { everyMs: "1h" }, "plain");
    await m.queue.schedule("s", { everyMs: "1h", unique: true }, "unique");
    for (const step of ["61m", "61m", "61m"]) {
      await m.broker.advance(step);
    }
    m.work();
    return (await m.drained()).toSorted();
  },
  differs: [1, ["plain", "plain", "plain", "unique"]],
});

row("how long a job is kept", {
  async b(b) {
    await b.add(1, jobId);
    await run(b, [2], undefined, { jobId: "b", removeOnComplete: true });
    return [await b.state("a"), await b.state("b")];
  },
  async m(m) {
    const kept = m.client.queue(defineQueue("kept"));
    await kept.add(1, id);
    await run(m, [1], undefined, id);
    await m.broker.advance("6d");
    const before = await m.state("a");
    await m.broker.advance("9d");
    return [before, await m.state("a"), (await kept.job("a")).state];
  },
  differs: [
    ["completed", "unknown"],
    ["done", "unknown", "waiting"],
  ],
});

// Ids

/** Counts the runs for adds after each end, of a waiting, a running and a delayed job, and of racing senders. */
async function runsOfReusedIds(side, { optionsOf, later, hurry }) {
  const add = (name, more?) => side.add(name, { ...optionsOf(name), ...more });
  const addFive = (name, more?) =>
    addAll(side, Array(5).fill(name), () => ({ ...optionsOf(name), ...more }));
  await addFive("waiting");
  await Promise.all(range(120).map((it) => add(`racing-${it % 20}`)));
  const handlers = { running: side.hold, failed: fail };
  side.work(({ data }) => handlers[data]?.(), { concurrency: 10 });
  await add("running");
  await side.until(() => side.runs.includes("running"));
  await addFive("running");
  side.release();
  for (const _ of range(3)) {
    await Promise.all([add("done"), add("failed")]);
    await side.drained();
  }
  for (const _ of range(5)) {
    await addFive("delayed", later);
    await hurry(side);
    await side.drained();
  }
  const names = ["done", "failed", "waiting", "running", "delayed", "racing"];
  return Object.fromEntries(
    names.map((name) => [name, side.runs.filter((it) => it.startsWith(name)).length]),
  );
}

for (const [name, optionsOf] of Object.entries({
  "reuse an id after its job": (it) => ({
    jobId: `id-${it}`,
    removeOnComplete: true,
    removeOnFail: true,
  }),
  "deduplicate until the job ends": (it) => ({ deduplication: { id: it } }),
})) {
  row(name, {
    queue: oneAttempt,
    ...given(
      { optionsOf, later: { delay: HOUR_MS }, hurry: (b) => b.queue.promoteJobs() },
      {
        optionsOf: (it) => ({ id: it, unique: true }),
        later: { delayMs: "1h" },
        hurry: (m) => m.queue.retryNow("delayed"),
      },
      runsOfReusedIds,
    ),
    same: { done: 3, failed: 3, waiting: 1, running: 1, delayed: 5, racing: 20 },
  });
}

row("add a job once", {
  ...given(jobId, id, async (side, options) => {
    await run(side, [1, 2], undefined, options);
    await side.add(3, options);
    await side.broker?.advance("2h");
    await side.add(4, options);
    return await side.drained();
  }),
  differs: [[1], [1, 4]],
});

row("throttle", {
  async b(b) {
    const opts = { deduplication: { id: "a", ttl: 500 } };
    await b.queue.addBulk([1, 2].map((data) => ({ name: "job", data, opts })));
    await setTimeout(600);
    return await run(b, [3], undefined, opts);
  },
  async m(m) {
    await m.broker.createTopic("jobs", { config: { "deduplication.window.ms": "300000" } });
    await addAll(m, [1, 2], () => id);
    await m.broker.advance("6m");
    return await run(m, [3], undefined, id);
  },
  same: [1, 3],
});

row("debounce", {
  async b(b) {
    const deduplication = { id: "a", ttl: HOUR_MS, extend: true, replace: true };
    await addAll(b, range(3), () => ({ deduplication, delay: HOUR_MS }));
    await b.queue.promoteJobs();
    return await run(b, []);
  },
  async m(m) {
    await addAll(m, range(3), () => ({ ...id, delayMs: "1h", replace: true }));
    await m.broker.advance("1h");
    return await run(m, []);
  },
  same: [3],
});

row("run again after a running job", {
  queue: { maxRunningPerKey: 1 },
  ...given(
    { deduplication: { id: "a", keepLastIfActive: true } },
    { ...id, key: "a", delayMs: 1, replace: true },
    async (side, options) => {
      await side.add(1, options);
      side.work(side.hold, { concurrency: 5 });
      for (const data of [2, 3]) {
        await side.started(1);
        await side.add(data, options);
      }
      const whileRunning = await side.started(1);
      side.release();
      return [whileRunning, await side.drained()];
    },
  ),
  same: [[1], [1, 3]],
});

// Adding jobs

row("name a job", {
  async b(b) {
    await b.queue.add("mail", { to: "ada" }, jobId);
    const { data, name } = await b.queue.getJob("a");
    return { name, ...data };
  },
  async m(m) {
    await m.add({ name: "mail", to: "ada" }, id);
    return (await m.queue.job("a")).data;
  },
  same: { name: "mail", to: "ada" },
});

row("add many", {
  b: (b) => b.queue.addBulk(range(4).map((data) => ({ name: "job", data }))).then(() => run(b, [])),
  async m(m) {
    await Promise.all([m.add(1), m.add(2)]);
    await m.client.transaction((transaction) => addAll(m, [3, 4], () => ({ transaction })));
    return await run(m, []);
  },
  same: range(4),
});

row("delay a job", {
  ...given({ delay: 500 }, { delayMs: 500 }, async (side, options) => {
    const beganMs = Date.now();
    await run(side, [1], undefined, options);
    return [side.runs, Date.now() - beganMs >= 500];
  }),
  same: [[1], true],
});

for (const [name, ofBull, ofMillrace] of [
  [
    "change a delay",
    (job) => job.changeDelay(1),
    (m, recordId) => m.admin.scheduled.reschedule({ topic: "jobs", recordId }, { delayMs: 1 }),
  ],
  ["run a delayed job now", (job) => job.promote(), (m, added) => m.queue.retryNow(added)],
]) {
  row(name, {
    b: (b) =>
      b
        .add(1, { delay: HOUR_MS })
        .then(ofBull)
        .then(() => run(b, [])),
    m: (m) =>
      m
        .add(1, { delayMs: "1h" })
        .then((added) => ofMillrace(m, added.jobId))
        .then(() => run(m, [])),
    same: [1],
  });
}

row("start urgent jobs first", {
  queue: { prioritized: true },
  ...given("jobId", "id", async (side, idOption) => {
    const priorities = { low: 9, high: 1, removed: 1, next: 1, plain: undefined };
    await addAll(side, Object.keys(priorities), (it) => ({
      [idOption]: it,
      priority: priorities[it],
    }));
    await side.queue.remove("removed");
    return await run(side, []);
  }),
  same: ["plain", "high", "next", "low"],
});

row("repeat a job", {
  async b(b) {
    await b.queue.upsertJobScheduler("s", { pattern: "0 0 1 1 *" }, { data: 1 });
    await b.queue.upsertJobScheduler("s", { pattern: "* * * * * *" }, { data: 2 });
    b.work();
    return [(await b.started(2)).slice(0, 2), await b.queue.removeJobScheduler("s")];
  },
  async m(m) {
    await m.queue.schedule("s", { cron: "0 0 1 1 *" }, 1);
    await m.queue.schedule("s", { cron: "* * * * * *" }, 2);
    m.work();
    return [(await m.started(2)).slice(0, 2), await m.queue.unschedule("s")];
  },
  same: [[2, 2], true],
});

row("list schedules", {
  async b({ queue }) {
    await queue.upsertJobScheduler("s", { pattern: "0 0 1 1 *" });
    return (await queue.getJobSchedulers()).map(({ key, pattern }) => [key, pattern]);
  },
  async m({ queue }) {
    await queue.schedule("s", { cron: "0 0 1 1 *" }, 1);
    return (await queue.schedules()).schedules.map(({ cron, id }) => [id, cron]);
  },
  same: [["s", "0 0 1 1 *"]],
});

// Workers

row("run several jobs at once", {
  async both(side) {
    await addAll(side, range(5));
    side.work(side.hold, { concurrency: 3 });
    return await side.started(3);
  },
  same: range(3),
});

row("change the concurrency", {
  ...given(
    (_, worker) => {
      worker.concurrency = 3;
    },
    (m, worker) => Promise.all([m.work(m.hold, { concurrency: 3 }), worker.close()]),
    async (side, change) => {
      const worker = side.work(({ data }) => data > 0 && side.hold());
      await side.add(0);
      await side.drained();
      await change(side, worker);
      await addAll(side, range(5));
      return await side.started(4);
    },
  ),
  same: [0, 1, 2, 3],
});

row("give each job its attempts", {
  queue: { retryFor: ({ data }) => ({ attempts: data, backoffMs: () => 10 }) },
  ...given(
    (attempts) => ({ attempts, backoff: 10 }),
    undefined,
    async (side, optionsOf) => {
      await addAll(side, range(3), optionsOf);
      return (await run(side, [], fail)).sort((one, other) => one - other);
    },
  ),
  same: [1, 2, 2, 3, 3, 3],
});

row("read the id and the attempt", {
  queue: { retry: { attempts: 2, backoffMs: 1 } },
  ...given(
    [{ ...jobId, attempts: 2 }, (job) => `${job.id} ${job.attemptsStarted}`],
    [id, (job) => `${job.jobId} ${job.attempt}`],
    async (side, [options, read]) => {
      const seen = [];
      await run(side, [1], (job) => seen.push(read(job)) && fail(), options);
      return seen;
    },
  ),
  same: ["a 1", "a 2"],
});

row("tell the last attempt", {
  queue: { retry: { attempts: 2, backoffMs: 1 } },
  ...given(
    [{ attempts: 2 }, (job) => `${job.attemptsMade} ${job.attemptsMade + 1 === job.opts.attempts}`],
    [{}, (job) => `${job.failedAttempts} ${job.isLastAttempt}`],
    async (side, [options, read]) => {
      const seen = [];
      await run(side, [1], (job) => seen.push(read(job)) && fail(), options);
      return seen;
    },
  ),
  same: ["0 false", "1 true"],
});

row("keep no failed job", {
  queue: { ...oneAttempt, keepFailed: false },
  b: async (b) => [await run(b, [1], fail, { removeOnFail: true }), await b.queue.getFailedCount()],
  m: async (m) => [await run(m, [1], fail), (await m.queue.counts()).failed],
  same: [[1], 0],
});

row("fail without a retry", {
  ...given(
    [{ ...jobId, attempts: 5 }, () => Promise.reject(new bullmq.UnrecoverableError("bad"))],
    [id, (job) => job.reject(new Error("bad"))],
    async (side, [options, handler]) => [
      await run(side, [1], handler, options),
      await side.state("a"),
    ],
  ),
  same: [[1], "failed"],
});

row("put a job off without using an attempt", {
  queue: oneAttempt,
  ...given(
    (job, token) =>
      job
        .moveToDelayed(Date.now() + 10, token)
        .then(() => Promise.reject(new bullmq.DelayedError())),
    (job) => job.postpone({ delayMs: 10 }),
    (side, postpone) => run(side, [1], (...all) => side.runs.length < 3 && postpone(...all)),
  ),
  same: [1, 1, 1],
});

row("obey a target's rate limit", {
  ...given(
    [
      { limiter: { max: 100, duration: 1 } },
      (b) => b.queue.rateLimit(HOUR_MS).then(() => Promise.reject(new bullmq.RateLimitError())),
      1,
    ],
    [{}, (_, job) => job.postpone({ delayMs: "1h" }), 2],
    async (side, [options, putOff, count]) => {
      await addAll(side, range(2));
      side.work((job) => putOff(side, job), options);
      return await side.started(count);
    },
  ),
  differs: [[1], [1, 2]],
});

row("report progress", {
  ...given(
    [jobId, "updateProgress", "getJob"],
    [id, "progress", "job"],
    async (side, [options, report, find]) => {
      await side.add(1, options);
      side.work((job) => Promise.all([job[report](40), side.hold()]));
      return await side.until(async () => (await side.queue[find]("a")).progress);
    },
  ),
  same: 40,
});

row("wait for a result", {
  queue: { result: json() },
  async b(b) {
    const events = b.open("QueueEvents", [b.name], { lastEventId: "0" });
    b.work(({ data }) => 2 * data);
    return await (await b.add(21)).waitUntilFinished(events);
  },
  async m(m) {
    m.work(({ data }) => 2 * data);
    return await m.queue.result((await m.add(21)).jobId);
  },
  same: 42,
});

row("return nothing", {
  queue: { ...oneAttempt, result: json() },
  ...given("jobId", "id", async (side, idOption) => {
    await addAll(side, ["nothing", "null"], (it) => ({ [idOption]: it }));
    await run(side, [], ({ data }) => (data === "null" ? null : undefined));
    return [await side.state("nothing"), await side.state("null")];
  }),
  differs: [
    ["completed", "completed"],
    ["failed", "done"],
  ],
});

row("pause one worker", {
  async both(side) {
    await side.add(1);
    const worker = side.work();
    await side.drained();
    await worker.pause();
    await side.add(2);
    const whilePaused = await side.started(1);
    await worker.resume();
    return [whilePaused, await side.drained()];
  },
  same: [[1], [1, 2]],
});

row("close a worker", {
  ...given(jobId, id, async (side, options) => {
    await side.add(1, options);
    await side.add(2);
    const worker = side.work(side.hold);
    await side.started(1);
    await Promise.all([worker.close(), setTimeout(100).then(side.release)]);
    return [side.runs, await side.state("a")];
  }),
  differs: [
    [[1], "completed"],
    [[1], "done"],
  ],
});

// Events

row("a job is done", {
  async b(b) {
    await b.add(21, jobId);
    const [job, result] = await once(
      b.work(({ data }) => 2 * data),
      "completed",
    );
    return { jobId: job.id, data: job.data, result };
  },
  async m(m) {
    await m.add(21, id);
    return await new Promise((resolve) => m.work(({ data }) => 2 * data).onCompleted(resolve));
  },
  same: { jobId: "a", data: 21, result: 42 },
});

row("an attempt has failed", {
  queue: { retry: { attempts: 2, backoffMs: 1 } },
  ...given(
    [
      { ...jobId, attempts: 2 },
      (job, error) => [job.id, job.data, error.message, job.attemptsMade === 2],
    ],
    [id, (event) => [event.jobId, event.data, event.error.message, event.isFinal]],
    async (side, [options, read]) => {
      const seen = [];
      side.work(fail).on("failed", (...event) => seen.push(read(...event)));
      await side.add(1, options);
      return await side.until(() => seen.length === 2 && seen);
    },
  ),
  same: [
    ["a", 1, "down", false],
    ["a", 1, "down", true],
  ],
});

row("a job starts", {
  async b(b) {
    await b.add(1);
    return [(await once(b.work(), "active"))[0].data];
  },
  m: (m) => run(m, [1]),
  same: [1],
});

row("a worker has lost its job", {
  queue: oneAttempt,
  async b(b) {
    const seen = [];
    await b.add(1, jobId);
    const first = b.work(() => new Promise(() => {}), {
      lockDuration: 200,
      skipStalledCheck: true,
    });
    await b.started(1);
    await first.close(true);
    b.work((job) => seen.push(job.attemptsStarted), { stalledInterval: 100 }).on("stalled", () =>
      seen.unshift("stalled"),
    );
    return await b.until(() => seen.length === 2 && seen);
  },
  async m(m) {
    const seen = [];
    await m.add(1, id);
    m.work((job) => seen.push(job.attempt) && m.hold());
    await m.started(1);
    await m.client.close({ timeoutMs: 0 });
    const next = new MillraceSide(m.broker, oneAttempt);
    next.work((job) => seen.push(job.attempt));
    await next.drained();
    return seen.slice(1);
  },
  differs: [["stalled", 2], [2]],
});

// Control

row("find a job", {
  ...given(
    ["jobId", { delay: HOUR_MS }, { attempts: 2, backoff: HOUR_MS }],
    ["id", { delayMs: "1h" }, {}],
    async (side, [idOption, later, again]) => {
      const options = { ended: {}, again, busy: {}, next: {}, later };
      await addAll(side, Object.keys(options), (it) => ({ [idOption]: it, ...options[it] }));
      side.work(({ data }) => ({ again: fail, busy: side.hold })[data]?.());
      await side.started(3);
      await reaches(side, "next", "waiting");
      return await Promise.all(Object.keys(options).map(side.state));
    },
  ),
  queue: { retry: { attempts: 2, backoffMs: () => HOUR_MS } },
  differs: [
    ["completed", "delayed", "active", "waiting", "delayed"],
    ["done", "retrying", "running", "waiting", "delayed"],
  ],
});

row("list jobs", {
  async b(b) {
    await run(b, range(3));
    const pages = [
      await b.queue.getJobs(["completed"], 0, 1),
      await b.queue.getJobs(["completed"], 2, 3),
    ];
    return pages.map((jobs) => jobs.map(({ data }) => data));
  },
  async m(m) {
    await run(m, range(3));
    const first = await m.queue.jobs({ state: "done", limit: 2 });
    const second = await m.queue.jobs({ state: "done", limit: 2, after: first.next });
    return [first, second].map(({ jobs }) => jobs.map(({ data }) => data));
  },
  same: [[3, 2], [1]],
});

row("count jobs", {
  queue: oneAttempt,
  ...given(
    ["completed", (queue, ...states) => queue.getJobCounts(...states)],
    ["done", (queue, ...states) => queue.counts({ states })],
    async (side, [done, count]) => {
      await run(side, range(3), ({ data }) => data > 1 && fail());
      return Object.values(await count(side.queue, "delayed", "failed", done));
    },
  ),
  same: [0, 2, 1],
});

row("retry failed jobs", {
  queue: oneAttempt,
  ...given(
    [jobId, async (queue) => (await queue.getJob("a")).retry(), "retryJobs"],
    [id, (queue) => queue.retry("a"), "retryFailed"],
    async (side, [options, retryOne, retryAll]) => {
      await side.add(1, options);
      await run(side, [2], () => side.runs.length <= 2 && fail());
      await retryOne(side.queue);
      await side.drained();
      await side.queue[retryAll]();
      return await side.drained();
    },
  ),
  same: [1, 2, 1, 2],
});

row("drop failed jobs", {
  queue: oneAttempt,
  ...given(
    async (queue, ms) => (await queue.clean(ms, 0, "failed")).length,
    (queue, olderThanMs) => queue.clear({ states: ["failed"], olderThanMs }),
    async (side, drop) => {
      await run(side, range(2), fail);
      return [
        await drop(side.queue, HOUR_MS),
        await drop(side.queue, 0),
        await drop(side.queue, 0),
      ];
    },
  ),
  same: [0, 2, 0],
});

row("remove a job", {
  queue: { retry: { attempts: 2, backoffMs: 1 } },
  ...given(
    (name) => ({ jobId: name, attempts: 2 }),
    (name) => ({ id: name }),
    async (side, optionsOf) => {
      await addAll(side, ["running", "waiting"], optionsOf);
      side.work(() => side.hold().then(fail));
      await side.started(1);
      const answers = [await side.queue.remove("waiting"), await side.queue.remove("running")];
      side.release();
      return [answers.map(Boolean), await side.drained()];
    },
  ),
  differs: [
    [
      [true, false],
      ["running", "running"],
    ],
    [[true, true], ["running"]],
  ],
});

row("stop a running job", {
  async b(b) {
    await b.add(1, { ...jobId, attempts: 2 });
    const worker = b.work(
      (_job, _token, signal) => b.runs.length === 1 && once(signal, "abort").then(fail),
    );
    await b.started(1);
    worker.cancelJob("a");
    return await b.drained();
  },
  async m(m) {
    await m.add(1, id);
    m.work((_job, { signal }) => once(signal, "abort").then(m.release).then(fail));
    await m.started(1);
    await Promise.all([m.queue.remove("a"), m.hold()]);
    return await m.drained();
  },
  differs: [[1, 1], [1]],
});

row("empty a queue", {
  ...given(
    [{ ...jobId, delay: HOUR_MS }, (queue) => queue.drain(), (queue) => queue.drain(true)],
    [
      { ...id, delayMs: "1h" },
      (queue) => queue.clear({ states: ["waiting"] }),
      (queue) => queue.clear(),
    ],
    async (side, [later, clearWaiting, clearAll]) => {
      await Promise.all([side.add(1), side.add(2, later)]);
      await clearWaiting(side.queue);
      await side.add(3);
      side.work();
      const between = [await side.started(1), await side.state("a")];
      await clearAll(side.queue);
      return [...between, await side.drained()];
    },
  ),
  same: [[3], "delayed", [3]],
});

row("delete a queue", {
  ...given(
    (b) => b.queue.obliterate(),
    (m) => millrace(["queues", "delete", "jobs", "--yes", "--bootstrap", m.broker.url]),
    async (side, deleteQueue) => {
      await side.add(1);
      await deleteQueue(side);
      return await run(side, [2]);
    },
  ),
  same: [2],
});

row("pause all workers", {
  async both(side) {
    await side.queue.pause();
    side.work();
    await side.add(1);
    const whilePaused = await side.started(0);
    await side.queue.resume();
    return [whilePaused, await side.drained()];
  },
  same: [[], [1]],
});

row("limit the rate", {
  queue: { limit: "3/h" },
  ...given(
    [{ limiter: { max: 3, duration: HOUR_MS } }, 3],
    [{}, 1],
    async (side, [options, burst]) => {
      await addAll(side, range(5));
      side.work(undefined, options);
      return await side.started(burst);
    },
  ),
  differs: [range(3), [1]],
});

row("limit the running jobs", {
  queue: { maxRunning: 2 },
  async both(side) {
    await side.queue.setGlobalConcurrency?.(2);
    await addAll(side, range(5));
    side.work(side.hold, { concurrency: 5 });
    side.work(side.hold, { concurrency: 5 });
    return (await side.started(2)).length;
  },
  same: 2,
});

// Input that only BullMQ accepts

const long = "x".repeat(300);
for (const [name, code, ofBull, ofMillrace = ofBull] of [
  ["`undefined` as data", "INVALID_RECORD", (side) => side.add(undefined)],
  ["`NaN` in the data", "INVALID_RECORD", (side) => side.add({ price: Number.NaN })],
  ["a job above 1 MiB", "RECORD_TOO_LARGE", (side) => side.add("x".repeat(2_000_000))],
  [
    "an id above 256 bytes",
    "INVALID_ARGUMENT",
    (b) => b.add(1, { jobId: long }),
    (m) => m.add(1, { id: long }),
  ],
  [
    "a delay above 366 days",
    "INVALID_ARGUMENT",
    (b) => b.add(1, { delay: 9_600 * HOUR_MS }),
    (m) => m.add(1, { delayMs: "400d" }),
  ],
  ["a priority above 1,023", "INVALID_CONFIG_VALUE", (side) => side.add(1, { priority: 1_024 })],
  [
    "a queue's name in braces",
    "INVALID_ARGUMENT",
    (b) => b.open("Queue", ["{mails}"]).add("job", 1),
    () => defineQueue("{mails}"),
  ],
  ...[
    ["`H` in a cron expression", "H * * * *"],
    ["a cron step beyond its field", "*/90 * * * *"],
  ].map(([text, cron]) => [
    text,
    "INVALID_SCHEDULE",
    (b) => b.queue.upsertJobScheduler("s", { pattern: cron }),
    (m) => m.queue.schedule("s", { cron }, 1),
  ]),
]) {
  row(name, {
    queue: { prioritized: true },
    ...given(ofBull, ofMillrace, (side, attempt) => outcome(() => attempt(side))),
    differs: ["accepted", code],
  });
}

it("each row of the guide has a scenario", () => {
  expect(guideRows).toEqual(rows);
  expect(guide).toContain(`BullMQ ${BULLMQ_VERSION}`);
});
