// Tenants take turns among children and woken runs. In virtual time.

import { defineQueue, json } from "millrace";
import { Client } from "millrace/internal";
import { expect, it } from "vitest";
import { clientOf } from "../backups/shop.js";
import { SimulatedQueue } from "../queues/simulated-queue.js";

const range = (length: number) => Array.from({ length }, (_, index) => index);
const text = (key) => key && Buffer.from(key).toString();

it.each([
  [{ maxRunningPerKey: 2 }, {}, "acme"],
  [{ limitPerKey: "100/s" }, { key: undefined }, "acme"],
  [{ maxRunningPerKey: 2 }, { key: "other" }, "other"],
  [{ maxRunningPerKey: 2 }, { key: null }, null],
  [{}, {}, null],
])("gives the children of a queue with %j and a call with %j the key %s", (limits, options, key) =>
  SimulatedQueue.run({}, async ({ site }) => {
    const client = clientOf(site);
    const pages = defineQueue("pages", { result: json(), ...limits });
    const docs = client.queue(defineQueue("docs", { steps: true, result: json() }));
    void client.queue(pages).work((job) => text(job.key));
    void docs.work((job) => job.children("read", pages, [1, 2], options));
    expect(await docs.result((await docs.add({}, { key: "acme" })).jobId)).toEqual([key, key]);
    await client.close();
  }),
);

/** Adds the runs, and approves all of them in this order while no worker runs. */
async function approved({ simulation, site }, keys, options) {
  const client = clientOf(site);
  const docs = client.queue(defineQueue("docs", { steps: true, ...options }));
  const published = [];
  const handler = async (job) => {
    await job.waitFor("approval");
    await job.step("publish", () =>
      simulation.sleep(200).then(() => published.push(text(job.key))),
    );
  };
  await docs.ready();
  await Promise.all(keys.map((key, index) => docs.add({}, { id: `${index}`, key })));
  const worker = docs.worker();
  void worker.run(handler, { concurrency: 50 });
  while ((await docs.counts()).retrying < keys.length) {
    await simulation.sleep(500);
  }
  await worker.close();
  await Promise.all(range(keys.length - 1).map((index) => docs.notify(`${index}`, "approval")));
  await docs.notify(`${keys.length - 1}`, "approval");
  return { client, docs, handler, published };
}

it.each([false, true])("lets woken runs take turns by key, with priorities: %s", (prioritized) =>
  SimulatedQueue.run({}, async (scene) => {
    const keys = [...range(200).map(() => "large"), "small"];
    const options = { maxRunningPerKey: 10, prioritized };
    const { client, docs, handler, published } = await approved(scene, keys, options);
    void docs.work(handler, { concurrency: 5 });
    while (published.length < keys.length) {
      await scene.simulation.sleep(500);
    }
    expect(published.indexOf("small")).toBeLessThan(35);
    await client.close();
  }),
);

it("starts the wake job of a small tenant before the backlog of a large one", () =>
  SimulatedQueue.run({}, async (scene) => {
    const { client } = await approved(scene, [...range(100).map(() => "large"), "small"], {});
    const offsets = [];
    const wakes = client.consumer({ group: "docs-wakes", topics: "docs-wakes", mode: "queue" });
    void wakes.run(({ offset }) => void offsets.push(offset), { concurrency: 1 });
    await scene.simulation.sleep(10_000);
    expect([offsets.length, offsets.indexOf(100) < 35]).toEqual([101, true]);
    await client.close();
  }));

it("gives the wake job of a removed run the key of its other wake jobs", () =>
  SimulatedQueue.run({}, async (scene) => {
    const { client, docs } = await approved(scene, ["large"], {});
    await docs.remove("0");
    const keys = [];
    const wakes = client.consumer({ group: "docs-wakes", topics: "docs-wakes", mode: "queue" });
    void wakes.run(({ key }) => void keys.push(text(key)));
    await scene.simulation.sleep(10_000);
    expect(keys).toEqual([expect.any(String), keys[0]]);
    await client.close();
  }));

it("looks at a paused tenant's woken run a few times in ten minutes, and starts it at once afterwards", () =>
  SimulatedQueue.run({}, async (scene) => {
    const keys = range(20).map(() => "large");
    const { client, docs, handler, published } = await approved(scene, keys, {});
    await docs.pause({ key: "large" });
    const cluster = Client.clusterOf(client);
    const request = cluster.request.bind(cluster);
    let looks = 0;
    cluster.request = (target, api, ...rest) => {
      looks += Number(api === "changeQueueJobs");
      return request(target, api, ...rest);
    };
    void docs.work(handler, { concurrency: 20 });
    await scene.simulation.sleep(600_000);
    expect([published, looks >= 20 && looks <= 5 * 20]).toEqual([[], true]);
    await docs.resume({ key: "large" });
    await scene.simulation.sleep(3_000);
    expect(published).toEqual(keys);
    await client.close();
  }));
