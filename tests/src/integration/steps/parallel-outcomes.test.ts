// Parallel steps of which one or several postpone, release or reject their job.

import { defineQueue, json } from "millrace";
import { describe, expect, it } from "vitest";
import { simulated } from "../sdk/sdk-world.js";

const MINUTE = 60_000;

/** Adds one job, and runs it on a worker with free places. */
async function start({ client, sleep, world }, handler, { retry, work, ...more } = {}) {
  const queue = client.queue(
    defineQueue("orders", { steps: true, retry: { attempts: 3, ...retry }, ...more }),
  );
  const { clock } = world.prod.client.runtime;
  const times = {};
  const note = (name) => {
    times[name] = [...(times[name] ?? []), clock.monotonicMs()];
    return times[name].length;
  };
  // A step's function gets the number of its start.
  const stepOf = (job) => (name, work) => job.step(name, (context) => work(note(name), context));
  void queue.work((job) => handler(job, stepOf(job)), { concurrency: 5, ...work });
  const { jobId } = await queue.add({});
  return {
    jobId,
    queue,
    after: (ms) => sleep(ms).then(() => queue.job(jobId)),
    startsOf: (name) => times[name]?.length ?? 0,
    shortestPauseOf: (name) =>
      Math.min(...times[name].slice(1).map((ms, at) => ms - times[name][at])),
  };
}

const fail = () => Promise.reject(new Error("declined"));

describe("a step that gives its job an outcome before its first await", () => {
  it.each(["postpone", "release"])("lets a later step run once: %s", (how) =>
    simulated(async (scene) => {
      const run = await start(scene, (job, step) =>
        Promise.all([
          step("poll", (count) => count < 3 && job[how]({ delayMs: 500 })),
          step("pay", () => scene.sleep(2_000)),
        ]),
      );
      expect(await run.after(MINUTE)).toMatchObject({ state: "done" });
      expect([run.startsOf("poll"), run.startsOf("pay")]).toEqual([3, 1]);
    }),
  );

  it("leaves a later step its attempts and its backoff", () =>
    simulated(async (scene) => {
      const run = await start(
        scene,
        (job, step) =>
          Promise.all([
            step("poll", () => job.postpone({ delayMs: 500 })),
            step("pay", () => scene.sleep(1_000).then(fail)),
          ]),
        { retry: { backoffMs: () => 10_000 } },
      );
      expect(await run.after(MINUTE)).toMatchObject({ state: "failed" });
      expect(run.startsOf("pay")).toBe(3);
      expect(run.shortestPauseOf("pay")).toBeGreaterThanOrEqual(10_000);
    }));

  it("does not run beside its own repeat", () =>
    simulated(async (scene) => {
      const run = await start(scene, (job, step) =>
        step("poll", async (count) => {
          await (count === 1 && job.postpone({ delayMs: 1 }));
          await scene.sleep(5_000);
        }),
      );
      expect(await run.after(MINUTE)).toMatchObject({ state: "done" });
      expect(run.shortestPauseOf("poll")).toBeGreaterThanOrEqual(5_000);
    }));

  it.each([{}, { result: json() }])("starts no later step if it accepts: %o", (options) =>
    simulated(async (scene) => {
      const run = await start(
        scene,
        (job, step) => Promise.all([step("check", () => job.accept(1)), step("pay", () => 1)]),
        options,
      );
      expect(await run.after(MINUTE)).toMatchObject({ state: "done" });
      expect([run.startsOf("check"), run.startsOf("pay")]).toEqual([1, 0]);
    }),
  );
});

describe.each([
  ["first", 10],
  ["last", 90],
])("beside a step that postpones %s", (_, pollMs) => {
  /** Runs the step `pay` beside one that always postpones the job for a second. */
  const beside = (scene, pay, options) =>
    start(
      scene,
      (job, step) =>
        Promise.all([
          step("poll", () => scene.sleep(pollMs).then(() => job.postpone({ delayMs: 1_000 }))),
          step("pay", () => scene.sleep(50).then(() => pay(job))),
        ]),
      options,
    );

  it("a rejection fails the job with its error", () =>
    simulated(async (scene) => {
      const run = await beside(scene, (job) => job.reject(new Error("fraud")));
      const { error, state } = await run.after(MINUTE);
      expect([state, error, run.startsOf("pay")]).toEqual([
        "failed",
        expect.stringContaining("fraud"),
        1,
      ]);
    }));

  it("a longer postponement applies", () =>
    simulated(async (scene) => {
      const run = await beside(scene, (job) => job.postpone({ delayMs: "20s" }));
      expect(await run.after(2 * MINUTE)).toMatchObject({ state: "retrying" });
      expect(run.startsOf("pay")).toBeGreaterThan(3);
      expect(run.shortestPauseOf("pay")).toBeGreaterThanOrEqual(20_000);
    }));

  it("a release uses its attempt, and waits for the longer delay", () =>
    simulated(async (scene) => {
      const run = await beside(scene, (job) => job.release());
      expect(await run.after(MINUTE)).toMatchObject({ state: "failed" });
      expect(run.startsOf("pay")).toBe(3);
      expect(run.shortestPauseOf("poll")).toBeGreaterThanOrEqual(1_000);
    }));

  it("a value that cannot be stored fails the job at once", () =>
    simulated(async (scene) => {
      const run = await beside(scene, () => new Uint8Array(1));
      expect([(await run.after(MINUTE)).state, run.startsOf("pay")]).toEqual(["failed", 1]);
    }));
});

it("a release whose error is not retriable fails the job, also behind another release", () =>
  simulated(async (scene) => {
    const run = await start(
      scene,
      (job, step) =>
        Promise.all(
          ["busy", "fraud"].map((name) =>
            step(name, () => job.release({ error: new Error(name) })),
          ),
        ),
      { retry: { isRetriable: ({ message }) => message === "busy" } },
    );
    const { error } = await run.after(MINUTE);
    expect([error, run.startsOf("busy")]).toEqual([expect.stringContaining("fraud"), 1]);
  }));

it.each([
  ["postponed before", 100, "failed"],
  ["answers it with a postponement", 3_000, "done"],
])("a timeout uses an attempt unless it is answered: a step has %s", (_, pollMs, state) =>
  simulated(async (scene) => {
    const run = await start(
      scene,
      (job, step) =>
        Promise.all([
          step(
            "poll",
            (count) => count < 5 && scene.sleep(pollMs).then(() => job.postpone({ delayMs: 1 })),
          ),
          step(
            "pay",
            (count, { signal }) =>
              count < 5 && scene.sleep(3_000).then(() => signal.throwIfAborted()),
          ),
        ]),
      { retry: { backoffMs: 100 }, work: { timeoutMs: 2_000 } },
    );
    expect(await run.after(MINUTE)).toMatchObject({ state });
  }),
);

it("a deadline passes beside a step that always postpones", () =>
  simulated(async (scene) => {
    const run = await start(scene, (job, step) =>
      Promise.race([
        step("poll", () => job.postpone({ delayMs: "5s" })),
        job.sleep("limit", "30s"),
      ]),
    );
    expect(await run.after(25_000)).toMatchObject({ state: "retrying" });
    expect(await run.after(MINUTE)).toMatchObject({ state: "done" });
  }));

it("a notification does not end a step's postponement", () =>
  simulated(async (scene) => {
    const run = await start(
      scene,
      (job, step) =>
        Promise.all([
          job.waitFor("approval"),
          step("poll", (count) =>
            count === 1 ? fail() : count === 2 && job.postpone({ delayMs: "1m" }),
          ),
        ]),
      { retry: { backoffMs: () => 3_000 } },
    );
    await run.after(20_000);
    expect(await run.queue.notify(run.jobId, "approval", true)).toBe(true);
    expect([(await run.after(20_000)).state, run.startsOf("poll")]).toEqual(["retrying", 2]);
    expect(await run.after(MINUTE)).toMatchObject({ state: "done" });
  }));

it("the end of one step's backoff does not end another's", () =>
  simulated(async (scene) => {
    const failOnce = (waitMs) => (count) =>
      count === 1 && Promise.reject(Object.assign(new Error("busy"), { waitMs }));
    const run = await start(
      scene,
      (_, step) => Promise.all([step("mail", failOnce(3_000)), step("pay", failOnce(30_000))]),
      { retry: { backoffMs: (_, { waitMs }) => waitMs } },
    );
    expect(await run.after(MINUTE)).toMatchObject({ state: "done" });
    expect(run.shortestPauseOf("pay")).toBeGreaterThanOrEqual(30_000);
  }));
