// The clients of the fan-out comparison. Each reader has a connection of its own, as a web page has.

import { jetstream, jetstreamManager } from "@nats-io/jetstream";
import { connect } from "@nats-io/transport-node";
import { Millrace } from "millrace";

const TOPIC = "news";

export interface Audience {
  addReader(onValue: (value: Uint8Array) => void): Promise<void>;
  send(value: Uint8Array): Promise<unknown>;
  close(): Promise<unknown>;
}

export async function millraceAudience(bootstrap: string): Promise<Audience> {
  const writer = new Millrace({ bootstrap });
  const clients = [writer];
  await writer.admin().createTopic(TOPIC, { partitions: 1 });
  const producer = writer.producer();
  return {
    async addReader(onValue) {
      const client = new Millrace({ bootstrap });
      clients.push(client);
      await client.admin().listTopics();
      const read = async (): Promise<void> => {
        for await (const { value } of client.consumer({ topics: TOPIC, from: "earliest" })) {
          onValue(value ?? new Uint8Array(0));
        }
      };
      void read();
    },
    send: (value) => producer.send({ topic: TOPIC, value }),
    close: () => Promise.all(clients.map((client) => client.close())),
  };
}

/** The readers are ordered consumers, which send no acknowledgements. */
export async function natsAudience(servers: string): Promise<Audience> {
  const writer = await connect({ servers });
  const connections = [writer];
  await (await jetstreamManager(writer)).streams.add({ name: TOPIC, subjects: [TOPIC] });
  const stream = jetstream(writer);
  return {
    async addReader(onValue) {
      const connection = await connect({ servers });
      connections.push(connection);
      const consumer = await jetstream(connection).consumers.get(TOPIC);
      await consumer.consume({ callback: ({ data }) => onValue(data) });
    },
    send: (value) => stream.publish(TOPIC, value, { timeout: 60_000 }),
    close: () => Promise.all(connections.map((connection) => connection.close())),
  };
}
