// Applies the classic members of a group record. While the group is led here, more is known of them
// than the record has.

import type { GroupRecordBody } from "@millrace/protocol";
import type { ClassicMember, ClassicRound, Group, GroupState } from "./group-state.js";
import { fill, sizeOfClassicMember } from "./size.js";

type Body = GroupRecordBody<"group">;

export function classicRoundOf(group: Group, { classic, type }: Body): ClassicRound | undefined {
  if (type !== "classic") {
    return undefined;
  }
  const { leader = "", members = [], protocol = "", protocolType = "" } = classic ?? {};
  const { isFirst = false, round = 0, startedAtMs = 0 } = group.classic ?? {};
  const phase = members.length === 0 ? "empty" : "stable";
  return { phase, round, startedAtMs, isFirst, protocolType, protocol, leader };
}

export function setClassicMembers(
  state: GroupState,
  groupId: string,
  classic: Body["classic"],
): void {
  const known = state.groups.get(groupId)?.classicMembers ?? new Map<string, ClassicMember>();
  const members = new Map((classic?.members ?? []).map((member) => [member.memberId, member]));
  for (const memberId of [...known.keys()].filter((each) => !members.has(each))) {
    setClassicMember(state, { groupId, memberId }, null);
  }
  for (const [memberId, { assignment, metadata, ...rest }] of members) {
    // The bytes are copied: as views they would keep the whole buffer alive.
    const protocols = [{ name: classic?.protocol ?? "", metadata: metadata.slice() }];
    const { instanceId, rebalanceTimeoutMs, sessionTimeoutMs } = rest;
    const fresh = { instanceId, rebalanceTimeoutMs, sessionTimeoutMs, protocols };
    const member = known.get(memberId) ?? { ...fresh, round: 0, join: 0, sync: 0 };
    setClassicMember(state, { groupId, memberId }, { ...member, assignment: assignment.slice() });
  }
}

export function setClassicMember(
  state: GroupState,
  { groupId, memberId }: { readonly groupId: string; readonly memberId: string },
  member: ClassicMember | null,
): void {
  const group = state.groups.get(groupId);
  const before = group?.classicMembers.get(memberId);
  if (before !== undefined) {
    fill(state, -sizeOfClassicMember(before));
  }
  if (member === null) {
    group?.classicMembers.delete(memberId);
    group?.sessions.delete(memberId);
  } else if (group !== undefined) {
    fill(state, sizeOfClassicMember(member));
    group.classicMembers.set(memberId, member);
  }
}
