// Moves due records to the partitions that their keys have today, after their topic has grown.

import { partitionsAddedAtMs } from "@millrace/controller";
import type { Offset } from "@millrace/protocol";
import type { InternalTopicServices } from "../../../partitions/internal-topic.js";
import { partitionCountOf } from "../../../partitions/record-ids/other-partitions.js";
import type { PartitionName } from "../../../util/partition-map.js";
import { type DelayLog, tombstoneOf } from "../log/delay-log.js";
import {
  type Entry,
  enclose,
  moved,
  type NewRecord,
  newKey,
  openEnvelope,
} from "../waiting/entry.js";
import type { Section } from "../waiting/section.js";
import type { WaitingRecords } from "../waiting/waiting-records.js";
import { partitionAmong } from "./delivered-form.js";

interface Parts {
  readonly log: DelayLog;
  readonly services: InternalTopicServices;
  readonly waiting: WaitingRecords;
}

/**
 * Replaces the envelopes that belong to another spool, and removes them from this one. A spool
 * announces only its own records, so the move needs a new envelope.
 */
export async function placeAgain(
  spool: Section & PartitionName,
  offsets: readonly Offset[],
  { log, services, waiting }: Parts,
): Promise<void> {
  if (partitionsAddedAtMs(services.controller.image, spool.topicId) === undefined) {
    return;
  }
  const entries = await log.read(offsets, openEnvelope);
  const partitionCount = partitionCountOf(services, spool.topicId);
  const moves = new Map<Offset, NewRecord[]>();
  // The order of the offsets is that of the delivery, and the successors keep it.
  for (const entry of offsets.flatMap((offset): Entry | [] => entries.get(offset) ?? [])) {
    const partition =
      partitionCount === 0 ? spool.partition : partitionAmong(entry, partitionCount);
    if (partition === spool.partition || waiting.get(entry.offset) === undefined) {
      continue;
    }
    const content = entry.label === undefined ? entry : moved(entry, entry.dueAtMs);
    const successor = enclose({ ...content, partition }, newKey(services.runtime.random));
    const move = [tombstoneOf(entry), successor];
    if (log.fits(move) && spool.reserve(entry.offset)) {
      moves.set(entry.offset, move);
    }
  }
  await log.writeGroups([...moves.values()]);
  for (const offset of moves.keys()) {
    spool.remove(offset);
  }
}
