// A client of a cluster of three: it begins at any of them, and leaves those behind that the others left behind.

import type { NodeId, ResponseOf } from "@millrace/protocol";
import { describe, expect, it } from "vitest";
import type { ClusterClient } from "./cluster-client.js";
import type { FakeBroker } from "./test-support/fake-broker.js";
import { codeOf, inWorld, type World } from "./test-support/world.js";

const nodeIds = [1, 2, 3] as const;
const urlOf = (nodeId: NodeId): string => `ws://broker-${nodeId}:9092`;

interface Cluster {
  readonly brokers: readonly FakeBroker[];
  /** Whom metadata names; as the controller sees it. */
  readonly alive: Set<NodeId>;
  leader: { leaderId: NodeId; leaderEpoch: number };
}

async function startCluster(world: World): Promise<Cluster> {
  const alive = new Set<NodeId>(nodeIds);
  const brokers = await Promise.all(
    nodeIds.map((nodeId) => world.broker(`broker-${nodeId}`, { nodeId })),
  );
  const cluster: Cluster = { brokers, alive, leader: { leaderId: 1, leaderEpoch: 4 } };
  for (const broker of brokers) {
    broker.topics.set("t", 1);
    broker.handlers.metadata = ({ body }) => ({
      body: metadataOf(cluster, broker.metadata(body.topics)),
    });
  }
  return cluster;
}

function metadataOf(
  { alive, leader }: Cluster,
  own: ResponseOf<"metadata">,
): ResponseOf<"metadata"> {
  return {
    ...own,
    brokers: [...alive].map((nodeId) => ({ nodeId, url: urlOf(nodeId), rack: null })),
    topics: own.topics.map((topic) => ({
      ...topic,
      partitions: topic.partitions.map((partition) => ({ ...partition, ...leader })),
    })),
  };
}

const ask = (client: ClusterClient, nodeId: NodeId): Promise<unknown> =>
  client.request({ nodeId }, "describeCluster", {});

describe("a client of several brokers", () => {
  it.each(nodeIds)("begins at broker %i and finds the others", (first) =>
    inWorld(async (world) => {
      const { brokers } = await startCluster(world);
      const client = world.client({ bootstrap: urlOf(first) });
      await client.metadata.refresh();
      await Promise.all(nodeIds.map((nodeId) => ask(client, nodeId)));
      expect(brokers.map((broker) => broker.seen("describeCluster").length)).toEqual([1, 1, 1]);
    }),
  );

  it("asks for more addresses when the only one that it knows does not answer", () =>
    inWorld(async (world) => {
      const { brokers } = await startCluster(world);
      await brokers[0]?.stop();
      const first = ask(world.client({ bootstrap: urlOf(1) }), 1);
      await expect(first).rejects.toThrow("several brokers");
      await ask(world.client({ bootstrap: [urlOf(1), urlOf(2)] }), 2);
    }));

  it("does not wait for an address that swallows everything while others answer", () =>
    inWorld(async (world) => {
      await startCluster(world);
      world.simulation.node("broker-1").crash({ powerLoss: true, isSilent: true });
      world.simulation.node("broker-2").crash({ powerLoss: true, isSilent: true });
      const startedAtMs = world.simulation.nowMs;
      await world.client({ bootstrap: nodeIds.map(urlOf) }).request("any", "describeCluster", {});
      expect(world.simulation.nowMs - startedAtMs).toBeLessThan(2_500);
    }));

  it("drops what waits for a frozen node as soon as the others go on without it", () =>
    inWorld(async (world) => {
      const cluster = await startCluster(world);
      const client = world.client({ bootstrap: urlOf(2) });
      await client.metadata.topic("t");
      await ask(client, 1);
      world.simulation.node("broker-1").pause(60_000);
      const startedAtMs = world.simulation.nowMs;
      const waiting = codeOf(ask(client, 1));
      await world.simulation.sleep(4_100);
      cluster.alive.delete(1);
      cluster.leader = { leaderId: 2, leaderEpoch: 5 };
      expect(await waiting).toBe("NETWORK_EXCEPTION");
      expect(world.simulation.nowMs - startedAtMs).toBeLessThan(4_700);
      expect(client.metadata.cachedTopic("t")?.partitions[0]).toMatchObject(cluster.leader);
    }));

  it("waits for a slow node that the others count on, and for a long poll", () =>
    inWorld(async (world) => {
      const { brokers } = await startCluster(world);
      const [slow] = brokers;
      if (slow === undefined) {
        return;
      }
      slow.handlers.describeCluster = async () => {
        await world.simulation.sleep(20_000);
        return { body: slow.describeCluster() };
      };
      const client = world.client({ bootstrap: urlOf(1) });
      expect(await codeOf(ask(client, 1))).toBe("none");
      const counts = () => brokers.map((broker) => broker.seen("metadata").length);
      const asked = counts();
      slow.handlers.fetch = async () => {
        await world.simulation.sleep(10_000);
        return { body: { sessionId: 0, partitions: [] } };
      };
      const poll = { maxWaitMs: 10_000, minBytes: 1, maxBytes: 1, partitions: [] };
      const defaults = {
        replicaId: -1,
        isolationLevel: 0,
        sessionId: 0,
        sessionEpoch: -1,
        forgotten: [],
        rack: null,
      };
      await client.request({ nodeId: 1 }, "fetch", { ...defaults, ...poll });
      // The quiet node gets a ping every three seconds, and no other node is asked about it.
      expect(counts()).toEqual(asked.map((count, at) => count + (brokers[at] === slow ? 3 : 0)));
    }));

  it("asks different nodes for metadata: one that is cut off from the others still answers", () =>
    inWorld(async (world) => {
      const { brokers } = await startCluster(world);
      const client = world.client({ bootstrap: urlOf(1) });
      for (let count = 0; count < 12; count++) {
        await client.metadata.refresh();
      }
      expect(brokers.every((broker) => broker.seen("metadata").length > 0)).toBe(true);
    }));
});

describe("what an answer says about a leader", () => {
  it("is believed if it is news (etcd#15271)", () =>
    inWorld(async (world) => {
      await startCluster(world);
      const { metadata } = world.client({ bootstrap: urlOf(1) });
      const { topicId } = await metadata.topic("t");
      const leaderNow = (): unknown => metadata.cachedTopic("t")?.partitions[0];
      metadata.learnLeader(topicId, 0, { leaderId: 2, leaderEpoch: 4 });
      expect(leaderNow()).toMatchObject({ leaderId: 1, leaderEpoch: 4 });
      metadata.learnLeader(topicId, 0, { leaderId: 3, leaderEpoch: 5 });
      expect(leaderNow()).toMatchObject({ leaderId: 3, leaderEpoch: 5 });
      metadata.learnLeader(topicId, 7, { leaderId: 3, leaderEpoch: 9 });
      metadata.learnLeader("no such topic", 0, { leaderId: 3, leaderEpoch: 9 });
    }));
});
