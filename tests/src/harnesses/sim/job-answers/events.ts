// The events of a seed. None of them may change an answer about a job.

import { loadBackups } from "@millrace/broker";
import type { BrokerHost } from "../broker-host.js";
import { punctualMachine } from "../everything/machines.js";
import { QUEUE } from "./application.js";
import { Caller } from "./caller.js";
import type { World } from "./world.js";

const backups = await loadBackups();

const BACKLOG_MS = 2_500;
const LOST_JOBS = 3;

function takeDown(world: World, how: (host: BrokerHost, downMs: number) => void): Promise<void> {
  const { app, site } = world;
  const host = app.pick(site.host.hosts);
  const before = host.node;
  return world.outage(async () => {
    how(host, app.pick([200, 3_000]));
    await site.until(() => host.isServing && host.node !== before);
  });
}

/** Stops the workers first, so that jobs in all states are left. */
async function stopApplication(world: World): Promise<void> {
  await world.app.stopWorkers();
  await world.stopCallers();
}

export const events = {
  failover: (world) => takeDown(world, (host, downMs) => host.crash({ powerLoss: true }, downMs)),

  restart: (world) => takeDown(world, (host, downMs) => host.stop(downMs)),

  async "added partitions"({ app, simulation, site }) {
    const hasWorkers = app.pick([true, false]);
    if (!hasWorkers) {
      await app.stopWorkers();
    }
    const { partitions } = await site.admin.describeTopic(QUEUE);
    await site.admin.createPartitions(QUEUE, partitions.length + 2, { allowReordering: true });
    await simulation.sleep(BACKLOG_MS);
    if (!hasWorkers) {
      app.startWorkers(site);
    }
  },

  pause: (world) =>
    world.withCaller(async ({ queue }) => {
      const { app, simulation } = world;
      await queue.pause();
      const fromMs = simulation.nowMs;
      await simulation.sleep(BACKLOG_MS);
      app.history.pauses.push({ fromMs, toMs: simulation.nowMs });
      await queue.resume();
    }),

  schedule: (world) =>
    world.withCaller(async ({ queue }) => {
      const { app } = world;
      const { id } = await queue.schedule("daily", { everyMs: "1d" }, app.drawJob());
      const answers = [
        await queue.unschedule(app.pick([id, "daily"])),
        await queue.unschedule("daily"),
      ];
      if (answers.join() !== "true,false") {
        app.history.problems.push(`two calls of unschedule gave ${answers.join(" and ")}`);
      }
    }),

  async "restored copy"({ simulation, site: { admin } }) {
    await admin.backups.create();
    await admin.restoreTopic(QUEUE, { as: `copy-${Math.round(simulation.nowMs)}` });
  },

  /** The jobs after the backup are lost, and new jobs get their offsets. */
  async restore(world) {
    const { app, simulation, site, store } = world;
    await stopApplication(world);
    await world.outage(async () => {
      const { clusterId } = await site.admin.describeCluster();
      const atMs = (await site.admin.backups.create()).timeMs ?? 0;
      await world.withCaller(async ({ queue }) => {
        for (let count = 0; count < LOST_JOBS; count++) {
          app.generatedIds.push((await queue.add(app.drawJob())).jobId);
        }
        await queue.clear();
      });
      site.retire();
      const name = world.newSiteName();
      const runtime = punctualMachine(simulation, `${name}-1`).runtime();
      const backup = await backups.findBackup(store, runtime, { clusterId, atMs });
      await backups.restoreBackup(backup, { runtime, path: "/data", nodeId: 1 });
      world.site = await world.startSite(name);
      world.startApplication();
    });
  },

  /** A program that still has the old address tries to remove jobs. */
  async "switch-over"(world) {
    const { app, site: old } = world;
    const next = await world.startSite(world.newSiteName());
    await world.enforceAcls(next);
    await next.admin.mirrors.create("all", { from: old.address, topics: "*" });
    await stopApplication(world);
    await world.outage(async () => {
      await next.admin.mirrors.promote("all");
      const straggler = new Caller(app, old, { refusal: "POLICY_VIOLATION" });
      await world.withCaller(async (caller) => {
        await caller.change("remove", app.drawId());
        await caller.change("retryNow", app.drawId());
        await caller.clear();
      }, straggler);
      old.retire();
      world.site = next;
      world.startApplication();
    });
  },
} satisfies Record<string, (world: World) => Promise<void>>;
