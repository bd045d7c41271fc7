import { expect, it } from "vitest";
import { batchOf, createTopic, produce } from "../testing/simulated-broker.js";
import { SimulatedCluster } from "../testing/simulated-cluster.js";

const config = { "min.insync.replicas": "2", "max.message.bytes": "3000000" };

const leaderOf = (cluster, topicId) =>
  cluster.controller.image.topicsById.get(topicId).partitions[0].leader;

async function send(cluster, topicId, value) {
  const client = await cluster.client(leaderOf(cluster, topicId));
  const batch = batchOf(cluster.simulation.node("client").runtime(), [value]);
  return await produce(client, topicId, batch);
}

it("replicates batches that do not fit a response, although no write follows them", () =>
  SimulatedCluster.run(async (cluster) => {
    const client = await cluster.client(0);
    const topicIds = [];
    for (let count = 0; count < 12; count++) {
      topicIds.push(await createTopic(client, `t${count}`, { replicationFactor: 3, config }));
    }
    await cluster.simulation.sleep(1_000);
    const startMs = cluster.simulation.nowMs;
    const value = "x".repeat(1_100_000);
    const responses = await Promise.all(topicIds.map((topicId) => send(cluster, topicId, value)));
    expect(responses).toMatchObject(topicIds.map(() => ({ errorCode: 0, replicas: 3 })));
    expect(cluster.simulation.nowMs - startMs).toBeLessThan(2_000);
  }));

it("names a partition in health while its high watermark stays behind", () =>
  SimulatedCluster.run(
    async (cluster) => {
      const topicId = await createTopic(await cluster.client(0), "t", { replicationFactor: 3 });
      await send(cluster, topicId, "first");
      const leader = leaderOf(cluster, topicId);
      const stalls = () => cluster.nodes.get(leader).broker.health().stalls;
      const follower = leader === 2 ? 1 : 2;
      const log = cluster.nodes.get(follower).logs.getLog("t", 0);
      log.appendAsFollower = () => ({ ok: false, error: "CORRUPT_MESSAGE", message: "refused" });
      const sent = send(cluster, topicId, "second");
      await cluster.simulation.sleep(13_000);
      expect(stalls()).toEqual([expect.stringMatching(`t-0.*offset 1.*broker ${follower} `)]);

      delete log.appendAsFollower;
      await sent;
      await cluster.simulation.sleep(1_500);
      expect(stalls()).toEqual([]);
    },
    { "replica.lag.time.max.ms": "60000" },
  ));
