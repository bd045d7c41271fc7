import { parseBrokerConfig } from "@millrace/broker";
import { ClusterClient } from "@millrace/client-core";
import { RecordBatchBuilder } from "@millrace/protocol";
import type { ServerRuntime } from "@millrace/runtime";
import { type SimNode, Simulation } from "@millrace/simulation";
import { CLEAN_SHUTDOWN_FILE } from "@millrace/storage";
import { expect, it } from "vitest";
import { startNode } from "./node.js";
import type { NodeConfig } from "./node-config.js";

const names = ["a", "b", "c"];
const config: NodeConfig = {
  host: "0.0.0.0",
  port: 9092,
  dataDirectory: "/data",
  clusterSecret: "a-secret-of-many-characters",
  join: names.map((name) => `ws://${name}:9092`),
  broker: parseBrokerConfig(),
  topics: [{ name: "t", partitions: 1, replicationFactor: 3, config: { flush: "os" } }],
  softwareVersion: "1.2.3",
};

const start = (machine: SimNode, signal?: AbortSignal) =>
  startNode({ runtime: machine.runtime(), config, signal });

/** Appends one record, and waits for all replicas. */
async function append(runtime: ServerRuntime) {
  const client = new ClusterClient({ runtime, bootstrap: config.join });
  const topic = await client.metadata.topic("t");
  const nodeId = topic.partitions[0].leaderId;
  const builder = new RecordBatchBuilder();
  builder.append({ key: null, value: "x".repeat(20_000), timestamp: runtime.clock.nowMs() });
  const batch = builder.build({ compute: runtime.compute });
  const partitions = [{ topicId: topic.topicId, partition: 0, recordsLength: batch.length }];
  const request = { acks: -1, timeoutMs: 5000, partitions };
  const { body } = await client.request({ nodeId }, "produce", request, { records: [batch] });
  await client.close();
  return { leader: nodeId, ...body.partitions[0] };
}

it.each([1, 2])(
  "flush=os survives the leader's power cut, though its next start is interrupted (seed %i)",
  async (seed) => {
    const simulation = new Simulation({ seed });
    const machines = names.map((name) => simulation.node(name));
    const client = simulation.node("client").runtime();
    const startAll = async (group: SimNode[]) => {
      const nodes = await Promise.all(group.map((machine) => start(machine)));
      await simulation.sleep(20_000);
      return nodes;
    };
    await simulation.run(async () => {
      const before = await startAll(machines);
      const { leader: leaderId } = await append(client);
      const leader = machines[before.findIndex(({ nodeId }) => nodeId === leaderId)];
      const [absent, follower] = before.filter(({ nodeId }) => nodeId !== leaderId);
      // Without a quorum, no controller will replace the leader.
      await absent.stop();
      await simulation.sleep(5000);
      expect(await append(client)).toMatchObject({ errorCode: 0, baseOffset: 1 });
      leader.crash({ powerLoss: true });
      await follower.stop();

      // Alone, it waits for a quorum until the operator stops it.
      const operator = new AbortController();
      const interrupted = expect(start(leader, operator.signal)).rejects.toThrow();
      await simulation.sleep(5000);
      operator.abort();
      await interrupted;
      leader.crash();

      const last = machines[before.indexOf(follower)];
      const after = [
        ...(await startAll(machines.filter((machine) => machine !== last))),
        ...(await startAll([last])),
      ];
      expect(await append(client)).toMatchObject({ errorCode: 0, baseOffset: 2 });
      for (const node of after) {
        await node.stop();
      }
      expect(leader.disk.paths()).toContain(`/data/${CLEAN_SHUTDOWN_FILE}`);
    });
  },
);
