// Opens a queue without workers, so that it can adopt the result of a worker that has died.

import type { Partition } from "../../../../partitions/partition.js";
import type { QueueBroker } from "../../services.js";
import { QueueStore } from "../../storage/queue-store.js";
import { unlessMissingGroup } from "../../storage/refusals.js";

/** Runs the work while the queue is open. One that is new, reset or without its group stays closed, as it has delivered nothing. */
export async function withAdoptingQueue<Result>(
  broker: QueueBroker,
  groupId: string,
  partition: Partition,
  work: () => Promise<Result>,
): Promise<Result> {
  const isOpen = broker.queues.find(groupId, partition)?.window !== undefined;
  const stored = isOpen
    ? undefined
    : await new QueueStore(broker, groupId, partition).read().catch(unlessMissingGroup);
  if (stored === undefined || stored.formerLeaderEpoch < 0) {
    return await work();
  }
  return await broker.queues.withHolder(groupId, async (holder) => {
    await broker.queues.attach(holder, partition);
    return await work();
  });
}
