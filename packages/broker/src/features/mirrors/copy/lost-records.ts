// The records of an old source that its promoted mirror lacks.

import type { MirroredTopic, TopicImage } from "@millrace/controller";
import { type BatchHeader, batchHeaders, isCommitMarker, readBatch } from "@millrace/protocol";
import type { Compute } from "@millrace/runtime";
import { DECOMPRESSED_BYTES_MAX } from "../../../partitions/appending/compressed-contents.js";
import { COMMITTED, type Isolation, STORED } from "../../../partitions/partition.js";
import type { OwnCluster, PartitionProgress } from "../own-cluster.js";

export interface Loss {
  /** The number of records that a reader of the lost topic gets. */
  readonly committed: number;
  /** No record of an open transaction is lost either. */
  readonly isEmpty: boolean;
  /** The log's start if a trim has deleted lost records, and otherwise 0. */
  readonly startOffset: number;
}

class Tally {
  committed = 0;
  /** The records of each producer's open transaction. */
  readonly undecided = new Map<number, number>();

  /** @param producerId the producer whose next marker decides; undefined: they are committed */
  add(count: number, producerId: number | undefined): void {
    if (producerId === undefined) {
      this.committed += count;
    } else {
      this.undecided.set(producerId, (this.undecided.get(producerId) ?? 0) + count);
    }
  }

  end(producerId: number, isCommit: boolean): void {
    this.committed += isCommit ? (this.undecided.get(producerId) ?? 0) : 0;
    this.undecided.delete(producerId);
  }
}

/** One partition's lost records: those from the fork on, and those that the promotion aborted. */
export class LostRecords {
  /** No lost record lies before this offset. */
  readonly firstOffset: number;
  readonly #own: OwnCluster;
  readonly #topic: TopicImage;
  readonly #partition: number;
  readonly #fork: number;
  readonly #aborted: ReadonlyMap<number, number>;

  constructor(own: OwnCluster, topic: TopicImage, partition: number, entry: MirroredTopic) {
    this.#own = own;
    this.#topic = topic;
    this.#partition = partition;
    this.#fork = entry.cuts[partition] ?? 0;
    const aborted = entry.aborted.filter((each) => each.partition === partition);
    this.#aborted = new Map(
      aborted.map(({ firstOffset, producerId }) => [producerId, firstOffset]),
    );
    this.firstOffset = Math.min(this.#fork, ...this.#aborted.values());
  }

  includes({ baseOffset, isTransactional, producerId }: BatchHeader): boolean {
    const abortedFrom = isTransactional ? this.#aborted.get(producerId) : undefined;
    return baseOffset >= (abortedFrom ?? this.#fork);
  }

  /** Reads the lost records. The log may begin inside a batch, whose earlier records are deleted. */
  async measure(
    { endOffset, openTransactions }: PartitionProgress,
    compute: Compute,
  ): Promise<Loss> {
    const startOffset = await this.#own.startOffset(this.#topic, this.#partition);
    const stableOffset = Math.min(endOffset, ...openTransactions.map((it) => it.firstOffset));
    const limits = { compute, maxDecompressedBytes: DECOMPRESSED_BYTES_MAX };
    const tally = new Tally();
    for (let offset = Math.max(this.firstOffset, startOffset); offset < endOffset;) {
      const isStable = offset < stableOffset;
      const { nextOffset, records } = await this.read(offset, isStable ? COMMITTED : STORED);
      const lost = [...batchHeaders(records)].filter(
        ({ header }) => header.recordCount > 0 && this.includes(header),
      );
      for (const { header, position } of lost) {
        const { baseOffset, isControl, isTransactional, producerId, recordCount } = header;
        if (isControl) {
          tally.end(producerId, isCommitMarker(records, position, header));
          continue;
        }
        const head = baseOffset < startOffset ? await readBatch(records, position, limits) : [];
        const count = recordCount - [...head].filter((it) => it.offset < startOffset).length;
        // A read behind an open transaction hides nothing, so the markers decide there.
        tally.add(count, isTransactional && !isStable ? producerId : undefined);
      }
      offset = nextOffset;
    }
    const { committed, undecided } = tally;
    return {
      committed,
      isEmpty: committed === 0 && undecided.size === 0,
      startOffset: startOffset > this.firstOffset ? startOffset : 0,
    };
  }

  /** Reads batches from `offset`, or from the log's later start. */
  read(offset: number, isolation: Isolation): ReturnType<OwnCluster["read"]> {
    return this.#own.read(this.#topic, this.#partition, offset, isolation);
  }
}
