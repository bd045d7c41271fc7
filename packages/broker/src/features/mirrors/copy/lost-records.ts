// The records of an old source that its promoted mirror lacks.

import type { TopicImage } from "@millrace/controller";
import type { MirroredTopic } from "@millrace/controller/internal";
import { type BatchHeader, batchHeaders } from "@millrace/protocol";
import { COMMITTED, type Isolation } from "../../../partitions/partition.js";
import type { OwnCluster, PartitionProgress } from "../own-cluster.js";

const UNCOMMITTED: Isolation = 0;

/** One partition's lost records: those from the cut on, and those that the promotion aborted. */
export class LostRecords {
  /** No lost record lies before this offset. */
  readonly firstOffset: number;
  readonly #own: OwnCluster;
  readonly #topic: TopicImage;
  readonly #partition: number;
  readonly #cut: number;
  readonly #aborted: ReadonlyMap<number, number>;

  constructor(own: OwnCluster, topic: TopicImage, partition: number, entry: MirroredTopic) {
    this.#own = own;
    this.#topic = topic;
    this.#partition = partition;
    this.#cut = entry.cuts[partition] ?? 0;
    const aborted = entry.aborted.filter((each) => each.partition === partition);
    this.#aborted = new Map(
      aborted.map(({ firstOffset, producerId }) => [producerId, firstOffset]),
    );
    this.firstOffset = Math.min(this.#cut, ...this.#aborted.values());
  }

  includes({ baseOffset, isTransactional, producerId }: BatchHeader): boolean {
    const abortedFrom = isTransactional ? this.#aborted.get(producerId) : undefined;
    return baseOffset >= (abortedFrom ?? this.#cut);
  }

  /** Counts the lost records that were not aborted. Behind an open transaction all count. */
  async count({ endOffset, openTransactions }: PartitionProgress): Promise<number> {
    const stableOffset = Math.min(endOffset, ...openTransactions.map((it) => it.firstOffset));
    let count = 0;
    for (let offset = this.firstOffset; offset < endOffset; ) {
      const { nextOffset, records } = await this.read(
        offset,
        offset < stableOffset ? COMMITTED : UNCOMMITTED,
      );
      for (const { header } of batchHeaders(records)) {
        count += this.includes(header) ? header.recordCount : 0;
      }
      offset = nextOffset;
    }
    return count;
  }

  /** Reads batches from `offset`, or from the log's later start. */
  read(offset: number, isolation: Isolation): ReturnType<OwnCluster["read"]> {
    return this.#own.read(this.#topic, this.#partition, offset, isolation);
  }
}
