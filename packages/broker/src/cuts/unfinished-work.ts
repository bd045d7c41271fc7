// The transactions and deliveries that are under way at a cut. A backup finds them in its logs; a
// mirror has only some of those logs, so its source notes them during the pause.

import type { Offset, ResponseOf } from "@millrace/protocol";
import { LASTING_PRODUCER_EPOCH } from "@millrace/storage";
import type { Partition } from "../partitions/partition.js";

type Reading = ResponseOf<"readMirrorCut">;
type DeliveryName = Reading["delivered"][number];

/** The scheduler of one partition of the delayed records, as a cut sees it. */
export interface CutScheduler {
  readonly partition: Partition;
  /** Whether the spools know all that earlier leaders have written. */
  readonly isLoaded: boolean;
  readonly spools: readonly (Pick<DeliveryName, "topicId" | "partition"> & {
    readonly inFlight:
      | (Pick<DeliveryName, "producerId" | "baseSequence"> & {
          readonly offsets: readonly Offset[];
        })
      | undefined;
  })[];
  tokensAt(offsets: readonly Offset[]): Promise<string[]>;
}

export interface UnfinishedWork extends Pick<Reading, "delivered" | "open"> {
  readonly deliveries: readonly (DeliveryName & {
    readonly scheduler: CutScheduler;
    readonly offsets: readonly Offset[];
  })[];
}

export function unfinishedWork(
  partitions: readonly Partition[],
  schedulers: readonly CutScheduler[],
): UnfinishedWork {
  const topicIds = new Set(partitions.map(({ topicId }) => topicId));
  return {
    open: partitions.flatMap(openTransactions),
    delivered: partitions.flatMap(newestDeliveries),
    deliveries: schedulers
      .filter(({ partition }) => topicIds.has(partition.topicId))
      .flatMap((scheduler) =>
        scheduler.spools.flatMap(({ inFlight, partition, topicId }) =>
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
    const isSpool = producerEpoch === LASTING_PRODUCER_EPOCH;
    const last = isSpool ? batches.findLast((it) => it.lastOffset < highWatermark) : undefined;
    if (last !== undefined) {
      deliveries.push({ topicId, partition, producerId, baseSequence: last.baseSequence });
    }
  }
  return deliveries;
}
