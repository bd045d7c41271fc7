import { expect, it } from "vitest";
import { batchOf, createTopic, produce } from "../testing/simulated-broker.js";
import { SimulatedCluster } from "../testing/simulated-cluster.js";
import { answerHttp } from "./http.js";

it("/caughtupz waits for a restarted broker's replicas, and /readyz does not", () =>
  SimulatedCluster.run(async (cluster) => {
    const topicId = await createTopic(await cluster.client(0), "t", { replicationFactor: 3 });
    await cluster.kill(2);
    const leader = cluster.controller.image.topicsById.get(topicId)?.partitions[0]?.leader ?? 0;
    const batch = batchOf(cluster.simulation.node("client").runtime(), ["missed"]);
    await produce(await cluster.client(leader), topicId, batch);

    const { broker } = await cluster.start(2);
    const statusOf = async (path: string) => {
      const request = { method: "GET", path, headers: {}, remoteAddress: "127.0.0.1" };
      const sources = { health: () => broker.health(), url: "", otherUrls: [] };
      return (await answerHttp(request, sources as never)).status;
    };
    expect([await statusOf("/readyz"), await statusOf("/caughtupz")]).toEqual([200, 503]);
    await cluster.simulation.sleep(2000);
    expect(await statusOf("/caughtupz")).toBe(200);
  }));
