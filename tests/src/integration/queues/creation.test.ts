// One request creates a queue, and one deletes it.

import { Simulation } from "@millrace/runtime/sim";
import { defineQueue, json, Millrace } from "millrace";
import { expect, it } from "vitest";
import { cluster } from "../operating/operated-cluster.js";

const reports = defineQueue("reports", {
  result: json(),
  limit: "10/s",
  maxRunning: 5,
  lockMs: "1m",
  prioritized: true,
  keepUnfinished: false,
  retentionMs: "30d",
});

function withCluster(play) {
  const simulation = new Simulation({ seed: 1, maxVirtualMs: 3_600_000 });
  return simulation.run(async () => play(await cluster(simulation, 3, {})));
}

it("creates a queue with results and settings in one request", () =>
  withCluster(async ({ client, machines, runtime }) => {
    const apis = [];
    const channel = () => ({ hasSubscribers: true, publish: ({ api }) => api && apis.push(api) });
    const bootstrap = machines.map(({ url }) => url);
    const watched = new Millrace({ runtime: { ...runtime, diagnostics: { channel } }, bootstrap });
    await watched.queue(reports).ready();
    expect(apis.filter((api) => api !== "metadata")).toEqual(["ensureQueue"]);
    expect(apis.length).toBeLessThanOrEqual(4);
    const admin = client.admin();
    expect(await admin.queues.settings("reports")).toEqual({
      paused: false,
      rateLimit: { max: 10, perMs: 1_000 },
      maxRunning: 5,
      lockMs: 60_000,
      prioritized: true,
      keepUnfinished: false,
    });
    expect(await admin.describeQueue("reports")).toMatchObject([{ startOffset: 0 }]);
  }));

it("leaves no setting behind a deleted queue", () =>
  withCluster(async ({ client, run }) => {
    const admin = client.admin();
    await client.queue(reports).ready();
    await admin.queues.pause("reports");
    await admin.queues.pause("reports", { key: "acme" });
    expect(JSON.parse(await run("queues delete reports --yes --json"))).toMatchObject({
      deletedTopics: ["reports-results"],
    });
    expect(await admin.listTopics()).toEqual([]);
    expect(await admin.listGroups()).toEqual([]);
    expect(await admin.queues.settings("reports")).toEqual({ paused: false, rateLimit: null });
  }));
