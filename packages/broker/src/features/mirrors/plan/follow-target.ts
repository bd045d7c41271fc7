// Creates an outbound mirror's topics in Kafka, and adds their partitions.

import { demandSuccess } from "../own-cluster.js";
import type { MirrorBroker } from "../services.js";
import type { KafkaCluster } from "../sources/kafka-cluster.js";
import { REQUEST_TIMEOUT_MS } from "../sources/source.js";
import { copiedConfig, matchingTopics } from "../topics.js";
import type { Round } from "./round.js";
import { keepingAll } from "./topic-settings.js";

/** Room for the header with the offset. */
const HEADROOM_BYTES = 1024;
/** The settings that every release of Kafka knows, and that decide which records stay. */
const sentKeys = /^(cleanup\.policy|(delete\.)?retention\.\w+|min\.compaction\.lag\.ms)$/;

function kafkaSettings(broker: MirrorBroker, topic: string): Record<string, string> {
  const config = copiedConfig(broker, topic);
  const maxBytes = broker.partitions.maxMessageBytes(topic) + HEADROOM_BYTES;
  return {
    ...Object.fromEntries(Object.entries(config).filter(([key]) => sentKeys.test(key))),
    // Kafka defines the empty policy only from release 4.2 on.
    ...(config["cleanup.policy"] === "" && keepingAll),
    "max.message.bytes": String(Math.min(maxBytes, 2 ** 31 - 1)),
    // The records keep their timestamps, whatever Kafka's default is.
    "message.timestamp.type": "CreateTime",
  };
}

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
        const configs = Object.entries(kafkaSettings(broker, name)).map(([key, value]) => ({
          name: key,
          value,
        }));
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
