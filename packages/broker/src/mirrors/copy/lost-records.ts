// The records of an old source that its promoted mirror lacks.

import type { TopicImage } from "@millrace/controller";
import type { MirroredTopic } from "@millrace/controller/internal";
import { type BatchHeader, batchHeaders, EARLIEST_TIMESTAMP } from "@millrace/protocol";
import { COMMITTED, type Isolation } from "../../partitions/partition.js";
import { demandSuccess, type OwnCluster } from "../own-cluster.js";

const READ_BYTES = 1024 * 1024;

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

  /** Counts the lost records that a reader of committed records sees before `endOffset`. */
  async count(endOffset: number): Promise<number> {
    let count = 0;
    for (let offset = this.firstOffset; offset < endOffset; ) {
      const { nextOffset, records } = await this.read(offset, COMMITTED);
      for (const { header } of batchHeaders(records)) {
        count += this.includes(header) ? header.recordCount : 0;
      }
      offset = nextOffset;
    }
    return count;
  }

  /**
   * Reads batches from the partition's leader, from `offset` or from the log's later start.
   * @throws Error if the leader has nothing there yet
   */
  async read(
    offset: number,
    isolationLevel: Isolation,
  ): Promise<{ readonly records: Uint8Array; readonly nextOffset: number }> {
    const { name, partitions, topicId } = this.#topic;
    const leader = partitions[this.#partition]?.leader ?? -1;
    const place = { topicId, partition: this.#partition, currentLeaderEpoch: -1 };
    const listed = await this.#own.request(leader, "listOffsets", {
      isolationLevel: 0,
      partitions: [{ ...place, timestamp: EARLIEST_TIMESTAMP }],
    });
    demandSuccess(listed.body.partitions);
    const fetchOffset = Math.max(offset, listed.body.partitions[0]?.offset ?? 0);
    const unused = { lastFetchedEpoch: -1, flushedOffset: -1, logStartOffset: -1 };
    const { body, records } = await this.#own.request(leader, "fetch", {
      replicaId: -1,
      sessionId: 0,
      sessionEpoch: -1,
      forgotten: [],
      rack: null,
      maxWaitMs: 0,
      minBytes: 0,
      maxBytes: READ_BYTES,
      isolationLevel,
      partitions: [{ ...place, ...unused, fetchOffset, maxBytes: READ_BYTES }],
    });
    demandSuccess(body.partitions);
    const lastOffset = [...batchHeaders(records)].at(-1)?.header.lastOffset ?? fetchOffset - 1;
    if (lastOffset < offset) {
      throw new Error(`${name}-${this.#partition} cannot be read at offset ${offset} yet`);
    }
    return { records, nextOffset: lastOffset + 1 };
  }
}
