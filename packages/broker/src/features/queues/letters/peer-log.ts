// Reads a partition from its leader, which may be this node.

import type { TopicImage } from "@millrace/controller";
import {
  batchHeaders,
  type DecodedRecord,
  MillraceError,
  type Offset,
  type OffsetRange,
  type RequestOf,
  type ResponseOf,
  readBatch,
} from "@millrace/protocol";
import { DECOMPRESSED_BYTES_MAX } from "../../../partitions/appending/compressed-contents.js";
import { askNode, exchangeWith, leaderOf } from "../answers/peers/peer-requests.js";
import type { QueueBroker } from "../services.js";

const READ_BYTES_MAX = 1024 * 1024;
/** The size of a read for each wanted offset. */
const RECORD_BYTES = 2048;
/** Reading through a smaller gap between two ranges costs less than a new request. */
const GAP_MAX = 64;

export interface FoundRecord {
  readonly record: DecodedRecord;
  /** The first of the offsets without a record just before it, or else its own offset. */
  readonly from: Offset;
}

/** The wanted records of one batch, and the memory that they hold. */
export interface FoundBatch {
  readonly found: readonly FoundRecord[];
  readonly bytes: number;
}

export class PeerLog {
  readonly partition: number;
  /** The bounds and the leader epoch at the time of opening. */
  readonly bounds: ResponseOf<"readBatches">;
  readonly #broker: QueueBroker;
  readonly #topic: TopicImage;

  private constructor(
    broker: QueueBroker,
    topic: TopicImage,
    partition: number,
    bounds: PeerLog["bounds"],
  ) {
    this.#broker = broker;
    this.#topic = topic;
    this.partition = partition;
    this.bounds = bounds;
  }

  static async open(broker: QueueBroker, topic: TopicImage, partition: number): Promise<PeerLog> {
    const request = { topicId: topic.topicId, partition, offset: 0, maxBytes: 0 };
    const bounds = await askNode(
      broker,
      leaderOf(broker, topic, partition),
      "readBatches",
      request,
    );
    return new PeerLog(broker, topic, partition, bounds);
  }

  static openAll(broker: QueueBroker, topic: TopicImage): Promise<PeerLog[]> {
    return Promise.all(
      topic.partitions.map(({ partition }) => PeerLog.open(broker, topic, partition)),
    );
  }

  find(
    names: Omit<RequestOf<"findNames">, "partition" | "topicId">,
  ): Promise<ResponseOf<"findNames">> {
    const request = { ...names, topicId: this.#topic.topicId, partition: this.partition };
    return askNode(this.#broker, this.#leader, "findNames", request);
  }

  /** Yields the committed records within the ranges, which are in order. */
  async *read(ranges: readonly OffsetRange[]): AsyncGenerator<FoundBatch> {
    const { compute } = this.#broker.runtime;
    const options = { compute, maxDecompressedBytes: DECOMPRESSED_BYTES_MAX };
    let [at, readTo, from] = [0, 0, 0];
    const rangeFor = (offset: Offset): OffsetRange | undefined => {
      while ((ranges[at]?.to ?? Number.POSITIVE_INFINITY) <= offset) {
        at++;
      }
      return ranges[at];
    };
    for (let range = rangeFor(readTo); range !== undefined; range = rangeFor(readTo)) {
      const batches = await this.#batchesFrom(Math.max(range.from, readTo), ranges, at);
      if (batches.length === 0) {
        return;
      }
      for (const { header, position } of batchHeaders(batches)) {
        readTo = header.lastOffset + 1;
        if (!header.isControl && (rangeFor(header.baseOffset)?.from ?? readTo) < readTo) {
          const batch = await readBatch(batches, position, options);
          const found: FoundRecord[] = [];
          for (const record of batch) {
            const own = rangeFor(record.offset);
            if (own !== undefined && own.from <= record.offset) {
              found.push({ record, from: Math.max(from, own.from) });
              from = record.offset + 1;
            }
          }
          yield { found, bytes: batch.payload.length };
        }
      }
    }
  }

  async *records(ranges: readonly OffsetRange[]): AsyncGenerator<DecodedRecord> {
    for await (const { found } of this.read(ranges)) {
      yield* found.map(({ record }) => record);
    }
  }

  get #leader(): number {
    return leaderOf(this.#broker, this.#topic, this.partition);
  }

  async #batchesFrom(
    offset: Offset,
    ranges: readonly OffsetRange[],
    first: number,
  ): Promise<Uint8Array> {
    let to = offset;
    for (let at = first; (ranges[at]?.from ?? Number.POSITIVE_INFINITY) <= to + GAP_MAX; at++) {
      to = (ranges[at] as OffsetRange).to;
      if ((to - offset) * RECORD_BYTES >= READ_BYTES_MAX) {
        break;
      }
    }
    const { name, topicId } = this.#topic;
    const maxBytes = Math.min((to - offset) * RECORD_BYTES, READ_BYTES_MAX);
    const request = { topicId, partition: this.partition, offset, maxBytes };
    const { body, records } = await exchangeWith(
      this.#broker,
      this.#leader,
      "readBatches",
      request,
    );
    if (records.length === 0 && Math.max(offset, body.start) < body.end) {
      const message = `offset ${offset} of ${name}-${this.partition} cannot be read`;
      throw new MillraceError("OFFSET_NOT_AVAILABLE", message);
    }
    return records;
  }
}
