// The call of each guide's first example that sends or asks.

import { defineQueue, json, type Millrace, text } from "millrace";
import { z } from "zod";

export interface Scene {
  readonly client: Millrace;
  readonly url: string;
  /** A name that no topic or queue has yet. */
  readonly name: string;
}

/** Prepares an example. Returns its call, which gets another key each time. */
export type CallExample = (scene: Scene) => Promise<(key: string) => Promise<unknown>>;

export const Order = z.object({ amount: z.number() });
export const order = { amount: 5 };
export const value = JSON.stringify(order);

export async function createTopic(
  { client, name }: Scene,
  config: Record<string, string> = {},
): Promise<string> {
  await client.admin().createTopic(name, { config });
  return name;
}

const sending =
  (fields: (key: string) => object): CallExample =>
  async (scene) => {
    const [topic, producer] = [await createTopic(scene), scene.client.producer()];
    return (key) => producer.send({ topic, key, value, ...fields(key) });
  };

const awaitingResults =
  (concurrency: number): CallExample =>
  async ({ client, name }) => {
    const queue = client.queue(defineQueue(name, { data: Order, result: Order }));
    void queue.work(
      (job) => {
        job.progress({ percent: 40 });
        return job.data;
      },
      { concurrency },
    );
    return async () => queue.result((await queue.add(order)).jobId);
  };

export const calls: Readonly<Record<string, CallExample>> = {
  producing: sending(() => ({})),
  "record-ids": sending((recordId) => ({ recordId })),
  schedules: sending(() => ({ delayMs: "1d" })),
  async "producing, a new producer for each record"(scene) {
    const topic = await createTopic(scene);
    return (key) => scene.client.producer().send({ topic, key, value });
  },
  async "typed-topics"(scene) {
    const orders = scene.client.topic(await createTopic(scene), { key: text(), value: json() });
    return (key) => orders.send({ key, value: order });
  },
  async "schema-registry"(scene) {
    const orders = scene.client.topic(await createTopic(scene), { value: Order, register: true });
    return () => orders.send({ value: order });
  },
  async transactions(scene) {
    const topics = [
      await createTopic(scene),
      await createTopic({ ...scene, name: `${scene.name}-2` }),
    ];
    return (key) =>
      scene.client.transaction((tx) => {
        for (const topic of topics) {
          tx.send({ topic, key, value });
        }
      });
  },
  async keys(scene) {
    const topic = await createTopic(scene, { "key.index": "true", "retention.ms": "-1" });
    return async (key) => {
      const log = scene.client.key(topic, key);
      await log.append({ value }, { expect: (await log.read()).version });
    };
  },
  async tables(scene) {
    const topic = await createTopic(scene, { "cleanup.policy": "compact" });
    const table = scene.client.table(topic, { value: Order });
    await table.ready();
    return (key) => table.set(key, order);
  },
  async "queues, add"({ client, name }) {
    const queue = client.queue(defineQueue(name, { data: Order }));
    return () => queue.add(order);
  },
  async "job-control"({ client, name }) {
    const queue = client.queue(defineQueue(name));
    return async () => queue.remove((await queue.add(order)).jobId);
  },
  "job-results": awaitingResults(1),
  "job-results, a worker for 200": awaitingResults(200),
  async http(scene) {
    const url = `${scene.url.replace("ws", "http")}/v1/topics/${await createTopic(scene)}`;
    const request = {
      method: "POST",
      body: value,
      headers: { "content-type": "application/json" },
    };
    return async (key) => {
      const response = await fetch(`${url}?key=${key}`, request);
      const body = await response.text();
      if (!response.ok) {
        throw new Error(`the broker refused a record: ${body}`);
      }
    };
  },
  async administration(scene) {
    const [topic, admin] = [await createTopic(scene), scene.client.admin()];
    return () => admin.listOffsets(topic, { timestamp: 0 });
  },
};
