import { Simulation } from "@millrace/simulation";
import { Millrace } from "millrace";
import { expect, it } from "vitest";
import { ClusterHost } from "../../harnesses/sim/cluster/cluster-host.js";
import { planted } from "../../harnesses/sim/cluster/planted-bugs.js";

it("three hosts with three nodes each lose nothing, and keep a controller, when any host dies", () => {
  const simulation = new Simulation({ seed: 1 });
  return simulation.run(async () => {
    const options = { broker: {}, planted: planted(undefined), decorate: (runtime) => runtime };
    const cluster = new ClusterHost({ ...options, simulation, nodes: 9, nodesPerHost: 3 });
    const hosts = [0, 3, 6].map((first) => cluster.hosts.slice(first, first + 3));
    // The first host has all voters before the others join.
    for (const nodes of hosts) {
      for (const node of nodes) {
        node.start();
      }
      await simulation.sleep(10_000);
    }
    const client = new Millrace({
      runtime: simulation.node("client").runtime(),
      bootstrap: cluster.urls,
    });
    const admin = client.admin();
    const hostsOf = (nodeIds) =>
      nodeIds
        .map((id) => hosts.findIndex((nodes) => nodes.some(({ node }) => node?.nodeId === id)))
        .sort();
    const { voters } = await admin.quorum.describe();
    expect(hostsOf(voters.map(({ nodeId }) => nodeId))).toEqual([0, 1, 2]);
    await admin.createTopic("orders", { partitions: 9 });
    const { partitions } = await admin.describeTopic("orders");
    expect(partitions.map(({ replicas }) => hostsOf(replicas))).toEqual(
      partitions.map(() => [0, 1, 2]),
    );
    expect(new Set(partitions.map(({ leaderId }) => leaderId)).size).toBe(9);

    const producer = client.producer();
    const sendToAll = () =>
      Promise.all(
        partitions.map((_, partition) => producer.send({ topic: "orders", partition, value: "a" })),
      );
    await sendToAll();
    for (const [index, nodes] of hosts.entries()) {
      for (const node of nodes) {
        node.crash({ powerLoss: true }, 30_000);
      }
      const startMs = simulation.nowMs;
      await admin.createTopic(`without-${index}`, { replicationFactor: 2 });
      expect((await sendToAll()).map(({ offset }) => offset)).toEqual(
        partitions.map(() => index + 1),
      );
      expect(simulation.nowMs - startMs).toBeLessThan(30_000);
      await simulation.sleep(45_000);
    }
    await client.close();
  });
});
