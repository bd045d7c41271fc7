// Jobs with steps, on the test broker, whose time can jump.

import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { defineQueue, json, type Millrace } from "millrace";
import { createTestBroker, type TestBroker } from "millrace/testing";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { millrace } from "../../support/cli/millrace.js";

let broker: TestBroker;
let client: Millrace;
beforeEach(async () => {
  broker = await createTestBroker();
  client = broker.client();
});
afterEach(() => broker.close());

const agents = defineQueue("agents", {
  steps: true,
  result: json(),
  retry: { attempts: 3, backoffMs: "1h", backoffMaxMs: "1h" },
});
const pages = defineQueue("pages", { result: json(), retry: { attempts: 1 } });
const patient = { timeoutMs: "20s" };
const drain = (definition = agents) => broker.drain(definition, patient);
const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
const range = (length: number) => Array.from({ length }, (_, index) => index);
const cli = (...words: string[]) => millrace([...words, "--bootstrap", broker.url]);

/** Starts a worker, and adds one job. `calls` has the names of the steps that have run. */
async function start(handler, options = {}, definition = agents) {
  const queue = client.queue(definition);
  const calls: string[] = [];
  const step = (job, name, work = () => name) =>
    job.step(name, (context) => {
      calls.push(name);
      return work(context);
    });
  const worker = queue.worker();
  void worker.run((job) => handler(job, step.bind(null, job)), { concurrency: 10 });
  const { jobId } = await queue.add({}, options);
  return {
    calls,
    jobId,
    queue,
    worker,
    result: () => queue.result(jobId, patient),
    state: () => queue.job(jobId, { steps: true }),
  };
}

describe("a step", () => {
  it("runs once in a job of forty days, whose finally runs at its real end", async () => {
    let ends = 0;
    const { calls, jobId, queue, result, state } = await start(async (job, step) => {
      try {
        const plan = await step("plan", () => ({ at: new Date(0), none: undefined }));
        await job.sleep("pause", "40d");
        return [plan, await step("nothing", () => {})].map((it) => it ?? "undefined");
      } finally {
        ends += 1;
      }
    });
    await drain();
    await queue.retryNow(jobId);
    await broker.advance("39d");
    await drain();
    expect(await state()).toMatchObject({
      state: "retrying",
      waitingFor: [{ name: "pause", kind: "sleep" }],
    });
    await broker.advance("1d");
    expect(await result()).toEqual([{ at: "1970-01-01T00:00:00.000Z" }, "undefined"]);
    expect([calls, ends]).toEqual([["plan", "nothing"], 1]);
  });

  it("sleeps until a time, also if that has passed or has a fraction", async () => {
    let nowMs = 0;
    const { result } = await start(async (job) => {
      await job.sleep("until", 60_000.5 - nowMs);
      return (await job.waitFor("late", { timeoutMs: 60_000 - nowMs })) ?? "over";
    });
    await drain();
    nowMs = 61_000;
    await broker.advance(nowMs);
    expect(await result()).toBe("over");
  });

  it("has its own tries, and a retry of the job resumes at it", async () => {
    let isMended = false;
    const ids = new Set();
    const { calls, jobId, queue, result, state, worker } = await start(
      async (_, step) => {
        await step("one", ({ attempt }) => (attempt < 3 ? Promise.reject(new Error("busy")) : 1));
        return await step("two", ({ id }) => {
          ids.add(id);
          return isMended
            ? 2
            : Promise.reject(Object.assign(new TypeError("broken"), { code: "E_BROKEN" }));
        });
      },
      { id: "run-1" },
    );
    const failures = [];
    worker.on("failed", ({ isFinal }) => failures.push(isFinal));
    await drain();
    expect(await state()).toMatchObject({
      state: "failed",
      error: expect.stringContaining("broken"),
      steps: [
        { name: "one", state: "done", tries: 3, value: 1 },
        { name: "two", state: "failed", tries: 3, error: { name: "TypeError", code: "E_BROKEN" } },
      ],
    });
    expect(failures).toEqual([false, false, false, false, true]);
    await queue.retry(jobId);
    await drain();
    isMended = true;
    expect(await queue.retryFailed()).toBe(1);
    expect(await result()).toBe(2);
    expect(calls.join(" ")).toBe(`one one one${" two".repeat(7)}`);
    expect(ids.size).toBe(1);
  });

  it("stores the values of Promise.all and Promise.allSettled, as results and progress do", async () => {
    const declined = Object.assign(new Error("declined"), { code: "E_CARD", token: "secret" });
    const settle = () => Promise.allSettled([pause(1), Promise.reject(declined)]);
    const { jobId, queue, result } = await start(async (job, step) => {
      job.progress([undefined, declined]);
      const voids = await step("all", () => Promise.all([pause(1), pause(1)]));
      return [voids, await step("settled", settle), await settle()];
    });
    const reason = { name: "Error", message: "declined", code: "E_CARD" };
    const settled = [{ status: "fulfilled" }, { status: "rejected", reason }];
    expect(await result()).toEqual([[null, null], settled, settled]);
    await expect(queue.notify(jobId, "late", declined)).rejects.toMatchObject({
      code: "INVALID_RECORD",
    });
  });

  it("stays stored when a delayed job is retried twice", async () => {
    let failures = 2;
    const { calls, jobId, queue, result } = await start(
      (job, step) => step("charge").then((it) => (failures-- > 0 ? job.reject() : it)),
      { delayMs: "1h" },
    );
    await broker.advance("1h");
    await expect.poll(() => calls).toHaveLength(1);
    for (const _ of range(2)) {
      await drain();
      expect(await queue.retry(jobId)).toBe(true);
    }
    expect([await result(), calls]).toEqual(["charge", ["charge"]]);
  });

  it("leaves no handler in memory while its job waits", async () => {
    setFlagsFromString("--expose-gc");
    const collectGarbage = runInNewContext("gc");
    const locals: WeakRef<object>[] = [];
    const { queue } = await start(async (job, step) => {
      const local = {};
      locals.push(new WeakRef(local));
      await step("watch", ({ signal }) => signal.addEventListener("abort", () => local));
      return [await Promise.race([job.waitFor("go"), job.sleep("pause", "1d")]), local];
    });
    await Promise.all(range(49).map(() => queue.add({})));
    await drain();
    const countAlive = () => {
      collectGarbage();
      return locals.filter((it) => it.deref()).length;
    };
    expect(locals).toHaveLength(50);
    await expect.poll(countAlive, { timeout: 5_000 }).toBe(0);
  });

  it("is not tried again once its compensation has run", async () => {
    let isMended = false;
    const { calls, queue, result } = await start(async (_, step) => {
      const cause = await step("book", () =>
        isMended ? "booked" : Promise.reject(new Error("full")),
      ).catch(async ({ message }) => {
        await step("refund");
        return message;
      });
      await step("mail", () => (isMended ? null : Promise.reject(new Error("down"))));
      return cause;
    });
    await drain();
    isMended = true;
    await queue.retryFailed();
    expect(await result()).toBe("full");
    expect(calls.filter((name) => name !== "mail")).toEqual(["book", "book", "book", "refund"]);
  });

  it("keeps the winner of a race, and finishes the others of Promise.all before a wait", async () => {
    const winners = [];
    const { calls, jobId, queue, result } = await start(async (job, step) => {
      winners.push(await Promise.race([step("slow", () => pause(100)), step("quick")]));
      const [, answer] = await Promise.all([step("long", () => pause(150)), job.waitFor("go")]);
      return answer;
    });
    await drain();
    await queue.notify(jobId, "go", 7);
    expect(await result()).toBe(7);
    expect([winners, calls]).toEqual([
      ["quick", "quick"],
      ["slow", "quick", "long"],
    ]);
  });

  it.each([
    [
      "a repeated name",
      (job) => job.step("a", () => 1).then(() => job.step("a", () => 2)),
      /used the name "a"/,
    ],
    ["a call within a step", (job) => job.step("a", () => job.sleep("b", 1)), /within a step/],
    [
      "a value that is no JSON",
      (job) => job.step("a", () => new Map([[1, 2]])),
      /cannot be stored as JSON: JSON cannot hold a Map; convert it$/,
    ],
    ["a large value", (job) => job.step("a", () => "x".repeat(2 ** 20)), /limit is 1 MiB/],
    ["a wrong duration", (job) => job.sleep("a", "soon"), /durationMs/],
    [
      "a queue without results",
      (job) => job.children("a", defineQueue("plain"), [1]),
      /stores no results/,
    ],
    ["too many children", (job) => job.children("a", pages, range(1_001)), /up to 1000.*1001/],
    ["options of a step", (job) => job.step("a", () => 1, { retry: 0 }), /takes no options/],
    [
      "an endless loop",
      async (job) => {
        for (let at = 0; ; at++) await job.step(`s${at}`, () => "x".repeat(900_000));
      },
      /16 MiB/,
    ],
  ])("fails its job at once for %s, and no catch sees that", async (_, handler, message) => {
    const { state } = await start((job) => handler(job).catch(() => "caught"));
    await drain();
    expect(await state()).toMatchObject({
      state: "failed",
      attempts: 1,
      error: expect.stringMatching(message),
    });
  });

  it("starts afresh for a reused id, for each run of a schedule, and for inherited headers", async () => {
    const { calls, queue } = await start(
      async (job, step) => {
        await step("only");
        if (job.id === "nightly") {
          await client.producer().send({
            topic: "agents",
            value: "{}",
            recordId: `copy-${job.offset}`,
            headers: job.headers,
          });
        }
        return null;
      },
      { id: "nightly", unique: true },
    );
    await drain();
    await queue.add({}, { id: "nightly", unique: true });
    await drain();
    await queue.schedule("daily", { everyMs: "1d" }, {});
    for (const _ of range(2)) {
      await broker.advance("1d");
      await drain();
    }
    expect(calls).toHaveLength(6);
  });

  it("survives a deploy that adds, removes and reuses names", async () => {
    const { calls, jobId, queue, state, worker } = await start(async (job, step) => {
      await step("old");
      await step("kept");
      await job.waitFor("go");
    });
    await drain();
    await worker.close();
    void queue.work(async (job) => {
      calls.push(await job.step("kept", () => "again"), await job.step("new", () => "new"));
      await job.sleep("go", 1);
    });
    await queue.notify(jobId, "go");
    await drain();
    expect(calls).toEqual(["old", "kept", "kept", "new"]);
    expect((await state()).error).toMatch(/stored "go" as a call of waitFor/);
  });

  it("fails with STEPS_LOST after a trim, and does not run again", async () => {
    const { calls, jobId, queue, state } = await start(async (job, step) => {
      await step("charge");
      await job.waitFor("go");
    });
    await drain();
    await cli("topics", "trim", "agents-steps", "--partition", "0", "--before", "1", "--yes");
    await queue.notify(jobId, "go");
    await drain();
    expect([calls, (await state()).error]).toEqual([
      ["charge"],
      expect.stringMatching(/deleted or lost/),
    ]);
  });

  it("needs the option, which excludes ttlMs", async () => {
    await expect(client.queue(agents).add({}, { ttlMs: "1h" })).rejects.toThrow(/ttlMs/);
    await expect(client.queue(pages).notify("a", "b")).rejects.toThrow(/steps: true/);
    const { jobId, queue } = await start((job) => job.step("a", () => 1), {}, pages);
    await expect(queue.result(jobId)).rejects.toThrow(/steps: true/);
  });
});

describe("a notification", () => {
  const approval = (job) =>
    job.waitFor("approval", { timeoutMs: "7d" }).then((it) => it ?? "timeout");

  it("reaches 100 jobs at any moment of their first delivery", async () => {
    const queue = client.queue(agents);
    void queue.work(
      (job) => job.step("look", () => pause(job.data % 20)).then(() => approval(job)),
      { concurrency: 50 },
    );
    const ask = async (at: number) => {
      const { jobId } = await queue.add(at);
      await pause(at);
      expect(await queue.notify(jobId, "approval", at)).toBe(true);
      return await queue.result(jobId, patient);
    };
    expect(await Promise.all(range(100).map(ask))).toEqual(range(100));
  });

  it.each([{}, { id: "run-1" }])(
    "counts first, also for a delayed job without a worker: %o",
    async (options) => {
      const queue = client.queue(agents);
      const { jobId } = await queue.add({}, { ...options, delayMs: "3d" });
      await queue.notify(jobId, "approval", "yes");
      await queue.notify(jobId, "approval", "no");
      void queue.work(approval);
      for (const _ of range(3)) {
        await drain();
        await broker.advance("1d");
      }
      expect(await queue.result(jobId, patient)).toBe("yes");
      expect([
        await queue.notify(jobId, "approval"),
        await queue.notify("other", "approval"),
      ]).toEqual([false, false]);
    },
  );

  it("reaches jobs that have looked for it, and have not begun to wait", async () => {
    const queue = client.queue(agents);
    let open = () => {};
    const gate = new Promise<void>((resolve) => {
      open = resolve;
    });
    const looked = new Set();
    const look = (job) => job.step("look", () => looked.add(job.jobId) && gate);
    void queue.work((job) => look(job).then(() => approval(job)), { concurrency: 10 });
    const jobs = await Promise.all(range(10).map(() => queue.add({})));
    await expect.poll(() => looked.size).toBe(10);
    await Promise.all(jobs.map(({ jobId }, at) => queue.notify(jobId, "approval", at)));
    open();
    const results = jobs.map(({ jobId }) => queue.result(jobId, patient));
    expect(await Promise.all(results)).toEqual(range(10));
  });

  it("beats a deadline that has passed while no worker ran", async () => {
    const { jobId, queue, result, worker } = await start(approval);
    const late = await queue.add({});
    await drain();
    await worker.close();
    await queue.notify(jobId, "approval", "yes");
    await broker.advance("8d");
    void queue.work(approval);
    expect([await result(), await queue.result(late.jobId, patient)]).toEqual(["yes", "timeout"]);
  });

  it("is confirmed only for the first value of its name, also after the job's end", async () => {
    const { jobId, queue, result, worker } = await start(approval, { id: "run-1" });
    await drain();
    await worker.close();
    const send = (value) => queue.notify(jobId, "approval", value);
    const answers = await Promise.all(["yes", "no"].map(send));
    const [first, other] = answers[0] ? ["yes", "no"] : ["no", "yes"];
    expect([answers.toSorted(), await send(first), await send(other)]).toEqual([
      [false, true],
      true,
      false,
    ]);
    const refused = await cli("queues", "notify", "agents", "run-1", "approval", "7");
    expect(refused.stderr).toContain("it has another value of this name");
    void queue.work(approval);
    expect([await result(), await send(first), await send(other)]).toEqual([first, true, false]);
  });

  it.each(["runs", "is down"])("is refused after its timeout, while a worker %s", async (how) => {
    const { jobId, queue, worker } = await start((job, step) =>
      step("plan")
        .then(() => approval(job))
        .then(() => job.sleep("grace", "30d")),
    );
    await drain();
    await (how === "is down" && worker.close());
    await broker.advance("8d");
    await (how === "runs" && drain());
    const names = ["approval", "plan", "later"];
    const answers = await Promise.all(names.map((name) => queue.notify(jobId, name, "yes")));
    expect(answers).toEqual([false, false, true]);
  });

  it("reaches a wait that has lost a race, if the handler awaits that again", async () => {
    const { jobId, queue, result } = await start(async (job, step) => {
      const answer = job.waitFor("approval");
      await Promise.race([answer, job.sleep("patience", "1d")]);
      await step("remind");
      await job.sleep("grace", "3d");
      return await answer;
    });
    await drain();
    await broker.advance("2d");
    await drain();
    expect(await queue.notify(jobId, "approval", "yes")).toBe(true);
    await drain();
    await broker.advance("4d");
    expect(await result()).toBe("yes");
  });

  it("is refused if it would leave the job no room for its steps", async () => {
    const { jobId, queue, result } = await start((job, step) =>
      approval(job).then(() => step("pay", () => "x".repeat(500_000)).then(() => "paid")),
    );
    await drain();
    const scans = range(18).map((at) => queue.notify(jobId, `scan-${at}`, "x".repeat(1e6)));
    expect((await Promise.all(scans)).filter(Boolean)).toHaveLength(15);
    expect([await queue.notify(jobId, "approval", "yes"), await result()]).toEqual([true, "paid"]);
  });

  it("waits for the retry of a failed job", async () => {
    let isMended = false;
    const { jobId, queue, result } = await start(
      (job) => (isMended ? approval(job) : job.reject()),
      { id: "run-1" },
    );
    await drain();
    await queue.retry(jobId);
    await drain();
    expect(await queue.notify(jobId, "approval", "yes")).toBe(true);
    isMended = true;
    await queue.retry(jobId);
    expect(await result()).toBe("yes");
  });

  it("ends a race with a running step", async () => {
    const { jobId, queue, result } = await start((job, step) =>
      Promise.race([
        step(
          "endless",
          ({ signal }) => new Promise((_, reject) => signal.addEventListener("abort", reject)),
        ),
        job.waitFor("cancel"),
      ]),
    );
    await expect.poll(async () => (await queue.job(jobId)).state).toBe("running");
    await queue.notify(jobId, "cancel", "cancelled");
    expect(await result()).toBe("cancelled");
  });

  it("does not stall a handler that does other I/O after a wait has lost its race", async () => {
    const { result } = await start(async (job) => {
      await Promise.race([job.waitFor("never"), job.sleep("short", 1)]);
      await pause(300);
      return "went on";
    });
    expect(await result()).toBe("went on");
  });

  it("can be sent, and its wait seen, on the command line", async () => {
    const { result } = await start((job, step) => step("plan").then(() => approval(job)), {
      id: "run-1",
    });
    await drain();
    const { stdout } = await cli("queues", "job", "agents", "run-1");
    expect(stdout).toMatch(/waits for the notification "approval", until.*plan\s+step\s+done\s+1/s);
    await cli("queues", "notify", "agents", "run-1", "approval", '{"by":"ada"}');
    expect(await result()).toEqual({ by: "ada" });
  });
});

describe("children", () => {
  const fanOut =
    (count: number, queue = pages) =>
    (job) =>
      job.children("parts", queue, range(count));

  it("give their results in order, and 500 of them start their parent twice", async () => {
    let starts = 0;
    const { result } = await start((job) => {
      starts += 1;
      return Promise.all([fanOut(500)(job), job.children("none", client.queue(pages), [])]);
    });
    await drain();
    void client.queue(pages).work(({ data }) => data * 2, { concurrency: 50 });
    expect(await result()).toEqual([range(500).map((at) => at * 2), []]);
    expect(starts).toBe(2);
  });

  it("cost their parent one look-up for a slow one among 500", async () => {
    const { state } = await start(fanOut(500));
    void client
      .queue(pages)
      .work((job) => (job.data === 0 ? job.postpone({ delayMs: "1d" }) : job.data), {
        concurrency: 100,
      });
    await expect.poll(async () => (await state()).steps[0]?.children.done).toBe(499);
    await drain();
    const apis: string[] = [];
    const note = ({ api }) => apis.push(api);
    subscribe("millrace:request", note);
    await broker.advance("2m");
    await expect.poll(() => apis).toContain("appendKeys");
    unsubscribe("millrace:request", note);
    expect(apis.filter((api) => api === "findJob")).toHaveLength(1);
  });

  it("give their result to the parent while their client closes", async () => {
    const { result } = await start(fanOut(1));
    const other = broker.client();
    let closed: Promise<void> | undefined;
    await other.queue(pages).work(async () => {
      closed = pause(0).then(() => other.close());
      await pause(100);
      return "last";
    });
    await closed;
    expect(await result()).toEqual(["last"]);
  });

  it("fail their parent, whose retry runs the failed and the removed ones again", async () => {
    const runs = [];
    let isMended = false;
    const { queue, result, state } = await start(fanOut(3));
    await drain();
    const [{ children }] = (await state()).steps;
    await client.queue(pages).remove(`${children.idPrefix}2`);
    void client.queue(pages).work(({ data }) => {
      runs.push(data);
      return data === 1 && !isMended ? Promise.reject(new Error("torn")) : data;
    });
    await drain(pages);
    await broker.advance("2m");
    await drain();
    expect(await state()).toMatchObject({
      state: "failed",
      error: expect.stringMatching(/2 of the 3 children.*torn/),
    });
    isMended = true;
    await queue.retryFailed();
    expect(await result()).toEqual([0, 1, 2]);
    expect(runs.sort()).toEqual([0, 1, 1, 2]);
  });

  it.each([
    ["1d", "13h"],
    ["1h", "31m"],
  ])(
    "that end without a note after days are noticed within a keepMs of %s",
    async (keepMs, time) => {
      const { state } = await start(fanOut(1, defineQueue("pages", { result: json(), keepMs })));
      await drain();
      await broker.advance("5d");
      await drain();
      // This stand-in does not name its parent, so its worker sends no note.
      const id = `${(await state()).steps[0].children.idPrefix}0`;
      await client.queue(pages).remove(id);
      await client.queue(pages).add(7, { id, replace: true, delayMs: 0 });
      void client.queue(pages).work(({ data }) => data);
      await client.queue(pages).result(id, patient);
      await broker.advance(time);
      await drain();
      expect(await state()).toMatchObject({ state: "done", result: [7] });
    },
  );

  const removals = {
    remove: (jobId) => client.queue(agents).remove(jobId),
    clear: () => client.queue(agents).clear(),
    "the clear of a key": () => client.queue(agents).clear({ key: "acme" }),
    "the admin client's list": async () => {
      const { queues } = client.admin();
      await queues.remove("agents", await queues.jobs("agents", { state: "retrying" }));
    },
    "queues remove": (jobId) => cli("queues", "remove", "agents", jobId),
    "queues clear": () => cli("queues", "clear", "agents", "--yes"),
  };

  it.each(Object.keys(removals))(
    "end with a parent that leaves by %s, and so do theirs",
    async (by) => {
      const chapters = defineQueue("chapters", { steps: true, result: json() });
      void client.queue(chapters).work(fanOut(2));
      const { jobId } = await start(fanOut(2, chapters), { key: "acme" });
      await drain();
      await drain(chapters);
      expect(await client.queue(pages).counts()).toMatchObject({ waiting: 4 });
      await removals[by](jobId);
      await drain();
      await drain(chapters);
      expect(await client.queue(chapters).counts()).toMatchObject({ waiting: 0, retrying: 0 });
      expect(await client.queue(pages).counts()).toMatchObject({ waiting: 0 });
    },
  );

  it("go on while a cleared parent has no worker, which the command line says", async () => {
    const { queue, worker } = await start(fanOut(3));
    await drain();
    await worker.close();
    const { stderr } = await cli("queues", "clear", "agents", "--yes");
    expect(stderr).toContain("has no worker");
    expect(await client.queue(pages).counts()).toMatchObject({ waiting: 3 });
    void queue.work(fanOut(1));
    await expect.poll(async () => (await client.queue(pages).counts()).waiting).toBe(0);
  });

  it("get no wake job for a cleared backlog that has never started", async () => {
    const { queue, worker } = await start(fanOut(3), { id: "started" });
    await drain();
    await client.admin().queues.pause("agents", { key: "acme" });
    await Promise.all(range(1_200).map(() => queue.add({}, { key: "acme" })));
    await expect
      .poll(async () => (await client.admin().queues.limitedKeys("agents"))[0]?.waiting)
      .toBe(1_200);
    await worker.close();
    const before = (await broker.records("agents-wakes")).length;
    expect(await queue.clear()).toBe(1_201);
    expect(await broker.records("agents-wakes")).toHaveLength(before + 1);
  });

  it("do not keep a parent from being removed while its wake jobs are refused", async () => {
    const { jobId, queue } = await start(fanOut(3));
    await drain();
    await cli("topics", "alter", "agents-wakes", "--set", "cleanup.policy=compact", "--yes");
    expect(await queue.remove(jobId)).toBe(true);
    expect(await client.queue(pages).counts()).toMatchObject({ waiting: 3 });
    await cli("topics", "alter", "agents-wakes", "--set", "cleanup.policy=delete", "--yes");
    await expect
      .poll(async () => (await client.queue(pages).counts()).waiting, { timeout: 20_000 })
      .toBe(0);
  });

  it.each([1, 3])("of a run end when %i jobs have replaced it", async (count) => {
    const { queue, worker } = await start(fanOut(3), { id: "report" });
    await drain();
    await worker.close();
    for (const _ of range(count)) {
      await queue.add({}, { id: "report", replace: true, delayMs: 0 });
      await expect.poll(async () => (await queue.counts()).delayed).toBe(0);
    }
    void queue.work(fanOut(1));
    await expect.poll(async () => (await client.queue(pages).counts()).waiting).toBe(1);
  });
});

describe("old steps", () => {
  const stored = async () =>
    new Set(
      (await broker.records("agents-steps")).map((it) => JSON.parse(it.header("__step")).jobId),
    );
  const passDays = async (days: number) => {
    for (const _ of range(days)) {
      await broker.advance("1d");
      await drain();
    }
    await broker.advance("2h");
  };

  it("go after keepMs, but not before an older run that waits, or has an open letter", async () => {
    let isMended = false;
    const { calls, queue } = await start(
      async (job, step) => {
        await step(job.id);
        if (job.id === "waits") {
          await job.waitFor("go");
        }
        return job.id === "fails" && !isMended ? job.reject() : null;
      },
      { id: "first" },
    );
    for (const id of ["waits", "second", "fails", "third"]) {
      await drain();
      await queue.add({}, { id, ...(id === "fails" && { delayMs: 0 }) });
      await expect.poll(() => calls).toContain(id);
    }
    await drain();
    await broker.advance("20h");
    expect((await stored()).size).toBe(5);
    await passDays(1);
    await expect.poll(stored).toEqual(new Set(["waits", "second", "fails", "third"]));
    expect((await cli("cluster", "health")).stdout).toMatch(
      /agents-steps-0 is held .* job "waits"/,
    );
    await queue.notify("waits", "go");
    await drain();
    await passDays(9);
    // The last records of the run that has waited lie behind those of the failed one.
    await expect.poll(stored).toEqual(new Set(["fails", "third", "waits"]));
    isMended = true;
    // A bulk retry would leave it, because retention has deleted later jobs, which may have had its id.
    await queue.retry("fails");
    await drain();
    await passDays(1);
    await expect.poll(stored).toEqual(new Set());
    expect(calls).toEqual(["first", "waits", "second", "fails", "third"]);
  });

  it("are not held by the note of a child whose parent's steps have gone", async () => {
    const brief = defineQueue("agents", { steps: true, result: json(), keepMs: "1m" });
    const { jobId, queue, worker } = await start(
      (job) => job.children("parts", pages, [1]),
      {},
      brief,
    );
    await drain(brief);
    await worker.close();
    await client.admin().queues.remove("agents", { topic: "agents", jobId });
    await broker.advance("2h");
    await expect.poll(stored).toEqual(new Set());
    void client.queue(pages).work(() => 1);
    await drain(pages);
    expect([(await stored()).size, (await queue.job(jobId)).state]).toEqual([1, "removed"]);
    await broker.advance("2h");
    await expect.poll(stored).toEqual(new Set());
  });

  it("go with their queue", async () => {
    const { result, worker } = await start((_, step) => step("only"));
    await result();
    await worker.close();
    const { stdout } = await cli("queues", "delete", "agents", "--yes");
    expect(stdout).toMatch(/includes the topics .*agents-steps, agents-dead and agents-wakes/);
    expect([await client.admin().listTopics(), await client.admin().listGroups()]).toEqual([
      [],
      [],
    ]);
  });
});
