// Reads a partition from its leader, which may be this node.

import type { TopicImage } from "@millrace/controller";
import {
  batchHeaders,
  type DecodedRecord,
  type LetterSpan,
  MillraceError,
  mergeSpans,
  type Offset,
  type RequestOf,
  type ResponseOf,
  readBatch,
} from "@millrace/protocol";
import { DECOMPRESSED_BYTES_MAX } from "../../../partitions/appending/compressed-contents.js";
import { askNode, exchangeWith, leaderOf } from "../answers/job/peer-requests.js";
import type { QueueBroker } from "../services.js";

const READ_BYTES_MAX = 1024 * 1024;
/** The size of a read for each wanted offset. */
const RECORD_BYTES = 2048;
/** Reading through a smaller gap between two spans costs less than a new request. */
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

export const spansOf = (offsets: readonly Offset[]): LetterSpan[] =>
  mergeSpans(offsets.map((from) => ({ from, to: from + 1 })));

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

  /** Yields the committed records within the spans, which are in order. */
  async *read(spans: readonly LetterSpan[]): AsyncGenerator<FoundBatch> {
    const { compute } = this.#broker.runtime;
    const options = { compute, maxDecompressedBytes: DECOMPRESSED_BYTES_MAX };
    let [at, readTo, from] = [0, 0, 0];
    const spanFor = (offset: Offset): LetterSpan | undefined => {
      while ((spans[at]?.to ?? Number.POSITIVE_INFINITY) <= offset) {
        at++;
      }
      return spans[at];
    };
    for (let span = spanFor(readTo); span !== undefined; span = spanFor(readTo)) {
      const batches = await this.#batchesFrom(Math.max(span.from, readTo), spans, at);
      if (batches.length === 0) {
        return;
      }
      for (const { header, position } of batchHeaders(batches)) {
        readTo = header.lastOffset + 1;
        if (!header.isControl && (spanFor(header.baseOffset)?.from ?? readTo) < readTo) {
          const batch = await readBatch(batches, position, options);
          const found: FoundRecord[] = [];
          for (const record of batch) {
            const own = spanFor(record.offset);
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

  async *records(spans: readonly LetterSpan[]): AsyncGenerator<DecodedRecord> {
    for await (const { found } of this.read(spans)) {
      yield* found.map(({ record }) => record);
    }
  }

  get #leader(): number {
    return leaderOf(this.#broker, this.#topic, this.partition);
  }

  async #batchesFrom(
    offset: Offset,
    spans: readonly LetterSpan[],
    first: number,
  ): Promise<Uint8Array> {
    let to = offset;
    for (let at = first; (spans[at]?.from ?? Number.POSITIVE_INFINITY) <= to + GAP_MAX; at++) {
      to = (spans[at] as LetterSpan).to;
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
