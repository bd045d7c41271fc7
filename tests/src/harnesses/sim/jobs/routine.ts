// The events of ordinary operation. None of them may make a healthy worker lose its job.

import type { Simulation } from "@millrace/simulation";
import type { BrokerHost } from "../broker-host.js";
import type { Site } from "../site.js";
import { type Fleet, reports } from "./fleet.js";

export interface Scene {
  readonly simulation: Simulation;
  readonly site: Site;
  readonly fleet: Fleet;
}

async function whenSafeToStop({ site }: Scene, nodeId: number): Promise<void> {
  await site.until(
    async () => site.machines.length === 1 || (await site.admin.safeToStop([nodeId])).isSafe,
  );
}

async function takeDown(
  scene: Scene,
  nodeId: number,
  how: (host: BrokerHost) => void,
): Promise<void> {
  const { site } = scene;
  await whenSafeToStop(scene, nodeId);
  const { brokers } = await site.admin.describeCluster();
  const url = brokers.find((broker) => broker.nodeId === nodeId)?.url ?? "";
  const host = site.host.hosts[Math.max(0, site.host.urls.indexOf(url))] as BrokerHost;
  const before = host.node;
  how(host);
  await site.until(() => host.isServing && host.node !== before);
}

async function somePartition({ simulation, site }: Scene) {
  const { partitions } = await site.admin.describeTopic(reports.name);
  return partitions[simulation.random.below(partitions.length)] as (typeof partitions)[number];
}

async function someLeader(scene: Scene): Promise<number> {
  let leaderId = -1;
  await scene.site.until(async () => {
    leaderId = (await somePartition(scene)).leaderId ?? -1;
    return leaderId >= 0;
  });
  return leaderId;
}

export const routine = {
  async "rolling restart"(scene: Scene): Promise<void> {
    for (const { nodeId } of (await scene.site.admin.describeCluster()).brokers) {
      await takeDown(scene, nodeId, (host) => host.stop(scene.simulation.random.below(2_000)));
    }
  },

  async "killed leader"(scene: Scene): Promise<void> {
    const downMs = 500 + scene.simulation.random.below(5_000);
    await takeDown(scene, await someLeader(scene), (host) => host.crash({}, downMs));
  },

  /** The workers' connections stay open, and nothing answers on them. */
  async "leader without power"(scene: Scene): Promise<void> {
    const downMs = 500 + scene.simulation.random.below(8_000);
    const how = { powerLoss: true, isSilent: true };
    await takeDown(scene, await someLeader(scene), (host) => host.crash(how, downMs));
  },

  /** The leader gives its replica to the broker that has none. */
  async "moved partition"(scene: Scene): Promise<void> {
    const { admin } = scene.site;
    const { leaderId, partition, replicas } = await somePartition(scene);
    const { brokers } = await admin.describeCluster();
    const spare = brokers.find(({ nodeId }) => !replicas.includes(nodeId));
    if (spare !== undefined) {
      const moved = replicas.map((nodeId) => (nodeId === leaderId ? spare.nodeId : nodeId));
      await admin.alterPartitionReassignments(reports.name, [{ partition, replicas: moved }]);
      await scene.site.until(async () => {
        const { partitions } = await admin.describeTopic(reports.name);
        return (
          partitions[partition]?.replicas.length === moved.length &&
          partitions[partition].replicas.includes(spare.nodeId)
        );
      });
    }
  },

  "proxy's reload"({ fleet, simulation, site }: Scene): void {
    for (const worker of fleet.machines) {
      for (const broker of site.machines) {
        simulation.network.reset(worker, broker);
      }
    }
  },

  async "shorter locks"({ site }: Scene): Promise<void> {
    await site.admin.alterConfig("cluster", {
      set: { "group.share.record.lock.duration.ms": 20_000 },
    });
  },

  deploy: ({ fleet }: Scene): Promise<void> => fleet.deploy(),

  "killed worker": ({ fleet }: Scene): void => fleet.killOne(),
} satisfies Record<string, (scene: Scene) => unknown>;
