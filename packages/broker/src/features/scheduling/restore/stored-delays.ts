// Reads a topic's delayed records from a backup.

import { type DecodedRecord, type Offset, readBatch, SCHEDULED_TOPIC } from "@millrace/protocol";
import { firstIndexWhere } from "@millrace/runtime";
import { DECOMPRESSED_BYTES_MAX } from "../../../partitions/appending/compressed-contents.js";
import type { TopicPart } from "../../feature-state.js";
import { type DelayListener, type Delivery, replayBatches } from "../log/delay-log.js";
import { type EntryHead, headOf, receiptOf } from "../waiting/entry.js";

/** Passes on the batches of the part's partition of the delay log. */
export function readSchedule(
  { broker, partition: { partition }, readInternal }: TopicPart,
  use: (batch: Uint8Array, records: () => Promise<Iterable<DecodedRecord>>) => Promise<void>,
): Promise<void> {
  const limits = { compute: broker.runtime.compute, maxDecompressedBytes: DECOMPRESSED_BYTES_MAX };
  return readInternal({ topic: SCHEDULED_TOPIC, partition }, (batch) =>
    use(batch, async () => await readBatch(batch, 0, limits)),
  );
}

/** Returns the entries that waited at the backup. A record that had arrived becomes its receipt. */
export async function readWaiting(part: TopicPart): Promise<EntryHead[]> {
  const { broker } = part;
  const { name, source } = part.restore;
  const waiting = new Map<Offset, EntryHead>();
  /** All that have been in `waiting`, in ascending order. */
  const seen: Offset[] = [];
  const found = new Set<Offset>();
  /** The last one for each of the topic's partitions. */
  const deliveries = new Map<number, Delivery>();
  const listener: DelayListener = {
    scheduled({ topicId }, { offset }) {
      if (topicId === source.topicId) {
        found.add(offset);
      }
    },
    finished: (offset) => void waiting.delete(offset),
    delivering(target, delivery) {
      if (target.topicId === source.topicId) {
        deliveries.set(target.partition, delivery);
      }
    },
    checkpointed(page) {
      const listed = new Set(page.waiting);
      const placeOf = (offset: Offset): number =>
        firstIndexWhere(seen.length, (at) => (seen[at] as Offset) >= offset);
      for (const offset of seen.slice(placeOf(page.startOffset), placeOf(page.endOffset))) {
        if (!listed.has(offset)) {
          waiting.delete(offset);
        }
      }
    },
  };
  await readSchedule(part, async (batch, records) => {
    await replayBatches([batch], listener, broker.runtime.compute);
    for (const record of found.size > 0 ? await records() : []) {
      if (found.delete(record.offset)) {
        waiting.set(record.offset, headOf(record));
        seen.push(record.offset);
      }
    }
  });
  const finish = (offset: Offset): void => {
    const entry = waiting.get(offset);
    const receipt = entry && receiptOf(entry, entry.dueAtMs, broker.partitions.config(name));
    if (receipt === undefined) {
      waiting.delete(offset);
    } else {
      waiting.set(offset, receipt);
    }
  };
  for (const [number, { baseSequence, offsets, producerId }] of deliveries) {
    const isInFlight = offsets.some((offset) => waiting.has(offset));
    if (isInFlight && (await part.lastSequenceOf(number, producerId)) === baseSequence) {
      offsets.forEach(finish);
    }
  }
  return [...waiting.values()];
}
