// A busy worker delays no acknowledgement, and idle workers share their wake-ups.

import { ClusterClient } from "@millrace/client-core";
import { silentLogger } from "@millrace/runtime";
import { defineQueue, json, Millrace } from "millrace";
import { describe, expect, it, vi } from "vitest";
import { simulated } from "../sdk/sdk-world.js";

const JOBS = 200;
const CONCURRENCY = 8;
const reports = () => defineQueue("reports", { result: json() });

describe("a backlog of jobs with results", () => {
  it.each([
    { machines: "the worker's machine", hostCount: 0, repeatsMax: CONCURRENCY },
    { machines: "both machines", hostCount: 1, repeatsMax: 2 * CONCURRENCY },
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
