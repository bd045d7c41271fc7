// Applies what a native worker says about one record: an outcome or a renewal.
//
// The worker may not own the lock as this leader sees it. It may have got the record from a former
// leader or on a connection that broke, or its lock may have ended. It keeps the record in all these
// cases, unless another worker has it by now. Complete work counts even then: a job that outlasts
// each of its locks would never end otherwise.

import type { RequestOf } from "@millrace/protocol";
import { queueActions } from "@millrace/protocol";
import type { Partition } from "../../../partitions/partition.js";
import type { QueueHolder } from "../jobs/queue-holder.js";
import { one, type QueueWindow, type RangeState } from "../jobs/queue-window.js";
import { changeJobs } from "../jobs/transitions.js";
import type { QueuePartition } from "./queue-partition.js";

export type AcknowledgedRecord =
  RequestOf<"queueAcknowledge">["partitions"][number]["records"][number];

type Window = QueueWindow<QueueHolder>;

/** Returns false if the member has lost the record. */
export function applyRecord(
  queue: QueuePartition,
  holder: QueueHolder,
  record: AcknowledgedRecord,
  nowMs: number,
): boolean {
  const { action, isComplete, offset } = record;
  const { endings } = queue;
  const announcesLetter = action === queueActions.renew && isComplete === true;
  // A job with an adopted result needs no lock any more, and must get no dead letter.
  const isKept = endings.isAdoptedFrom(holder, offset)
    ? !announcesLetter
    : applyToWindow(queue, holder, record, nowMs);
  if (action !== queueActions.renew) {
    endings.acknowledged(holder, offset);
  } else if (announcesLetter && isKept) {
    endings.announceLetter(holder, offset);
  }
  return isKept;
}

function applyToWindow(
  queue: QueuePartition,
  holder: QueueHolder,
  record: AcknowledgedRecord,
  nowMs: number,
): boolean {
  const { action, attempt, delayMs, isComplete, offset } = record;
  const window = queue.openWindow();
  let range: RangeState<QueueHolder> | undefined = window.find(offset);
  const isKnown = range?.holder !== holder && isInLog(queue.partition, record);
  if (isKnown && mayClaim(queue, holder, record, nowMs) && window.bringIn(offset)) {
    // The lock gets its end from the action below.
    range = changeJobs(window, one(offset), {
      event: "claim",
      attempts: attempt,
      interruptions: record.interruptions ?? 0,
      holder,
      untilMs: nowMs,
      startedAt: range?.attempts === attempt ? range.startedAt : undefined,
    });
  }
  // A Kafka client that lost one record would have all its acknowledgements refused.
  const isLate =
    isComplete === true &&
    action === queueActions.accept &&
    range !== undefined &&
    (attempt < range.attempts || isKnown) &&
    range.holder?.isKafkaClient !== true;
  if (isLate || (range?.attempts === attempt && (range.holder ?? holder) === holder)) {
    queue.settle(one(offset), holder, action, delayMs);
    return true;
  }
  return isRepeated(window, record, nowMs);
}

/** After an unclean election, another record may have the offset. Its epoch then differs. */
function isInLog(partition: Partition, { leaderEpoch = -1, offset }: AcknowledgedRecord): boolean {
  return (
    leaderEpoch >= 0 &&
    offset >= partition.logStartOffset &&
    offset < partition.log.logEndOffset &&
    partition.wholeLog.epochAt(offset) === leaderEpoch
  );
}

/** Whether the member's delivery is the latest one of the record, and has had no outcome. */
function mayClaim(
  queue: QueuePartition,
  { memberId }: QueueHolder,
  record: AcknowledgedRecord,
  nowMs: number,
): boolean {
  const { action, attempt, interruptions = 0, offset } = record;
  const window = queue.openWindow();
  const range = window.findAnywhere(offset);
  if (range?.holder !== undefined) {
    return range.holder.memberId === memberId && range.attempts === attempt;
  }
  if (range?.attempts === attempt) {
    // The delivery was counted as an interruption, when its lock ended or was stored.
    return range.interruptions > interruptions;
  }
  // The former leader has not stored this delivery. After a reset, earlier deliveries are void.
  const isUnstored = range === undefined ? offset >= window.next : range.attempts < attempt;
  return (
    isUnstored &&
    queue.hasHadLeader &&
    action !== queueActions.return &&
    !(action === queueActions.postpone && isRepeated(window, record, nowMs))
  );
}

/**
 * A repeated request finds its record finished, postponed or parked. Any other outcome of a parked
 * job comes too late, and the job runs again.
 */
function isRepeated(
  window: Window,
  { action, attempt, offset }: AcknowledgedRecord,
  nowMs: number,
): boolean {
  const range = window.findAnywhere(offset);
  if (range === undefined) {
    const finishes = action === queueActions.accept || action === queueActions.reject;
    return finishes && offset < window.next;
  }
  if (range.holder !== undefined) {
    return false;
  }
  return action === queueActions.postpone
    ? range.attempts === attempt - 1 && range.untilMs > nowMs
    : action === queueActions.release && range.attempts === attempt;
}
