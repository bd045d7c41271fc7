// A rebalance of a group that speaks Kafka's classic protocol. Each member joins again, or is removed.
// One of them becomes the group's leader, and the others wait for its assignment. Nothing is written
// until then. `ClassicRound` lists the phases.

import type { Moment, TimerChange } from "@millrace/coordinator";
import type { CommandOf, GroupCommand, GroupDecision } from "../command.js";
import type { StateRecord } from "../state/apply.js";
import type { ClassicMember, ClassicRound, Group, GroupState } from "../state/group-state.js";
import { joinTimer, sessionTimer, syncTimer } from "../timers.js";
import { chooseProtocol } from "./members.js";

type Members = readonly (readonly [memberId: string, member: ClassicMember])[];

interface RoundEffects {
  readonly volatile: readonly StateRecord[];
  readonly timers: readonly TimerChange<GroupCommand>[];
}

/** Members join from now on. A round that has begun goes on. */
export function beginRound(
  group: Group | undefined,
  { groupId, protocolType }: { readonly groupId: string; readonly protocolType: string },
  { monotonicMs }: Moment,
): { readonly round: ClassicRound; readonly volatile: readonly StateRecord[] } {
  const before = group?.classic;
  if (before?.phase === "preparing") {
    return { round: before, volatile: [] };
  }
  const round: ClassicRound = {
    phase: "preparing",
    round: (before?.round ?? 0) + 1,
    startedAtMs: monotonicMs,
    isFirst: (group?.classicMembers.size ?? 0) === 0,
    protocolType,
    protocol: before?.protocol ?? "",
    leader: before?.leader ?? "",
  };
  const epoch = group?.epoch ?? 0;
  return { round, volatile: [{ kind: "classicRound", groupId, epoch, round }] };
}

/**
 * When to look whether all members are there. The first ones wait a moment for others: a fleet
 * starts at once.
 */
export function joinPhaseTimer(
  { config }: GroupState,
  { groupId, round }: { readonly groupId: string; readonly round: ClassicRound },
  { monotonicMs }: Moment,
): TimerChange<GroupCommand> {
  return joinTimer(groupId, monotonicMs + (round.isFirst ? config.initialRebalanceDelayMs : 0));
}

const longest = (members: Members): number =>
  Math.max(...members.map(([, { rebalanceTimeoutMs }]) => rebalanceTimeoutMs));

/** All members are there, or those that are missing have had their time. */
export function joinOver(
  { groups }: GroupState,
  { groupId }: CommandOf<"joinOver">,
  at: Moment,
): GroupDecision<"joinOver"> {
  const group = groups.get(groupId);
  const round = group?.classic;
  if (group === undefined || round?.phase !== "preparing") {
    return { answer: undefined };
  }
  const members: Members = [...group.classicMembers];
  const joined = members.filter(([, member]) => member.round === round.round);
  // One with an instance id is expected back: its session timeout sets the limit.
  const staying = members.filter(
    ([, member]) => member.round === round.round || member.instanceId !== null,
  );
  const endMs = round.startedAtMs + longest(members);
  if (joined.length < members.length && at.monotonicMs < endMs) {
    return { answer: undefined, timers: [joinTimer(groupId, endMs)] };
  }
  if (staying.length === 0) {
    return { answer: undefined, records: [emptyRecord(group, groupId)] };
  }
  if (joined.length === 0) {
    return { answer: undefined, timers: [joinTimer(groupId, at.monotonicMs + longest(staying))] };
  }
  const gone = members.filter((each) => !staying.includes(each)).map(([memberId]) => memberId);
  const next = leadRound(round, { joined, staying });
  const epoch = group.epoch + 1;
  return {
    answer: undefined,
    volatile: [
      ...gone.map(
        (memberId) => ({ kind: "classicMember", groupId, memberId, member: null }) as const,
      ),
      { kind: "classicRound", groupId, epoch, round: next },
    ],
    timers: [
      ...gone.map((memberId) => sessionTimer({ groupId, memberId }, null)),
      ...joined.map(([memberId, { sessionTimeoutMs }]) =>
        sessionTimer({ groupId, memberId }, at.monotonicMs + sessionTimeoutMs),
      ),
      syncTimer(groupId, at.monotonicMs + longest(joined)),
    ],
  };
}

function leadRound(
  round: ClassicRound,
  { joined, staying }: { readonly joined: Members; readonly staying: Members },
): ClassicRound {
  const isThere = joined.some(([memberId]) => memberId === round.leader);
  const [first] = [...joined].sort(([, one], [, other]) => one.join - other.join);
  return {
    ...round,
    phase: "completing",
    protocol: chooseProtocol(staying.map(([, member]) => member)),
    leader: isThere ? round.leader : (first?.[0] ?? ""),
  };
}

/** Nothing is kept of a group that never came to anything. */
function emptyRecord(group: Group, groupId: string): StateRecord {
  const { changedAtMs, classic, epoch, offsets } = group;
  const wasWritten = changedAtMs > 0;
  if (!wasWritten && offsets.size === 0) {
    return { kind: "group", groupId, body: null };
  }
  const { protocolType = "" } = classic ?? {};
  const nobody = { protocolType, protocol: "", leader: "", members: [] };
  return { kind: "group", groupId, body: { type: "classic", epoch: epoch + 1, classic: nobody } };
}

/** Removes members. The others meet again, to share what these had. */
export function removeClassic(
  state: GroupState,
  {
    group,
    groupId,
    memberIds,
  }: { readonly group: Group; readonly groupId: string; readonly memberIds: readonly string[] },
  at: Moment,
): RoundEffects {
  const protocolType = group.classic?.protocolType ?? "";
  const { round, volatile } = beginRound(group, { groupId, protocolType }, at);
  return {
    volatile: [
      ...volatile,
      ...memberIds.map(
        (memberId) => ({ kind: "classicMember", groupId, memberId, member: null }) as const,
      ),
    ],
    timers: [
      ...memberIds.map((memberId) => sessionTimer({ groupId, memberId }, null)),
      joinPhaseTimer(state, { groupId, round }, at),
    ],
  };
}
