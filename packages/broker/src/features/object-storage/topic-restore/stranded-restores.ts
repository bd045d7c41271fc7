// A broker without `remote.storage.url` cannot do its parts of a topic's restore. It reports that,
// because the restore would otherwise wait without a cause.

import { restorePartOf, runningRestores } from "@millrace/controller";
import type { Timer } from "@millrace/runtime";
import type { Part } from "../../../wiring/part.js";
import type { StorageBroker } from "../services.js";

const CHECK_MS = 1_000;

/** Checks this broker's parts periodically while a restore runs. */
export function strandedRestores(broker: StorageBroker): Pick<Part, "close"> {
  const { controller, runtime } = broker;
  let timer: Timer | undefined;
  let isClosed = false;
  const schedule = (): void => {
    if (!isClosed && runningRestores(controller.image).length > 0) {
      timer ??= runtime.clock.setTimer(CHECK_MS, () => {
        void reportParts(broker).then(() => {
          timer = undefined;
          schedule();
        });
      });
    }
  };
  const unsubscribe = controller.subscribe(schedule);
  schedule();
  return {
    close() {
      isClosed = true;
      unsubscribe();
      timer?.cancel();
      return Promise.resolve();
    },
  };
}

async function reportParts(broker: StorageBroker): Promise<void> {
  const { controller, nodeId, partitions } = broker;
  const problem = `broker ${nodeId} cannot read the backups: start it with --set remote.storage.url=URL`;
  for (const [restoreId, { internalParts }] of runningRestores(controller.image)) {
    const own = controller.image.topicsById.get(restoreId)?.partitions ?? [];
    for (const { partition, topicId } of [...own, ...internalParts]) {
      const name = { topicId, partition };
      const lookup = partitions.find(topicId, partition);
      const stored = restorePartOf(controller.image, restoreId, name);
      if (lookup.ok && stored?.isDone !== true && stored?.problem !== problem) {
        const { leaderEpoch } = lookup.partition;
        const part = { doneBytes: 0, forkOffset: null, ...stored, isDone: false, problem };
        const report = { restoreId, name, leaderEpoch, part, isFatal: false };
        // The next check reports again.
        await controller.submit("reportRestore", report).catch(() => undefined);
      }
    }
  }
}
