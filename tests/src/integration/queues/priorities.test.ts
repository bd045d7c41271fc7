// The priorities of jobs, in virtual time.

import { defineQueue, json } from "millrace";
import { describe, expect, it } from "vitest";
import { clientOf } from "../backups/shop.js";
import { World } from "../backups/world.js";
import { withSites } from "../mirrors/sites.js";
import { killLeader, TOPIC, times } from "./controlled-queue.js";
import { SimulatedQueue } from "./simulated-queue.js";

const queueOn = (site, options) =>
  clientOf(site).queue(defineQueue(TOPIC, { prioritized: true, ...options }));

const withQueue = ({ cluster = {}, ...options }, test) =>
  SimulatedQueue.run(cluster, ({ simulation, site }) =>
    test({ simulation, site, queue: queueOn(site, options) }),
  );

/** Starts a worker, and returns the list of its jobs' data, in the order of their starts. */
function work(queue, handler = () => undefined, options = { concurrency: 1 }) {
  const started = [];
  void queue.work((job) => {
    started.push(job.data);
    return handler(job);
  }, options);
  return started;
}

const addAll = (queue, priorities, options) =>
  Promise.all(priorities.map((priority, index) => queue.add(index, { priority, ...options })));
const inOrder = (priorities) =>
  [...priorities.keys()].sort((one, other) => (priorities[one] ?? 0) - (priorities[other] ?? 0));
const mixed = Array.from({ length: 300 }, (_, at) => [5, 1_023, undefined, 0, at][(at * 7) % 5]);
const refusal = (code, text) => ({ code, message: expect.stringContaining(text) });

describe("a prioritized queue", () => {
  it.each([
    [1, {}],
    [50, {}],
    [50, { limit: "100/s", maxRunning: 3 }],
  ])(
    "starts lower numbers first, and equal ones as they came (%i at once, %j)",
    (concurrency, options) =>
      withQueue(options, async ({ queue, site }) => {
        await addAll(queue, mixed);
        const started = work(queue, undefined, { concurrency });
        await site.until(() => started.length === mixed.length);
        expect(started).toEqual(inOrder(mixed));
      }),
  );

  it("keeps the priority of delayed, scheduled, retried and failed jobs, and shows it", () =>
    withQueue(
      { retry: { attempts: 2, backoffMs: 2_000 }, result: json() },
      async ({ queue, simulation, site }) => {
        let fails = true;
        const started = work(queue, (job) => {
          if (fails) {
            return job.data === "failed" ? job.reject() : Promise.reject(new Error("down"));
          }
          return job.priority;
        });
        await queue.add("failed", { id: "failed", priority: 4 });
        await queue.add("retrying", { id: "retrying", priority: 6 });
        await site.until(async () => (await queue.job("retrying")).state === "retrying");
        await queue.pause();
        fails = false;
        await queue.add("delayed", { id: "delayed", priority: 2, delayMs: 3_000 });
        await queue.add("waiting", { id: "waiting", priority: 7 });
        await queue.add("removed", { id: "removed", priority: 1 });
        await queue.remove("removed");
        for (const [state, priority] of Object.entries({
          delayed: 2,
          failed: 4,
          retrying: 6,
          waiting: 7,
        })) {
          const job = await queue.job(state);
          expect([job.state, job.priority, job.isHeldBack]).toEqual([state, priority, undefined]);
        }
        await queue.schedule("tick", { everyMs: 10_000, priority: 3 }, "scheduled");
        await queue.retry("failed");
        await queue.add("plain", { id: "plain", headers: [{ key: "__job.priority", value: "9" }] });
        await site.until(async () => (await queue.counts()).waiting === 6);
        await queue.unschedule("tick");
        await queue.resume();
        await simulation.sleep(1_000);
        expect(started.slice(2)).toEqual([
          "plain",
          "delayed",
          "scheduled",
          "failed",
          "retrying",
          "waiting",
        ]);
        expect([await queue.result("plain"), await queue.result("failed")]).toEqual([0, 4]);
      },
    ));

  it(
    "starts an urgent job behind a backlog at once, and only once through a failover",
    () =>
      withQueue({ cluster: { nodes: 3 } }, async ({ queue, simulation, site }) => {
        const started = work(queue, (job) => simulation.sleep(job.priority === 0 ? 30_000 : 200), {
          concurrency: 3,
        });
        await addAll(queue, times(20_000, 9));
        await queue.add("first");
        await simulation.sleep(400);
        expect(started).toContain("first");
        await killLeader(site, 60_000);
        await queue.add("second");
        await simulation.sleep(3_000);
        expect(started).toContain("second");
        await simulation.sleep(10_000);
        expect(new Set(started).size).toBe(started.length);
        await queue.pause();
        await simulation.sleep(500);
        expect((await queue.jobs({ state: "done", limit: 3 })).jobs).toHaveLength(3);
        expect(await queue.clear()).toBe(20_002 - started.length);
      }),
    60_000,
  );

  it("passes over a key at its limit, whose jobs keep their priorities", () =>
    withQueue({ maxRunningPerKey: 1 }, async ({ queue, simulation, site }) => {
      await addAll(queue, mixed, { key: "big" });
      await queue.add("small", { key: "small", priority: 1_023 });
      const started = work(queue, (job) => simulation.sleep(job.data === 1 ? 5_000 : 10), {
        concurrency: 5,
      });
      await site.until(() => started.length >= 2);
      expect(await site.admin.queues.limitedKeys(TOPIC)).toContainEqual(
        expect.objectContaining({ waiting: 299 }),
      );
      await site.until(() => started.length === 301);
      expect(started).toEqual(inOrder(mixed).toSpliced(1, 0, "small"));
    }));

  it("lets keys take turns when the workers have no more places than the limit", () =>
    withQueue({ maxRunningPerKey: 2 }, async ({ queue, simulation, site }) => {
      await addAll(queue, times(1_000, 3), { key: "big" });
      await queue.add("small", { key: "small", priority: 3 });
      const started = work(queue, () => simulation.sleep(100), { concurrency: 2 });
      await site.until(() => started.includes("small"));
      expect(started.indexOf("small")).toBeLessThan(10);
    }));

  it("gives unique and debounced jobs their priorities, and lists them", () =>
    withQueue({}, async ({ queue, simulation }) => {
      const listed = async (state) => (await queue.jobs({ state })).jobs.map((job) => job.priority);
      const debounced = { id: "d", delayMs: 1_000, replace: true };
      await queue.add("unique", { id: "u", unique: true, priority: 5 });
      await queue.add("dropped", { id: "u", unique: true, priority: 1 });
      await queue.add("replaced", { ...debounced, priority: 9 });
      await queue.add("debounced", { ...debounced, priority: 2 });
      expect(await listed("delayed")).toContain(2);
      await simulation.sleep(2_000);
      expect(await listed("waiting")).toEqual([5, 2]);
      const started = work(queue);
      await simulation.sleep(1_000);
      expect([started, await listed("done")]).toEqual([
        ["debounced", "unique"],
        [2, 5],
      ]);
    }));

  it("keeps a unique job's id and priority through its retry and its replay", () =>
    withQueue({ retry: { attempts: 2, backoffMs: 1_000 } }, async ({ queue, simulation }) => {
      const isTaken = async () =>
        (await queue.add(0, { id: "u", unique: true, priority: 3 })).duplicate;
      const runFor = async (durationMs) => {
        await queue.resume();
        await simulation.sleep(durationMs);
        await queue.pause();
        await simulation.sleep(2_000);
      };
      expect(await isTaken()).toBe(false);
      const started = work(queue, () => Promise.reject(new Error("down")));
      await runFor(300);
      expect([started.length, await isTaken()]).toEqual([1, true]);
      await runFor(300);
      expect([await queue.retryFailed(), await isTaken()]).toEqual([1, true]);
      expect(await queue.job("u")).toMatchObject({ state: "waiting", priority: 3 });
      expect([await queue.remove("u"), await isTaken()]).toEqual([true, false]);
    }));

  it("goes on when the topic deletes ranked jobs", () =>
    withQueue({}, async ({ queue, simulation, site }) => {
      await queue.pause();
      const started = work(queue);
      await addAll(queue, mixed);
      await simulation.sleep(1_000);
      await site.admin.deleteRecords(TOPIC, [{ partition: 0, beforeOffset: 270 }]);
      await queue.resume();
      await simulation.sleep(1_000);
      expect(started).toEqual(inOrder(mixed).filter((index) => index >= 270));
    }));

  it("orders committed jobs, and skips aborted ones", () =>
    withQueue({}, async ({ simulation, site }) => {
      const client = clientOf(site);
      const queue = client.queue(defineQueue(TOPIC, { prioritized: true }));
      for (const priority of [3, 2, 1]) {
        const adding = client.transaction(async (transaction) => {
          await queue.add(priority, { priority, transaction });
          await simulation.sleep(200);
          if (priority === 2) {
            throw new Error("aborted");
          }
        });
        await adding.catch((error) => expect(error.message).toBe("aborted"));
      }
      const started = work(queue);
      await simulation.sleep(2_000);
      expect([started, (await queue.counts()).waiting]).toEqual([[1, 3], 0]);
    }));

  it("reports the jobs beyond its limit in health, and orders them when there is room", () =>
    withQueue(
      {
        cluster: {
          planted: { changeBroker: (parts) => ({ ...parts, limits: { rankedJobs: 256 } }) },
        },
      },
      async ({ queue, simulation, site }) => {
        const health = async () => JSON.stringify(await site.admin.describeCluster());
        await addAll(queue, [...times(900, 5), 0]);
        const started = work(queue, () => simulation.sleep(100));
        await simulation.sleep(15_000);
        expect(await health()).toContain("has no room to order");
        await site.until(() => started.includes(900));
        expect(started.indexOf(900)).toBe(513);
        await simulation.sleep(6_000);
        expect(await health()).not.toContain("has no room to order");
      },
    ));
});

it("a queue without the option passes the header on, and ignores it", () =>
  withQueue({ prioritized: undefined }, async ({ queue, site }) => {
    await queue.add(0, { headers: [{ key: "__job.priority", value: "9" }] });
    await queue.add(1);
    const keys = [];
    work(queue, ({ headers }) => void keys.push(headers.map(({ key }) => key)));
    await site.until(() => keys.length === 2);
    expect(keys).toEqual([["__job.priority"], []]);
  }));

it("a sender needs only the right to write, and only the first worker that to change the setting", () =>
  withQueue({}, async ({ queue, site }) => {
    const { acls, users } = site.admin;
    const rule = (operation, resourceType, name = TOPIC, principal = "ANONYMOUS") => ({
      effect: "allow",
      patternType: "literal",
      principal,
      operation,
      resourceType,
      name,
    });
    await site.admin.createTopics(
      [TOPIC, `${TOPIC}-dead`].map((name) => ({ name, partitions: 1 })),
    );
    await users.create("root", "the superuser's password");
    await acls.add([
      rule("all", "everything", "", "root"),
      rule("alter", "cluster", ""),
      rule("write", "topic"),
    ]);
    await acls.enforce();
    await addAll(queue, [5, 1]);
    await acls.add([
      rule("read", "topic"),
      rule("read", "group"),
      rule("write", "topic", `${TOPIC}-dead`),
    ]);
    await expect(queueOn(site).work(() => undefined)).rejects.toThrow("alterConfigs");
    await acls.add([rule("alterConfigs", "group")]);
    await queueOn(site).ready();
    await acls.remove([rule("alterConfigs", "group")]);
    const started = work(queueOn(site));
    await site.until(() => started.length === 2);
    expect(started).toEqual([1, 0]);
  }));

describe("priorities are refused", () => {
  it("outside their range, and without the queue's option", () =>
    withQueue({}, async ({ queue, site }) => {
      for (const priority of [-1, 1_024, 1.5, "1"]) {
        await expect(queue.add(1, { priority })).rejects.toMatchObject(
          refusal("INVALID_CONFIG_VALUE", "priority"),
        );
      }
      const plain = queueOn(site, { prioritized: undefined });
      const advice = refusal("INVALID_CONFIG_VALUE", "prioritized: true");
      await expect(plain.add(1, { priority: 1 })).rejects.toMatchObject(advice);
      await expect(plain.schedule("s", { everyMs: 5_000, priority: 1 }, 1)).rejects.toMatchObject(
        advice,
      );
    }));

  it("with several partitions", () =>
    withQueue({}, async ({ queue, site }) => {
      expect(() => queueOn(site, { partitions: 2 })).toThrow("one partition");
      await queue.ready();
      await expect(site.admin.createPartitions(TOPIC, 2)).rejects.toMatchObject(
        refusal("POLICY_VIOLATION", "queues prioritize orders --off"),
      );
      await queueOn(site, { prioritized: false }).ready();
      await site.admin.createPartitions(TOPIC, 2);
      await expect(queueOn(site).add(1, { priority: 1 })).rejects.toMatchObject(
        refusal("INVALID_CONFIG", "2 partitions of orders"),
      );
    }));
});

describe("ranked jobs", () => {
  /** Finishes the most urgent jobs, and returns the others in their order. */
  async function begin(site) {
    const queue = queueOn(site);
    await addAll(queue, mixed);
    const worker = queue.worker();
    let count = 0;
    await worker.run(() => void (++count === 50 && worker.close()), { concurrency: 1 });
    await worker.close();
    return inOrder(mixed).slice(count);
  }

  async function finish(site, prioritized) {
    const started = work(queueOn(site, { prioritized }));
    await site.client.runtime.clock.sleep(20_000);
    return started;
  }

  it("all run after the priorities were turned off", () =>
    withQueue({}, async ({ site }) => {
      const rest = await begin(site);
      const byNumber = (one, other) => one - other;
      expect((await finish(site, false)).sort(byNumber)).toEqual(rest.sort(byNumber));
    }));

  it("keep their order through a restore", () =>
    World.run(async (world) => {
      const rest = await begin(world.prod);
      await world.prod.admin.backups.create();
      expect(await finish((await world.restore()).site)).toEqual(rest);
    }));

  it("that overfill a cut are reported, and a promotion loses none and runs no removed one", () =>
    withSites(
      async ({ eu, simulation, us }) => {
        const health = async () => JSON.stringify(await us.admin.describeCluster());
        await us.admin.mirrors.create(TOPIC, { from: eu.address });
        const queue = queueOn(eu);
        await queue.pause();
        work(queue);
        const added = await addAll(queue, times(800, 5));
        await simulation.sleep(1_000);
        await queue.remove(added[700].jobId);
        await simulation.sleep(15_000);
        expect(await health()).toContain("finished jobs of these queues again: orders");
        await us.admin.mirrors.promote(TOPIC, { now: true, consistent: true });
        await queueOn(us).resume();
        expect(await finish(us)).toEqual([...added.keys()].toSpliced(700, 1));
        expect(await queueOn(us).job(added[700].jobId)).toMatchObject({ state: "removed" });
        expect(await health()).not.toContain("finished jobs");
      },
      {
        eu: {
          planted: { changeBroker: (parts) => ({ ...parts, limits: { cutPageBytes: 4_096 } }) },
        },
      },
    ));

  it.each([{}, { now: true, consistent: true }])(
    "keep their order through a promotion with %j",
    (how) =>
      withSites(async ({ eu, simulation, us }) => {
        await us.admin.mirrors.create(TOPIC, { from: eu.address });
        const rest = await begin(eu);
        await simulation.sleep(15_000);
        await us.admin.mirrors.promote(TOPIC, how);
        expect(await finish(us)).toEqual(rest);
      }),
  );
});
