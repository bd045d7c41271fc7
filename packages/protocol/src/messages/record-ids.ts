// Finding records by their ids.

import { DUPLICATES_BYTES_MAX } from "../duplicates.js";
import { BATCH_RECORD_IDS_MAX, RECORD_ID_BYTES_MAX } from "../record-id.js";
import { array, bytes, integer, map, sparse, text, tuple } from "../schema.js";
import { count, int32, safeInteger, topicId } from "./fields.js";

export const findRecordRequest = map({
  topicId,
  /** A partition that this broker leads. */
  partition: count,
  recordId: text(RECORD_ID_BYTES_MAX),
});

export const findRecordResponse = map({
  /** The offset of the committed record with this id; -1 if the window has none. */
  offset: safeInteger,
  /** The record's timestamp; -1 without a record. */
  timestamp: safeInteger,
});

export const findDuplicatesRequest = map({
  topicId,
  /** The partition that is about to store the ids. */
  asking: count,
  /** The topic's partitions, as the asking broker knows them. */
  partitionCount: count,
  /** The partitions to search, which this broker leads. */
  partitions: array(count),
  /** The batch's producer, whose own open transaction counts as committed. */
  producerId: safeInteger,
  producerEpoch: int32,
  recordIds: array(bytes(RECORD_ID_BYTES_MAX), BATCH_RECORD_IDS_MAX),
  /** For each id: the checksum of its record's key and value, and its HTTP request's digest or an empty text. A list that is not empty stands for `knowsDiffers`. */
  contents: sparse(
    array(tuple({ checksum: integer(0), digest: text(64) }), BATCH_RECORD_IDS_MAX),
    [],
  ),
});

export const findDuplicatesResponse = map({
  /** As in `produce`, with indexes into `recordIds`. */
  duplicates: bytes(DUPLICATES_BYTES_MAX),
});
