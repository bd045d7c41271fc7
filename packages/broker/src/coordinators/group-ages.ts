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
  /** Milliseconds since 1970; undefined: it cannot be read. */
  readonly writtenAtMs: number | undefined;
}

export class GroupAges {
  /** By group and partition. */
  #looked: ReadonlyMap<string, Looked> = new Map();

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
    for (const overview of groups.all().flatMap((all) => [...all.overview()])) {
      const ages = new Map<string, number>();
      for (const [topicId, partitions] of overview.offsets) {
        for (const [number, { offset }] of partitions) {
          const partition = find(topicId, number);
          const key = `${overview.groupId} ${topicId} ${number}`;
          const found = partition && (await this.#look(partition, offset, key));
          if (partition !== undefined && found?.writtenAtMs !== undefined) {
            looked.set(key, found);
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
    return figures;
  }

  async #look(partition: Partition, committed: number, key: string): Promise<Looked> {
    const { count, end: endOffset, from: offset } = openRecords(partition, committed);
    if (count === 0) {
      return { offset, writtenAtMs: Number.POSITIVE_INFINITY };
    }
    const known = this.#looked.get(key);
    if (known?.offset === offset) {
      return known;
    }
    if (partition.wholeLog.needsDownload(offset)) {
      return { offset, writtenAtMs: undefined };
    }
    try {
      const range = { offset, endOffset, maxBytes: 1, minOneBatch: true };
      const { chunks, release } = await partition.wholeLog.read(range);
      const [first] = chunks.flatMap((chunk) => [...batchHeaders(chunk)]);
      release?.();
      return { offset, writtenAtMs: first?.header.baseTimestamp };
    } catch {
      // The record is corrupt or was deleted meanwhile; consumers get that error.
      return { offset, writtenAtMs: undefined };
    }
  }
}
