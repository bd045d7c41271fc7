// The table of waits: each way to wait for a broker, beside a crowd, a frozen leader and a slow line.

import { type Cell, crossed, type Table } from "../table.js";
import { QUEUE, TOPIC, World } from "./world.js";

interface Way {
  readonly covers: readonly string[];
  /** Prepares waits with these names, and resolves to the function that lets them end. */
  prepare(world: World, names: readonly string[]): Promise<() => Promise<unknown>>;
  wait(world: World, name: string): Promise<unknown>;
}

const CROWD = 60;
const all = { topics: TOPIC, from: "earliest", maxWaitMs: 20_000 } as const;

const first = (loop: AsyncIterable<unknown>) => loop[Symbol.asyncIterator]().next();
const queueOf = (world: World, client = world.client) =>
  client.queue(world.sdk.defineQueue(QUEUE, { result: world.sdk.json() }));

const forRecords: Way["prepare"] =
  async ({ other }, keys) =>
  () =>
    other.producer().send(keys.map((key) => ({ topic: TOPIC, key, value: "1" })));
const forTransaction: Way["prepare"] = (world, keys) => world.hold(keys);

export const ways: Record<string, Way> = {
  "a fetch": {
    covers: ["Consumer.records"],
    prepare: forRecords,
    wait: ({ client }) => first(client.consumer(all)),
  },
  "a keyed fetch": {
    covers: [],
    prepare: forRecords,
    wait: ({ client }, keys) => first(client.consumer({ ...all, keys })),
  },
  "a table's changes": {
    covers: ["Table.changes"],
    prepare: forRecords,
    wait: ({ client }) => first(client.table(TOPIC).changes()),
  },
  "a watch": {
    covers: ["KeyLog.watch"],
    prepare: forRecords,
    wait: ({ client }, key) => first(client.key(TOPIC, key).watch()),
  },
  "a worker": {
    covers: ["Queue.work", "JobWorker.run"],
    async prepare(world, names) {
      const queue = queueOf(world, world.other);
      await queue.ready();
      return () => Promise.all(names.map((name) => queue.add(name)));
    },
    wait: (world) => new Promise((resolve) => void queueOf(world).work(resolve)),
  },
  "a result": {
    covers: ["Queue.result"],
    async prepare(world, names) {
      const queue = queueOf(world, world.other);
      await Promise.all(names.map((id) => queue.add(id, { id })));
      return async () => void queue.work(() => "done", { concurrency: CROWD });
    },
    wait: (world, id) => queueOf(world).result(id),
  },
  "a read behind a transaction": {
    covers: ["KeyLog.read", "KeyLog.latest"],
    prepare: forTransaction,
    wait: ({ client }, key) => client.key(TOPIC, key).read(),
  },
  "a watch behind a transaction": {
    covers: [],
    prepare: forTransaction,
    wait: ({ client }, key) => first(client.key(TOPIC, key).watch()),
  },
  "an append behind a transaction": {
    covers: ["KeyLog.append"],
    prepare: forTransaction,
    wait: ({ client }, key) => client.key(TOPIC, key).append({ value: "2" }, { expect: "any" }),
  },
  "a topic's long poll over HTTP": {
    covers: ["GET /v1/topics/{topic}"],
    prepare: forRecords,
    wait: (world) => world.http("?offset=-1&live=long-poll", {}, 1),
  },
  "a key's long poll over HTTP": {
    covers: ["GET /v1/topics/{topic}/keys/{key}"],
    prepare: forRecords,
    wait: (world, key) => world.http(`/keys/${key}?live=long-poll`, {}, 1),
  },
  "a read over HTTP behind a transaction": {
    covers: [],
    prepare: forTransaction,
    wait: (world, key) => world.http(`/keys/${key}`),
  },
  "an append over HTTP behind a transaction": {
    covers: ["POST /v1/topics/{topic}/keys/{key}"],
    prepare: forTransaction,
    wait: (world, key) =>
      world.http(`/keys/${key}`, { method: "POST", body: "2", headers: { "if-match": "any" } }),
  },
};

/** Starts the waits, and resolves when they have reached the leader. */
export async function begin(world: World, { prepare, wait }: Way, count: number) {
  const names = Array.from({ length: count }, (_, index) => `name-${index}`);
  const release = await prepare(world, names);
  const ended = Promise.race(names.map((name) => wait(world, name)));
  return { release, ended, hasWaited: !(await world.endsWithin(2_000, ended)) };
}

const columns: Record<string, (way: Way) => Cell> = {
  "other requests pass a crowd": (way) => ({
    run: (sdk) =>
      World.run(sdk, async (world) => {
        const { client } = world;
        const { ended, hasWaited, release } = await begin(world, way, CROWD);
        const others = [
          client.producer().send({ topic: "clicks", value: "click" }),
          client.key(TOPIC, "free").read(),
          world.http("/keys/free"),
        ];
        const [send, read, http] = await Promise.all(
          others.map((call) => world.endsWithin(1_000, call)),
        );
        await release();
        return { hasWaited, send, read, http, ends: await world.endsWithin(30_000, ended) };
      }),
    expected: { hasWaited: true, send: true, read: true, http: true, ends: true },
  }),
  "it leaves a frozen leader within five seconds": (way) => ({
    run: (sdk) =>
      World.run(sdk, async (world) => {
        const { ended, hasWaited, release } = await begin(world, way, 1);
        world.leader.pause(120_000);
        void release();
        return { hasWaited, ends: await world.endsWithin(5_000, ended) };
      }),
    expected: { hasWaited: true, ends: true },
  }),
  "a slow connection is not a lost one": (way) => ({
    run: (sdk) =>
      World.run(sdk, async (world) => {
        const { ended, hasWaited, release } = await begin(world, way, 1);
        const { network } = world.simulation;
        for (const machine of world.site.machines) {
          network.setLink(machine, "app", { minLatencyMs: 1_500, maxLatencyMs: 1_500 });
        }
        await world.simulation.sleep(7_000);
        await release();
        return { hasWaited, ends: await world.endsWithin(20_000, ended), cuts: world.cutCount };
      }),
    expected: { hasWaited: true, ends: true, cuts: 0 },
  }),
};

export const table: Table = crossed(ways, columns);
