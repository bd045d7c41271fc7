// The reader of each guide's first example, and the ways to write a relay.

import { Streams, tumbling } from "@millrace/streams";
import { type Consumer, defineQueue, type RunOptions } from "millrace";
import { createTopic, Order, type Scene, value } from "./calls.js";

/** Reads the topic `scene.name`, which has a backlog, until the client closes. */
export type ReaderExample = (scene: Scene, count: (content: unknown) => void) => Promise<unknown>;

const member = ({ client, name }: Scene): Consumer =>
  client.consumer({ group: name, topics: name, from: "earliest" });
const createOutput = (scene: Scene): Promise<string> =>
  createTopic({ ...scene, name: `${scene.name}-out` });
const retrying = ({ name }: Scene) => ({ retry: { attempts: 8 }, deadLetter: `${name}-dead` });

const relay =
  (options: RunOptions): ReaderExample =>
  async (scene, count) => {
    const [topic, producer] = [await createOutput(scene), scene.client.producer()];
    await member(scene).run(
      async ({ key }) => count(await producer.send({ topic, key, value })),
      options,
    );
  };

const working =
  (limits: object): ReaderExample =>
  async ({ client, name }, count) =>
    client
      .queue(defineQueue(name, { data: Order, ...limits }))
      .work((job) => count(job.data), { concurrency: 20 });

export const readers: Readonly<Record<string, ReaderExample>> = {
  async consuming(scene, count) {
    for await (const record of member(scene)) {
      count(record.text());
    }
  },
  "coming-from-kafkajs": (scene, count) => member(scene).run((record) => count(record.text())),
  handlers: (scene, count) =>
    member(scene).run((record, { signal }) => count(signal.aborted || record.text())),
  retries: (scene, count) =>
    member(scene).run((record) => count(record.text()), {
      concurrency: 32,
      orderBy: "key",
      timeoutMs: 30_000,
      ...retrying(scene),
    }),
  "queue-mode": (scene, count) =>
    scene.client
      .consumer({ group: scene.name, topics: scene.name, mode: "queue" })
      .run((record) => count(record.text()), { concurrency: 20, ...retrying(scene) }),
  "queues, work": working({}),
  "job-limits": working({ maxRunning: 20, maxRunningPerKey: 2 }),
  async streams(scene, count) {
    const app = new Streams({ client: scene.client, name: scene.name });
    app
      .stream(scene.name, { value: Order })
      .keyBy("by-amount", (record) => String(record.value.amount))
      .window(tumbling({ sizeMs: 60_000, graceMs: 10_000 }))
      .aggregate(
        "sum",
        () => 0,
        (sum, record) => {
          count(record);
          return sum + record.value.amount;
        },
      )
      .final()
      .to(await createOutput(scene));
    await app.run();
  },
  "relay, defaults": relay({}),
  "relay, 200 by key": relay({ concurrency: 200, orderBy: "key" }),
  async "relay, transactional"(scene, count) {
    const topic = await createOutput(scene);
    await member(scene).run(({ key }, { send }) => count(send({ topic, key, value })), {
      transactional: true,
    });
  },
};
