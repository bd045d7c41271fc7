// Pause, rate limit and priority, in virtual time.

import { describe, expect, it } from "vitest";
import { withSites } from "../mirrors/sites.js";
import { peakCount } from "./rate-figures.js";
import { QUEUE, SimulatedQueue } from "./simulated-queue.js";

const three = { nodes: 3 };
const prioritized = { topics: ["urgent", "bulk"], priority: true };
const peakOf = ({ starts }: SimulatedQueue, periodMs: number) =>
  peakCount(
    starts.map(({ atMs }) => atMs),
    periodMs,
  );

describe("a rate limit", () => {
  it("keeps 100 a second across leaders, while each broker is killed and the coordinator is cut off", () =>
    SimulatedQueue.run(three, async (queue) => {
      const { simulation, site } = queue;
      await queue.send("bulk", 5_000);
      await site.admin.queues.setRateLimit(QUEUE, { max: 100, perMs: "1s" });
      void queue.work();
      void queue.work();
      await simulation.sleep(1_000);
      const calm = await queue.during(2_000);
      expect(calm.length).toBeGreaterThanOrEqual(180);
      for (const number of [0, 1, 2]) {
        expect(calm.filter(({ partition }) => partition === number).length).toBeGreaterThan(40);
      }
      const alone = site.machines[await queue.coordinator()];
      const others = site.machines.filter((machine) => machine !== alone);
      for (const other of others) {
        simulation.network.partition(alone, other);
      }
      await simulation.sleep(10_000);
      for (const other of others) {
        simulation.network.heal(alone, other);
      }
      await simulation.sleep(5_000);
      for (const host of site.host.hosts) {
        host.crash({ powerLoss: false }, 2_000);
        await simulation.sleep(6_000);
        expect((await queue.during(1_000)).length).toBeGreaterThanOrEqual(90);
      }
      // The way to the worker can move a job into the next second.
      expect(peakOf(queue, 1_000)).toBeLessThanOrEqual(102);
    }));

  it("gives the whole limit to the only busy partition, and ends when it is removed", () =>
    SimulatedQueue.run(three, async (queue) => {
      await queue.site.admin.queues.setRateLimit(QUEUE, { max: 100, perMs: 1_000 });
      await queue.send("bulk", 5);
      await queue.send("bulk", 800, [1]);
      void queue.work();
      await queue.during(1_000);
      expect((await queue.during(2_000)).length).toBeGreaterThanOrEqual(180);
      await queue.site.admin.queues.setRateLimit(QUEUE, null);
      await queue.during(2_000);
      expect(queue.starts).toHaveLength(815);
    }));

  it.each([1, 3])("starves no partition and no topic at a low rate (%i nodes)", (nodes) =>
    SimulatedQueue.run({ nodes }, async (queue) => {
      await queue.site.admin.queues.setRateLimit(QUEUE, { max: 1, perMs: 1_000 });
      for (const topics of ["urgent", "bulk"]) {
        await queue.send(topics, 20);
        void queue.work({ topics });
      }
      const jobs = await queue.during(12_000);
      expect(jobs.length).toBeGreaterThanOrEqual(11);
      expect(new Set(jobs.map(({ partition, topic }) => topic + partition)).size).toBe(6);
    }),
  );

  it("starts the first job at once, and gives no extra one after a restart", () =>
    SimulatedQueue.run({}, async (queue) => {
      await queue.site.admin.queues.setRateLimit(QUEUE, { max: 1, perMs: 30_000 });
      await queue.send("bulk", 3);
      void queue.work();
      expect(await queue.during(2_000)).toHaveLength(1);
      queue.site.host.hosts[0].crash({ powerLoss: true }, 100);
      expect(await queue.during(28_000)).toHaveLength(0);
      expect(await queue.during(6_000)).toHaveLength(1);
    }));

  // 0.4.0 does not load a partition of `__consumer_offsets` that holds a bucket.
});

describe("a pause", () => {
  it("holds on every leader when the call resolves, and lets running jobs finish", () =>
    SimulatedQueue.run(three, async (queue) => {
      const { simulation, site } = queue;
      await queue.send("bulk", 1);
      void queue.work({}, () => simulation.sleep(1_000));
      await site.until(() => queue.starts.length === 3);
      await site.admin.queues.pause(QUEUE);
      await queue.send("bulk", 1);
      await simulation.sleep(2_000);
      expect(await site.admin.describeQueue(QUEUE)).toMatchObject(
        Array(3).fill({ waiting: 1, running: 0 }),
      );
      await site.admin.queues.resume(QUEUE);
      await simulation.sleep(100);
      expect(queue.starts).toHaveLength(6);
    }));

  it("follows a switch-over and its reversal, with the limit and the failed jobs", () =>
    withSites(async ({ eu, simulation, us }) => {
      const rateLimit = { max: 50, perMs: 1_000 };
      await eu.write("orders", ["bad", "good"]);
      void new SimulatedQueue(simulation, eu).work(
        { topics: "orders" },
        (job) => job.offset === 0 && job.reject(),
      );
      await us.admin.mirrors.create("orders", { from: eu.address });
      await us.caughtUp();
      await eu.admin.queues.pause(QUEUE);
      await eu.admin.queues.setRateLimit(QUEUE, rateLimit);
      await us.admin.mirrors.promote("orders");
      expect(await us.admin.queues.settings(QUEUE)).toEqual({ paused: true, rateLimit });
      for (const [offset, state] of ["failed", "done"].entries()) {
        const job = await us.admin.queues.job(QUEUE, { topic: "orders", partition: 0, offset });
        expect(job.state).toBe(state);
      }
      await us.admin.queues.resume(QUEUE);
      await us.admin.queues.setRateLimit(QUEUE, null);
      await eu.admin.mirrors.reverse("orders", { from: us.address });
      await eu.admin.mirrors.promote("orders");
      expect(await eu.admin.queues.settings(QUEUE)).toEqual({ paused: false, rateLimit: null });
    }));
});

describe("priority", () => {
  it.each([
    { nodes: 1, concurrency: 4, jobMs: 20, limit: null },
    { nodes: 3, concurrency: 4, jobMs: 20, limit: null },
    { nodes: 3, concurrency: 1, jobMs: 700, limit: null },
    { nodes: 3, concurrency: 4, jobMs: 0, limit: { max: 20, perMs: 1_000 } },
  ])("lets urgent jobs pass a backlog: %j", ({ concurrency, jobMs, limit, nodes }) =>
    SimulatedQueue.run({ nodes }, async (queue) => {
      const { simulation, site, starts } = queue;
      const topicsFrom = (index: number) => starts.slice(index).map(({ record }) => record.topic);
      await site.admin.queues.setRateLimit(QUEUE, limit);
      await queue.send("bulk", 500);
      await queue.send("urgent", 10, [1]);
      void queue.work({ ...prioritized, concurrency }, () => simulation.sleep(jobMs));
      await site.until(() => starts.length >= 15);
      expect(topicsFrom(0).indexOf("bulk")).toBe(10);
      const before = starts.length;
      await queue.send("urgent", 20, [2]);
      await site.until(() => starts.length >= before + 30);
      // Fetches that were in flight may still bring a few others.
      expect(
        topicsFrom(before)
          .slice(0, 30)
          .filter((topic) => topic === "urgent"),
      ).toHaveLength(20);
      const gaps = starts.slice(1).map(({ atMs }, index) => atMs - starts[index].atMs);
      expect(Math.max(...gaps)).toBeLessThan(jobMs + 300);
    }),
  );

  it("does not poll in a loop while the first of three topics waits for the rate limit", () =>
    SimulatedQueue.run(three, async (queue) => {
      const { admin, client } = queue.site;
      await admin.createTopic("spare", { partitions: 3 });
      await admin.queues.setRateLimit(QUEUE, { max: 1, perMs: 60_000 });
      await queue.send("urgent", 5, [1]);
      void queue.work({ topics: ["urgent", "bulk", "spare"], priority: true });
      await queue.during(1_000);
      const request = client.request.bind(client);
      let requests = 0;
      client.request = (...parts) => {
        requests += 1;
        return request(...parts);
      };
      await queue.during(1_000);
      expect(requests).toBeLessThan(30);
    }));

  it("goes on with the other topics while a leader hangs", () =>
    SimulatedQueue.run(three, async (queue) => {
      const { simulation, site } = queue;
      await queue.send("bulk", 200);
      void queue.work({ ...prioritized, concurrency: 1 }, () => simulation.sleep(100));
      await site.until(() => queue.starts.length > 3);
      simulation.network.partition(simulation.node("eu-client"), site.machines[1]);
      expect((await queue.during(4_000)).length).toBeGreaterThan(15);
    }));
});
