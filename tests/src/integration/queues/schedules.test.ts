// The schedules of a queue: `unique`, `immediately`, `key`, and their list.

import { defineQueue, json } from "millrace";
import { describe, expect, it } from "vitest";
import { simulated } from "../sdk/sdk-world.js";

const tasks = defineQueue("tasks");
const sweep = { everyMs: 2_000, unique: true };

describe("a unique schedule", () => {
  it("runs once in each pass through a steady backlog", () =>
    simulated(async ({ client, sleep }) => {
      const queue = client.queue(tasks);
      await Promise.all(Array.from({ length: 20 }, () => queue.add("other")));
      await queue.schedule("sweep", sweep, "sweep");
      const started = [];
      const worker = queue.worker();
      void worker.run(async ({ data }) => {
        started.push(data);
        await (data === "other" && Promise.all([sleep(500), queue.add("other")]));
      });
      await sleep(62_000);
      await worker.close();
      const passes = started.join().split("sweep").slice(1, -1);
      expect(passes.length).toBeGreaterThanOrEqual(3);
      for (const pass of passes) {
        expect(pass.split("other").length - 1).toBeGreaterThanOrEqual(20);
        expect(pass.split("other").length - 1).toBeLessThanOrEqual(25);
      }
    }));

  it("runs once after an hour without workers, and then at each of its times", () =>
    simulated(async ({ client, sleep, world }) => {
      const queue = client.queue(defineQueue("tasks", { result: json() }));
      const { id } = await queue.schedule("sweep", { everyMs: "5m", unique: true }, 1);
      await sleep(3_610_000);
      expect(await queue.counts()).toMatchObject({ waiting: 1, delayed: 0 });
      expect(await world.metrics()).toContain('millrace_schedule_runs_total{outcome="skipped"} 11');
      const ids = [];
      void queue.work(({ jobId }) => ids.push(jobId));
      await sleep(600_000);
      expect(ids).toEqual([id, id, id]);
    }));

  it("adds no run beside one that retries, and goes on after one has failed or was removed", () =>
    simulated(async ({ client, sleep }) => {
      const retry = { attempts: 2, backoffMs: () => 9_000 };
      const queue = client.queue(defineQueue("tasks", { retry }));
      const attempts = [];
      void queue.work(({ attempt }) => {
        attempts.push(attempt);
        throw new Error("down");
      });
      const { id } = await queue.schedule("sweep", sweep, 1);
      await sleep(13_000);
      expect(attempts).toEqual([1, 2, 1]);
      expect(await queue.remove(id)).toBe(true);
      await sleep(2_000);
      expect(attempts).toEqual([1, 2, 1, 1]);
    }));

  it("keeps its queue at one partition while it exists", () =>
    simulated(
      async ({ client, warnings }) => {
        const [queue, admin] = [client.queue(tasks), client.admin()];
        await queue.schedule("sweep", sweep, 1);
        await queue.schedule("plain", { everyMs: "1d" }, 1);
        for (const validateOnly of [true, false]) {
          await expect(admin.createPartitions("tasks", 2, { validateOnly })).rejects.toMatchObject({
            code: "POLICY_VIOLATION",
            message: expect.stringContaining("tasks:sweep"),
          });
        }
        await admin.createTopic("events", { partitions: 1 });
        await admin.createPartitions("events", 2);
        expect(warnings).toEqual([]);
        await queue.unschedule("sweep");
        await admin.createPartitions("tasks", 2, { validateOnly: true });
        await admin.createPartitions("tasks", 2);
        await admin.createPartitions("tasks", 3);
        const warning = expect.stringContaining("ends the unique jobs");
        expect(warnings).toEqual([warning, warning]);
        await expect(queue.schedule("sweep", sweep, 1)).rejects.toMatchObject({
          code: "POLICY_VIOLATION",
        });
      },
      { nodes: 3 },
    ));
});

it("immediately runs only a new schedule, however many instances set it", () =>
  simulated(async ({ client, connect, sleep }) => {
    const set = (everyMs) =>
      connect().queue(tasks).schedule("daily", { everyMs, immediately: true }, 1);
    await Promise.all(["1d", "1d", "1d", "1d"].map(set));
    await set("2d");
    await sleep(1_000);
    const queue = client.queue(tasks);
    expect(await queue.counts()).toMatchObject({ waiting: 1 });
    await queue.unschedule("daily");
    await set("1d");
    await sleep(1_000);
    expect(await queue.counts()).toMatchObject({ waiting: 2 });
  }));

it("gives a run its key, and warns of a missing one under a limit per key", () =>
  simulated(async ({ client, warnings }) => {
    const queue = client.queue(defineQueue("syncs", { maxRunningPerKey: 1 }));
    await queue.schedule("acme", { everyMs: "1d", immediately: true, key: "acme" }, 1);
    const { key } = await new Promise((resolve) => void queue.work(resolve));
    expect(new TextDecoder().decode(key)).toBe("acme");
    expect(warnings).toEqual([]);
    await queue.schedule("all", { everyMs: "1d" }, 1);
    expect(warnings).toEqual([expect.stringContaining("maxRunningPerKey")]);
  }));

it("lists only the queue's schedules, in pages, and creates nothing", () =>
  simulated(async ({ client }) => {
    const queue = client.queue(tasks);
    expect(await queue.schedules()).toEqual({ schedules: [], next: undefined });
    expect(await client.admin().listTopics()).toEqual([]);
    const ids = Array.from({ length: 12 }, (_, index) => `s${10 + index}`);
    await Promise.all(
      ids.map((id) => queue.schedule(id, { everyMs: "1d", unique: id === "s10" }, 1)),
    );
    await client.queue(defineQueue("tasks2")).schedule("s10", { everyMs: "1d" }, 1);
    const foreign = { everyMs: 1e7, value: "1" };
    await client.admin().schedules.upsert({ ...foreign, id: "tasks:s1", topic: "tasks2" });
    await client.admin().schedules.upsert({ ...foreign, id: "zzz", topic: "tasks" });
    const pages = [await queue.schedules({ limit: 4 })];
    while (pages.at(-1).next !== undefined) {
      pages.push(await queue.schedules({ limit: 4, after: pages.at(-1).next }));
    }
    expect(pages.map(({ schedules }) => schedules.length)).toEqual([4, 4, 4]);
    expect(pages.flatMap(({ schedules }) => schedules.map(({ id }) => id))).toEqual(ids);
    expect(pages[0].schedules.map(({ unique }) => unique)).toEqual([
      true,
      undefined,
      undefined,
      undefined,
    ]);
    await expect(queue.schedules({ after: "x".repeat(300) })).rejects.toMatchObject({
      code: "INVALID_CONFIG_VALUE",
    });
  }));
