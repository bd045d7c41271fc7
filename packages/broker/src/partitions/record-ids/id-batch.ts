// A batch with record ids: its repeats, and its form without duplicates or with marked copies.

import {
  type BatchHeader,
  compactedBatch,
  emptiedBatch,
  RECORD_BATCH_HEADER_BYTES,
  type RecordBatch,
  RecordWalker,
  readBatch,
  turnMarkIntoCopy,
  withPayload,
} from "@millrace/protocol";
import type { Compute } from "@millrace/runtime";
import { joined } from "@millrace/runtime";
import { DECOMPRESSED_BYTES_MAX } from "../appending/compressed-contents.js";
import { type IdRecord, idRecordsOf } from "./id-record.js";

export const unpack = (bytes: Uint8Array, compute: Compute): RecordBatch | Promise<RecordBatch> =>
  readBatch(bytes, 0, { compute, maxDecompressedBytes: DECOMPRESSED_BYTES_MAX });

/** Returns the first record for each record that repeats an id within its batch. */
export function repeatsAmong(
  records: readonly IdRecord[],
  replaces: (record: IdRecord) => boolean,
): Map<IdRecord, IdRecord> {
  const firsts = new Map<string, IdRecord>();
  /** The records that share only their id with the first, by that id and their digest. */
  const requests = new Map<string, IdRecord>();
  const repeats = new Map<IdRecord, IdRecord>();
  for (const record of records) {
    const text: string = Reflect.apply(String.fromCharCode, undefined, record.id);
    const first = firsts.get(text);
    if (first === undefined || replaces(record)) {
      firsts.set(text, record);
      continue;
    }
    const request = JSON.stringify([text, record.digest]);
    const repeated = first.isRepeatedBy(record) ? first : requests.get(request);
    if (repeated === undefined) {
      requests.set(request, record);
    } else {
      repeats.set(record, repeated);
    }
  }
  return repeats;
}

/** Returns the batch with gaps for the dropped indexes. Its sequence numbers and its codec stay. */
export async function withGaps(
  bytes: Uint8Array,
  { header, payload }: { readonly header: BatchHeader; readonly payload: Uint8Array },
  { compute, dropped }: { readonly compute: Compute; readonly dropped: ReadonlySet<number> },
): Promise<Uint8Array> {
  const kept: Uint8Array[] = [];
  let maxTimestamp = -1;
  for (const walker = new RecordWalker(header, payload); walker.next();) {
    if (!dropped.has(walker.offset)) {
      kept.push(payload.subarray(walker.start, walker.end));
      maxTimestamp = Math.max(maxTimestamp, walker.timestamp);
    }
  }
  if (kept.length === 0) {
    return emptiedBatch(new Uint8Array(bytes.subarray(0, RECORD_BATCH_HEADER_BYTES)), compute);
  }
  const plain = joined(kept);
  const records = {
    payload: header.codec === "none" ? plain : await compute.compress(header.codec, plain),
    recordCount: kept.length,
    // On a topic with LogAppendTime the records' own timestamps may be anything.
    maxTimestamp: Math.min(maxTimestamp, header.maxTimestamp),
  };
  return compactedBatch(bytes, records, compute);
}

/** Returns the batch in which each record with a marked id is a copy. Its codec stays. */
export async function withCopies(bytes: Uint8Array, compute: Compute): Promise<Uint8Array> {
  // The payload of an uncompressed batch is a view, and the sender's bytes must stay as they are.
  const batch = await unpack(new Uint8Array(bytes), compute);
  for (const { headers, id } of idRecordsOf(batch)) {
    turnMarkIntoCopy(headers, id);
  }
  const { header, payload } = batch;
  const stored = header.codec === "none" ? payload : await compute.compress(header.codec, payload);
  return withPayload(bytes, stored, compute);
}
