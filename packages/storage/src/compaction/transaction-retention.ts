// Compaction of transactions: aborted records are removed, and markers after a delay. It goes over
// the whole log from its start, so it knows which transactions still have records.

import {
  type BatchHeader,
  compactedBatch,
  RECORD_BATCH_HEADER_BYTES,
  rebaseTimestamps,
} from "@millrace/protocol";
import type { LogState } from "../state/log-state.js";
import type { SourceBatch } from "./compaction-source.js";
import type { DeleteHorizons } from "./delete-horizons.js";

export class TransactionRetention {
  readonly #log: LogState;
  readonly #horizons: DeleteHorizons;
  /** Producers of records that stay and whose marker is still to come. */
  readonly #unfinished = new Set<number>();

  constructor(log: LogState, horizons: DeleteHorizons) {
    this.#log = log;
    this.#horizons = horizons;
  }

  isRolledBack({ baseOffset, isTransactional, producerId }: BatchHeader): boolean {
    return isTransactional && this.#log.producers.transactions.aborted.has(producerId, baseOffset);
  }

  /** Records of this batch stay. */
  keptRecords({ isTransactional, producerId }: BatchHeader): void {
    if (isTransactional) {
      this.#unfinished.add(producerId);
    }
  }

  /**
   * The marker as it stays, or undefined when it goes: `delete.retention.ms` after the last record
   * of its transaction, since followers that have the record must get the marker, too. A producer's
   * last marker stays for its epoch, which fences late batches.
   */
  cleanMarker({ bytes, header }: SourceBatch): Uint8Array | undefined {
    const { producers, runtime } = this.#log;
    const { baseOffset, maxTimestamp, producerEpoch, producerId, recordCount } = header;
    const hasRecords = this.#unfinished.delete(producerId);
    const producer = producers.get(producerId);
    const lastOffset = producer?.batches.at(-1)?.lastOffset ?? -1;
    const isNewest = producer?.producerEpoch === producerEpoch && lastOffset < baseOffset;
    this.#horizons.hasSpentMarkers ||= !hasRecords;
    if (hasRecords || isNewest) {
      return bytes;
    }
    if (this.#horizons.hasPassed(header)) {
      return undefined;
    }
    const horizonMs = this.#horizons.keep(header);
    if (horizonMs === undefined) {
      return bytes;
    }
    const records = bytes.subarray(RECORD_BATCH_HEADER_BYTES);
    const payload = rebaseTimestamps(header, records, horizonMs);
    const marker = { payload, recordCount, maxTimestamp, deleteHorizonMs: horizonMs };
    return compactedBatch(bytes, marker, runtime.compute);
  }
}
