// A worker shares its acknowledgements while it is busy, and its wake-ups while it is idle.

import { ClusterClient } from "@millrace/client-core";
import { silentLogger } from "@millrace/runtime";
import { defineQueue, json, Millrace } from "millrace";
import { describe, expect, it, vi } from "vitest";
import { simulated } from "../sdk/sdk-world.js";

const JOBS = 200;
const CONCURRENCY = 8;
const reports = (options = {}) => defineQueue("reports", { result: json(), ...options });

/** Runs a backlog, one job at a time. Returns the number of jobs in each acknowledgement. */
async function runBacklog(queue, handler = ({ data }) => data) {
  const added = await Promise.all(
    Array.from({ length: JOBS }, (_, index) => queue.add(index, { key: "one" })),
  );
  using requests = vi.spyOn(ClusterClient.prototype, "request");
  const worker = queue.worker();
  void worker.run(handler);
  const results = await Promise.all(added.map(({ jobId }) => queue.result(jobId)));
  expect(results).toEqual(added.map((_, index) => index));
  expect(await queue.counts()).toMatchObject({ waiting: 0 });
  await worker.close();
  expect(await queue.counts()).toMatchObject({ running: 0, waiting: 0 });
  return requests.mock.calls
    .filter(
      ([, name, { maxWaitMs, partitions }]) =>
        name === "queueAcknowledge" && !maxWaitMs && partitions.length > 0,
    )
    .map(([, , { partitions }]) => partitions[0].records.length);
}

describe("a backlog of jobs with results", () => {
  it("takes one acknowledgement for several jobs", () =>
    simulated(async ({ client }) => {
      const sizes = await runBacklog(client.queue(reports()));
      expect(sizes.reduce((sum, size) => sum + size)).toBe(JOBS);
      expect(sizes.length).toBeLessThan(JOBS / 2);
    }));

  it.each(["maxRunning", "maxRunningPerKey"])("delays no outcome under %s", (limit) =>
    simulated(async ({ client }) => {
      expect(await runBacklog(client.queue(reports({ [limit]: 5 })))).toHaveLength(JOBS);
    }),
  );

  it("delays no outcome of a long job", () =>
    simulated(async ({ client, sleep }) => {
      const queue = client.queue(reports());
      await Promise.all([queue.add(1), queue.add(2), queue.add(3)]);
      const running = [];
      void queue.work(async () => {
        await sleep(20);
        running.push((await queue.counts()).running);
        await sleep(200);
        return 0;
      });
      await sleep(5_000);
      expect(running).toEqual([1, 1, 1]);
    }));

  it("counts a job as done while the next one hangs", () =>
    simulated(async ({ client, sleep }) => {
      const queue = client.queue(reports());
      const [{ jobId }] = await Promise.all([queue.add(1), queue.add(2), queue.add(3)]);
      void queue.work(({ data }) => (data === 1 ? 0 : sleep(1_000).then(() => 0)));
      await queue.result(jobId);
      await sleep(60);
      expect(await queue.counts()).toMatchObject({ running: 1, waiting: 1 });
      await sleep(5_000);
    }));

  it.each([
    { machines: "the worker's machine", hostCount: 0, repeatsMax: CONCURRENCY },
    { machines: "both machines", hostCount: 1, repeatsMax: 16 + 2 * CONCURRENCY },
  ])("repeats few jobs after a loss of power on $machines", async ({ hostCount, repeatsMax }) => {
    for (const lastRun of [100, 125, 150]) {
      await simulated(async ({ client, sleep, world }) => {
        const queue = client.queue(reports());
        await Promise.all(Array.from({ length: JOBS }, (_, index) => queue.add(index)));
        const runs = [];
        const handler = ({ data }) => {
          if (runs.push(data) === lastRun) {
            node.crash();
            for (const host of world.prod.host.hosts.slice(0, hostCount)) {
              host.crash({ powerLoss: true }, 500);
            }
          }
          return data;
        };
        const node = world.simulation.node("worker");
        const bootstrap = world.prod.host.urls;
        const first = new Millrace({ bootstrap, runtime: node.runtime(), logger: silentLogger });
        void first.queue(reports()).work(handler, { concurrency: CONCURRENCY });
        await sleep(5_000);
        void queue.work(handler);
        await sleep(60_000);
        expect(new Set(runs).size).toBe(JOBS);
        expect(runs.length - JOBS).toBeLessThanOrEqual(repeatsMax);
      });
    }
  });

  it("treats a job as done as soon as its result is known", () =>
    simulated(async ({ client }) => {
      const queue = client.queue(reports());
      const add = (id, data = id) => queue.add(data, { id: `job-${id}`, unique: true });
      await Promise.all(Array.from({ length: JOBS }, (_, index) => add(index)));
      const after = (id, look) => queue.result(`job-${id}`).then(look);
      const looks = Promise.all([
        after(5, async () => (await add(5, "again")).duplicate),
        after(11, async () => (await queue.job("job-11")).state),
        after(17, () => queue.remove("job-17")),
      ]);
      void queue.work(({ data }) => data);
      expect(await looks).toEqual([false, "done", false]);
      expect(await queue.result("job-5")).toBe("again");
    }));
});

it("ends the polls of idle workers together, however they have started", () =>
  simulated(async ({ client, sleep }) => {
    for (let index = 0; index < 20; index++) {
      void client.queue(defineQueue(`quiet-${index}`)).work(() => {});
      await sleep(470);
    }
    await sleep(30_000);
    using requests = vi.spyOn(ClusterClient.prototype, "request");
    const polls = () => requests.mock.calls.filter(([, name]) => name.startsWith("queue")).length;
    let busyTenths = 0;
    for (let tenth = 0; tenth < 200; tenth++) {
      const before = polls();
      await sleep(100);
      busyTenths += Number(polls() > before);
    }
    expect(polls()).toBe(20 * 2 * 2);
    expect(busyTenths).toBeLessThanOrEqual(8);
  }));
