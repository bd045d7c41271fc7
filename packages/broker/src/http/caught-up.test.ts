import { expect, it } from "vitest";
import { batchOf, createTopic, produce, World } from "../testing/simulated-broker.js";
import { SimulatedCluster } from "../testing/simulated-cluster.js";

it("/caughtupz waits for a restarted broker's replicas, and /readyz does not", () =>
  SimulatedCluster.run(async (cluster) => {
    const topicId = await createTopic(await cluster.client(0), "t", { replicationFactor: 3 });
    await cluster.kill(2);
    const leader = cluster.controller.image.topicsById.get(topicId)?.partitions[0]?.leader ?? 0;
    const batch = batchOf(cluster.simulation.node("client").runtime(), ["missed"]);
    await produce(await cluster.client(leader), topicId, batch);

    await cluster.start(2);
    const statusOf = async (path: string) =>
      (await cluster.simulation.node("client").request(`http://node-2:9092${path}`)).status;
    expect([await statusOf("/readyz"), await statusOf("/caughtupz")]).toEqual([200, 503]);
    await cluster.simulation.sleep(2000);
    expect(await statusOf("/caughtupz")).toBe(200);
  }));

it("/caughtupz waits for the coordinators that load after a start", () => {
  const world = new World();
  const { simulation } = world;
  const probe = (path: string) => simulation.node("client").request(`http://broker:9092${path}`);
  return simulation.run(async () => {
    const first = await world.start();
    const client = await world.client();
    await createTopic(client, "t");
    await client.request("findCoordinator", { groupIds: ["billing"] });
    await client.request("consumerGroupHeartbeat", {
      groupId: "billing",
      memberId: "a",
      memberEpoch: 0,
      partitions: [],
      maxWaitMs: 0,
      settings: {
        topics: ["t"],
        pattern: null,
        instanceId: null,
        assignor: null,
        sessionTimeoutMs: 0,
        rebalanceTimeoutMs: 0,
      },
    });
    await first.stop();

    simulation.node("broker").disk.impair({ kind: "read", delayMs: 300 });
    const second = await world.start();
    expect(second.broker.health().coordinatorsLoading).toBeGreaterThan(0);
    expect([await probe("/readyz"), await probe("/caughtupz")]).toMatchObject([
      { status: 200 },
      { status: 503 },
    ]);
    await simulation.sleep(2_000);
    expect(await probe("/caughtupz")).toMatchObject({ status: 200 });
    await second.stop();
  });
});
