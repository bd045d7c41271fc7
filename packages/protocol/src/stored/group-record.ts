// The records by which a coordinator remembers groups, and their bytes. The coordinator defines
// what a record changes.

import * as schemas from "../messages/groups/group-records.js";
import type { Infer } from "../schema.js";
import {
  decodeInternalRecord,
  type EncodedInternalRecord,
  encodeInternalRecord,
  type InternalRecord,
  recordKind,
} from "./internal-record.js";

const kinds = {
  offset: recordKind(1, schemas.offsetRecordKey, schemas.offsetRecord),
  group: recordKind(3, schemas.groupRecordKey, schemas.groupRecord),
  member: recordKind(5, schemas.memberRecordKey, schemas.memberRecord),
  target: recordKind(7, schemas.targetRecordKey, schemas.targetRecord),
  current: recordKind(8, schemas.currentRecordKey, schemas.currentRecord),
  pending: recordKind(9, schemas.pendingRecordKey, schemas.pendingRecord),
  page: recordKind(20, schemas.pageRecordKey, schemas.pageRecord),
  bucket: recordKind(21, schemas.bucketRecordKey, schemas.bucketRecord),
} as const;

export type GroupRecordKind = keyof typeof kinds;
export type GroupRecordBody<K extends GroupRecordKind> = Infer<(typeof kinds)[K]["body"]>;
/** The key's fields, and a body; null deletes the record. */
export type GroupRecord = InternalRecord<typeof kinds>;

export const encodeGroupRecord = (record: GroupRecord): EncodedInternalRecord =>
  encodeInternalRecord(kinds, record);

/**
 * Undefined for a record of another kind: not only groups live on this log. Byte strings are views
 * of `value`.
 * @throws ProtocolError `CORRUPT_MESSAGE` when the bytes are no record at all,
 *   `UNSUPPORTED_VERSION` when a newer version of Millrace wrote it: to skip it would be to guess.
 */
export const decodeGroupRecord = (
  key: Uint8Array | null,
  value: Uint8Array | null,
): GroupRecord | undefined => decodeInternalRecord(kinds, key, value) as GroupRecord | undefined;
