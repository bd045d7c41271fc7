// Reads a backup's logs for the features whose state a topic's restore carries.

import {
  batchHeaders,
  isCommitMarker,
  type LeaderEpoch,
  type Offset,
  type ProducerId,
} from "@millrace/protocol";
import { Budget } from "@millrace/runtime";
import type { IsCommitted } from "../../../cuts/coordinator-state.js";
import type { ReadInternal } from "../../feature-state.js";
import type { SnapshotPartition } from "../archive/formats.js";
import type { Backup } from "../backups/backups.js";
import { endOf, entriesOf, isAtCut, readIntact } from "./part.js";

const FIRST_WINDOW_OFFSETS = new Budget("restore.window.offsets", 4_096);
const WINDOW_GROWTH = 8;

interface CommittedReader {
  /** Decides the transactions that have no marker. Default: they are aborted. */
  readonly isCommitted: IsCommitted | undefined;
  /** Receives one batch, as a view of a whole chunk. */
  readonly use: (batch: Uint8Array) => Promise<void>;
}

/**
 * Passes on the batches in order, those of a transaction at its commit.
 * @throws MillraceError `CORRUPT_MESSAGE`
 */
async function readCommitted(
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

export const internalReader =
  (backup: Backup, isCommitted?: IsCommitted): ReadInternal =>
  ({ partition, topic }, use) =>
    readCommitted(backup, entriesOf(backup, topic).get(partition), { isCommitted, use });

/** Looks for the producer's last batch in growing parts of the log's end, where it usually is. */
export async function lastSequenceOf(
  backup: Backup,
  entry: SnapshotPartition | undefined,
  producerId: ProducerId,
): Promise<number | undefined> {
  for (let length = FIRST_WINDOW_OFFSETS.limit; entry?.copy; length *= WINDOW_GROWTH) {
    const startOffset = Math.max(entry.copy.startOffset, endOf(entry) - length);
    let lastSequence: number | undefined;
    await readIntact(backup, { ...entry, copy: { ...entry.copy, startOffset } }, (batches) => {
      for (const { header } of batchHeaders(batches)) {
        lastSequence = header.producerId === producerId ? header.baseSequence : lastSequence;
      }
    });
    if (lastSequence !== undefined || startOffset === entry.copy.startOffset) {
      return lastSequence;
    }
  }
  return undefined;
}

/** Returns the end of the records up to a leader epoch. It reads one chunk at most. */
export async function epochEndOf(
  backup: Backup,
  entry: SnapshotPartition | undefined,
  epoch: LeaderEpoch,
): Promise<Offset> {
  let endOffset: Offset | undefined;
  if (entry?.copy && epoch >= 0 && epoch < entry.copy.lastEpoch) {
    const search = (batches: Uint8Array): void => {
      const later = [...batchHeaders(batches)].find(({ header }) => header.leaderEpoch > epoch);
      endOffset = later?.header.baseOffset ?? endOf(entry);
    };
    await readIntact(
      backup,
      entry,
      search,
      (it) => endOffset === undefined && it.lastEpoch > epoch,
    );
  }
  return endOffset ?? endOf(entry);
}
