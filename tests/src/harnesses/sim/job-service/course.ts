// Takes the shop through a failover, a restore and two promotions, each with unfinished orders. The last
// mirror runs the same release as the shop's second worker.

import assert from "node:assert/strict";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { loadBackups, loadMirrors } from "@millrace/broker";
import { DialError, FileError } from "@millrace/runtime";
import { SimObjectStore, Simulation } from "@millrace/simulation";
import { Millrace } from "millrace";
import { type Code, loadCode } from "../../../integration/releases/sample-cluster.js";
import { punctualMachine } from "../everything/machines.js";
import { Site } from "../site.js";
import { RETENTION_MS, Shop } from "./shop.js";

const quickRetention = { "log.retention.check.interval.ms": "1000" };

/** The release runs on today's simulated machines, so its classes must recognize their errors. */
async function loadEarlier(root: string): Promise<Code> {
  const entry = (path: string) => import(pathToFileURL(join(root, "packages", path)).href);
  const runtime = await entry("runtime/dist/index.mjs");
  for (const [name, today] of Object.entries({ DialError, FileError })) {
    if (runtime[name] !== today) {
      const value = (error: unknown): boolean =>
        error instanceof today || Function.prototype[Symbol.hasInstance].call(runtime[name], error);
      Object.defineProperty(runtime[name], Symbol.hasInstance, { value });
    }
  }
  await (await entry("broker/dist/index.mjs")).loadMirrors();
  return await loadCode(root);
}

async function startMirrorOf({ broker, server }: Code, simulation: Simulation): Promise<string> {
  const config = {
    host: "last",
    port: 9092,
    dataDirectory: "/data",
    nodeId: 0,
    broker: broker.parseBrokerConfig({ ...quickRetention, "log.reserve.bytes": "0" }),
    softwareVersion: "earlier",
  };
  await server.startNode({ runtime: punctualMachine(simulation, "last").runtime(), config });
  return "ws://last:9092";
}

/**
 * @param earlierRoot the built checkout of the second worker and the last mirror
 * @throws if an order is lost, or a feature fails on one of the clusters
 */
export async function runShop(earlierRoot: string, seed = 1): Promise<void> {
  // Virtual time does not wait for an import.
  const earlier = await loadEarlier(earlierRoot);
  const [backups] = await Promise.all([loadBackups(), loadMirrors()]);

  const simulation = new Simulation({ seed, maxVirtualMs: 900_000 });
  const objectStore = new SimObjectStore(simulation.node("bucket").runtime());
  const shop = new Shop(simulation, earlier);
  const startSite = (name: string, nodes = 1): Promise<Site> => {
    punctualMachine(simulation, `${name}-1`);
    const broker = { ...quickRetention, "remote.storage.url": `s3://bucket/${name}` };
    return Site.start(simulation, name, { nodes, broker, objectStore });
  };
  /** Leaves orders in every state behind, for longer than the retention. */
  const interrupt = async (): Promise<void> => {
    await shop.takeOrders();
    await shop.stop();
    await simulation.sleep(RETENTION_MS + 500);
  };
  const reopen = async (site: Site): Promise<void> => {
    await simulation.sleep(RETENTION_MS);
    await shop.start(site);
    await shop.check();
  };

  await simulation.run(async () => {
    const first = await startSite("first", 3);
    await shop.start(first);
    await shop.takeOrders();
    await simulation.sleep(2 * RETENTION_MS);
    const leaderId = (await first.admin.describeTopic("orders")).partitions[0]?.leaderId;
    const ordering = shop.takeOrders();
    first.host.hosts
      .find(({ node }) => node?.nodeId === leaderId)
      ?.crash({ powerLoss: true }, 5_000);
    await ordering;
    await simulation.sleep(10_000);
    await shop.check();

    await interrupt();
    await first.admin.backups.create();
    first.retire();
    const runtime = punctualMachine(simulation, "restored-1").runtime();
    const backup = await backups.findBackup(objectStore, runtime, {});
    await backups.restoreBackup(backup, { runtime, path: "/data", nodeId: 1 });
    const restored = await startSite("restored");
    await reopen(restored);

    const promoted = await startSite("promoted");
    await promoted.admin.mirrors.create("all", { from: restored.address, topics: "*" });
    await interrupt();
    await promoted.admin.mirrors.promote("all");
    restored.retire();
    await reopen(promoted);
    assert(shop.doneByEarlier > 0, "the second worker has had no order");

    const url = await startMirrorOf(earlier, simulation);
    const operator = new Millrace({
      runtime: simulation.node("operator").runtime(),
      bootstrap: url,
    });
    const { mirrors } = operator.admin({ timeoutMs: "2m" });
    await mirrors.create("last", { from: promoted.address, topics: "*" });
    await interrupt();
    await mirrors.promote("last");
    promoted.retire();
    await simulation.sleep(2 * RETENTION_MS);
    await shop.lastDay([url]);
  });
}
