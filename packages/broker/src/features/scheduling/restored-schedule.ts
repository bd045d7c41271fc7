// A delivery that was in flight at a backup cannot be repeated under its old producer id, so its
// target would not recognize the repetition. The restore finishes those that had arrived.

import type { Offset, RecordInput } from "@millrace/protocol";
import type { ServerRuntime } from "@millrace/runtime";
import type { Log } from "@millrace/storage";
import {
  type Delivery,
  replayBatches,
  type ScheduleListener,
  type Target,
  tombstone,
} from "./schedule-log.js";

const READ_BYTES = 1024 * 1024;

/** Whether the target's log has the delivery's batch. */
export const hasArrived = (target: Log | undefined, { baseSequence, producerId }: Delivery) =>
  target?.producers.get(producerId)?.batches.some((it) => it.baseSequence === baseSequence) ===
  true;

/** Returns the tombstones of the envelopes that still wait although their target has them. */
export async function deliveredTombstones(
  schedule: Log,
  logOf: (target: Target) => Log | undefined,
  runtime: Pick<ServerRuntime, "compute">,
): Promise<Omit<RecordInput, "timestamp">[]> {
  const arrived = new Map<Log | undefined, readonly Offset[]>();
  await replay(schedule, runtime, {
    delivering(target, delivery) {
      const log = logOf(target);
      arrived.set(log, hasArrived(log, delivery) ? delivery.offsets : []);
    },
  });
  const offsets = new Set([...arrived.values()].flat());
  const keys = new Map<Offset, Uint8Array>();
  await replay(schedule, runtime, {
    scheduled(_target, { key, offset }) {
      if (offsets.has(offset)) {
        keys.set(offset, new Uint8Array(key));
      }
    },
    finished: (offset) => void keys.delete(offset),
  });
  return Array.from(keys, ([offset, key]) => tombstone(offset, key));
}

async function replay(
  log: Log,
  { compute }: Pick<ServerRuntime, "compute">,
  wanted: Partial<ScheduleListener>,
): Promise<void> {
  const ignore = (): void => {};
  const listener = {
    scheduled: ignore,
    finished: ignore,
    delivering: ignore,
    checkpointed: ignore,
  };
  const range = { endOffset: log.logEndOffset, maxBytes: READ_BYTES, minOneBatch: true };
  for (let offset = log.logStartOffset; offset < range.endOffset; ) {
    const slice = await log.read({ ...range, offset, view: "committed" });
    await replayBatches(slice.chunks, { ...listener, ...wanted }, compute);
    slice.release?.();
    offset = slice.nextOffset;
  }
}
