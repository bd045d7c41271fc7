// Delayed jobs whose id an earlier job has. The simulation suite job-answers has found these cases.

import { defineQueue, json, Millrace } from "millrace";
import { expect, it } from "vitest";
import { simulated } from "../sdk/sdk-world.js";
import { SimulatedQueue } from "./simulated-queue.js";

const reports = defineQueue("reports", { result: json() });
const id = "report";
const later = { id, delayMs: "10m" };
const removed = { code: "JOB_REMOVED" };

it("keeps a removal as the result while an earlier job runs, and after a duplicate", () =>
  simulated(async ({ client, sleep }) => {
    const queue = client.queue(reports);
    void queue.work(({ data }) => sleep(5_000).then(() => data));
    await queue.add("May", { id });
    await queue.add("June", { ...later, replace: true });
    await sleep(1_000);
    expect(await queue.clear()).toBe(1);
    await expect(queue.result(id)).rejects.toMatchObject(removed);
    await sleep(10_000);
    await client.admin().createPartitions("reports", 7);
    expect((await queue.add("July", later)).duplicate).toBe(true);
    await queue.add("August", { id, delayMs: "2h" });
    await queue.cancel(id);
    await expect(queue.result(id)).rejects.toMatchObject(removed);
  }));

it("takes a job in an added partition for the newest, although an earlier one still runs", () =>
  simulated(async ({ client, sleep }) => {
    const queue = client.queue(reports);
    void queue.work(({ data }) => sleep(data).then(() => data), { concurrency: 2 });
    await queue.add(20_000, { id });
    await client.admin().createPartitions("reports", 7);
    await queue.add(1, { id, delayMs: 100, replace: true });
    expect([await queue.result(id), await queue.result(id)]).toEqual([1, 1]);
  }));

it("gives the result of the job that has superseded a delayed one", () =>
  simulated(async ({ client }) => {
    const queue = client.queue(reports);
    void queue.work(({ data }) => data);
    await queue.add("delayed", later);
    await queue.add("plain", { id });
    expect(await queue.result(id, { timeoutMs: "1m" })).toBe("plain");
    expect(await queue.remove(id)).toBe(false);
  }));

it.each([0, 3_600_000])(
  "reports each duplicate after added partitions, with a window of %i ms",
  (windowMs) =>
    simulated(async ({ client, sleep, world: { prod } }) => {
      const config = { "deduplication.window.ms": windowMs };
      await prod.admin.createTopic("reports", { partitions: 1, config });
      const queue = client.queue(reports);
      const ids = Array.from({ length: 20 }, (_, index) => `id${index}`);
      await Promise.all(ids.map((it) => queue.add(0, { id: it })));
      await queue.add(0, later);
      await prod.admin.createPartitions("reports", 4);
      let accepted = ids.length;
      for (const each of ids.flatMap((it) => [it, it, it])) {
        accepted += Number(!(await queue.add(0, { id: each, delayMs: 1 })).duplicate);
      }
      await sleep(1_000);
      expect(await prod.read("reports")).toHaveLength(accepted);
    }),
);

it("reports a duplicate of a job that is replaced in the same moment", () =>
  simulated(async ({ client }) => {
    const queue = client.queue(reports);
    await queue.add("May", { ...later, replace: true });
    await queue.add("other", { ...later, id: "other" });
    const [june] = await Promise.all([
      queue.add("June", later),
      queue.add("July", { ...later, replace: true }),
    ]);
    expect(june.duplicate).toBe(true);
  }));

it("hurries a delayed job that is replaced during the call", () =>
  SimulatedQueue.run({ nodes: 3 }, async ({ simulation, site }) => {
    const runtime = simulation.node("shop").runtime();
    await using client = new Millrace({ runtime, bootstrap: site.host.urls });
    const queue = client.queue(reports);
    for (let step = 0; step < 60; step++) {
      const options = { id: `report-${step}`, delayMs: "10m", replace: true };
      await queue.add("May", options);
      const [isHurried] = await Promise.all([
        simulation.sleep(step / 20).then(() => queue.retryNow(options.id)),
        simulation.sleep(1).then(() => queue.add("June", options)),
      ]);
      expect(isHurried, options.id).toBe(true);
    }
  }));
