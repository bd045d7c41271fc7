// Creates an outbound mirror's topics in Kafka, and adds their partitions.

import { isMillraceError } from "@millrace/protocol";
import { demandSuccess } from "../../cluster-requests.js";
import type { MirrorBroker } from "../services.js";
import type { KafkaCluster } from "../sources/kafka-cluster.js";
import { REQUEST_TIMEOUT_MS } from "../sources/source.js";
import { keepingAll } from "../sources/topic-settings.js";
import { copiedConfig, matchingTopics } from "../topics.js";
import type { Pass } from "../workers/pass.js";

/** Room for the header with the offset. */
const HEADROOM_BYTES = 1024;
/** The settings that every release of Kafka knows, and that decide which records stay. */
const sentKeys = /^(cleanup\.policy|(delete\.)?retention\.\w+|min\.compaction\.lag\.ms)$/;

/** The source has judged each timestamp, by its limit and its clock of that day. */
const anyTimestamp = {
  "message.timestamp.after.max.ms": "9223372036854775807",
  "message.timestamp.before.max.ms": "9223372036854775807",
};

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

async function createTopic(
  broker: MirrorBroker,
  target: KafkaCluster,
  { controllerId, count, name }: { controllerId: number; count: number; name: string },
): Promise<void> {
  const create = async (settings: Readonly<Record<string, string>>): Promise<void> => {
    const configs = Object.entries(settings).map(([key, value]) => ({ name: key, value }));
    const topic = { name, numPartitions: count, replicationFactor: -1, assignments: [], configs };
    const request = { topics: [topic], timeoutMs: REQUEST_TIMEOUT_MS };
    demandSuccess((await target.request(controllerId, "createTopics", request)).topics);
  };
  const settings = kafkaSettings(broker, name);
  try {
    await create({ ...settings, ...anyTimestamp });
  } catch (error) {
    if (!isMillraceError(error) || error.code !== "INVALID_CONFIG") {
      throw error;
    }
    // Kafka before 3.6 lacks these keys, and limits no timestamp by default.
    await create(settings);
  }
}

export async function followTarget(pass: Pass, target: KafkaCluster): Promise<void> {
  const { broker, image, mirror, problems } = pass;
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
        await createTopic(broker, target, { controllerId, name, count: partitions.length });
      } else if (count < partitions.length) {
        const grown = [{ name, count: partitions.length, assignments: null }];
        const request = { topics: grown, timeoutMs, validateOnly: false };
        demandSuccess((await target.request(controllerId, "createPartitions", request)).results);
      }
    });
  }
}
