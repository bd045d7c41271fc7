// Ends the transactions of a copy whose markers will never arrive. Readers of committed records
// would wait for them.

import type { ServerRuntime } from "@millrace/runtime";
import type { Partition } from "../../partitions/partition.js";
import { writeMarker } from "../../partitions/transaction-records.js";

/** No coordinator of this cluster has decided the abort. */
const ABORT = { isCommit: false, keepsEpoch: true, coordinatorEpoch: 0, decidedAt: -1 };

export async function abortTransactions(
  partition: Partition,
  runtime: Pick<ServerRuntime, "clock" | "compute">,
): Promise<void> {
  const open = [...partition.log.producers.transactions.open];
  const writes = open.map(([producerId, { producerEpoch: epoch }]) =>
    writeMarker(partition, { ...ABORT, producerId, epoch }, runtime),
  );
  await Promise.all(writes);
}
