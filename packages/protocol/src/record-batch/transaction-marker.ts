// The control batch that ends a transaction in a partition, in Kafka's format: one record, whose
// key holds the outcome (version int16 0, type int16: 0 rolled back, 1 committed), and whose value
// is version int16 0, coordinator epoch int32.

import type { Compute } from "@millrace/runtime";
import { readInt16, writeInt16, writeInt32 } from "../bytes/big-endian.js";
import type { LeaderEpoch, ProducerEpoch, ProducerId, TimestampMs } from "../ids.js";
import { RecordBatchBuilder } from "./builder.js";
import type { BatchHeader } from "./header.js";
import { RECORDS_AT } from "./layout.js";
import { RecordWalker } from "./record-walker.js";

const ROLLED_BACK = 0;
const COMMITTED = 1;

export interface TransactionMarker {
  readonly producerId: ProducerId;
  readonly producerEpoch: ProducerEpoch;
  readonly isCommit: boolean;
  readonly timestampMs: TimestampMs;
  /** The leader epoch under which the coordinator decided. */
  readonly coordinatorEpoch: LeaderEpoch;
}

export function transactionMarker(
  marker: TransactionMarker,
  compute: Pick<Compute, "crc32c">,
): Uint8Array {
  const { coordinatorEpoch, isCommit, producerEpoch, producerId, timestampMs } = marker;
  const key = new Uint8Array(4);
  writeInt16(key, 2, isCommit ? COMMITTED : ROLLED_BACK);
  const value = new Uint8Array(6);
  writeInt32(value, 2, coordinatorEpoch);
  const builder = new RecordBatchBuilder({ initialBytes: 128 });
  builder.append({ key, value, timestamp: timestampMs });
  return builder.build({
    compute,
    producerId,
    producerEpoch,
    isTransactional: true,
    isControl: true,
  });
}

/**
 * Whether the control batch at `position` commits its transaction. False for every other control
 * batch.
 */
export function isCommitMarker(bytes: Uint8Array, position: number, header: BatchHeader): boolean {
  const payload = bytes.subarray(position + RECORDS_AT, position + header.sizeBytes);
  const record = new RecordWalker(header, payload);
  return (
    header.isTransactional &&
    record.next() &&
    record.keyLength === 4 &&
    readInt16(payload, record.keyStart + 2) === COMMITTED
  );
}
