// The state of a queue of `defineQueue`. Its jobs can precede its group, which a sender may lack the
// right to create.

import type { Partition } from "../../../../partitions/partition.js";
import type { QueueHolder } from "../../jobs/queue-holder.js";
import { QueueWindow } from "../../jobs/queue-window.js";
import type { QueueBroker } from "../../services.js";
import { type QueueDefaults, workerDefaults } from "../../settings/queue-settings.js";
import { unlessMissingGroup } from "../../storage/refusals.js";
import { currentState } from "./queue-figures.js";

/** Like `currentState`. Without the queue's group all jobs wait, because the next worker runs them. */
export async function definedState(
  broker: QueueBroker,
  partition: Partition,
): Promise<{ defaults: QueueDefaults; window: QueueWindow<QueueHolder>; hasGroup: boolean }> {
  const state = await currentState(broker, partition.topic, partition).catch(unlessMissingGroup);
  return {
    defaults: state?.defaults ?? workerDefaults,
    window: state?.window ?? new QueueWindow(partition.logStartOffset),
    hasGroup: state !== undefined,
  };
}
