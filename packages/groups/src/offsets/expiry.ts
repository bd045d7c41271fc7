// Offsets of groups that are no longer in use go after `offsets.retention.minutes`. Only while the
// wall clock is to be trusted: it may jump, and be years off after a boot.

import type { Moment } from "@millrace/coordinator";
import { DEAD_LETTER_MARKS_PREFIX } from "@millrace/protocol/internal";
import type { GroupDecision } from "../command.js";
import type { StateRecord } from "../state/apply.js";
import { type Group, type GroupState, memberCountOf } from "../state/group-state.js";
import { expiryTimer } from "../timers.js";
import { deletions, STEP_RECORDS_MAX } from "./deletion.js";

const INTERVAL_MS = 600_000;
/** For this long the wall clock must have kept step with the monotonic one. */
const STEADY_MS = 3_600_000;
/** More than a clock is corrected by in `INTERVAL_MS` without a jump. */
const JUMP_MS = 5_000;

export function expireOffsets(
  { clock, config, groups }: GroupState,
  { nowMs, monotonicMs }: Moment,
): GroupDecision<"expireOffsets"> {
  const known = clock.get("clock");
  const aheadMs = nowMs - monotonicMs;
  const isSteady = known !== undefined && Math.abs(aheadMs - known.aheadMs) <= JUMP_MS;
  const steadySinceMs = isSteady ? known.steadySinceMs : monotonicMs;
  const records: StateRecord[] = [];
  const beforeMs = nowMs - config.offsetsRetentionMs;
  if (monotonicMs - steadySinceMs >= STEADY_MS) {
    for (const [groupId, group] of groups) {
      if (records.length < STEP_RECORDS_MAX) {
        records.push(...expired(groupId, group, beforeMs));
      }
    }
  }
  const isDone = records.length < STEP_RECORDS_MAX;
  return {
    answer: undefined,
    records: records.slice(0, STEP_RECORDS_MAX),
    volatile: [{ kind: "clock", aheadMs, steadySinceMs }],
    timers: [expiryTimer(isDone ? monotonicMs + INTERVAL_MS : monotonicMs)],
    mayUseReserve: true,
  };
}

function expired(groupId: string, group: Group, beforeMs: number): readonly StateRecord[] {
  if (memberCountOf(group) > 0 || group.changedAtMs > beforeMs) {
    return [];
  }
  const offsetCount = [...group.offsets.values()].reduce((sum, { size }) => sum + size, 0);
  // A queue's offsets stay too: without them, finished jobs would return or waiting ones be
  // skipped.
  // The marks of finished dead letters stay as long as their topic.
  const isKept = group.share !== undefined || groupId.startsWith(DEAD_LETTER_MARKS_PREFIX);
  if (offsetCount > 0 && isKept) {
    return [];
  }
  const records = [...deletions(groupId, group, ({ committedAtMs }) => committedAtMs <= beforeMs)];
  return records.length < offsetCount
    ? records
    : [...records, { kind: "group", groupId, body: null }];
}
