// A batch of a typed topic.

import type { ConsumerBatch, ConsumerRecord } from "@millrace/client-consumer";
import { issuesOf, type TypedRecord } from "./typed-record.js";

/**
 * The decoded records of one batch. With `onInvalid: "fail"`, iterating yields the records before an
 * invalid one, and then throws `INVALID_RECORD`.
 */
export interface TypedBatch<Key, Value>
  extends Iterable<TypedRecord<Key, Value>>,
    Pick<
      ConsumerBatch,
      | "firstOffset"
      | "highWatermark"
      | "lastOffset"
      | "maxTimestamp"
      | "partition"
      | "recordCount"
      | "topic"
    > {
  /** The batch with its bytes. */
  readonly untyped: ConsumerBatch;
}

/** Decodes all records first, because a record may have to wait for its schema or for `onInvalid`. */
export async function typedBatch<Key, Value>(
  batch: ConsumerBatch,
  decode: (record: ConsumerRecord) => Promise<TypedRecord<Key, Value> | undefined>,
): Promise<TypedBatch<Key, Value>> {
  const records: TypedRecord<Key, Value>[] = [];
  let invalid: unknown;
  try {
    for (const record of batch) {
      const typed = await decode(record);
      if (typed !== undefined) {
        records.push(typed);
      }
    }
  } catch (error) {
    if (issuesOf(error) === undefined) {
      throw error;
    }
    invalid = error;
  }
  const { firstOffset, highWatermark, lastOffset, maxTimestamp, partition, recordCount, topic } =
    batch;
  return {
    topic,
    partition,
    firstOffset,
    lastOffset,
    highWatermark,
    recordCount,
    maxTimestamp,
    untyped: batch,
    *[Symbol.iterator]() {
      yield* records;
      if (invalid !== undefined) {
        throw invalid;
      }
    },
  };
}
