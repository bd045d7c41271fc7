// A stream of NATS JetStream, whose subjects stand for the partitions, with a durable consumer.

import {
  AckPolicy,
  type JetStreamClient,
  jetstream,
  jetstreamManager,
  StorageType,
} from "@nats-io/jetstream";
import { connect } from "@nats-io/transport-node";
import type { LoadTask } from "./load.js";

export const TIMEOUT_MS = 60_000;
/** A new cluster refuses streams until it has elected its leader. */
const CREATE_ATTEMPTS = 30;
/** An acknowledgement covers all earlier messages, as the commit of an offset does. */
const ACK_EVERY = 1_000;

/** Creates the stream, and starts its consumer. */
export async function consumeStream(
  {
    address,
    keptBytes = -1,
    replicas,
    topic,
    window,
  }: Pick<LoadTask, "address" | "replicas" | "topic" | "window"> &
    Partial<Pick<LoadTask, "keptBytes">>,
  onValue: (value: Uint8Array) => void,
): Promise<JetStreamClient> {
  const connection = await connect({ servers: address });
  const manager = await jetstreamManager(connection, { checkAPI: false, timeout: 2_000 });
  const stream = { name: topic, subjects: [`${topic}.*`], storage: StorageType.File };
  for (let attempt = 1; ; attempt++) {
    try {
      await manager.streams.add({ ...stream, max_bytes: keptBytes, num_replicas: replicas });
      break;
    } catch (error) {
      if (attempt === CREATE_ATTEMPTS) {
        throw error;
      }
      await new Promise((resolve) => setTimeout(resolve, 1_000));
    }
  }
  const durable = { durable_name: "service", ack_policy: AckPolicy.All, max_ack_pending: -1 };
  await manager.consumers.add(topic, durable);
  const client = jetstream(connection, { timeout: TIMEOUT_MS });
  await (await client.consumers.get(topic, "service")).consume({
    max_messages: window,
    callback(message) {
      onValue(message.data);
      if (message.seq % ACK_EVERY === 0) {
        message.ack();
      }
    },
  });
  return client;
}
