// The transaction work of a partition's leader: it tracks which transactions have joined, and
// writes their markers.

import { type BatchHeader, transactionMarker } from "@millrace/protocol";
import type { ServerRuntime } from "@millrace/runtime";
import type { Marker } from "@millrace/transactions";
import type { Partition } from "../partition.js";
import { InternalProducer } from "./internal-producer.js";

/** The low byte of a batch's attributes (RecordBatch v2), and its transactional bit. */
const ATTRIBUTES_LOW_AT = 22;
const TRANSACTIONAL_BIT = 0x10;

/** By one look, at bytes that may be no batch. */
export const isTransactional = (batch: Uint8Array): boolean =>
  ((batch[ATTRIBUTES_LOW_AT] ?? 0) & TRANSACTIONAL_BIT) !== 0;

/** Whether the partition has records of the batch's transaction, which is open. */
export const hasJoined = (
  { log }: Pick<Partition, "log">,
  { producerEpoch, producerId }: Pick<BatchHeader, "producerEpoch" | "producerId">,
): boolean => log.producers.transactions.open.get(producerId)?.producerEpoch === producerEpoch;

/**
 * Resolves when the marker is on all in-sync replicas, also if it was there already.
 * @throws MillraceError why it is not; try again
 */
export async function writeMarker(
  partition: Partition,
  marker: Marker & { readonly coordinatorEpoch: number },
  { clock, compute }: Pick<ServerRuntime, "clock" | "compute">,
): Promise<void> {
  const { log } = partition;
  const { epoch: producerEpoch, keepsEpoch, producerId, ...rest } = marker;
  const knownEpoch = log.producers.get(producerId)?.producerEpoch ?? -1;
  if (
    keepsEpoch ? hasJoined(partition, { producerId, producerEpoch }) : producerEpoch > knownEpoch
  ) {
    const end = { ...rest, producerId, producerEpoch, timestampMs: clock.nowMs() };
    await InternalProducer.write(partition, transactionMarker(end, compute));
  } else {
    // This marker arrived before, and may not be replicated yet.
    await InternalProducer.whenReplicated(partition, log.logEndOffset - 1);
  }
}
