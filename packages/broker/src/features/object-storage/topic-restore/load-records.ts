// Loads a partition of the new topic from the backup. Offsets, keys and values stay as they were.

import {
  batchHeaders,
  type ProducerId,
  patchProducerId,
  transactionMarker,
} from "@millrace/protocol";
import { assertInvariant } from "@millrace/runtime";
import type { IsCommitted } from "../../../cuts/coordinator-state.js";
import { appendCopies } from "../../../partitions/appending/append-copies.js";
import { InternalProducer } from "../../../partitions/producers/internal-producer.js";
import { endOf, entriesOf, isAtCut, type Part, readIntact } from "./part.js";
import { readdressReplays } from "./readdress-replays.js";

const PRODUCER_IDS = 2 ** 53;
/** No coordinator knows the shifted producers, so the last marker may fence all of them. */
const COORDINATOR_EPOCH = 0x7fffffff;

/**
 * Moves a producer id out of this cluster's range. The producer may still be running, and begins the
 * new topic with sequence 0: under its own id, the log would take its records for repetitions.
 */
const shifted = (producerId: ProducerId, shift: number): ProducerId =>
  producerId < PRODUCER_IDS - shift ? producerId + shift : producerId - (PRODUCER_IDS - shift);

/** Resolves when the in-sync replicas have all records, and no transaction is open. */
export async function loadRecords(part: Part, isCommitted: IsCommitted): Promise<void> {
  const { assertCurrent, backup, broker, onFork, onProgress, partition, restore } = part;
  const { runtime } = broker;
  const { log, wholeLog } = partition;
  const entry = entriesOf(backup, restore.source.name).get(partition.partition);
  if (!entry?.copy) {
    return;
  }
  const { sizeBytes, startOffset } = entry.copy;
  const endOffset = Math.max(startOffset, endOf(entry));
  const append = async (batches: Uint8Array, fillTo = 0): Promise<void> => {
    assertCurrent();
    appendCopies(partition, batches, { runtime, fillTo });
    await InternalProducer.whenReplicated(partition, log.logEndOffset - 1);
    // Placeholders stand for the offsets before the backup's start.
    if (partition.logStartOffset < startOffset) {
      assertCurrent();
      await wholeLog.deleteBefore(startOffset);
    }
  };
  // A repetition continues behind the records that the log has.
  const from = Math.max(startOffset, log.logEndOffset);
  const rest = { ...entry, copy: { ...entry.copy, startOffset: from } };
  const renaming = { from: restore.source.name, to: restore.name };
  await readIntact(backup, rest, async (batches) => {
    for (const { header, position } of batchHeaders(batches)) {
      if (header.producerId >= 0) {
        const producerId = shifted(header.producerId, restore.producerShift);
        patchProducerId(batches, position, { producerId, compute: runtime.compute });
      }
    }
    await append(await readdressReplays(batches, renaming, runtime.compute));
    const share = (log.logEndOffset - startOffset) / Math.max(1, endOffset - startOffset);
    await onProgress(Math.floor(sizeBytes * Math.min(1, share)));
  });
  await append(new Uint8Array(0), endOffset);
  // An open transaction may end differently in the original. The markers hide it from a repetition.
  await onFork(Math.min(endOffset, log.producers.transactions.firstOpenOffset));
  for (const [producerId, { producerEpoch }] of [...log.producers.transactions.open]) {
    const original = shifted(producerId, PRODUCER_IDS - restore.producerShift);
    const end = {
      isCommit: isAtCut(entry) && isCommitted({ producerId: original, epoch: producerEpoch }),
      coordinatorEpoch: COORDINATOR_EPOCH,
      timestampMs: runtime.clock.nowMs(),
    };
    assertCurrent();
    const marker = transactionMarker({ ...end, producerId, producerEpoch }, runtime.compute);
    await InternalProducer.write(partition, marker);
  }
  assertInvariant(log.logEndOffset >= endOffset, "a restored log has all offsets of its backup", {
    endOffset,
    logEndOffset: log.logEndOffset,
  });
}
