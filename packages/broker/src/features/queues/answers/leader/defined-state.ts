// The state of a queue of `defineQueue`. Its jobs can precede its group, which a sender may lack the
// right to create.

import { MillraceError } from "@millrace/protocol";
import type { Partition } from "../../../../partitions/partition.js";
import type { QueueHolder } from "../../jobs/queue-holder.js";
import { QueueWindow } from "../../jobs/queue-window.js";
import type { QueueBroker } from "../../services.js";
import { type QueueDefaults, workerDefaults } from "../../settings/queue-settings.js";
import { unlessMissingGroup } from "../../storage/refusals.js";
import { groupKindOf } from "../peers/group-kind.js";
import { currentState } from "./queue-figures.js";

/**
 * Like `currentState`. Without the queue's group all jobs wait, because the next worker runs them.
 * @throws MillraceError `GROUP_ID_NOT_FOUND` if an ordinary group has its name, so no worker can come
 */
export async function definedState(
  broker: QueueBroker,
  partition: Partition,
): Promise<{ defaults: QueueDefaults; window: QueueWindow<QueueHolder> }> {
  const state = await currentState(broker, partition.topic, partition).catch(unlessMissingGroup);
  if (state === undefined && (await groupKindOf(broker, partition.topic)) === "group") {
    const message = `${partition.topic} is an ordinary group, and only a queue has jobs`;
    throw new MillraceError("GROUP_ID_NOT_FOUND", message);
  }
  return {
    defaults: state?.defaults ?? workerDefaults,
    window: state?.window ?? new QueueWindow(partition.logStartOffset),
  };
}
