// Finds out in the log whether an envelope was a duplicate, if the present holder of its id does not
// show that. A sender asks right after its envelope is stored, so only the log's end is read.

import type { DecodedRecord, Offset, TopicId } from "@millrace/protocol";
import { KeyedSemaphore } from "../../../util/keyed-semaphore.js";
import type { SchedulerContext } from "../context.js";
import { visitAtCut } from "../copies/delay-changes.js";
import { finishedOffsetOf } from "../log/delay-log.js";
import { dropIn, type Holder, idHashOf } from "../log/dropped-duplicates.js";
import { type EntryHead, originOf } from "../waiting/entry.js";

/** Each read takes up to 1 MiB. */
const READS_MAX = 64;
const SEARCH_TIMEOUT_MS = 5_000;

/** The searches of a partition take turns read by read, so a long one holds no short one up. */
const turns = new KeyedSemaphore<SchedulerContext["log"]>(1);

export interface FormerHolders {
  /** For each duplicate, by the offset of its envelope. */
  readonly holders: ReadonlyMap<Offset, Holder>;
  /** False if the outcome of an envelope is unknown. */
  readonly isComplete: boolean;
}

/** Whether the holder is the envelope at this offset, or had the id when that envelope arrived. */
export function heldIdAt(holder: EntryHead | undefined, offset: Offset): boolean {
  if (holder === undefined) {
    return false;
  }
  const wasDroppedBefore = holder.label?.isDuplicate === true && holder.offset < offset;
  return originOf(holder).offset <= offset && !wasDroppedBefore;
}

/** @param recordIds by the offsets of their envelopes */
export async function findFormerHolders(
  { log, services, waiting }: SchedulerContext,
  topicId: TopicId,
  recordIds: ReadonlyMap<Offset, string>,
): Promise<FormerHolders> {
  const finished = [...recordIds.keys()].filter((offset) => waiting.get(offset) === undefined);
  const withoutTombstone = new Set(finished);
  const holders = new Map<Offset, Holder>();
  const { clock, compute } = services.runtime;
  const { highWatermark: endOffset, lastStableOffset: stableOffset } = log.partition;
  const end = { endOffset, stableOffset, undecided: [] };
  let from = Math.min(...finished);
  // A plain tombstone does not end the search, because a rescheduled record can be dropped later.
  const isOver = (): boolean => from >= endOffset || holders.size >= finished.length;
  const visit = (record: DecodedRecord): void => {
    if (record.value !== null) {
      return;
    }
    withoutTombstone.delete(finishedOffsetOf(record));
    const drop = dropIn(record);
    const recordId = drop && recordIds.get(drop.sentOffset);
    if (recordId && drop.topicId === topicId && drop.idHash === idHashOf(recordId)) {
      holders.set(drop.sentOffset, drop.holder);
    }
  };
  const giveUpAtMs = clock.monotonicMs() + SEARCH_TIMEOUT_MS;
  const hasTime = (): boolean => clock.monotonicMs() < giveUpAtMs;
  const readOn = async (): Promise<Offset> =>
    hasTime() ? await visitAtCut(log.partition, { compute, end, from }, visit) : from;
  for (let reads = 0; reads < READS_MAX && hasTime() && !isOver(); reads++) {
    from = await turns.run(log, readOn);
  }
  return { holders, isComplete: isOver() && withoutTombstone.size === 0 };
}
