// One request creates a queue, and one deletes it.

import { deleteDefinedQueue } from "@millrace/client-admin";
import { Simulation } from "@millrace/simulation";
import { defineQueue, json, Millrace } from "millrace";
import { Client } from "millrace/internal";
import { expect, it } from "vitest";
import { OldRelease } from "../../harnesses/sim/everything/old-release.js";
import { cluster } from "../operating/operated-cluster.js";
import { simulated } from "../sdk/sdk-world.js";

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
    // A new cluster may refuse the first request, until the group's coordinator has been elected.
    await client.admin().listGroupOffsets("reports");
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
      deletedTopics: ["reports-results", "reports-dead"],
    });
    expect(await admin.listTopics()).toEqual([]);
    expect(await admin.listGroups()).toEqual([]);
    expect(await admin.queues.settings("reports")).toEqual({ paused: false, rateLimit: null });
  }));

it("deletes a queue beside brokers of the previous release", () =>
  simulated(
    async ({ client }) => {
      await client.queue(defineQueue("mails")).ready();
      const request = { queue: "mails", topics: ["mails", "mails-dead"] };
      await deleteDefinedQueue(Client.clusterOf(client), request, {});
      expect(await client.admin().listTopics()).toEqual([]);
    },
    { planted: new OldRelease().plant({}) },
  ));

it("waits for the restore of its topic, and runs no finished job again", () =>
  simulated(async ({ client, connect, sleep, world: { store } }) => {
    const mails = defineQueue("mails");
    const runs = [];
    const stop = new AbortController();
    const working = client
      .queue(mails)
      .work(({ data }) => runs.push(data), { signal: stop.signal });
    await client.queue(mails).add("before");
    await sleep(10_000);
    stop.abort();
    await working;
    const admin = client.admin();
    await admin.backups.create();
    await admin.deleteTopic("mails");
    const get = store.get.bind(store);
    store.get = async (key, ...rest) => {
      await sleep(key.endsWith(".log") ? 8_000 : 0);
      return await get(key, ...rest);
    };
    const restoring = admin.restoreTopic("mails");
    await sleep(3_000);
    await Promise.allSettled([restoring, connect().queue(mails).add("during")]);
    void connect()
      .queue(mails)
      .work(({ data }) => runs.push(data));
    await sleep(20_000);
    expect(runs).toEqual(["before", "during"]);
  }));
