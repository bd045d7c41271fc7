// Decides which offsets of idle groups expire. A group is idle when it has had no members and no
// commits for `offsets.retention.minutes`. There are two rules:
//
//   - If an operator has set that key, each offset expires by its age alone, as in Kafka.
//   - By default, an idle group stays while there is room, because a group that has expired skips
//     records. Throw-away groups must not fill the coordinator, so groups expire as a whole, the longest
//     idle first: beyond 20 % of its memory those whose topics have deleted every record that their
//     offsets point to, and beyond 40 % any.
//
// Nothing expires unless the wall clock can be trusted: it may jump, and be years off after a boot.

import type { Moment } from "@millrace/coordinator";
import type { TopicId } from "@millrace/protocol";
import { DEAD_LETTER_MARKS_PREFIX } from "@millrace/protocol";
import type { AnswerOf, CommandOf, GroupDecision, LogStarts } from "../command.js";
import type { StateRecord } from "../state/apply.js";
import { type Group, type GroupState, memberCountOf } from "../state/group-state.js";
import { freeBytes, GROUP_BYTES, sizeOfOffset } from "../state/size.js";
import { deletions, STEP_RECORDS_MAX } from "./deletion.js";

/** For this long the wall clock must have kept step with the monotonic one. */
const STEADY_MS = 3_600_000;
/** More than a clock is corrected by between two checks without a jump. */
const JUMP_MS = 5_000;
/**
 * Beyond this share of the coordinator's memory, idle groups expire whatever their topics hold. It
 * stays below the half from which a group without members can commit nothing new.
 */
export const CROWDED_SHARE = 0.4;
/** The same for groups that retention has overtaken. They go before health warns of crowding. */
const OVERTAKEN_SHARE = 0.2;

type Cause = AnswerOf<"expireOffsets">["expired"][number]["cause"];

interface Expiry {
  readonly groupId: string;
  readonly group: Group;
  readonly cause: Cause;
}

export function expireOffsets(
  state: GroupState,
  { deletionMs, logStarts }: CommandOf<"expireOffsets">,
  { nowMs, monotonicMs }: Moment,
): GroupDecision<"expireOffsets"> {
  const known = state.clock.get("clock");
  const aheadMs = nowMs - monotonicMs;
  const isSteady = known !== undefined && Math.abs(aheadMs - known.aheadMs) <= JUMP_MS;
  const steadySinceMs = isSteady ? known.steadySinceMs : monotonicMs;
  const beforeMs = Math.min(nowMs, deletionMs ?? nowMs) - state.config.offsetsRetentionMs;
  const mayExpire = monotonicMs - steadySinceMs >= STEADY_MS;
  const records: StateRecord[] = [];
  const expired: { groupId: string; cause: Cause; offsetCount: number }[] = [];
  for (const { cause, group, groupId } of mayExpire ? expiries(state, beforeMs, logStarts) : []) {
    const old = [...deletions(groupId, group, ({ committedAtMs }) => committedAtMs <= beforeMs)];
    const taken = old.slice(0, STEP_RECORDS_MAX.limit - records.length);
    records.push(...taken);
    if (taken.length > 0) {
      expired.push({ groupId, cause, offsetCount: taken.length });
    }
    if (taken.length === offsetsOf(group).length) {
      records.push({ kind: "group", groupId, body: null });
    }
    if (records.length >= STEP_RECORDS_MAX.limit) {
      break;
    }
  }
  return {
    answer: { expired, isDone: records.length < STEP_RECORDS_MAX.limit },
    records,
    volatile: [{ kind: "clock", aheadMs, steadySinceMs }],
    mayUseReserve: true,
    isDivisible: true,
  };
}

/** Returns the partitions whose log starts decide whether a group expires, by topic. */
export function idlePartitions(state: GroupState, nowMs: number): Map<TopicId, Set<number>> {
  const partitions = new Map<TopicId, Set<number>>();
  for (const { group } of idleGroups(state, nowMs - state.config.offsetsRetentionMs)) {
    for (const [topicId, offsets] of group.offsets) {
      const numbers = partitions.get(topicId) ?? new Set();
      for (const partition of offsets.keys()) {
        numbers.add(partition);
      }
      partitions.set(topicId, numbers);
    }
  }
  return partitions;
}

function* expiries(
  state: GroupState,
  beforeMs: number,
  logStarts: LogStarts | undefined,
): Generator<Expiry, void, void> {
  if (logStarts === undefined) {
    for (const [groupId, group] of state.groups) {
      if (isAbandoned(groupId, group, beforeMs)) {
        yield { groupId, group, cause: "age" };
      }
    }
    return;
  }
  const { stateBytesMax } = state.config;
  let usedBytes = stateBytesMax - freeBytes(state);
  for (const { group, groupId } of idleGroups(state, beforeMs)) {
    const offsets = offsetsOf(group);
    const isOvertaken = pointsToDeletedRecords(group, logStarts);
    const roomBytes = stateBytesMax * (isOvertaken ? OVERTAKEN_SHARE : CROWDED_SHARE);
    if (offsets.length === 0 || usedBytes > roomBytes) {
      usedBytes -= offsets.reduce((sum, each) => sum + sizeOfOffset(each), GROUP_BYTES);
      yield { groupId, group, cause: isOvertaken ? "retention" : "memory" };
    }
  }
}

const offsetsOf = ({ offsets }: Group) =>
  [...offsets.values()].flatMap((partitions) => [...partitions.values()]);

/**
 * A queue's offsets never expire: without them, finished jobs would run again. The marks of finished
 * dead letters stay as long as their topic.
 */
function isAbandoned(groupId: string, group: Group, beforeMs: number): boolean {
  if (memberCountOf(group) > 0 || group.changedAtMs > beforeMs) {
    return false;
  }
  const isKept = group.share !== undefined || groupId.startsWith(DEAD_LETTER_MARKS_PREFIX);
  return !isKept || offsetsOf(group).length === 0;
}

/** Returns the abandoned groups without a commit since `beforeMs`, the longest idle first. */
function idleGroups({ groups }: GroupState, beforeMs: number): Omit<Expiry, "cause">[] {
  return [...groups]
    .filter(([groupId, group]) => isAbandoned(groupId, group, beforeMs))
    .map(([groupId, group]) => {
      const usedAtMs = offsetsOf(group).reduce(
        (latest, { committedAtMs }) => Math.max(latest, committedAtMs),
        group.changedAtMs,
      );
      return { groupId, group, usedAtMs };
    })
    .filter(({ usedAtMs }) => usedAtMs <= beforeMs)
    .sort((one, other) => one.usedAtMs - other.usedAtMs);
}

/** A partition whose leader has not answered may still have the record. */
const pointsToDeletedRecords = ({ offsets }: Group, logStarts: LogStarts): boolean =>
  [...offsets].every(([topicId, partitions]) =>
    [...partitions].every(
      ([partition, { offset }]) => offset < (logStarts.get(topicId)?.get(partition) ?? 0),
    ),
  );
