// A backup is one moment of the whole cluster, so a restore equals a power cut.

import { loadBackups } from "@millrace/broker";
import { expect, it } from "vitest";
import { withMethod } from "../../harnesses/sim/cluster/planted-bugs.js";
import { Site } from "../../harnesses/sim/site.js";
import { clientOf, finishShop, repeat, startShop } from "./shop.js";
import { numbered, valuesOf, World } from "./world.js";

const backups = await loadBackups();

/** Makes backups while the traffic goes on, and restores each. */
async function restoresOf(world: World, stop: () => Promise<unknown>, count = 3) {
  for (let round = 0; round < count; round++) {
    await world.prod.admin.backups.create();
  }
  await stop();
  const restores = [];
  for (const { name } of (await world.all()).slice(-count)) {
    restores.push(await world.restore({ atMs: name.timeMs }));
  }
  return restores;
}

it.each([1, 3])("has no record without its cause, with %i replicas", (replicationFactor) =>
  World.run(
    async (world) => {
      await world.prod.admin.createTopic("relay", { partitions: 6, replicationFactor });
      await world.prod.admin.backups.create();
      const producer = clientOf(world.prod).producer();
      const chains = numbered(3).map((chain) =>
        repeat((count) =>
          producer.send({ topic: "relay", partition: count % 6, value: `${chain}.${count}` }),
        ),
      );
      const stop = () => Promise.all(chains.map((end) => end()));
      for (const { report, site } of await restoresOf(world, stop)) {
        const values = new Set(valuesOf(await site.read("relay")));
        const causeOf = (value: string) => value.replace(/\d+$/, (it) => `${Math.max(0, +it - 1)}`);
        expect(values.size).toBeGreaterThan(5);
        expect([...values].filter((value) => !values.has(causeOf(value)))).toEqual([]);
        expect(report.isOneMoment).toBe(true);
      }
    },
    { nodes: 3 },
  ),
);

it.each([1, 3])("keeps transactions whole, with their positions and delays, on %i", (nodes) =>
  World.run(
    async (world) => {
      const stop = await startShop(world.simulation, world.prod);
      for (const { site } of await restoresOf(world, stop)) {
        const { invoices, orders, reminders } = await finishShop(world.simulation, site);
        expect(orders.length).toBeGreaterThan(5);
        expect({ invoices, reminders }).toEqual({ invoices: orders, reminders: orders });
      }
    },
    { nodes },
  ),
);

it("delivers delayed records after a restore, also to a partition that had deliveries", () =>
  World.run(async (world) => {
    await world.prod.admin.createTopic("reminders");
    const send = (site: Site, value: string, delayMs: number) =>
      clientOf(site)
        .producer({ compression: "gzip" })
        .send({ topic: "reminders", value: value.repeat(100), delayMs });
    await send(world.prod, "a", 10);
    await send(world.prod, "b", 30_000);
    await world.simulation.sleep(1000);
    await world.prod.admin.backups.create();
    const { site } = await world.restore();
    await send(site, "c", 10);
    await world.simulation.sleep(40_000);
    expect(valuesOf(await site.read("reminders")).map(([letter]) => letter)).toEqual([..."acb"]);
  }));

/** Runs `change` after the cut, while the store is too slow for any upload of records. */
async function duringUpload(world: World, delayMs: number, change: () => Promise<unknown>) {
  const put = world.store.put.bind(world.store);
  let isUploading = false;
  let slowUntilMs = 0;
  world.store.put = async (key, bytes) => {
    slowUntilMs = isUploading ? slowUntilMs : world.simulation.nowMs + delayMs;
    isUploading = true;
    await world.simulation.sleep(Math.max(0, slowUntilMs - world.simulation.nowMs));
    await put(key, bytes);
  };
  const backup = world.prod.admin.backups.create();
  await world.prod.until(() => isUploading);
  await change();
  await backup;
}

/** The uploads of this topic occupy all transfers, so that the next topic's upload begins late. */
async function withBusyTopic({ prod }: World): Promise<void> {
  await prod.admin.backups.create();
  await prod.admin.createTopic("busy", { partitions: 4 });
  for (const partition of [0, 1, 2, 3]) {
    await prod.write("busy", ["x"], partition);
  }
}

it("keeps a value that is replaced after the cut from compaction", () =>
  World.run(
    async (world) => {
      const { prod } = world;
      await withBusyTopic(world);
      const config = { "cleanup.policy": "compact", "segment.ms": "100" };
      await prod.admin.createTopic("prices", { config });
      await prod.write("prices", ["tea=old"]);
      await duringUpload(world, 20_000, async () => {
        for (const value of numbered(10)) {
          await prod.write("prices", [`tea=${value}`]);
          await world.simulation.sleep(1000);
        }
      });
      const { site } = await world.restore();
      expect(valuesOf(await site.read("prices"))).toEqual(["old"]);
      await prod.until(async () => !valuesOf(await prod.read("prices")).includes("old"));
    },
    { broker: { "log.cleaner.backoff.ms": "200" } },
  ));

it.each([
  ["a slow follower", "old"],
  ["a lost response", "v9"],
])("keeps a key that is compacted before %s makes the round repeat its upload", (fault, value) => {
  let leaderId = -1;
  let aroundUpload: ((send: () => Promise<unknown>) => Promise<unknown>) | undefined;
  const changeBroker = (parts) => {
    const request = (nodeId, api, body, options) => {
      const send = () => parts.nodes.request(nodeId, api, body, options);
      const hasPrices = api === "uploadPartitions" && nodeId === leaderId;
      return hasPrices && aroundUpload ? aroundUpload(send) : send();
    };
    return { ...parts, nodes: withMethod(parts.nodes, "request", request) };
  };
  return World.run(
    async (world) => {
      const { prod, simulation } = world;
      await prod.admin.backups.create();
      const config = { "cleanup.policy": "compact", "segment.ms": "100" };
      await prod.admin.createTopic("prices", {
        partitions: 2,
        config: { ...config, "min.insync.replicas": "3" },
      });
      const { partitions } = await prod.admin.describeTopic("prices");
      // The controller sends no request for the partitions that it leads itself.
      const { controllerId } = await prod.admin.describeCluster();
      const chosen = partitions.find((it) => it.leaderId !== controllerId);
      const write = (price: string) => prod.write("prices", [`tea=${price}`], chosen.partition);
      await write("old");
      leaderId = chosen.leaderId;
      const follower = prod.host.hosts.findIndex(
        ({ node }) => ![leaderId, controllerId].includes(node.nodeId),
      );
      aroundUpload = async (send) => {
        aroundUpload = undefined;
        await simulation.sleep(1000);
        if (fault === "a slow follower") {
          prod.machines[follower].pause(4_000);
        }
        const written = write("late");
        await simulation.sleep(100);
        const response = await send();
        await written;
        for (const newer of numbered(10)) {
          await write(newer);
          await simulation.sleep(1000);
        }
        return fault === "a lost response" ? Promise.reject(new Error(fault)) : response;
      };
      await prod.admin.backups.create();
      expect(valuesOf(await prod.read("prices"))).toContain("v9");
      const { report, site } = await world.restore();
      expect(valuesOf(await site.read("prices")).at(-1)).toBe(value);
      expect(report.isOneMoment).toBe(true);
    },
    { nodes: 3, broker: { "log.cleaner.backoff.ms": "200" }, planted: { changeBroker } },
  );
});

it.each([
  ["waits for the upload", 3_000, numbered(3)],
  ["gives a slow upload another cut", 60_000, ["v2", "later"]],
])("a trim %s", (_, delayMs, expected) =>
  World.run(async (world) => {
    const { prod } = world;
    await withBusyTopic(world);
    await prod.admin.createTopic("orders");
    await prod.write("orders", numbered(3));
    await duringUpload(world, delayMs, async () => {
      await prod.write("orders", ["later"]);
      await prod.admin.deleteRecords("orders", [{ partition: 0, beforeOffset: 2 }]);
    });
    const { report, site } = await world.restore();
    expect(valuesOf(await site.read("orders"))).toEqual(expected);
    expect(report.isOneMoment).toBe(true);
  }),
);

it("keeps the records of the cut from retention", () =>
  World.run(
    async (world) => {
      const { prod } = world;
      await withBusyTopic(world);
      const config = { "retention.bytes": "1000", "segment.bytes": "200" };
      await prod.admin.createTopic("orders", { config });
      await prod.write("orders", numbered(3));
      await duringUpload(world, 20_000, () => prod.write("orders", numbered(50, 3)));
      const { site } = await world.restore();
      expect(valuesOf(await site.read("orders"))).toEqual(numbered(3));
      await prod.until(async () => !valuesOf(await prod.read("orders")).includes("v0"));
    },
    { broker: { "log.retention.check.interval.ms": "1000" } },
  ));

it("a coordinator that freezes in the pause delays the other brokers by half a second", () =>
  World.run(async ({ simulation, store }) => {
    let frozenId = -1;
    const changeBroker = (parts) => {
      const request = (nodeId, api, body, options) => {
        const response = parts.nodes.request(nodeId, api, body, options);
        if (api === "takeCut" && body.step === "pause" && isArmed && frozenId < 0) {
          frozenId = parts.logs.nodeId;
          response.then(() => site.machines[indexOf(frozenId)].pause(2000));
        }
        return response;
      };
      return { ...parts, nodes: withMethod(parts.nodes, "request", request) };
    };
    let isArmed = false;
    const indexOf = (nodeId) => site.host.hosts.findIndex(({ node }) => node.nodeId === nodeId);
    const broker = { "remote.storage.url": "s3://bucket/prod" };
    const options = { nodes: 3, broker, objectStore: store, planted: { changeBroker } };
    const site = await Site.start(simulation, "three", options);
    await site.admin.createTopic("orders", { partitions: 3, replicationFactor: 1 });
    const { partitions } = await site.admin.describeTopic("orders");
    const longest = new Map();
    const writers = partitions.map(({ leaderId, partition }) => {
      const producer = clientOf(site).producer();
      return repeat(async () => {
        const sentMs = simulation.nowMs;
        await producer.send({ topic: "orders", partition, value: "x" });
        longest.set(leaderId, Math.max(longest.get(leaderId) ?? 0, simulation.nowMs - sentMs));
        await simulation.sleep(20);
      });
    });
    await simulation.sleep(1000);
    isArmed = true;
    await site.until(() => site.admin.backups.create().catch(() => false));
    await Promise.all(writers.map((stop) => stop()));
    longest.delete(frozenId);
    expect(Math.max(...longest.values())).toBeGreaterThan(450);
    expect(Math.max(...longest.values())).toBeLessThan(600);
    const { clusterId } = await site.admin.describeCluster();
    const newest = await backups.findBackup(store, site.client.runtime, { clusterId });
    expect(backups.isOneMoment(newest)).toBe(true);
  }));
