// The records by which a coordinator remembers transactions, and their bytes.

import * as schemas from "../messages/records/transaction-records.js";
import type { Infer } from "../schema.js";
import {
  decodeInternalRecord,
  type EncodedInternalRecord,
  encodeInternalRecord,
  type InternalRecord,
  recordKind,
} from "./internal-record.js";

const kinds = {
  transaction: recordKind(100, schemas.transactionRecordKey, schemas.transactionRecord),
} as const;

export type TransactionRecordBody = Infer<typeof schemas.transactionRecord>;
/** A producer, and what its transactions are at; a null body forgets it. */
export type TransactionRecord = InternalRecord<typeof kinds>;

export const encodeTransactionRecord = (record: TransactionRecord): EncodedInternalRecord =>
  encodeInternalRecord(kinds, record);

/**
 * Undefined for a record of another kind: groups live on this log, too.
 * @throws ProtocolError `CORRUPT_MESSAGE` when the bytes are no record at all,
 *   `UNSUPPORTED_VERSION` when a newer version of Millrace wrote it: to skip it would be to guess.
 */
export const decodeTransactionRecord = (
  key: Uint8Array | null,
  value: Uint8Array | null,
): TransactionRecord | undefined =>
  decodeInternalRecord(kinds, key, value) as TransactionRecord | undefined;
