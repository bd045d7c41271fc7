// Removes a member: it leaves, its session expires, or an operator removes it.

import type { Moment, TimerChange } from "@millrace/coordinator";
import type { CommandOf, GroupCommand, GroupDecision } from "../command.js";
import { groupRecord, type StateRecord } from "../state/apply.js";
import type { Group, GroupState } from "../state/group-state.js";
import { rebalanceTimer, sessionTimer, settleTimer } from "../timers.js";

export interface MemberEffects {
  readonly records: readonly StateRecord[];
  readonly timers: readonly TimerChange<GroupCommand>[];
}

/** Forgets all that is known of the members. */
export function forget(groupId: string, memberIds: readonly string[]): MemberEffects {
  const names = memberIds.map((memberId) => ({ groupId, memberId }));
  return {
    records: names.flatMap((name) => [
      { kind: "member", ...name, body: null },
      { kind: "target", ...name, body: null },
      { kind: "current", ...name, body: null },
    ]),
    timers: names.flatMap((name) => [sessionTimer(name, null), rebalanceTimer(name, null)]),
  };
}

/** Removes members permanently, and reassigns their partitions. */
export function remove(
  groupId: string,
  members: { readonly group: Group; readonly memberIds: readonly string[] },
  { monotonicMs }: Moment,
): MemberEffects {
  const { records, timers } = forget(groupId, members.memberIds);
  return {
    records: [...records, groupRecord(groupId, members.group.epoch + 1, members.group.share)],
    timers: [...timers, settleTimer(groupId, monotonicMs)],
  };
}

export function sessionOver(
  { groups }: GroupState,
  { groupId, memberId }: CommandOf<"sessionOver">,
  at: Moment,
): GroupDecision<"sessionOver"> {
  const group = groups.get(groupId);
  return group?.members.has(memberId) === true
    ? { answer: undefined, ...remove(groupId, { group, memberIds: [memberId] }, at) }
    : { answer: undefined };
}
