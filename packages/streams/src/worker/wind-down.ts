// Lets a stopping process read what its tasks have written to the `keyBy` topics. Otherwise its last
// watermarks would stay as the lag of an application that has finished its work.

import { AbortSource, onAbort, underSignal } from "@millrace/client-core";
import type { AbortSignalLike } from "@millrace/runtime";
import type { OwnedTask, WorkerParts } from "./owned-task.js";

const LIMIT_MS = 2_000;
const POLL_MS = 10;
/** A partition that is further behind has real work left, which is the next run's. */
const BACKLOG_OFFSETS_MAX = 1_000;

export interface WindDownOptions {
  readonly tasks: ReadonlyMap<number, OwnedTask>;
  readonly signal: AbortSignalLike;
}

/** Never rejects: the lag that is left after the limit or an error is harmless. */
export async function windDown(parts: WorkerParts, options: WindDownOptions): Promise<void> {
  const limit = new AbortSource();
  const timer = parts.client.runtime.clock.setTimer(LIMIT_MS, () => limit.abort("time is up"));
  const stopListening = onAbort(options.signal, () => limit.abort("the application stops"));
  try {
    // Each round carries the watermarks across one more topic.
    for (let round = 0; round < parts.deployment.layout.writers.size; round++) {
      await underSignal(parts.flush(), limit.signal);
      await readToEnds(parts, options.tasks, limit.signal);
    }
  } catch {
    // The last commit follows in any case.
  } finally {
    timer.cancel();
    stopListening();
  }
}

async function readToEnds(
  { client, deployment, ends: partitionEnds }: WorkerParts,
  tasks: WindDownOptions["tasks"],
  signal: AbortSignalLike,
): Promise<void> {
  const places = [...tasks.values()].flatMap((task) =>
    [...deployment.layout.writers.keys()]
      .filter((topic) => task.positionIn(topic) !== undefined)
      .map((topic) => ({ topic, partition: task.partition, task })),
  );
  const ends = await underSignal(partitionEnds.highWatermarks(places), signal);
  const isPending = ({ partition, task, topic }: (typeof places)[number]): boolean => {
    const end = ends.get(`${topic}-${partition}`) ?? 0;
    const backlog = end - (task.positionIn(topic) ?? end);
    return backlog > 0 && backlog <= BACKLOG_OFFSETS_MAX;
  };
  while (places.some(isPending)) {
    await client.runtime.clock.sleep(POLL_MS, signal);
    client.runtime.clock.defer(() => {
      for (const task of tasks.values()) {
        task.skipMarkers();
      }
    });
  }
}
