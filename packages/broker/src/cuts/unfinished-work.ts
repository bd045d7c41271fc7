// The transactions and deliveries that are under way at a cut. A backup finds them in its logs; a
// mirror has only some of those logs, so its source notes them during the pause.

import type { Offset, ResponseOf } from "@millrace/protocol";
import { LASTING_PRODUCER_EPOCH } from "@millrace/storage/internal";
import type { Scheduler } from "../features/scheduling/scheduler.js";
import type { Partition } from "../partitions/partition.js";

type Reading = ResponseOf<"readMirrorCut">;
type DeliveryName = Reading["delivered"][number];

export interface UnfinishedWork extends Pick<Reading, "delivered" | "open"> {
  readonly deliveries: readonly (DeliveryName & {
    readonly scheduler: Scheduler;
    readonly offsets: readonly Offset[];
  })[];
}

export function unfinishedWork(
  partitions: readonly Partition[],
  schedulers: readonly Scheduler[],
): UnfinishedWork {
  const topicIds = new Set(partitions.map(({ topicId }) => topicId));
  return {
    open: partitions.flatMap(openTransactions),
    delivered: partitions.flatMap(newestDeliveries),
    deliveries: schedulers
      .filter(({ partition }) => topicIds.has(partition.topicId))
      .flatMap((scheduler) =>
        scheduler.lanes.flatMap(({ inFlight, partition, topicId }) =>
          inFlight === undefined ? [] : [{ ...inFlight, topicId, partition, scheduler }],
        ),
      ),
  };
}

const openTransactions = ({ highWatermark, log, partition, topicId }: Partition): Reading["open"] =>
  [...log.producers.transactions.open].flatMap(([producerId, { firstOffset }]) =>
    firstOffset < highWatermark ? [{ topicId, partition, producerId, firstOffset }] : [],
  );

function newestDeliveries({ highWatermark, log, partition, topicId }: Partition): DeliveryName[] {
  const deliveries: DeliveryName[] = [];
  for (const [producerId, { batches, producerEpoch }] of log.producers.entries()) {
    const isLane = producerEpoch === LASTING_PRODUCER_EPOCH;
    const last = isLane ? batches.findLast((it) => it.lastOffset < highWatermark) : undefined;
    if (last !== undefined) {
      deliveries.push({ topicId, partition, producerId, baseSequence: last.baseSequence });
    }
  }
  return deliveries;
}
