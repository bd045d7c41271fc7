// Added partitions move keys, so a key's next record can overtake one that a group has yet to
// process. Queues promise no order, and records without a key have none. A compacted topic also keeps
// a moved key's old value, which returns once compaction has removed the key's tombstone.

import type { TopicImage } from "@millrace/controller";
import {
  batchHeaders,
  LATEST_TIMESTAMP,
  MillraceError,
  type Offset,
  readBatch,
  reasonOf,
} from "@millrace/protocol";
import { printable } from "@millrace/runtime";
import { isCompacted } from "@millrace/storage";
import type { Needs } from "../../broker-services.js";
import type { ReorderCheck } from "../../extensions.js";
import { inParallel } from "../../partitions/in-parallel.js";
import { type ClusterBroker, ClusterRequests } from "../cluster-requests.js";

/** Producers learn of the partitions at different times, so they must have stopped for this long. */
const QUIET_MS = 60_000;
/** One check reads this much of the unread records. */
const READ_BYTES_MAX = 64 * 2 ** 20;
const DECOMPRESSED_BYTES_MAX = 256 * 2 ** 20;

const REMEDY =
  "Stop the producers for a minute and let the groups catch up, or accept that with allowReordering (--allow-reordering)";

const COMPACTED_REMEDY =
  "Copy the records to a new topic with more partitions, or accept that with allowReordering (millrace topics add-partitions --allow-reordering)";

interface Reader {
  readonly groupId: string;
  /** The next offset to process, by partition. */
  readonly offsets: ReadonlyMap<number, Offset>;
}

/** As `Extensions.reorderObstacle`. Never rejects. */
export async function reorderObstacle(
  broker: ClusterBroker & Needs<"partitions">,
  topic: TopicImage,
  { checksGroups, showsGroup }: ReorderCheck,
): Promise<MillraceError | undefined> {
  try {
    const check = new KeyOrderCheck(broker, topic);
    if (isCompacted(broker.partitions.config(topic.name)) && (await check.hasKeys())) {
      const message = `the compacted topic ${topic.name} has records. With more partitions, a key that moves keeps its old value in its former partition, and returns after its deletion. ${COMPACTED_REMEDY}`;
      return new MillraceError("POLICY_VIOLATION", message);
    }
    const found = checksGroups ? await check.findRisk() : undefined;
    if (found === undefined) {
      return undefined;
    }
    const group = showsGroup(found.groupId) ? `group ${printable(found.groupId)}` : "a group";
    const message = `more partitions could reorder the keys of topic ${topic.name} for ${group}: ${found.reason}. ${REMEDY}`;
    return new MillraceError("POLICY_VIOLATION", message);
  } catch (error) {
    const message = `cannot tell whether more partitions would reorder the keys of topic ${topic.name}: ${reasonOf(error)}`;
    return new MillraceError("LEADER_NOT_AVAILABLE", message);
  }
}

class KeyOrderCheck extends ClusterRequests {
  readonly #topic: TopicImage;
  #readBytes = 0;

  constructor(broker: ClusterBroker, topic: TopicImage) {
    super(broker);
    this.#topic = topic;
  }

  async hasKeys(): Promise<boolean> {
    let isFound = false;
    await inParallel(this.#topic.partitions, async ({ partition }) => {
      if (!isFound && (await this.#keysFrom(partition, 0)).reason !== undefined) {
        isFound = true;
      }
    });
    return isFound;
  }

  async findRisk(): Promise<{ readonly groupId: string; readonly reason: string } | undefined> {
    const readers = await this.#readers();
    const sinceMs = Math.floor(this.broker.runtime.clock.nowMs()) - QUIET_MS;
    let risk: { groupId: string; reason: string } | undefined;
    await inParallel(readers.length === 0 ? [] : this.#topic.partitions, async ({ partition }) => {
      const offsetOf = ({ offsets }: Reader): Offset => offsets.get(partition) ?? 0;
      const slowest = readers.reduce((one, other) =>
        offsetOf(other) < offsetOf(one) ? other : one,
      );
      const reason = risk ? undefined : await this.#reasonIn(partition, offsetOf(slowest), sinceMs);
      risk ??= reason === undefined ? undefined : { groupId: slowest.groupId, reason };
    });
    return risk;
  }

  /** A group that has not committed yet is known by its members' partitions. */
  async #readers(): Promise<Reader[]> {
    const isOfTopic = ({ topicId }: { topicId: string }): boolean =>
      topicId === this.#topic.topicId;
    const groups = (await this.groups()).filter(({ type }) => type !== "share");
    const readers: Reader[] = [];
    await inParallel(groups, async ({ groupId, memberCount, type }) => {
      const own = (await this.offsets(groupId)).filter(isOfTopic);
      const mayBeNew = own.length === 0 && memberCount > 0 && type === "consumer";
      if (own.length > 0 || (mayBeNew && (await this.assigned(groupId)).some(isOfTopic))) {
        readers.push({ groupId, offsets: new Map(own.map((it) => [it.partition, it.offset])) });
      }
    });
    return readers;
  }

  /** Searches the records from an offset on. Without a `reason`, none of them has a key. */
  async #keysFrom(
    partition: number,
    from: Offset,
  ): Promise<{ endOffset: Offset; reason?: string }> {
    const endOffset = await this.offsetAt(this.#topic, partition, LATEST_TIMESTAMP);
    let offset = Math.max(from, await this.startOffset(this.#topic, partition));
    while (offset < endOffset) {
      if (this.#readBytes > READ_BYTES_MAX) {
        return { endOffset, reason: "it has more unread records than can be searched for keys" };
      }
      const { hasKey, nextOffset, sizeBytes } = await this.#look(partition, offset);
      if (hasKey) {
        return { endOffset, reason: "it has unread records with keys" };
      }
      this.#readBytes += sizeBytes;
      offset = nextOffset;
    }
    return { endOffset };
  }

  async #reasonIn(partition: number, from: Offset, sinceMs: number): Promise<string | undefined> {
    const { endOffset, reason } = await this.#keysFrom(partition, from);
    if (reason !== undefined) {
      return reason;
    }
    const recent = await this.offsetAt(this.#topic, partition, sinceMs);
    const isBusy =
      recent >= 0 && recent < endOffset && (await this.#look(partition, recent)).hasKey;
    return isBusy ? "records with keys have arrived in the last minute" : undefined;
  }

  async #look(
    partition: number,
    offset: Offset,
  ): Promise<{ hasKey: boolean; nextOffset: Offset; sizeBytes: number }> {
    const { nextOffset, records } = await this.read(this.#topic, partition, offset, 2);
    const { compute } = this.broker.runtime;
    const limits = { compute, maxDecompressedBytes: DECOMPRESSED_BYTES_MAX };
    const result = { hasKey: false, nextOffset, sizeBytes: records.length };
    for (const { header, position } of batchHeaders(records)) {
      for (const record of header.isControl ? [] : await readBatch(records, position, limits)) {
        if (record.key !== null && record.offset >= offset) {
          return { ...result, hasKey: true };
        }
      }
    }
    return result;
  }
}
