// The balancer with whole brokers, in virtual time.

import { Producer } from "@millrace/client-producer";
import { Simulation } from "@millrace/simulation";
import { expect, it } from "vitest";
import { Site } from "../../harnesses/sim/site.js";

const quick = { "balancer.settle.ms": 1_000, "balancer.repair.after.ms": 10_000 };

function withSite(nodes, test) {
  const simulation = new Simulation({ seed: 1 });
  return simulation.run(async () =>
    test(await Site.start(simulation, "eu", { nodes }), simulation),
  );
}

const untilReplicas = (site, counts) =>
  site.until(
    async () => {
      const { brokers, plannedCount, runningCount } = await site.admin.describeBalance();
      const found = brokers.map(({ replicas }) => replicas).sort((one, other) => one - other);
      return plannedCount + runningCount === 0 && found.join() === counts.join();
    },
    async () => JSON.stringify(await site.admin.describeBalance()),
  );

async function placeOn({ admin }, replicas) {
  const { partitions } = await admin.describeTopic("t");
  await admin.alterPartitionReassignments(
    "t",
    partitions.map(({ partition }) => ({ partition, replicas })),
  );
}

it("a new broker has the balancer on", () =>
  withSite(1, async ({ admin }) => {
    await admin.createTopic("t");
    expect(await admin.rebalance()).toMatchObject({ mode: "on", plannedCount: 0 });
    expect(await admin.spreadTopic("t")).toEqual([]);
    await expect(admin.unpinPartitions("t", { partitions: [5] })).rejects.toMatchObject({
      code: "UNKNOWN_TOPIC_OR_PARTITION",
    });
  }));

it("a controller that dies in the middle of a plan loses its replicas and its vote", () =>
  withSite(5, async (site, simulation) => {
    const { admin } = site;
    await admin.alterConfig("cluster", { set: quick });
    await admin.createTopic("t", { partitions: 12 });
    const { brokers, controllerId } = await admin.describeCluster();
    await placeOn(
      site,
      brokers.slice(0, 3).map(({ nodeId }) => nodeId),
    );
    await site.write("t", ["a", "b"]);
    await untilReplicas(site, [0, 0, 12, 12, 12]);
    await admin.unpinPartitions("t");
    await simulation.sleep(2_000);
    expect((await admin.describeBalance()).plannedCount).toBeGreaterThan(0);
    site.host.hosts.find(({ node }) => node.nodeId === controllerId).crash({}, 40_000);
    await untilReplicas(site, [0, 9, 9, 9, 9]);
    const voters = (await admin.quorum.describe()).voters.map(({ nodeId }) => nodeId);
    expect([voters.length, voters.includes(controllerId)]).toEqual([3, false]);
    await untilReplicas(site, [7, 7, 7, 7, 8]);
    expect(await site.read("t")).toHaveLength(2);
  }));

it("moving an only replica loses no record that acks=1 acknowledged", () =>
  withSite(2, async (site, simulation) => {
    await site.admin.createTopic("t", { partitions: 1 });
    const { brokers } = await site.admin.describeCluster();
    const producer = new Producer({ client: site.client, acks: 1, idempotent: false });
    const sent = [];
    for (let move = 0; move < 6; move++) {
      await placeOn(site, [brokers[move % 2].nodeId]);
      for (const endMs = simulation.nowMs + 500; simulation.nowMs < endMs;) {
        sent.push(producer.send({ topic: "t", value: String(sent.length) }));
        await simulation.sleep(2);
      }
    }
    await Promise.all(sent);
    await untilReplicas(site, [0, 1]);
    expect(new Set((await site.records("t")).map(({ value }) => value)).size).toBe(sent.length);
  }));

it("a disk that fills up sheds a replica", () =>
  withSite(2, async (site) => {
    await site.admin.createTopic("t", { partitions: 2 });
    for (const partition of [0, 1]) {
      await site.write("t", ["x".repeat(900_000)], partition);
    }
    const [, { disk }] = site.machines;
    disk.setCapacity(disk.usedBytes + 100_000);
    await site.admin.alterConfig("cluster", { set: quick });
    await site.until(() => disk.availableBytes > 900_000);
    await untilReplicas(site, [0, 2]);
    expect(await site.read("t")).toHaveLength(2);
  }));

it("a dead broker takes settings, and its only replicas can be given up", () =>
  withSite(3, async (site, simulation) => {
    const { admin } = site;
    await admin.createTopic("t", { partitions: 3, replicationFactor: 1 });
    const { controllerId } = await admin.describeCluster();
    const host = site.host.hosts.find(({ node }) => node.nodeId !== controllerId);
    const { nodeId } = host.node;
    host.crash({}, 600_000);
    await simulation.sleep(10_000);
    const debug = { set: { "log.level": "debug" } };
    await admin.alterConfig({ broker: nodeId }, debug);
    await expect(admin.alterConfig({ broker: 9 }, debug)).rejects.toThrow('no broker "9"');
    await admin.drainBroker(nodeId);
    await simulation.sleep(1_000);
    expect(JSON.stringify((await admin.describeCluster()).problems)).toContain("may hold them up");
    await admin.electLeaders("unclean");
    await simulation.sleep(2_000);
    const { partitions } = await admin.describeTopic("t");
    expect(partitions.flatMap(({ replicas }) => replicas)).not.toContain(nodeId);
  }));

it("a leader that has moved away names its successor to the batches in flight", () =>
  withSite(2, async (site, simulation) => {
    const { admin, client } = site;
    await admin.createTopic("t", { partitions: 1, replicationFactor: 1 });
    const errors = new Set();
    const request = client.request.bind(client);
    client.request = async (target, api, ...rest) => {
      const answer = await request(target, api, ...rest);
      const [{ currentLeader, errorCode = 0 }] = api === "produce" ? answer.body.partitions : [{}];
      if (errorCode !== 0) {
        errors.add(
          `${errorCode}, ${currentLeader?.leaderId === target.nodeId ? "itself" : "other"}`,
        );
      }
      return answer;
    };
    const producer = new Producer({ client, lingerMs: 0 });
    const sent = [];
    for (let index = 0; index < 1500; index++) {
      if (index % 250 === 0) {
        sent.push(placeOn(site, [(index / 250) % 2]));
      }
      sent.push(producer.send({ topic: "t", value: "x" }));
      await simulation.sleep(0.5);
    }
    await Promise.all(sent);
    expect(errors).toContain("6, other");
    expect(errors).not.toContain("100, itself");
    expect(await site.records("t")).toHaveLength(1500);
  }));

it.each([3, 4])("draining a voter while another is down keeps the quorum of %i brokers", (count) =>
  withSite(count, async (site, simulation) => {
    const { admin } = site;
    const voterIds = async () => (await admin.quorum.describe()).voters.map(({ nodeId }) => nodeId);
    await site.until(async () => (await voterIds()).length === 3);
    const { controllerId } = await admin.describeCluster();
    const [drained, down] = (await voterIds()).filter((nodeId) => nodeId !== controllerId);
    site.host.hosts.find(({ node }) => node.nodeId === down).crash({}, 60_000);
    await simulation.sleep(3_000);

    await expect(admin.quorum.alterVoters([down], { timeoutMs: 2_000 })).rejects.toThrow(
      `broker ${down} does not respond`,
    );
    await admin.drainBroker(drained);
    await simulation.sleep(5_000);

    await admin.createTopic("t", { replicationFactor: 1, timeoutMs: 5_000 });
    expect((await voterIds()).includes(drained)).toBe(count === 3);
    await simulation.sleep(60_000);
    expect(await voterIds()).not.toContain(drained);
  }),
);
