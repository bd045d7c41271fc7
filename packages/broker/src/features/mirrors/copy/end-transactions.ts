// Ends the transactions of a copy whose markers will never arrive. Readers of committed records
// would wait for them.

import type { ServerRuntime } from "@millrace/runtime";
import type { Partition } from "../../../partitions/partition.js";
import { writeMarker } from "../../../partitions/producers/transaction-records.js";

/** No coordinator of this cluster has decided the outcome. */
const END = { keepsEpoch: true, coordinatorEpoch: 0, decidedAt: -1 };

/** @param committing the producers whose transactions the source had committed at a cut */
export async function endTransactions(
  partition: Partition,
  runtime: Pick<ServerRuntime, "clock" | "compute">,
  committing: readonly number[] = [],
): Promise<void> {
  const open = [...partition.log.producers.transactions.open];
  const writes = open.map(([producerId, { producerEpoch: epoch }]) =>
    writeMarker(
      partition,
      { ...END, isCommit: committing.includes(producerId), producerId, epoch },
      runtime,
    ),
  );
  await Promise.all(writes);
}
