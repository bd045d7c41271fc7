// Finds a topic's delayed records that were waiting at a backup.

import { batchHeaders, type DecodedRecord, type Offset } from "@millrace/protocol";
import { SCHEDULED_TOPIC } from "@millrace/protocol/internal";
import type { IsCommitted } from "../../../cuts/coordinator-state.js";
import { type Entry, receiptOf } from "../../scheduling/entry.js";
import {
  type Delivery,
  replayBatches,
  type ScheduleListener,
} from "../../scheduling/schedule-log.js";
import type { Backup } from "../backups/backups.js";
import type { SnapshotPartition } from "../backups/formats.js";
import { endOf, entriesOf, type Part, readIntact } from "./part.js";
import { readCommitted, recordsOf } from "./stored-records.js";

const FIRST_WINDOW_OFFSETS = 4_096;
const WINDOW_GROWTH = 8;

/** Returns what `use` makes of each envelope that waits in the part's partition of the schedule. */
export async function readWaiting(
  { backup, broker, partition, restore: { name, source } }: Part,
  { isCommitted, use }: { isCommitted: IsCommitted; use: (envelope: DecodedRecord) => Entry },
): Promise<Entry[]> {
  const waiting = new Map<Offset, Entry>();
  const found = new Set<Offset>();
  /** The last one for each of the topic's partitions. */
  const deliveries = new Map<number, Delivery>();
  const listener: ScheduleListener = {
    scheduled: ({ topicId }, { offset }) => void (topicId === source.topicId && found.add(offset)),
    finished: (offset) => void waiting.delete(offset),
    delivering: (target, delivery) =>
      void (target.topicId === source.topicId && deliveries.set(target.partition, delivery)),
    checkpointed(checkpoint) {
      const listed = new Set(checkpoint.waiting);
      for (const offset of waiting.keys()) {
        if (offset < checkpoint.endOffset && !listed.has(offset)) {
          waiting.delete(offset);
        }
      }
    },
  };
  const replay = async (batch: Uint8Array): Promise<void> => {
    await replayBatches([batch], listener, broker.runtime.compute);
    for (const record of found.size > 0 ? await recordsOf(backup, batch) : []) {
      if (found.delete(record.offset)) {
        waiting.set(record.offset, use(record));
      }
    }
  };
  const schedule = entriesOf(backup, SCHEDULED_TOPIC).get(partition.partition);
  await readCommitted(backup, schedule, { isCommitted, use: replay });
  const finish = (offset: Offset): void => {
    const entry = waiting.get(offset);
    const receipt = entry && receiptOf(entry, entry.dueAtMs, broker.partitions.config(name));
    if (receipt === undefined) {
      waiting.delete(offset);
    } else {
      waiting.set(offset, receipt);
    }
  };
  const targets = entriesOf(backup, source.name);
  for (const [number, delivery] of deliveries) {
    const isInFlight = delivery.offsets.some((offset) => waiting.has(offset));
    if (isInFlight && (await hasArrived(backup, targets.get(number), delivery))) {
      delivery.offsets.forEach(finish);
    }
  }
  return [...waiting.values()];
}

/** Looks for the producer's last batch in growing parts of the log's end, where it usually is. */
async function hasArrived(
  backup: Backup,
  entry: SnapshotPartition | undefined,
  { baseSequence, producerId }: Delivery,
): Promise<boolean> {
  for (let length = FIRST_WINDOW_OFFSETS; entry?.copy; length *= WINDOW_GROWTH) {
    const startOffset = Math.max(entry.copy.startOffset, endOf(entry) - length);
    let lastSequence: number | undefined;
    await readIntact(backup, { ...entry, copy: { ...entry.copy, startOffset } }, (batches) => {
      for (const { header } of batchHeaders(batches)) {
        lastSequence = header.producerId === producerId ? header.baseSequence : lastSequence;
      }
    });
    if (lastSequence !== undefined || startOffset === entry.copy.startOffset) {
      return lastSequence === baseSequence;
    }
  }
  return false;
}
