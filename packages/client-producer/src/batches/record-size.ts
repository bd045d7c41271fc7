// The size that a record may have, as the broker measures it: after compression, with a second
// bound for the decompressed bytes.

import type { TopicMetadata } from "@millrace/client-core";
import {
  type MillraceError,
  RECORD_BATCH_HEADER_BYTES,
  RecordBatchBuilder,
  type RecordInput,
} from "@millrace/protocol";
import { deliveryError } from "./delivery-errors.js";

type Limit = Pick<TopicMetadata, "maxMessageBytes" | "name">;

/** The broker's bound for a decompressed batch. */
const EXPANDED_BYTES_MAX = 64 * 1024 * 1024;

/** Returns the size of a batch with this record alone, if that exceeds the topic's limit. */
export function excessiveBytes(record: RecordInput, topic: Limit): number | undefined {
  const limit = topic.maxMessageBytes;
  if (limit <= 0 || RecordBatchBuilder.estimateBytes(record) + RECORD_BATCH_HEADER_BYTES <= limit) {
    return undefined;
  }
  // The estimate counts three bytes for each character, so only a trial is exact.
  const trial = new RecordBatchBuilder();
  trial.append(record);
  return trial.sizeBytes > limit ? trial.sizeBytes : undefined;
}

/** Returns the error for a record that the topic refuses, however well it compresses. */
export function sizeProblem(
  record: RecordInput,
  topic: Limit,
  mayCompress: boolean,
): MillraceError | undefined {
  const bytes = excessiveBytes(record, topic);
  const limit = topic.maxMessageBytes;
  if (
    bytes === undefined ||
    (mayCompress && bytes - RECORD_BATCH_HEADER_BYTES <= EXPANDED_BYTES_MAX)
  ) {
    return undefined;
  }
  const message = mayCompress
    ? `the record takes ${bytes} bytes before compression, and brokers decompress at most ${EXPANDED_BYTES_MAX}`
    : tooLargeText(`${bytes} bytes`, limit);
  return deliveryError({ code: "RECORD_TOO_LARGE", message, definite: true, topic: topic.name });
}

export const tooLargeText = (size: string, limit: number): string =>
  `the record takes ${size}, the topic takes ${limit} (max.message.bytes, or a smaller segment.bytes)`;
