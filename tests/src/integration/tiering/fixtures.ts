// A tiered topic in a simulated cluster.

import { loadMirrors } from "@millrace/broker";
import { Consumer } from "@millrace/client-consumer";
import type { World, WorldOptions } from "../backups/world.js";
import { numbered, valuesOf } from "../backups/world.js";

// An import takes real time, which a simulation does not wait for.
await loadMirrors();

export const TOPIC = "orders";

/** Each segment holds a few records, and leaves the disk as soon as it is uploaded. */
export const tiered = {
  "remote.storage.enable": "true",
  "local.retention.bytes": "1",
  "segment.bytes": "2000",
};

export const quick = (options: WorldOptions = {}): WorldOptions => ({
  ...options,
  broker: {
    "remote.storage.chunk.bytes": "4096",
    "log.retention.check.interval.ms": "1000",
    ...options.broker,
  },
});

/** Returns values of 500 bytes. */
export const values = (count: number, from = 0): string[] =>
  numbered(count, from).map((value) => value.padEnd(500, "."));

export async function stateOf({ prod }: World, topic = TOPIC) {
  await prod.endOffsets(topic);
  const [partition] = (await prod.admin.describeTopic(topic)).partitions;
  if (partition === undefined) {
    throw new Error(`${topic} has no partition`);
  }
  return partition;
}

/** Waits until the leaders' disks have little more than their active segments. */
export const evicted = ({ prod }: World, topic = TOPIC): Promise<void> =>
  prod.until(async () =>
    (await prod.admin.describeTopic(topic)).partitions.every(
      ({ sizeBytes }) => sizeBytes >= 0 && sizeBytes <= 4000,
    ),
  );

/** Creates the topic with 60 records, most of them only in the object store. */
export async function withHistory(
  world: World,
  {
    config = {},
    replicationFactor = 1,
  }: { config?: Record<string, string>; replicationFactor?: number } = {},
): Promise<void> {
  const topic = { partitions: 1, replicationFactor, config: { ...tiered, ...config } };
  await world.prod.admin.createTopic(TOPIC, topic);
  await world.prod.write(TOPIC, values(60));
  await evicted(world);
}

export function hostOf({ prod }: World, nodeId: number | undefined) {
  const host = prod.host.hosts.find(({ node }) => node?.nodeId === nodeId);
  if (host === undefined) {
    throw new Error(`broker ${nodeId} is not running`);
  }
  return host;
}

/** Reads values with the SDK's consumer, from the earliest offset. */
export async function consume({ prod }: World, count: number, topic = TOPIC): Promise<string[]> {
  const consumer = new Consumer({ client: prod.client, topics: topic, from: "earliest" });
  const found: string[] = [];
  try {
    for await (const record of consumer) {
      if (found.push(record.text() ?? "") === count) {
        break;
      }
    }
  } finally {
    await consumer.close();
  }
  return found;
}

export const alter = ({ prod }: World, set: Record<string, string>) =>
  prod.admin.alterConfig({ topic: TOPIC }, { set });

export const readValues = async ({ prod }: World): Promise<string[]> =>
  valuesOf(await prod.read(TOPIC));

/** Lets the older snapshots expire, and their garbage be collected. It needs `shortLived`. */
export async function expireBackups({ prod, simulation }: World): Promise<void> {
  for (let round = 0; round < 3; round++) {
    await simulation.sleep(1500);
    await prod.until(() => prod.admin.backups.create().catch(() => false));
  }
  await simulation.sleep(5_000);
}

export const shortLived = { "remote.storage.backup.retention.ms": "1000" };

/** Returns the number of objects that the newest snapshot reaches. */
export async function neededObjects(world: World): Promise<number> {
  const { partitions = [] } = (await world.all()).at(-1)?.snapshot ?? {};
  return partitions.reduce((sum, { copy }) => sum + (copy?.objectCount ?? 0), 0);
}
