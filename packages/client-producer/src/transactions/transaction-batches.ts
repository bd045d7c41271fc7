// The records of one transaction as batches: by partition, in the order of the calls, each as large
// as its topic takes. The producer's own code checks, places and compresses them.

import type { TopicMetadata } from "@millrace/client-core";
import {
  type BuildOptions,
  type MillraceError,
  RECORD_BATCH_HEADER_BYTES,
  RecordBatchBuilder,
  transactionalAppendHeaders,
} from "@millrace/protocol";
import type { Compute } from "@millrace/runtime";
import { deliveryError } from "../batches/delivery-errors.js";
import { excessiveBytes, tooLargeText } from "../batches/record-size.js";
import { choosePartition, mayGoAnywhere, type StickyPartitioner } from "../intake/partitioner.js";
import { makeFit } from "../intake/record-marks.js";
import type { TakenRecord } from "../intake/taken-record.js";
import type { Compression } from "../producer-config.js";
import { compress, mayCompress, needsCompression } from "../sending/batch-compression.js";

/** Records without a key move on after this much, as after a producer's smallest default batch. */
const STICKY_BYTES = 64 * 1024;

/** The records of one callback, handler or task. A commit has one or more writes. */
export type Write = readonly TakenRecord[];

type Limit = Pick<TopicMetadata, "maxMessageBytes" | "name">;

export interface PartitionRecords {
  /** Such as `orders-3`. */
  readonly name: string;
  readonly topic: TopicMetadata;
  readonly partition: number;
  readonly records: TakenRecord[];
}

export interface EncodeOptions extends BuildOptions {
  readonly compute: Compute;
  readonly producerId: number;
}

/**
 * The records without a key that one write has for one topic stay together.
 * @throws MillraceError `INVALID_ARGUMENT` for a partition that does not exist
 */
export function place(
  writes: readonly Write[],
  topics: ReadonlyMap<string, TopicMetadata>,
  partitioner: StickyPartitioner,
): PartitionRecords[] {
  const all = new Map<string, PartitionRecords>();
  const keylessBytes = new Map<PartitionRecords, number>();
  const moveOn = (minBytes: number): void => {
    for (const [placed, bytes] of keylessBytes) {
      if (bytes >= minBytes) {
        keylessBytes.delete(placed);
        partitioner.onNewBatch(placed.topic.name, placed.topic.partitions.length, placed.partition);
      }
    }
  };
  for (const write of writes) {
    for (const record of write) {
      const topic = topics.get(record.topic) as TopicMetadata;
      const partition = choosePartition(record, topic.partitions, partitioner);
      const name = `${topic.name}-${partition}`;
      const placed = all.get(name) ?? { name, topic, partition, records: [] };
      all.set(name, placed);
      placed.records.push(record);
      if (mayGoAnywhere(record)) {
        keylessBytes.set(
          placed,
          (keylessBytes.get(placed) ?? 0) + RecordBatchBuilder.estimateBytes(record),
        );
      }
    }
    moveOn(STICKY_BYTES);
  }
  moveOn(0);
  return [...all.values()];
}

function storedForm(record: TakenRecord, producerId: number): TakenRecord {
  const { appendId, headers = [] } = record;
  return appendId === undefined
    ? record
    : { ...record, headers: [...headers, ...transactionalAppendHeaders(appendId, producerId)] };
}

const bytesOf = (record: TakenRecord): number =>
  RecordBatchBuilder.estimateBytes(storedForm(record, 0));

/** Divides a partition's records into batches. One that may exceed the limit is alone in its batch. */
export function batchesOf({ records, topic }: PartitionRecords): TakenRecord[][] {
  const batches: TakenRecord[][] = [];
  let freeBytes = 0;
  for (const record of records) {
    const bytes = bytesOf(record);
    if (bytes > freeBytes) {
      batches.push([]);
      freeBytes = topic.maxMessageBytes - RECORD_BATCH_HEADER_BYTES;
    }
    batches.at(-1)?.push(record);
    freeBytes -= bytes;
  }
  return batches;
}

export function encodeBatch(
  records: readonly TakenRecord[],
  { maxMessageBytes: maxBytes }: Limit,
  compression: Compression,
  options: EncodeOptions,
): Uint8Array | Promise<Uint8Array> {
  const initialBytes = records.reduce(
    (sum, record) => sum + bytesOf(record),
    RECORD_BATCH_HEADER_BYTES,
  );
  const builder = new RecordBatchBuilder({ initialBytes });
  for (const record of records) {
    builder.append(storedForm(record, options.producerId));
  }
  return needsCompression(builder, compression, maxBytes)
    ? compress(builder, compression, { ...options, maxBytes })
    : builder.build(options);
}

/** Whether the topic cannot take the record as it is. */
export const isOversized = (record: TakenRecord, topic: Limit): boolean =>
  excessiveBytes(storedForm(record, 0), topic) !== undefined;

/** Resolves to `RECORD_TOO_LARGE` unless an oversized record can be made to fit its topic. */
export async function oversizeProblem(
  record: TakenRecord,
  topic: Limit,
  compression: Compression,
  compute: Compute,
): Promise<MillraceError | undefined> {
  const problem = makeFit(storedForm(record, 0), topic, mayCompress(compression));
  if (problem !== undefined) {
    return problem;
  }
  const { length } = await encodeBatch([record], topic, compression, { compute, producerId: 0 });
  const message = tooLargeText(`${length} bytes after compression`, topic.maxMessageBytes);
  return length > topic.maxMessageBytes
    ? deliveryError({ code: "RECORD_TOO_LARGE", message, definite: true, topic: topic.name })
    : undefined;
}
