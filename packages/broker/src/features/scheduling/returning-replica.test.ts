// A replica of the schedule that was away while compaction removed the tombstones of its envelopes.

import { encodeEnvelope, RecordBatchBuilder, SCHEDULED_TOPIC } from "@millrace/protocol";
import { withBudgets } from "@millrace/runtime";
import { expect, it } from "vitest";
import { createTopic, produce } from "../../testing/simulated-broker.js";
import { SimulatedCluster } from "../../testing/simulated-cluster.js";

const AWAY = 2;
const MINUTE_MS = 60_000;

/** The schedule, with tombstones that stay for a second instead of a day. */
async function createSchedule({ controller }: SimulatedCluster): Promise<string> {
  const config = {
    "cleanup.policy": "compact",
    "message.timestamp.type": "LogAppendTime",
    "delete.retention.ms": "1000",
    "max.compaction.lag.ms": "5000",
  };
  const topic = { name: SCHEDULED_TOPIC, partitions: 1, replicationFactor: 3, isInternal: true };
  await controller.submit("createTopics", { topics: [{ ...topic, config }], validateOnly: false });
  return controller.image.topicsByName.get(SCHEDULED_TOPIC)?.topicId ?? "";
}

const returnAndLead = () =>
  SimulatedCluster.run(async (cluster) => {
    const { controller, simulation } = cluster;
    const { compute, random } = simulation.node("client").runtime();
    const topicId = await createTopic(await cluster.client(0), "t", { replicationFactor: 3 });
    const scheduleId = await createSchedule(cluster);
    const leader = () =>
      cluster.client(controller.image.topicsById.get(scheduleId)?.partitions[0]?.leader ?? -1);
    const schedule = async (...delaysMs: number[]): Promise<void> => {
      const builder = new RecordBatchBuilder();
      for (const timeMs of delaysMs) {
        const envelope = { topicId, partition: 0, isDelay: true, timeMs, key: null, value: null };
        const key = random.fill(new Uint8Array(16));
        builder.append({ key, value: encodeEnvelope(envelope), timestamp: 0 });
      }
      await produce(await leader(), scheduleId, builder.build({ compute }));
    };
    const delivered = () => cluster.nodes.get(0)?.logs.getLog("t", 0)?.logEndOffset;

    await simulation.sleep(1_000);
    await schedule(10_000, 20_000, 60 * MINUTE_MS, 60 * MINUTE_MS);
    await simulation.sleep(1_000);
    await cluster.kill(AWAY);
    await simulation.sleep(1_000);
    const cancelled = await (await leader()).request("changeScheduled", {
      partition: 0,
      id: { offset: 2, token: "" },
      name: null,
      time: null,
    });
    expect(cancelled.body).toEqual({ isChanged: true });
    await simulation.sleep(MINUTE_MS);
    await schedule(0);
    await simulation.sleep(6 * MINUTE_MS);
    expect(delivered()).toBe(3);

    await cluster.start(AWAY);
    await simulation.sleep(5_000);
    const partitions = [{ partition: 0, replicas: [AWAY] }];
    await controller.submit("alterPartitionReassignments", {
      topics: [{ name: SCHEDULED_TOPIC, replicationFactor: -1, partitions }],
    });
    await simulation.sleep(5_000);
    const everything = { partition: 0, topicId: null, after: null, limit: 9 };
    const { body } = await (await cluster.client(AWAY)).request("listScheduled", everything);
    expect({ delivered: delivered(), waiting: body.records.map(({ offset }) => offset) }).toEqual({
      delivered: 3,
      waiting: [3],
    });
  });

it.each([
  ["its log", 20_000],
  ["its saved index", 1],
])("neither repeats a record nor revives a cancelled one when it leads from %s", (_, saveRecords) =>
  withBudgets(
    ({ defaultLimit, name }) => (name === "delay.save.records" ? saveRecords : defaultLimit),
    returnAndLead,
  ),
);
