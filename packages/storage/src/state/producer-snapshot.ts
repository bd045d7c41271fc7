// The file `<offset>.producer-state`: the producers as they stood when the log ended at that
// offset. Kafka's own snapshot keeps one batch per producer; this one keeps five, so that any retry
// gets its original offset after a restart. A hint: a damaged or missing one costs a longer replay,
// nothing else.
//
//   0  magic "MRPS"   4  version uint16 (2 with transactions, else 1)   6  reserved uint16   8  crc32c uint32 of all that follows
//  12  offset int64  20  producer count uint32
//  then per producer: id int64, epoch int16, last write int64 (ms), batch count uint8,
//       per batch: base sequence int32, last sequence int32, base offset int64, last offset int64, timestamp int64
//  version 2 goes on: end of the visible records int64, count of open transactions uint32, of those rolled back uint32,
//       per open one: producer id int64, epoch int16, first offset int64, last offset int64, since int64 (ms),
//       per one rolled back: producer id int64, first offset int64, last offset int64

import { IN_FLIGHT_BATCHES_MAX } from "@millrace/protocol";
import type { Compute } from "@millrace/runtime";
import type { AbortedRange } from "./aborted-ranges.js";
import type { OpenTransaction, TransactionsSnapshot } from "./log-transactions.js";
import type { ProducerBatch, ProducerEntry } from "./producer-state.js";

const MAGIC = 0x4d525053;
const VERSION = 1;
const VERSION_WITH_TRANSACTIONS = 2;
const CRC_AT = 8;
const OFFSET_AT = 12;
const COUNT_AT = 20;
const PRODUCERS_AT = 24;
const PRODUCER_BYTES = 8 + 2 + 8 + 1;
const BATCH_BYTES = 4 + 4 + 8 + 8 + 8;
const TRANSACTIONS_BYTES = 8 + 4 + 4;
const OPEN_BYTES = 8 + 2 + 8 + 8 + 8;
const ABORTED_BYTES = 8 + 8 + 8;

type Checksum = Pick<Compute, "crc32c">;

export interface ProducerSnapshot {
  readonly offset: number;
  readonly producers: readonly (readonly [number, ProducerEntry])[];
  /** Undefined: the log has never had any. */
  readonly transactions?: TransactionsSnapshot | undefined;
}

export function encodeProducerSnapshot(snapshot: ProducerSnapshot, compute: Checksum): Uint8Array {
  const batchCount = snapshot.producers.reduce((sum, [, entry]) => sum + entry.batches.length, 0);
  const { producers, transactions } = snapshot;
  const bytes = new Uint8Array(
    PRODUCERS_AT +
      producers.length * PRODUCER_BYTES +
      batchCount * BATCH_BYTES +
      sizeOf(transactions),
  );
  const view = new DataView(bytes.buffer);
  view.setUint32(0, MAGIC);
  view.setUint16(4, transactions === undefined ? VERSION : VERSION_WITH_TRANSACTIONS);
  view.setBigInt64(OFFSET_AT, BigInt(snapshot.offset));
  view.setUint32(COUNT_AT, snapshot.producers.length);
  let at = PRODUCERS_AT;
  for (const [producerId, entry] of snapshot.producers) {
    view.setBigInt64(at, BigInt(producerId));
    view.setInt16(at + 8, entry.producerEpoch);
    view.setBigInt64(at + 10, BigInt(entry.lastWriteMs));
    view.setUint8(at + 18, entry.batches.length);
    at += PRODUCER_BYTES;
    for (const batch of entry.batches) {
      view.setInt32(at, batch.baseSequence);
      view.setInt32(at + 4, batch.lastSequence);
      view.setBigInt64(at + 8, BigInt(batch.baseOffset));
      view.setBigInt64(at + 16, BigInt(batch.lastOffset));
      view.setBigInt64(at + 24, BigInt(batch.timestamp));
      at += BATCH_BYTES;
    }
  }
  if (transactions !== undefined) {
    encodeTransactions(view, at, transactions);
  }
  view.setUint32(CRC_AT, compute.crc32c(bytes.subarray(OFFSET_AT)));
  return bytes;
}

const sizeOf = (transactions: TransactionsSnapshot | undefined): number =>
  transactions === undefined
    ? 0
    : TRANSACTIONS_BYTES +
      transactions.open.length * OPEN_BYTES +
      transactions.aborted.length * ABORTED_BYTES;

function encodeTransactions(view: DataView, start: number, snapshot: TransactionsSnapshot): void {
  const { aborted, open, visibleEnd } = snapshot;
  view.setBigInt64(start, BigInt(visibleEnd));
  view.setUint32(start + 8, open.length);
  view.setUint32(start + 12, aborted.length);
  let at = start + TRANSACTIONS_BYTES;
  for (const [producerId, { firstOffset, lastOffset, producerEpoch, sinceMs }] of open) {
    view.setBigInt64(at, BigInt(producerId));
    view.setInt16(at + 8, producerEpoch);
    view.setBigInt64(at + 10, BigInt(firstOffset));
    view.setBigInt64(at + 18, BigInt(lastOffset));
    view.setBigInt64(at + 26, BigInt(sinceMs));
    at += OPEN_BYTES;
  }
  for (const range of aborted) {
    for (const [index, value] of range.entries()) {
      view.setBigInt64(at + 8 * index, BigInt(value));
    }
    at += ABORTED_BYTES;
  }
}

/** Undefined for anything that is not a whole, undamaged snapshot of this version. */
export function decodeProducerSnapshot(
  bytes: Uint8Array,
  compute: Checksum,
): ProducerSnapshot | undefined {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const version = bytes.length >= PRODUCERS_AT ? view.getUint16(4) : 0;
  const isWhole =
    (version === VERSION || version === VERSION_WITH_TRANSACTIONS) &&
    view.getUint32(0) === MAGIC &&
    view.getUint32(CRC_AT) === compute.crc32c(bytes.subarray(OFFSET_AT));
  if (!isWhole) {
    return undefined;
  }
  const producers: [number, ProducerEntry][] = [];
  let at = PRODUCERS_AT;
  for (let producer = 0; producer < view.getUint32(COUNT_AT); producer++) {
    const batchCount = at + PRODUCER_BYTES <= bytes.length ? view.getUint8(at + 18) : -1;
    const end = at + PRODUCER_BYTES + batchCount * BATCH_BYTES;
    if (batchCount < 0 || batchCount > IN_FLIGHT_BATCHES_MAX || end > bytes.length) {
      return undefined;
    }
    const batches: ProducerBatch[] = [];
    for (let batch = at + PRODUCER_BYTES; batch < end; batch += BATCH_BYTES) {
      batches.push(decodeBatch(view, batch));
    }
    const entry = {
      producerEpoch: view.getInt16(at + 8),
      batches,
      lastWriteMs: Number(view.getBigInt64(at + 10)),
    };
    producers.push([Number(view.getBigInt64(at)), entry]);
    at = end;
  }
  const offset = Number(view.getBigInt64(OFFSET_AT));
  if (version === VERSION) {
    return at === bytes.length ? { offset, producers } : undefined;
  }
  const transactions = decodeTransactions(view, at);
  return transactions && { offset, producers, transactions };
}

function decodeTransactions(view: DataView, start: number): TransactionsSnapshot | undefined {
  const number = (at: number): number => Number(view.getBigInt64(at));
  const openAt = start + TRANSACTIONS_BYTES;
  const hasCounts = openAt <= view.byteLength;
  const openCount = hasCounts ? view.getUint32(start + 8) : 0;
  const abortedCount = hasCounts ? view.getUint32(start + 12) : 0;
  const abortedAt = openAt + openCount * OPEN_BYTES;
  if (!hasCounts || abortedAt + abortedCount * ABORTED_BYTES !== view.byteLength) {
    return undefined;
  }
  const open = Array.from({ length: openCount }, (_, index): [number, OpenTransaction] => {
    const at = openAt + index * OPEN_BYTES;
    const offsets = { firstOffset: number(at + 10), lastOffset: number(at + 18) };
    return [
      number(at),
      { producerEpoch: view.getInt16(at + 8), ...offsets, sinceMs: number(at + 26) },
    ];
  });
  const aborted = Array.from({ length: abortedCount }, (_, index): AbortedRange => {
    const at = abortedAt + index * ABORTED_BYTES;
    return [number(at), number(at + 8), number(at + 16)];
  });
  return { visibleEnd: number(start), open, aborted };
}

function decodeBatch(view: DataView, at: number): ProducerBatch {
  return {
    baseSequence: view.getInt32(at),
    lastSequence: view.getInt32(at + 4),
    baseOffset: Number(view.getBigInt64(at + 8)),
    lastOffset: Number(view.getBigInt64(at + 16)),
    timestamp: Number(view.getBigInt64(at + 24)),
  };
}
