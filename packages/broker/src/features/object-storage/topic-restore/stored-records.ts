// Reads the committed batches of an internal topic's partition from a backup.

import {
  batchHeaders,
  type DecodedRecord,
  isCommitMarker,
  type ProducerId,
  readBatch,
} from "@millrace/protocol";
import type { IsCommitted } from "../../../cuts/coordinator-state.js";
import { DECOMPRESSED_BYTES_MAX } from "../../../partitions/compressed-contents.js";
import type { Backup } from "../backups/backups.js";
import type { SnapshotPartition } from "../backups/formats.js";
import { isAtCut, readIntact } from "./part.js";

export interface CommittedReader {
  /** Decides the transactions that have no marker. Default: they are aborted. */
  readonly isCommitted?: IsCommitted;
  /** Receives one batch, as a view of a whole chunk. */
  readonly use: (batch: Uint8Array) => Promise<void>;
}

/**
 * Passes on the batches in order, those of a transaction at its commit.
 * @throws MillraceError `CORRUPT_MESSAGE`
 */
export async function readCommitted(
  backup: Backup,
  entry: SnapshotPartition | undefined,
  { isCommitted, use }: CommittedReader,
): Promise<void> {
  if (entry === undefined) {
    return;
  }
  const open = new Map<ProducerId, { readonly epoch: number; readonly batches: Uint8Array[] }>();
  const end = async (producerId: ProducerId, isCommit: boolean): Promise<void> => {
    for (const batch of (isCommit && open.get(producerId)?.batches) || []) {
      await use(batch);
    }
    open.delete(producerId);
  };
  await readIntact(backup, entry, async (bytes) => {
    for (const { header, position } of batchHeaders(bytes)) {
      const { isControl, isTransactional, producerEpoch: epoch, producerId } = header;
      const batch = bytes.subarray(position, position + header.sizeBytes);
      if (isControl) {
        await end(producerId, isCommitMarker(bytes, position, header));
      } else if (isTransactional) {
        const transaction = open.get(producerId) ?? { epoch, batches: [] };
        transaction.batches.push(batch);
        open.set(producerId, transaction);
      } else {
        await use(batch);
      }
    }
  });
  for (const [producerId, { epoch }] of open) {
    await end(producerId, isAtCut(entry) && isCommitted?.({ producerId, epoch }) === true);
  }
}

export async function recordsOf(
  { archive }: Backup,
  batch: Uint8Array,
): Promise<Iterable<DecodedRecord>> {
  const { compute } = archive.runtime;
  return await readBatch(batch, 0, { compute, maxDecompressedBytes: DECOMPRESSED_BYTES_MAX });
}
