// The scenes in which each shipped alert must fire, and those in which none may.

import { defineQueue, type Millrace } from "millrace";
import type { Machine } from "../sim/operator/machines.js";
import type { Scene, Stage } from "./recording.js";

const BACKUPS = { "remote.storage.url": "s3://bucket/prod" };
const HOUR_MS = 3_600_000;
const patient = { attempts: 100, backoffMs: "10s", backoffMaxMs: "30m" } as const;

const fail = (): Promise<never> => Promise.reject(new Error("503 Service Unavailable"));

const send = (client: Millrace, topic: string, count: number, more = {}) =>
  client
    .producer()
    .send(Array.from({ length: count }, () => ({ topic, value: "x".repeat(100), ...more })));

async function repeat(
  { simulation }: Stage,
  minutes: number,
  step: () => Promise<unknown>,
): Promise<void> {
  const endMs = simulation.nowMs + minutes * 60_000;
  while (simulation.nowMs < endMs) {
    await step();
    await simulation.sleep(20_000);
  }
}

async function startMirror({ client, startSource }: Stage): Promise<Machine> {
  const source = await startSource();
  await source.client.admin().createTopic("copied");
  await send(source.client, "copied", 3);
  await client.admin().mirrors.create("copied", { from: source.machine.url });
  return source.machine;
}

export const scenes: readonly Scene[] = [
  {
    name: "sound work with old events, a backoff, a pause, backups and a mirror",
    fires: [],
    flags: BACKUPS,
    async play(stage) {
      const { client, nowMs, simulation } = stage;
      await startMirror(stage);
      await client.admin().createTopic("events");
      const consumer = client.consumer({ group: "sink", topics: "events", from: "earliest" });
      void consumer.runBatches(() => simulation.sleep(30_000), { lingerMs: "2m" });
      const hooks = client.queue(defineQueue<string>("hooks", { retry: patient }));
      void hooks.work(({ data }) => (data === "gone" ? fail() : undefined));
      await hooks.add("gone");
      await client.queue(defineQueue("held")).add(1);
      void client.queue(defineQueue("held", { limit: "1/1h" })).work(() => undefined);
      await client.queue(defineQueue("held")).add(2);
      await client.admin().queues.pause("held");
      await repeat(stage, 27, async () => {
        await send(client, "events", 1, { timestamp: nowMs() - HOUR_MS });
        await hooks.add("sound");
      });
    },
  },
  {
    name: "three sound brokers, of which one restarts",
    fires: [],
    brokers: 3,
    async play({ client, machines, minutes }) {
      await client.admin().createTopic("orders", { partitions: 3 });
      await send(client, "orders", 10);
      await machines[2]?.stop();
      await machines[2]?.start(
        {},
        machines.map(({ url }) => url),
      );
      await minutes(6);
    },
  },
  {
    name: "a consumer that hangs",
    fires: ["MillraceWorkStalled", "MillraceGroupBehind", "MillraceLagGrows"],
    async play(stage) {
      const { client } = stage;
      await client.admin().createTopic("orders");
      const consumer = client.consumer({ group: "billing", topics: "orders", from: "earliest" });
      void consumer.run(() => new Promise(() => {}));
      await repeat(stage, 27, () => send(client, "orders", 100));
    },
  },
  {
    name: "a job that starves behind urgent ones",
    fires: ["MillraceJobsStarving"],
    async play({ client, minutes, simulation }) {
      const queue = client.queue(defineQueue<string>("reports", { prioritized: true }));
      await queue.add("urgent", { priority: 1 });
      await queue.add("starving", { priority: 9 });
      void queue.work(async () => {
        await queue.add("urgent", { priority: 1 });
        await simulation.sleep(20_000);
      });
      await minutes(27);
    },
  },
  {
    name: "attempts that all time out",
    fires: ["MillraceQueueFailing"],
    async play({ client, minutes }) {
      const queue = client.queue(defineQueue("hooks", { retry: { attempts: 12 } }));
      await Promise.all([1, 2, 3, 4, 5].map((job) => queue.add(job)));
      void queue.work(() => new Promise(() => {}), { timeoutMs: "21s", holdAfterTimeout: false });
      await minutes(8);
    },
  },
  {
    name: "the first dead letters, beyond the limit of topics with series",
    fires: ["MillraceDeadLetters"],
    flags: { "metrics.topics.max": "1" },
    async play({ client, minutes }) {
      const queue = client.queue(defineQueue("charges", { retry: { attempts: 1 } }));
      await queue.add(1);
      void queue.work(fail);
      await minutes(3);
    },
  },
  {
    name: "record ids near their limit",
    fires: ["MillraceRecordIdsNearLimit"],
    flags: { "deduplication.ids.max": "100" },
    async play({ client, minutes }) {
      await client.admin().createTopic("orders");
      await client.producer().send(
        Array.from({ length: 90 }, (_, at) => ({
          topic: "orders",
          value: "x",
          recordId: `id-${at}`,
        })),
      );
      await minutes(3);
    },
  },
  {
    name: "one lost broker, and then a second",
    fires: [
      "MillraceNodeGone",
      "MillraceUnderReplicated",
      "MillracePartitionsWithoutLeader",
      "MillraceNoController",
    ],
    brokers: 3,
    async play({ client, machines, minutes }) {
      await client.admin().createTopic("safe", { partitions: 3, replicationFactor: 3 });
      await client.admin().createTopic("single", { partitions: 3, replicationFactor: 1 });
      machines[2]?.kill();
      await minutes(7);
      machines[1]?.kill();
      await minutes(1.2);
    },
  },
  {
    name: "a disk that hangs",
    fires: ["MillraceBrokerUnfit"],
    async play({ client, machines: [machine], minutes }) {
      await client.admin().createTopic("orders");
      machine?.disk.hang();
      send(client, "orders", 1).catch(() => undefined);
      await minutes(3);
    },
  },
  {
    name: "a disk that fills",
    fires: ["MillraceDiskFullSoon", "MillraceDiskFull"],
    async play(stage) {
      const disk = (stage.machines[0] as Machine).disk;
      await stage.client.admin().createTopic("orders");
      // Another program takes the space.
      await repeat(stage, 18, async () => disk.setCapacity(disk.availableBytes - 2 ** 30));
      disk.setCapacity(disk.usedBytes);
      send(stage.client, "orders", 1_000).catch(() => undefined);
      await stage.minutes(2.5);
    },
  },
  {
    name: "a flipped bit",
    fires: ["MillracePartitionsDamaged", "MillraceOperationStalled"],
    async play({ client, machines, minutes }) {
      const { disk } = machines[0] as Machine;
      await client.admin().createTopic("orders", { partitions: 1 });
      await send(client, "orders", 10);
      await send(client, "orders", 10);
      await machines[0]?.stop();
      disk.flipBit(disk.paths().find((path) => /orders-0.*\.log$/.test(path)) as string, 8 * 500);
      await machines[0]?.start({}, [machines[0].url]);
      client
        .consumer({ topics: "orders", from: "earliest" })
        .run(() => undefined)
        .catch(() => undefined);
      await minutes(3);
    },
  },
  {
    name: "an object store that is away",
    fires: ["MillraceBackupFailing", "MillraceOperationStalled"],
    flags: { ...BACKUPS, "remote.storage.backup.interval.ms": "30000" },
    async play({ client, minutes, store }) {
      await client.admin().createTopic("orders");
      store.faults = { outage: "ACCESS_DENIED" };
      await send(client, "orders", 1);
      await minutes(8);
    },
  },
  {
    name: "a restart without the URL of the backups",
    fires: ["MillraceBackupFailing"],
    flags: { ...BACKUPS, "remote.storage.backup.interval.ms": "30000" },
    async play({ machines: [machine], minutes }) {
      await minutes(1);
      await machine?.stop();
      await machine?.start({}, [machine.url]);
      await minutes(67);
    },
  },
  {
    name: "a mirror whose source is away",
    fires: [
      "MillraceMirrorFailing",
      "MillraceMirrorBehind",
      "MillraceLagUnknown",
      "MillraceOperationStalled",
    ],
    async play(stage) {
      const source = await startMirror(stage);
      await stage.minutes(1);
      source.kill();
      await stage.minutes(12);
    },
  },
];
