// A member of a classic Kafka group commits no leader epoch, so its coordinator asks the leader for one.

import { decodeResponse, encodeRequest } from "@millrace/kafka-protocol";
import { expect, it } from "vitest";
import { numbered, World } from "../backups/world.js";

const groupId = "billing";
const SESSION_TIMEOUT_MS = 10_000;
/** Those of kafkajs. */
const versions = {
  findCoordinator: 2,
  joinGroup: 3,
  syncGroup: 3,
  heartbeat: 3,
  offsetCommit: 5,
  offsetFetch: 4,
};

/** Returns a function that sends a request on one connection, without waiting for earlier responses. */
async function connect({ simulation }: World, host: string) {
  const waiting = [];
  const { network } = simulation.node("kafka-client").runtime();
  const limits = { maxFrameBytes: 1 << 20, connectTimeoutMs: 5_000 };
  const connection = await network.dial(`tcp://${host}:9092`, limits, () => ({
    onMessage: (message) => waiting.shift()(message.slice()),
    onClose() {},
  }));
  return async (name, body) => {
    const apiVersion = versions[name];
    connection.send(encodeRequest(name, { apiVersion, correlationId: 1, clientId: "shop" }, body));
    return decodeResponse(name, apiVersion, await new Promise((it) => waiting.push(it))).body;
  };
}

async function coordinatorOf(world: World) {
  const ask = await connect(world, world.prod.machines[0].name);
  let found = { errorCode: -1, host: "", nodeId: -1 };
  await world.prod.until(async () => {
    found = await ask("findCoordinator", { key: groupId });
    return found.errorCode === 0;
  });
  await world.simulation.sleep(2_000);
  return { nodeId: found.nodeId, ask: await connect(world, found.host) };
}

/** Joins the group, and finds a partition of 20 records whose leader is neither coordinator nor controller. */
async function join(world: World, options) {
  const { prod } = world;
  await prod.admin.createTopic("orders", { partitions: 3, ...options });
  const { ask, nodeId } = await coordinatorOf(world);
  const { controllerId } = await prod.admin.describeCluster();
  const { partitions } = await prod.admin.describeTopic("orders");
  const { partition, replicas } = partitions.find(
    (it) => ![nodeId, controllerId].includes(it.replicas[0]),
  );
  const indexOf = (id) => prod.host.hosts.findIndex(({ node }) => node?.nodeId === id);
  const { generationId, memberId } = await ask("joinGroup", {
    groupId,
    sessionTimeoutMs: SESSION_TIMEOUT_MS,
    rebalanceTimeoutMs: 30_000,
    memberId: "",
    protocolType: "consumer",
    protocols: [{ name: "range", metadata: new Uint8Array() }],
  });
  const member = { groupId, generationId, memberId };
  await ask("syncGroup", { ...member, assignments: [] });
  await prod.write("orders", numbered(20), partition);
  return {
    partition,
    leader: indexOf(replicas[0]),
    coordinator: indexOf(nodeId),
    heartbeat: async () => (await ask("heartbeat", member)).errorCode,
    async commit(committedOffset) {
      const entry = { partitionIndex: partition, committedOffset, committedMetadata: null };
      const { topics } = await ask("offsetCommit", {
        ...member,
        generationIdOrMemberEpoch: generationId,
        topics: [{ name: "orders", partitions: [entry] }],
      });
      return topics[0].partitions[0].errorCode;
    },
    async committed() {
      const topics = [{ name: "orders", partitionIndexes: [partition] }];
      const response = await (await coordinatorOf(world)).ask("offsetFetch", { groupId, topics });
      return response.topics[0].partitions[0].committedOffset;
    },
  };
}

const UNSYNCED = { replicationFactor: 1, config: { flush: "os", "flush.ms": "600000" } };

it.each([
  ["stays through a change of the leader", { replicationFactor: 3 }, "before", 20],
  ["goes back to the start of a loss", UNSYNCED, "before", 0],
  ["goes back also if it was committed without a leader", UNSYNCED, "after", 0],
])("the position %s", (_, options, when, expected) =>
  World.run(
    async (world) => {
      const { prod, simulation } = world;
      const { commit, committed, leader, partition } = await join(world, options);
      const crash = () =>
        prod.host.hosts[leader].crash({ powerLoss: true, model: "nothing" }, 30_000);
      if (when === "after") {
        crash();
      }
      expect(await commit(20)).toBe(0);
      if (when === "before") {
        crash();
      }
      await simulation.sleep(60_000);
      expect((await prod.endOffsets("orders"))[partition]).toBe(expected);
      await prod.write("orders", numbered(30, 100), partition);
      expect(await committed()).toBe(expected);
    },
    { nodes: 3 },
  ),
);

it("a leader that the coordinator cannot reach does not make commits pile up before the heartbeats", () =>
  World.run(
    async (world) => {
      const { prod, simulation } = world;
      const { commit, committed, coordinator, heartbeat, leader } = await join(world, {
        replicationFactor: 1,
      });
      simulation.network.partition(prod.machines[leader].name, prod.machines[coordinator].name);
      // The group's own log stops waiting for that broker.
      for (let count = 0; count < 25; count++) {
        void heartbeat();
        await simulation.sleep(2_000);
      }
      const all = [];
      // As `commitAsync` after each poll.
      for (let count = 0; count < 100; count++) {
        const sentAtMs = simulation.nowMs;
        const responses = Promise.all([commit(20), heartbeat()]);
        void responses.then((codes) => all.push({ codes, ms: simulation.nowMs - sentAtMs }));
        await simulation.sleep(200);
      }
      await simulation.sleep(10_000);
      expect(all).toHaveLength(100);
      expect(new Set(all.flatMap(({ codes }) => codes))).toEqual(new Set([0]));
      expect(Math.max(...all.map(({ ms }) => ms))).toBeLessThan(3_500);
      simulation.network.heal();
      expect(await committed()).toBe(20);
    },
    { nodes: 3 },
  ));
