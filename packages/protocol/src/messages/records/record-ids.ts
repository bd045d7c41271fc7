// Finding records by their ids.

import { DUPLICATES_BYTES_MAX } from "../../duplicates.js";
import { BATCH_RECORD_IDS_MAX, RECORD_ID_BYTES_MAX } from "../../headers/record-id.js";
import {
  array,
  boolean,
  bytes,
  integer,
  map,
  nullable,
  sparse,
  text,
  tuple,
  withOptional,
} from "../../schema.js";
import { count, int32, safeInteger, topicId } from "../fields.js";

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

export const findDuplicatesRequest = /* @__PURE__ */ withOptional<"wantsRests">()(
  map({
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
    /** For each id: the checksum of its record's key and value, and its HTTP request's digest or an empty text. */
    contents: sparse(
      array(tuple({ checksum: integer(0), digest: text(64) }), BATCH_RECORD_IDS_MAX),
      [],
    ),
    /** Asks for `restsMs`. */
    wantsRests: sparse(boolean, false),
  }),
);

export const findDuplicatesResponse = /* @__PURE__ */ withOptional<"restsMs">()(
  map({
    /** As in `produce`, with indexes into `recordIds`. */
    duplicates: bytes(DUPLICATES_BYTES_MAX),
    /** For each duplicate, the time that is left of its window. */
    restsMs: sparse(array(integer(0), BATCH_RECORD_IDS_MAX), []),
  }),
);

export const searchRecordsRequest = map({
  topicId,
  /** A partition that this broker leads. */
  partition: count,
  /** The first offset to look at. */
  offset: integer(0),
  /** Records with an earlier timestamp are passed over; -1: none is. */
  sinceMs: safeInteger,
  /** The record's id, which may be a copy's, or its header `__job.token`; null: any. */
  name: nullable(text(RECORD_ID_BYTES_MAX)),
  /** `[key, value]`: a header that the record must have. */
  header: nullable(tuple({ key: text(), value: text() })),
  /** True: the last match among the records that the request reads. False: the first. */
  wantsLast: boolean,
  /** The response has at most this much of the key and of the value. */
  maxBytes: count,
});

const content = nullable(bytes(0x7fffffff));

export const searchRecordsResponse = map({
  record: nullable(
    map({
      offset: integer(0),
      timestamp: safeInteger,
      key: content,
      value: content,
      /** The size of the whole value. */
      valueBytes: count,
      /** `[key, value]`: the first 64 headers whose keys begin with two underscores, with up to 4,096 bytes of each. */
      headers: array(tuple({ key: text(), value: text() })),
    }),
  ),
  /** The `offset` for the next request; null if the search has reached the end. */
  nextOffset: nullable(integer(0)),
});
