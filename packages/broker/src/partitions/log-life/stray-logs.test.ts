import { expect, it } from "vitest";
import { createTopic, World } from "../../testing/simulated-broker.js";
import { PartitionSet } from "../partition-set.js";

it("starts while its replicas move away, and deletes each of their logs once", () =>
  World.run(async ({ world, client, running }) => {
    const topicId = await createTopic(client, "t", { partitions: 3 });
    const { image, nodeId } = running.controller;
    const topic = structuredClone(image.topicsById.get(topicId));
    const listeners = [];
    const assign = (partition, replicas) => {
      topic.partitions[partition].replicas = replicas;
      for (const listener of listeners) {
        listener([{ kind: "partitionChange", body: { topicId, partition } }]);
      }
    };
    const controller = {
      nodeId,
      image: { ...image, topicsById: new Map([[topicId, topic]]) },
      replayedRemovals: new Set(),
      subscribe: (listener) => listeners.push(listener),
      onController: () => () => {},
    };
    const getLog = (name, partition) => running.logs.getLog(name, partition);
    const logs = {
      getLog,
      names: running.logs.names,
      logs: () => [0, 1, 2].flatMap((partition) => getLog("t", partition) ?? []),
      async deleteLog(log) {
        if (log.partition === 1) {
          assign(2, [nodeId, 7]);
          await world.simulation.sleep(100);
          assign(0, [7]);
          assign(2, [7]);
          await world.simulation.sleep(1_000);
        }
        await running.logs.deleteLog(log);
      },
    };
    assign(1, [7]);

    const runtime = world.simulation.node("broker").runtime();
    const options = { controller, logs, runtime, topicDefaults: {}, recordIdsMax: 1_000 };
    const set = await PartitionSet.open(options);

    expect([[...set], logs.logs()]).toEqual([[], []]);
  }));
