// How long ago the oldest record was written that a group has not processed. Repeated calls read
// each record only once.

import { batchHeaders } from "@millrace/protocol";
import type { Needs } from "../broker-services.js";
import type { Partition } from "../partitions/partition.js";
import { type FindPartition, type GroupLag, lagOf, openRecords } from "./group-lags.js";

export interface GroupAge extends Omit<GroupLag, "topics"> {
  /** `ageMs`: 0 when nothing is open, undefined when nothing of it can be read here. */
  readonly topics: readonly (GroupLag["topics"][number] & { readonly ageMs: number | undefined })[];
}

interface Looked {
  readonly offset: number;
  /** Milliseconds since 1970; undefined: it has not been read. */
  writtenAtMs: number | undefined;
}

export class GroupAges {
  /** By group and partition. */
  #looked: ReadonlyMap<string, Looked> = new Map();
  /** The looks that wait for the object store. One download runs at a time. */
  readonly #downloads = new Map<Looked, Partition>();
  #isDownloading = false;

  /** Lags with ages. A record is as old as the first one of its batch. */
  async figures({
    groups,
    partitions: hosted,
    runtime,
  }: Needs<"groups" | "partitions" | "runtime">): Promise<readonly GroupAge[]> {
    const find: FindPartition = (topicId, partition) => hosted.hosted(topicId, partition);
    const nowMs = runtime.clock.nowMs();
    const looked = new Map<string, Looked>();
    const figures: GroupAge[] = [];
    this.#downloads.clear();
    for (const overview of groups.all().flatMap((all) => [...all.overview()])) {
      const ages = new Map<string, number>();
      for (const [topicId, partitions] of overview.offsets) {
        for (const [number, { offset }] of partitions) {
          const partition = find(topicId, number);
          const key = `${overview.groupId} ${topicId} ${number}`;
          const found = partition && (await this.#look(partition, offset, key));
          if (found !== undefined && found.writtenAtMs !== Number.POSITIVE_INFINITY) {
            looked.set(key, found);
          }
          if (partition !== undefined && found?.writtenAtMs !== undefined) {
            const ageMs = Math.max(0, nowMs - found.writtenAtMs);
            ages.set(partition.topic, Math.max(ageMs, ages.get(partition.topic) ?? 0));
          }
        }
      }
      const { topics, ...group } = lagOf(overview, find);
      const withAges = topics.map((one) => ({ ...one, ageMs: ages.get(one.topic) }));
      figures.push({ ...group, topics: withAges });
    }
    this.#looked = looked;
    void this.#download();
    return figures;
  }

  async #look(partition: Partition, committed: number, key: string): Promise<Looked> {
    const { count, from: offset } = openRecords(partition, committed);
    if (count === 0) {
      return { offset, writtenAtMs: Number.POSITIVE_INFINITY };
    }
    const known = this.#looked.get(key);
    const looked = known?.offset === offset ? known : { offset, writtenAtMs: undefined };
    if (looked.writtenAtMs === undefined) {
      if (partition.wholeLog.needsDownload(offset)) {
        this.#downloads.set(looked, partition);
      } else {
        looked.writtenAtMs = await batchTimeAt(partition, offset);
      }
    }
    return looked;
  }

  /** A prefetch does not begin while the cache of blocks is full, but a read does. */
  async #download(): Promise<void> {
    if (this.#isDownloading) {
      return;
    }
    this.#isDownloading = true;
    for (const [looked, partition] of this.#downloads) {
      this.#downloads.delete(looked);
      looked.writtenAtMs ??= await batchTimeAt(partition, looked.offset);
    }
    this.#isDownloading = false;
  }
}

async function batchTimeAt(partition: Partition, offset: number): Promise<number | undefined> {
  try {
    const range = {
      offset,
      endOffset: openRecords(partition, offset).end,
      maxBytes: 1,
      minOneBatch: true,
    };
    const { chunks, release } = await partition.wholeLog.read(range);
    const [first] = chunks.flatMap((chunk) => [...batchHeaders(chunk)]);
    release?.();
    return first?.header.baseTimestamp;
  } catch {
    // The record is corrupt or was deleted meanwhile; consumers get that error.
    return undefined;
  }
}
