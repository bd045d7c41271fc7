// The leader's notes on an unfinished job, and the rights to see or change them. In virtual time.

import { defineQueue } from "millrace";
import { expect, it } from "vitest";
import { clientOf } from "../backups/shop.js";
import { at, GROUP, killLeader, openQueue, sendKeys, TOPIC } from "./controlled-queue.js";
import { SimulatedQueue } from "./simulated-queue.js";

const definition = defineQueue(TOPIC, {
  retry: { attempts: 5, backoffMs: "1h", backoffMaxMs: "1d" },
});

it("keeps an error after its worker has left, and through the next attempt", () =>
  SimulatedQueue.run({}, async ({ simulation, site }) => {
    const queue = clientOf(site).queue(definition);
    await queue.add({}, { id: "hook" });
    const failing = queue.worker();
    void failing.run(() => Promise.reject(new Error("the target is down")));
    await site.until(async () => (await queue.job("hook")).state === "retrying");
    await failing.close();
    await simulation.sleep(60_000);
    const error = expect.stringContaining("the target is down");
    expect(await queue.job("hook")).toMatchObject({ error, failedAt: expect.any(Number) });
    await queue.retryNow("hook");
    const beganAt = site.client.runtime.clock.nowMs();
    void queue.work(() => simulation.sleep(600_000));
    await simulation.sleep(20_000);
    const job = await queue.job("hook");
    expect(job).toMatchObject({ state: "running", attempts: 2, error });
    // The renewals have not moved it.
    expect(job.startedAt - beganAt).toBeLessThan(2_000);
  }));

it("shows a job's progress again at a new leader", () =>
  SimulatedQueue.run({ nodes: 3 }, async ({ simulation, site }) => {
    const queue = clientOf(site).queue(definition);
    await queue.add({}, { id: "report" });
    void queue.work((job) => {
      job.progress({ percent: 40 });
      return simulation.sleep(600_000);
    });
    await site.until(async () => (await queue.job("report")).progress !== undefined);
    await killLeader(site, 60_000);
    await simulation.sleep(10_000);
    expect(await queue.job("report")).toMatchObject({
      state: "running",
      attempts: 1,
      progress: { percent: 40 },
    });
  }));

it("lets failed jobs wait for their retry, if their notes together exceed the size of a request", () =>
  SimulatedQueue.run({}, async ({ simulation, site }) => {
    const COUNT = 1_000;
    const note = "x".repeat(1_000);
    const queue = clientOf(site).queue(definition);
    await Promise.all(Array.from({ length: COUNT }, () => queue.add({})));
    const allBegun = Promise.withResolvers();
    let runs = 0;
    const failTogether = async (job) => {
      job.progress(note);
      if (++runs === COUNT) {
        allBegun.resolve();
      }
      await allBegun.promise;
      throw new Error(note);
    };
    void queue.work(failTogether, { concurrency: COUNT });
    await site.until(() => runs >= COUNT);
    await simulation.sleep(45_000);
    expect(runs).toBe(COUNT);
    expect(await queue.counts()).toMatchObject({ retrying: COUNT, running: 0 });
  }));

it("needs a worker's rights to see or change jobs, and alterConfigs for a limit", () =>
  SimulatedQueue.run({}, async ({ site }) => {
    const { admin } = site;
    const { queues } = admin;
    await admin.createTopic(TOPIC, { partitions: 1 });
    await sendKeys(site, ["a", "b"]);
    await openQueue(site);
    const rule = (effect, operation, resourceType, name) => ({
      principal: "ANONYMOUS",
      patternType: "literal",
      effect,
      operation,
      resourceType,
      name,
    });
    await admin.users.create("root", "the superuser's password");
    await admin.acls.add([
      { ...rule("allow", "all", "everything", ""), principal: "root" },
      rule("allow", "all", "cluster", ""),
      rule("allow", "all", "topic", TOPIC),
      rule("allow", "all", "group", GROUP),
    ]);
    await admin.acls.enforce();
    const calls = {
      job: () => queues.job(GROUP, at(0)),
      retryNow: () => queues.retryNow(GROUP, at(0)),
      remove: () => queues.remove(GROUP, at(0)),
      clear: () => queues.clear(GROUP),
      setLimits: () => queues.setLimits(GROUP, { maxRunning: 1 }),
    };
    const refusedWithout = async (...right) => {
      await admin.acls.add([rule("deny", ...right)]);
      const refused = [];
      for (const [name, call] of Object.entries(calls)) {
        await call().catch(({ code }) =>
          refused.push(`${name} ${code.split("_AUTHORIZATION_FAILED")[0]}`),
        );
      }
      await admin.acls.remove([rule("deny", ...right)]);
      return refused;
    };
    expect(await refusedWithout("read", "topic", TOPIC)).toEqual([
      "job TOPIC",
      "retryNow TOPIC",
      "remove TOPIC",
      "clear TOPIC",
    ]);
    expect(await refusedWithout("read", "group", GROUP)).toEqual([
      "retryNow GROUP",
      "remove GROUP",
      "clear GROUP",
    ]);
    expect(await queues.jobs(GROUP, { state: "waiting" })).toHaveLength(2);
    expect(await refusedWithout("alterConfigs", "group", GROUP)).toEqual(["setLimits GROUP"]);
  }));
