import { expect, it } from "vitest";
import { batchOf, createTopic, produce } from "../testing/simulated-broker.js";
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
