// A tiered topic whose store has lost one object from the middle of its history.

import { loadBackups } from "@millrace/broker";
import type { World, WorldOptions } from "../backups/world.js";
import { evicted, hostOf, quick, stateOf, TOPIC, tiered, values } from "./fixtures.js";

const { readManifest } = await loadBackups();

/** A chunk has at most two records, so a long history fills several pages. */
export const smallChunks: WorldOptions = quick({
  broker: { "remote.storage.chunk.bytes": "1024" },
});

export interface Loss {
  /** The number of records that were written. */
  readonly count: number;
  readonly offset: number;
  /** Absent for the manifest, without which only the records on disk are left. */
  readonly endOffset?: number;
}

/** The broker restarts half way, so that a leader epoch ends at the lost offsets. */
export async function withLostObject(
  world: World,
  kind: "chunk" | "page" | "manifest",
): Promise<Loss> {
  const { prod, store } = world;
  const count = kind === "page" ? 1600 : 60;
  const firstEpochEnd = kind === "page" ? 600 : 30;
  await prod.admin.createTopic(TOPIC, { partitions: 1, config: tiered });
  await prod.write(TOPIC, values(firstEpochEnd));
  hostOf(world, (await stateOf(world)).leaderId).crash({}, 10);
  await prod.write(TOPIC, values(count - firstEpochEnd, firstEpochEnd));
  await evicted(world);
  await prod.admin.backups.create();

  const { topicId } = await prod.admin.describeTopic(TOPIC);
  const backup = (await world.all()).at(-1);
  const copy = backup?.snapshot.partitions.find((it) => it.topicId === topicId)?.copy;
  if (backup === undefined || !copy?.manifest) {
    throw new Error("the topic has no backup");
  }
  const place = { ...copy, topicId, partition: 0 };
  const { chunks, pages } = await readManifest(backup.archive, place, copy.manifest);
  const lost = (kind === "page" ? pages : chunks).find((it) => it.endOffset > firstEpochEnd);
  if (lost === undefined) {
    throw new Error(`the history has no ${kind} in its middle`);
  }
  const { name } = kind === "manifest" ? copy.manifest : lost;
  store.objects.delete(backup.archive.keyOf(place, name));
  return kind === "manifest"
    ? { count, offset: 0 }
    : { count, offset: lost.startOffset, endOffset: lost.endOffset };
}
