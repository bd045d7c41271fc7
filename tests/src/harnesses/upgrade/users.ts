// The programs that keep working during a rolling upgrade. Each notes its acknowledged values.

import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { silentLogger } from "@millrace/runtime";
import { Kafka, logLevel, Partitioners } from "kafkajs";
import type * as Sdk from "millrace";

export interface User {
  readonly name: string;
  readonly topic: string;
  /** Sends something that contains `tag`, and resolves to the acknowledged values. */
  step(tag: string): Promise<readonly string[]>;
  close(): Promise<unknown>;
}

export const topics = ["plain", "delayed", "posts", "keys", "results"];

export async function sdkUsers(checkout: string, urls: readonly string[]): Promise<User[]> {
  const entry = pathToFileURL(join(checkout, "apps/sdk/dist/index.js"));
  const { Millrace } = (await import(entry.href)) as typeof Sdk;
  const client = new Millrace({ bootstrap: [...urls], logger: silentLogger });
  const producer = client.producer();
  const user = (kind: string, topic: string, send: (value: string) => Promise<unknown>): User => ({
    name: `${kind}, SDK of ${checkout}`,
    topic,
    step: (tag) => send(tag).then(() => [tag]),
    close: () => client.close(),
  });
  return [
    user("plain", "plain", (value) => producer.send({ topic: "plain", value })),
    // An SDK of 0.3.0 ignores the id.
    user("ids", "plain", (value) => producer.send({ topic: "plain", value, recordId: value })),
    user("delayed", "delayed", (value) =>
      producer.send({ topic: "delayed", key: value, value, delayMs: 300 }),
    ),
    user("transactions", "plain", (value) =>
      client.transaction((tx) => tx.send({ topic: "plain", value })),
    ),
  ];
}

export async function httpAndKafkaUsers(
  urls: readonly string[],
  reader: Sdk.Millrace,
): Promise<User[]> {
  let turn = 0;
  const post = async (topic: string, key: string, body: string) => {
    const origin = urls[turn++ % urls.length]?.replace("ws:", "http:");
    const headers = { "idempotency-key": key };
    const response = await fetch(`${origin}/v1/topics/${topic}`, { method: "POST", headers, body });
    if (!response.ok) {
      throw new Error(await response.text());
    }
    const { records } = (await response.json()) as {
      records: [Record<"partition" | "offset", number>];
    };
    return records[0];
  };
  const brokers = urls.map((url) => new URL(url).host);
  const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING });
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();

  /** Splits a posted record in three, and passes its headers on. */
  const forward = async (tag: string): Promise<string[]> => {
    const { offset, partition } = await post("posts", tag, tag);
    const consumer = reader.consumer({
      partitions: [{ topic: "posts", partition }],
      from: { offset },
    });
    const { value: record } = await consumer
      .records()
      .next()
      .finally(() => consumer.close());
    const entries = (record as Sdk.ConsumerRecord).headers.map(({ key, value }) => [
      key,
      Buffer.from(value ?? []),
    ]);
    const values = ["a", "b", "c"].map((part) => `${tag} ${part}`);
    // One key, because kafkajs can drop records of a send to several partitions.
    const messages = values.map((value) => ({
      key: tag,
      value,
      headers: Object.fromEntries(entries),
    }));
    await producer.send({ topic: "results", messages });
    return values;
  };
  const close = (): Promise<void> => producer.disconnect();
  const poster = (topic: string, keyOf: (tag: string) => string) => (tag: string) =>
    post(topic, keyOf(tag), tag).then(() => [tag]);
  return [
    {
      name: "HTTP, fresh keys",
      topic: "posts",
      step: poster("posts", (tag) => tag),
      close,
    },
    {
      name: "HTTP, one key",
      topic: "keys",
      step: poster("keys", () => "key"),
      close,
    },
    {
      name: "kafkajs, forwarded headers",
      topic: "results",
      step: forward,
      close,
    },
  ];
}

export interface Acknowledgement {
  readonly user: User;
  readonly value: string;
  readonly phase: string;
}
