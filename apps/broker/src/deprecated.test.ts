import { type BrokerConfig, parseBrokerConfig } from "@millrace/broker";
import { ClusterClient } from "@millrace/client-core";
import { EARLIEST_TIMESTAMP, LATEST_TIMESTAMP } from "@millrace/protocol";
import { Simulation } from "@millrace/simulation";
import { expect, it } from "vitest";
import { serverDefaults, startNode } from "./index.js";

function withNode<T>(broker: BrokerConfig, use: (client: ClusterClient) => Promise<T>) {
  const simulation = new Simulation({ seed: 1 });
  return simulation.run(async () => {
    const topics = [{ name: "t", partitions: -1, replicationFactor: 1, config: {} }];
    const node = await startNode({
      runtime: simulation.node("broker").runtime(),
      config: {
        ...serverDefaults,
        host: "broker",
        dataDirectory: "/data",
        broker,
        topics,
        softwareVersion: "1",
      },
    });
    const client = new ClusterClient({
      runtime: simulation.node("client").runtime(),
      bootstrap: node.url,
    });
    const result = await use(client);
    await client.close();
    await node.stop();
    return result;
  });
}

const parsed = parseBrokerConfig({ "num.partitions": "2" });
const onlyFields = Object.fromEntries(
  Object.entries(parsed).filter(([name]) => !/\.|groups|transactions/.test(name)),
);

it.each([
  ["the parsed value", parsed, 2],
  ["a changed field", { ...parsed, numPartitions: 3 }, 3],
  ["a changed key", { ...parsed, "num.partitions": 4 }, 4],
  ["an object without dotted keys", { ...onlyFields, numPartitions: 5 } as BrokerConfig, 5],
])("a topic gets its partitions from %s", async (_, broker, expected) => {
  const topic = await withNode(broker, (client) => client.metadata.topic("t"));
  expect(parsed.numPartitions).toBe(2);
  expect(topic.partitions).toHaveLength(expected);
});

it("listOffsets answers several times of one partition", async () => {
  const { body } = await withNode(parsed, async (client) => {
    const { topicId } = await client.metadata.topic("t");
    const partitions = [EARLIEST_TIMESTAMP, LATEST_TIMESTAMP, 5, 6].map((timestamp) => ({
      topicId,
      partition: 0,
      currentLeaderEpoch: -1,
      timestamp,
    }));
    return client.request("any", "listOffsets", { isolationLevel: 0, partitions });
  });
  expect(body.partitions.map(({ errorCode }) => errorCode)).toEqual([0, 0, 0, 0]);
});
