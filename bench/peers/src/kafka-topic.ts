// Creates a topic through Kafka's protocol, and waits until each partition has a leader.

import { setTimeout as sleep } from "node:timers/promises";
import { Kafka, logLevel } from "kafkajs";

const ATTEMPTS = 150;

export async function createKafkaTopic(
  { address, replicas, topic }: { address: string; replicas: number; topic: string },
  numPartitions: number,
): Promise<void> {
  const admin = new Kafka({ brokers: [address], logLevel: logLevel.NOTHING }).admin();
  const topics = [{ topic, numPartitions, replicationFactor: replicas }];
  for (let attempt = 1; ; attempt++) {
    try {
      await admin.connect();
      await admin.createTopics({ topics, waitForLeaders: false });
      await admin.fetchTopicOffsets(topic);
      return await admin.disconnect();
    } catch (error) {
      // A broker may still be starting, or may not know of the topic yet.
      if (attempt === ATTEMPTS) {
        throw error;
      }
      await sleep(200);
    }
  }
}
