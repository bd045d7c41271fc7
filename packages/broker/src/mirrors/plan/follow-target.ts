// Creates an outbound mirror's topics in Kafka, and adds their partitions.

import { demandSuccess } from "../own-cluster.js";
import type { KafkaCluster } from "../remote/kafka-cluster.js";
import { REQUEST_TIMEOUT_MS } from "../remote/source.js";
import { copiedConfig, matchingTopics } from "../topics.js";
import type { Round } from "./round.js";

/** Room for the header with the offset. */
const HEADROOM_BYTES = 1024;
/** The settings that every release of Kafka knows, and that decide which records stay. */
const sentKeys = /^(cleanup\.policy|(delete\.)?retention\.\w+|min\.compaction\.lag\.ms)$/;

export async function followTarget(round: Round, target: KafkaCluster): Promise<void> {
  const { broker, image, mirror, problems } = round;
  if (mirror.state !== "running") {
    return;
  }
  const { controllerId, topics } = await target.metadata();
  const counts = new Map(topics.map(({ name, partitions }) => [name, partitions.length]));
  const timeoutMs = REQUEST_TIMEOUT_MS;
  for (const { name, partitions } of matchingTopics(image, mirror.pattern)) {
    const count = counts.get(name);
    await problems.attempt(name, async () => {
      if (count === undefined) {
        const maxBytes = broker.partitions.maxMessageBytes(name) + HEADROOM_BYTES;
        const configs = Object.entries(copiedConfig(broker, name))
          .filter(([key]) => sentKeys.test(key))
          .concat([["max.message.bytes", String(maxBytes)]])
          .map(([key, value]) => ({ name: key, value }));
        const shape = { numPartitions: partitions.length, replicationFactor: -1, assignments: [] };
        const request = { topics: [{ name, ...shape, configs }], timeoutMs };
        demandSuccess((await target.request(controllerId, "createTopics", request)).topics);
      } else if (count < partitions.length) {
        const grown = [{ name, count: partitions.length, assignments: null }];
        const request = { topics: grown, timeoutMs, validateOnly: false };
        demandSuccess((await target.request(controllerId, "createPartitions", request)).results);
      }
    });
  }
}
