// Finding members of a classic group, and what they have in common.

import type { ClassicMemberName } from "../classic-requests.js";
import { type MemberName, type Refusal, refused } from "../command.js";
import type { ClassicMember, ClassicRound, Group, GroupState } from "../state/group-state.js";

export interface ClassicMembership extends MemberName {
  readonly group: Group;
  readonly round: ClassicRound;
  readonly member: ClassicMember;
}

export function classicMembershipOf(
  { groups }: GroupState,
  { groupId, memberId }: MemberName,
): ClassicMembership | undefined {
  const group = groups.get(groupId);
  const member = group?.classicMembers.get(memberId);
  return group?.classic === undefined || member === undefined
    ? undefined
    : { groupId, memberId, group, round: group.classic, member };
}

export function withInstance(
  group: Group | undefined,
  instanceId: string | null,
): string | undefined {
  const members = instanceId === null ? [] : [...(group?.classicMembers ?? [])];
  return members.find(([, member]) => member.instanceId === instanceId)?.[0];
}

/** Why a request does not come from a member of this generation, if it does not. */
export function membershipProblem(
  state: GroupState,
  { generationId, groupId, instanceId, memberId }: ClassicMemberName,
): Refusal | undefined {
  const group = state.groups.get(groupId);
  const owner = withInstance(group, instanceId);
  if (owner !== undefined && owner !== memberId) {
    return refused("FENCED_INSTANCE_ID", `${owner} has the instance id ${instanceId} now`);
  }
  if (group?.classicMembers.has(memberId) !== true) {
    return refused("UNKNOWN_MEMBER_ID", `${groupId} does not know ${memberId}; join again`);
  }
  return generationId === group.epoch
    ? undefined
    : refused("ILLEGAL_GENERATION", `${groupId} is at generation ${group.epoch}; join again`);
}

/** Whether all members know the protocol, but for those that are left out. */
export function isShared(
  protocol: string,
  members: ReadonlyMap<string, ClassicMember>,
  leftOut: ReadonlySet<string | undefined>,
): boolean {
  for (const [memberId, { protocols }] of members) {
    if (!leftOut.has(memberId) && !protocols.some(({ name }) => name === protocol)) {
      return false;
    }
  }
  return true;
}

/** Protocols that all of them have. */
function commonProtocols(members: Iterable<ClassicMember>): ReadonlySet<string> | undefined {
  let common: ReadonlySet<string> | undefined;
  for (const { protocols } of members) {
    const names = protocols.map(({ name }) => name);
    common = new Set(common === undefined ? names : names.filter((name) => common?.has(name)));
  }
  return common;
}

/** The one that most members like best; of equals the first by name. */
export function chooseProtocol(members: readonly ClassicMember[]): string {
  const common = commonProtocols(members) ?? new Set();
  const votes = new Map<string, number>();
  for (const { protocols } of members) {
    const best = protocols.find(({ name }) => common.has(name))?.name ?? "";
    votes.set(best, (votes.get(best) ?? 0) + 1);
  }
  const [first] = [...votes].sort(([a, m], [b, n]) => n - m || (a < b ? -1 : 1));
  return first?.[0] ?? "";
}

export const metadataFor = ({ protocols }: ClassicMember, protocol: string): Uint8Array =>
  protocols.find(({ name }) => name === protocol)?.metadata ?? new Uint8Array();

export function hasSameProtocols(
  one: ClassicMember,
  other: Pick<ClassicMember, "protocols">,
): boolean {
  return (
    one.protocols.length === other.protocols.length &&
    one.protocols.every(({ name, metadata }, index) => {
      const another = other.protocols[index];
      return name === another?.name && isSame(metadata, another.metadata);
    })
  );
}

export const isSame = (one: Uint8Array, other: Uint8Array): boolean =>
  one.length === other.length && one.every((byte, index) => byte === other[index]);
