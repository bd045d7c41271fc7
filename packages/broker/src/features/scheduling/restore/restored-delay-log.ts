// A delivery that was in flight at a backup cannot be repeated under its old producer id, so its
// target would not recognize the repetition. The restore finishes those that had arrived.

import type { Offset, RecordInput } from "@millrace/protocol";
import { SCHEDULED_TOPIC } from "@millrace/protocol";
import type { ServerRuntime } from "@millrace/runtime";
import { Budget } from "@millrace/runtime";
import type { Log } from "@millrace/storage";
import type { PartitionName } from "../../../util/partition-map.js";
import type { RestoredCluster } from "../../feature-state.js";
import { type DelayListener, type Delivery, replayBatches, tombstoneOf } from "../log/delay-log.js";
import { type EntryHead, enclose, newKey, receiptOf } from "../waiting/entry.js";

const READ_BYTES = new Budget("delay.restore.bytes", 1024 * 1024);

export async function finishArrived(cluster: RestoredCluster): Promise<void> {
  const logOf = (target: PartitionName): Log | undefined => cluster.logAt(target)?.log;
  for (const schedule of cluster.partitionsOf(SCHEDULED_TOPIC)) {
    await cluster.append(schedule, await deliveredTombstones(schedule.log, logOf, cluster.runtime));
  }
}

/** Whether the target's log has the delivery's batch. */
const hasArrived = (target: Log | undefined, { baseSequence, producerId }: Delivery) =>
  target?.producers.get(producerId)?.batches.some((it) => it.baseSequence === baseSequence) ===
  true;

/** Returns the tombstones and receipts of the records that wait although their target has them. */
async function deliveredTombstones(
  schedule: Log,
  logOf: (target: PartitionName) => Log | undefined,
  runtime: Pick<ServerRuntime, "compute" | "random">,
): Promise<Omit<RecordInput, "timestamp">[]> {
  const arrived = new Map<Log | undefined, readonly Offset[]>();
  await replay(schedule, runtime, {
    delivering(target, delivery) {
      const log = logOf(target);
      arrived.set(log, hasArrived(log, delivery) ? delivery.offsets : []);
    },
  });
  const offsets = new Set([...arrived.values()].flat());
  const entries = new Map<Offset, EntryHead>();
  await replay(schedule, runtime, {
    scheduled({ partition, topicId }, { dueAtMs, key, label, offset }) {
      if (offsets.has(offset)) {
        entries.set(offset, {
          offset,
          envelopeKey: new Uint8Array(key),
          topicId,
          partition,
          dueAtMs,
          label,
        });
      }
    },
    finished: (offset) => void entries.delete(offset),
  });
  return [...entries.values()].flatMap((entry) => {
    const receipt = receiptOf(entry, entry.dueAtMs, (logOf(entry) as Log).config);
    return [tombstoneOf(entry), ...(receipt ? [enclose(receipt, newKey(runtime.random))] : [])];
  });
}

async function replay(
  log: Log,
  { compute }: Pick<ServerRuntime, "compute">,
  listener: DelayListener,
): Promise<void> {
  const range = { endOffset: log.logEndOffset, maxBytes: READ_BYTES.limit, minOneBatch: true };
  for (let offset = log.logStartOffset; offset < range.endOffset;) {
    const slice = await log.read({ ...range, offset, view: "committed" });
    await replayBatches(slice.chunks, listener, compute);
    slice.release?.();
    offset = slice.nextOffset;
  }
}
