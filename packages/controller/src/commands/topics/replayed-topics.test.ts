import { createSimRuntime } from "@millrace/simulation";
import { LogManager } from "@millrace/storage";
import { expect, it } from "vitest";
import { Controller } from "../../controller.js";
import { topicConfig } from "../../image/metadata-image.js";

const MIB = 1024 * 1024;
const policy = {
  defaultPartitions: 1,
  defaultReplicationFactor: 1,
  clampReplication: false,
  maxPartitionsPerTopic: 100,
  maxPartitions: 100,
  topicDefaults: {},
};

it("gives the internal topics of 0.8.0 small segments once, and keeps an operator's size", async () => {
  const { simulation, runtime } = createSimRuntime();
  await simulation.run(async () => {
    const logs = await LogManager.open({ runtime, path: "/data", nodeId: 0 });
    const controller = await Controller.open({ runtime, logs, nodeId: 0, policy });
    const start = (number: number) =>
      controller.submit("registerBroker", {
        nodeId: 0,
        incarnationId: `00000000-0000-4000-8000-00000000001${number}`,
        directoryId: "00000000-0000-4000-8000-000000000002",
        url: null,
        rack: null,
        softwareVersion: "1.0.0",
      });
    const before = { __consumer_offsets: 100, __millrace_scheduled: 50, __millrace_schemas: 100 };
    const sizes = () =>
      Object.keys(before).map(
        (name) => Number(topicConfig(controller.image, name).get("segment.bytes")) / MIB,
      );
    await start(1);
    const topics = Object.entries(before).map(([name, size]) => ({
      name,
      partitions: 1,
      replicationFactor: 1,
      isInternal: true,
      config: { "cleanup.policy": "compact", "segment.bytes": String(size * MIB) },
    }));
    await controller.submit("createTopics", { topics, validateOnly: false });
    expect(sizes()).toEqual([100, 50, 100]);
    await start(2);
    expect(sizes()).toEqual([2, 50, 100]);

    const operations = [{ key: "segment.bytes", operation: "set", value: String(100 * MIB) }];
    const resources = [{ type: "topic", name: "__consumer_offsets", operations }];
    await controller.submit("alterConfigs", { resources, validateOnly: false });
    await start(3);
    expect(sizes()).toEqual([100, 50, 100]);
    await controller.close();
    await logs.close();
  });
});
