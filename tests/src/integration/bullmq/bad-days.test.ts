// Each row of the tables in docs/guides/coming-from-bullmq.md, on three bad days: behind a backlog,
// after a worker's crash, and with its set-up run by four instances. The row's answer must give one
// outcome on all of them.

import { defineQueue, json } from "millrace";
import { describe, expect, it } from "vitest";
import { simulated } from "../sdk/sdk-world.js";
import { BACKLOG, Day, days } from "./day.js";
import { guideRows } from "./guide.js";

const MINUTE_MS = 60_000;
const rows: string[] = [];
const fail = () => Promise.reject(new Error("down"));
const once = { retry: { attempts: 1 } };
const twice = { retry: { attempts: 2, backoffMs: 1 } };
const id = { id: "a" };
const sorted = (list) => list.toSorted();

/** `expected` may be a function of the day, for an outcome that counts the backlog or the crash. */
function row(name: string, expected, scenario: (day: Day) => Promise<unknown>, queue = {}): void {
  rows.push(name);
  describe(name, () => {
    it.each(days)("%s", (kind) =>
      simulated(async (scene) => {
        const day = new Day(kind, scene, queue);
        await day.begin();
        const outcome = await scenario(day);
        expect(outcome).toEqual(typeof expected === "function" ? expected(day) : expected);
      }),
    );
  });
}

/** Each instance adds the job at its start, and the workers then finish all jobs. */
async function run(day: Day, handler?, options = {}, data: unknown = 1) {
  await day.setUp((queue) => queue.add(data, { ...id, ...options }));
  day.work(handler);
  return await day.drained();
}

async function addAll(day: Day, ids: string[], optionsOf = (_) => ({})) {
  for (const name of ids) {
    await day.setUp((queue) => queue.add(name, { id: name, ...optionsOf(name) }));
  }
}

async function runAll(day: Day, ids: string[], handler?) {
  await addAll(day, ids);
  day.work(handler);
  return await day.drained();
}

/** Returns what the handler has read from each attempt of a job that always fails. */
async function attemptsOf(day: Day, read) {
  const seen = [];
  await run(day, (job) => seen.push(read(job)) && fail());
  return seen;
}

/** Resolves when a job that takes a minute has begun. */
async function hold(day: Day, handler = (..._) => day.sleep(MINUTE_MS)) {
  await day.setUp((queue) => queue.add(1, id));
  day.work(handler);
  await day.until(() => day.runs.length > 0);
}

// Defaults

row("attempts", [1], (day) => run(day, fail), once);

row(
  "longest backoff",
  true,
  async (day) => {
    await run(day, fail);
    return day.times[2] - day.times[1] > MINUTE_MS;
  },
  { retry: { attempts: 3, backoffMs: "40s", backoffMaxMs: "1d" } },
);

row("time zone of a cron schedule", [1], async (day) => {
  // The simulation begins at midnight in UTC.
  await day.setUp((queue) => queue.schedule("s", { cron: "1 9 * * *", timeZone: "Asia/Tokyo" }, 1));
  day.work();
  await day.sleep(MINUTE_MS + 1_000);
  return await day.drained();
});

row("first run of an interval", [1], async (day) => {
  await day.setUp((queue) => queue.schedule("s", { everyMs: "1d", immediately: true }, 1));
  day.work();
  await day.sleep(1_000);
  return await day.drained();
});

row("runs of a schedule without a free worker", [1, true], async (day) => {
  await day.setUp((queue) => queue.schedule("s", { everyMs: "5s", unique: true }, 1));
  await day.sleep(MINUTE_MS);
  const { jobs } = await day.queue.jobs({ state: "waiting" });
  day.work();
  // The backlog never shrinks, and the schedule must still get its turn in each pass.
  for (let second = 0; second < 4 * BACKLOG; second++) {
    await Promise.all([day.addOthers(1), day.sleep(1_000)]);
  }
  return [jobs.filter(({ data }) => data === 1).length, day.runs.length >= 3];
});

row(
  "how long a job is kept",
  [1],
  async (day) => {
    const config = { "segment.ms": "1000" };
    await day.client.admin().alterConfig({ topic: "jobs" }, { set: config });
    await day.setUp((queue) => queue.add(1, id));
    await day.sleep(11 * MINUTE_MS);
    day.work();
    return await day.drained();
  },
  { keepUnfinished: true, retentionMs: "1m" },
);

// Ids

for (const name of ["reuse an id after its job", "deduplicate until the job ends"]) {
  row(
    name,
    [1, 2, 3],
    async (day) => {
      const add = (data) => day.setUp((queue) => queue.add(data, { ...id, unique: true }));
      await add(1);
      day.work(({ data }) => day.sleep(5_000).then(() => data === 2 && fail()));
      for (const next of [2, 3]) {
        await day.until(() => day.runs.length === next - 1);
        await add("duplicate");
        await day.drained();
        await add(next);
      }
      return await day.drained();
    },
    once,
  );
}

row("add a job once", [1], async (day) => {
  await run(day);
  await day.setUp((queue) => queue.add(2, id));
  return await day.drained();
});

row("throttle", [1, 3], async (day) => {
  await day.client
    .admin()
    .alterConfig({ topic: "jobs" }, { set: { "deduplication.window.ms": "20000" } });
  day.work();
  for (const data of [1, 2, 3]) {
    await day.setUp((queue) => queue.add(data, id));
    await day.sleep(data === 1 ? 10_000 : 70_000);
  }
  return await day.drained();
});

row("debounce", [3], async (day) => {
  day.work();
  for (const data of [1, 2, 3]) {
    await day.setUp((queue) => queue.add(data, { ...id, delayMs: "5s", replace: true }));
    await day.sleep(3_000);
  }
  return await day.drained();
});

row(
  "run again after a running job",
  [2, false],
  async (day) => {
    const options = { ...id, key: "a", delayMs: 1, replace: true };
    await day.setUp((queue) => queue.add(1, options));
    day.work(() => day.sleep(5_000), { concurrency: 5 });
    await day.reaches("a", "running");
    await day.setUp((queue) => queue.add(2, options));
    const runs = await day.drained();
    return [runs.at(-1), day.times.some((atMs, at) => atMs - day.times[at - 1] < 5_000)];
  },
  { maxRunningPerKey: 1 },
);

// Adding jobs

row("name a job", [{ name: "mail" }], (day) => run(day, undefined, {}, { name: "mail" }));

row("add many", ["a", "b", "c", "d"], async (day) => {
  await day.setUp((queue) => Promise.all(["a", "b"].map((it) => queue.add(it, { id: it }))));
  await day.client.transaction((transaction) =>
    Promise.all(["c", "d"].map((it) => day.queue.add(it, { transaction }))),
  );
  return sorted(await runAll(day, []));
});

row("delay a job", [[1], true], async (day) => {
  const beganMs = day.nowMs;
  return [await run(day, undefined, { delayMs: "1m" }), day.times[0] - beganMs >= MINUTE_MS];
});

for (const [name, hurry] of Object.entries({
  "change a delay": ({ client }, _, recordId) =>
    client.admin().scheduled.reschedule({ topic: "jobs", recordId }, { delayMs: "1s" }),
  "run a delayed job now": (_, queue, jobId) => queue.retryNow(jobId),
})) {
  row(name, [1], async (day) => {
    const { jobId } = await day.queue.add(1, { delayMs: "1d" });
    await day.setUp((queue) => hurry(day, queue, jobId));
    return await runAll(day, []);
  });
}

row(
  "start urgent jobs first",
  ["plain", "high", "low"],
  async (day) => {
    const priorities = { low: 9, high: 1, plain: undefined };
    await addAll(day, Object.keys(priorities), (name) => ({ priority: priorities[name] }));
    day.work(() => day.sleep(100));
    await day.drained();
    return day.runs;
  },
  { prioritized: true, maxRunning: 1 },
);

row("repeat a job", [1, 1], async (day) => {
  await day.setUp((queue) => queue.schedule("s", { cron: "* * * * *" }, 1));
  day.work();
  await day.sleep(2.5 * MINUTE_MS);
  await day.setUp((queue) => queue.unschedule("s"));
  await day.sleep(MINUTE_MS);
  return await day.drained();
});

row("list schedules", ["s", "t"], async (day) => {
  for (const name of ["s", "t"]) {
    await day.setUp((queue) => queue.schedule(name, { everyMs: "1d" }, 1));
  }
  await day.client.queue(defineQueue("jobs2")).schedule("u", { everyMs: "1d" }, 1);
  await run(day);
  return (await day.queue.schedules()).schedules.map((schedule) => schedule.id);
});

// Workers

const many = Array.from({ length: 15 }, (_, at) => `job-${at}`);
const perWorker = (count: number) => (day: Day) => count * day.workers.length;

row("run several jobs at once", perWorker(3), async (day) => {
  await addAll(day, many);
  day.work(() => day.sleep(5_000), { concurrency: 3 });
  await day.drained();
  return day.mostRunning;
});

row("change the concurrency", [true, sorted(many)], async (day) => {
  await addAll(day, many);
  day.work(() => day.sleep(5_000));
  await day.until(() => day.runs.length > 0);
  const old = day.workers.splice(0);
  day.work(() => day.sleep(5_000), { concurrency: 3 });
  await Promise.all(old.map((worker) => worker.close()));
  const runs = sorted(await day.drained());
  return [day.mostRunning >= 3 * old.length, runs];
});

row(
  "give each job its attempts",
  ["1", "2", "2", "3", "3", "3"],
  async (day) => sorted(await runAll(day, ["1", "2", "3"], fail)),
  { retryFor: ({ data }) => ({ attempts: Number(data) || 1, backoffMs: () => 10 }) },
);

row(
  "read the id and the attempt",
  ({ isCrash }) => (isCrash ? ["a 2", "a 3"] : ["a 1", "a 2"]),
  (day) => attemptsOf(day, (job) => `${job.jobId} ${job.attempt}`),
  twice,
);

row(
  "tell the last attempt",
  ["0 false", "1 true"],
  (day) => attemptsOf(day, (job) => `${job.failedAttempts} ${job.isLastAttempt}`),
  twice,
);

row(
  "keep no failed job",
  [[1, 1], 0],
  async (day) => [await run(day, fail), (await day.queue.counts()).failed],
  { ...twice, keepFailed: false },
);

row("fail without a retry", [[1], "failed"], async (day) => [
  await run(day, (job) => job.reject(new Error("bad"))),
  await day.state("a"),
]);

for (const name of ["put a job off without using an attempt", "obey a target's rate limit"]) {
  row(
    name,
    [[1, 1, 1], true, "done"],
    async (day) => [
      await run(day, (job) => day.runs.length < 3 && job.postpone({ delayMs: "10s" })),
      day.times[2] - day.times[0] >= 20_000,
      await day.state("a"),
    ],
    once,
  );
}

row("report progress", 40, async (day) => {
  await hold(day, (job) => Promise.all([job.progress(40), day.sleep(10_000)]));
  await day.sleep(3_000);
  return (await day.queue.job("a")).progress;
});

row(
  "wait for a result",
  42,
  async (day) => {
    day.work(({ data }) => 2 * data);
    return await day.setUp(async (queue) => queue.result((await queue.add(21, id)).jobId));
  },
  { result: json() },
);

row(
  "return nothing",
  ["failed", "done"],
  async (day) => {
    await runAll(day, ["nothing", "null"], ({ data }) => (data === "null" ? null : undefined));
    return [await day.state("nothing"), await day.state("null")];
  },
  { result: json() },
);

row("pause one worker", ["waiting", [1, 2]], async (day) => {
  await run(day);
  for (const worker of day.workers) {
    worker.pause();
  }
  await day.queue.add(2, { id: "b" });
  await day.sleep(20_000);
  const whilePaused = await day.state("b");
  for (const worker of day.workers) {
    worker.resume();
  }
  return [whilePaused, await day.drained()];
});

row("close a worker", [[1], "done"], async (day) => {
  await hold(day);
  await Promise.all(day.workers.map((worker) => worker.close()));
  return [day.runs, await day.state("a")];
});

// Events

async function eventsOf(day: Day, handler, listen) {
  const seen = [];
  await day.setUp((queue) => queue.add(21, id));
  day.work(handler, { listen: (worker) => listen(worker, (event) => seen.push(event)) });
  await day.drained();
  await day.sleep(1_000);
  return seen.filter(({ jobId }) => jobId === "a");
}

row("a job is done", [{ jobId: "a", data: 21, result: 42 }], (day) =>
  eventsOf(
    day,
    ({ data }) => 2 * data,
    (worker, note) => worker.onCompleted(note),
  ),
);

row(
  "an attempt has failed",
  [false, true],
  async (day) => {
    const events = await eventsOf(day, fail, (worker, note) => worker.on("failed", note));
    return events.map(({ isFinal }) => isFinal);
  },
  twice,
);

row("a job starts", [1], (day) => run(day));

row(
  "a worker has lost its job",
  [[1, 1], "done"],
  async (day) => {
    await hold(day, () => day.runs.length === 1 && day.sleep(MINUTE_MS));
    await Promise.all(day.workers.map((worker) => worker.close({ timeoutMs: 0 })));
    day.work();
    return [await day.drained(), await day.state("a")];
  },
  once,
);

// Control

row(
  "find a job",
  ["done", "retrying", "running", "delayed"],
  async (day) => {
    const ids = ["ended", "again", "busy", "later"];
    await addAll(day, ids, (name) => (name === "later" ? { delayMs: "1h" } : {}));
    const handlers = { again: fail, busy: () => day.sleep(20_000) };
    day.work(({ data }) => handlers[data]?.(), { concurrency: 2 });
    await day.until(() => day.runs.length === 3);
    await day.sleep(1_000);
    return await Promise.all(ids.map(day.state));
  },
  { retry: { attempts: 2, backoffMs: () => "1h" } },
);

row("list jobs", ["c", "b", "a"], async (day) => {
  await runAll(day, ["a", "b", "c"]);
  const first = await day.queue.jobs({ state: "done", limit: 2 });
  const second = await day.queue.jobs({ state: "done", limit: 1, after: first.next });
  return [...first.jobs, ...second.jobs].map(({ data }) => data);
});

row(
  "count jobs",
  ({ isBacklog }) => ({ waiting: 0, failed: 2, done: 1 + (isBacklog ? BACKLOG : 0) }),
  async (day) => {
    await runAll(day, ["a", "b", "c"], ({ data }) => data !== "a" && fail());
    return await day.setUp((queue) => queue.counts({ states: ["waiting", "failed", "done"] }));
  },
  once,
);

row(
  "retry failed jobs",
  ["a", "a", "b", "b"],
  async (day) => {
    await runAll(day, ["a", "b"], () => day.runs.length <= 2 && fail());
    await day.addOthers(BACKLOG);
    await day.setUp((queue) => queue.retry("a"));
    await day.setUp((queue) => queue.retryFailed());
    return sorted(await day.drained());
  },
  once,
);

row(
  "drop failed jobs",
  ["b"],
  async (day) => {
    await run(day, fail);
    // The call's own duration must not decide on which side of the limit a failure lies.
    await day.sleep(1_000);
    await day.addOthers(BACKLOG);
    await addAll(day, ["b"]);
    await day.sleep(25_000);
    await day.drained();
    const olderThanMs = Math.floor(day.nowMs - (day.times[0] + day.times[1]) / 2);
    await day.setUp((queue) => queue.clear({ states: ["failed"], olderThanMs }));
    return (await day.queue.jobs({ state: "failed" })).jobs.map(({ jobId }) => jobId);
  },
  once,
);

row("remove a job", ["b"], async (day) => {
  await addAll(day, ["a", "b"]);
  await day.setUp((queue) => queue.remove("a"));
  return await runAll(day, []);
});

row("stop a running job", [[1], true], async (day) => {
  let isAborted = false;
  await hold(day, (_, { signal }) =>
    day.sleep(5_000).then(() => {
      isAborted = signal.aborted;
      return fail();
    }),
  );
  await day.setUp((queue) => queue.remove("a"));
  await day.sleep(20_000);
  return [await day.drained(), isAborted];
});

row("empty a queue", ["delayed", ["c"]], async (day) => {
  await addAll(day, ["a", "b"], (name) => (name === "b" ? { delayMs: "1m" } : {}));
  await day.setUp((queue) => queue.clear({ states: ["waiting"] }));
  const between = await day.state("b");
  await day.setUp((queue) => queue.clear());
  return [between, await runAll(day, ["c"])];
});

row("delete a queue", [1, "a"], async (day) => {
  await hold(day, () => null);
  await Promise.all(day.workers.map((worker) => worker.close()));
  await day.addOthers(BACKLOG);
  await day.queue.add("deleted", { delayMs: "1m" });
  // The CLI cannot reach a simulated cluster, so these are the steps of `queues delete`.
  const admin = day.client.admin();
  await admin.deleteTopic("jobs");
  await admin.deleteGroup("jobs");
  return await runAll(day, ["a"]);
});

row("pause all workers", ["waiting", [1, "b"]], async (day) => {
  await run(day);
  await day.addOthers(BACKLOG);
  await day.queue.pause();
  await day.setUp((queue) => queue.ready());
  await addAll(day, ["b"]);
  await day.sleep(MINUTE_MS);
  const whilePaused = await day.state("b");
  await day.queue.resume();
  return [whilePaused, await day.drained()];
});

row(
  "limit the rate",
  true,
  async (day) => {
    await runAll(day, many);
    // The ways to the workers differ by up to a few milliseconds.
    return day.times.slice(5).every((atMs, at) => atMs - day.times[at] >= 9_990);
  },
  { limit: "5/10s" },
);

row(
  "limit the running jobs",
  2,
  async (day) => {
    await addAll(day, many);
    day.work(() => day.sleep(1_000), { concurrency: 5 });
    await day.drained();
    return day.mostRunning;
  },
  { maxRunning: 2 },
);

// Input that only BullMQ accepts. The refusal must cost no other job, and the advice must work.

const adding = (data, options?) => (queue) => queue.add(data, { ...id, ...options });
const scheduling = (times) => (queue) => queue.schedule("s", times, 1);
const soon = scheduling({ everyMs: "90m", immediately: true });

for (const [name, code, refused, advised = adding(1), expected = 1] of [
  ["`undefined` as data", "INVALID_RECORD", adding(undefined), adding({}), {}],
  ["`NaN` in the data", "INVALID_RECORD", adding([Number.NaN]), adding([null]), [null]],
  ["a job above 1 MiB", "RECORD_TOO_LARGE", adding("x".repeat(2_000_000))],
  ["an id above 256 bytes", "INVALID_ARGUMENT", adding(1, { id: "x".repeat(300) })],
  ["a delay above 366 days", "INVALID_ARGUMENT", adding(1, { delayMs: "400d" })],
  [
    "a priority above 1,023",
    "INVALID_CONFIG_VALUE",
    adding(1, { priority: 1_024 }),
    adding(1, { priority: 1_023 }),
  ],
  ["a queue's name in braces", "INVALID_ARGUMENT", async () => defineQueue("{jobs}")],
  ["`H` in a cron expression", "INVALID_SCHEDULE", scheduling({ cron: "H * * * *" }), soon],
  ["a cron step beyond its field", "INVALID_SCHEDULE", scheduling({ cron: "*/90 * * * *" }), soon],
]) {
  row(
    name,
    [code, [expected]],
    async (day) => {
      const [error] = await day.setUp((queue) =>
        Promise.all([refused(queue).catch((thrown) => thrown), advised(queue)]),
      );
      await day.sleep(1_000);
      return [error.code, await runAll(day, [])];
    },
    { prioritized: true },
  );
}

it("each row of the guide has a scenario", () => {
  expect(rows).toEqual(guideRows);
});
