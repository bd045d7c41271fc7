// The admin requests about groups.

import type { Offset, TopicId } from "@millrace/protocol";
import { chosenAssignor } from "../assignment/input.js";
import { metadataFor } from "../classic/members.js";
import type { ClassicDescription } from "../classic-requests.js";
import { type CommandOf, type GroupDecision, type GroupDescription, refused } from "../command.js";
import { isSettled } from "../members/settle.js";
import { withoutEpochs } from "../partitions.js";
import {
  type ClassicMember,
  type ClassicRound,
  type Group,
  type GroupState,
  type Member,
  memberCountOf,
} from "../state/group-state.js";
import { shownOffsets } from "../state/shown-offsets.js";

export function list(state: GroupState): GroupDecision<"list"> {
  return {
    answer: {
      groups: [...state.groups].map(([groupId, group]) => ({
        groupId,
        type: typeOf(group),
        state: stateOf(state, groupId, group),
        memberCount: memberCountOf(group),
      })),
    },
  };
}

/** A group at a glance, and where it is. */
export interface GroupOverview {
  readonly groupId: string;
  readonly type: string;
  /** "consumer", or what the members of a classic group call themselves: "connect", ... */
  readonly protocolType: string;
  readonly state: string;
  readonly memberCount: number;
  /** Counts the changes of members and of who has which partition. */
  readonly epoch: number;
  readonly offsets: ReadonlyMap<
    TopicId,
    ReadonlyMap<
      number,
      {
        readonly offset: Offset;
        readonly progress?: Uint8Array | null;
        readonly committedAtMs?: number;
        /** The time of the first commit of this offset. */
        readonly reachedAtMs?: number;
      }
    >
  >;
}

/** All groups, without asking the log: for figures, not for decisions. */
export function* overview(state: GroupState): Generator<GroupOverview, void, void> {
  for (const [groupId, group] of state.groups) {
    yield {
      groupId,
      type: typeOf(group),
      protocolType: group.classic?.protocolType ?? typeOf(group),
      state: stateOf(state, groupId, group),
      memberCount: memberCountOf(group),
      epoch: group.epoch,
      offsets: shownOffsets(group),
    };
  }
}

export function describe(
  state: GroupState,
  { groupId }: CommandOf<"describe">,
): GroupDecision<"describe"> {
  const group = state.groups.get(groupId);
  return group === undefined
    ? refused("GROUP_ID_NOT_FOUND", `there is no group ${groupId}`)
    : { answer: descriptionOf(state, groupId, group) };
}

export function descriptionOf(state: GroupState, groupId: string, group: Group): GroupDescription {
  return {
    groupId,
    type: typeOf(group),
    state: stateOf(state, groupId, group),
    epoch: group.epoch,
    assignor: group.share ? "simple" : shortName(group.classic?.protocol ?? chosenAssignor(group)),
    members: [
      ...sorted(group.members).map((entry) => describeMember(group, ...entry)),
      ...sorted(group.classicMembers).map((entry) => describeClassicMember(group, ...entry)),
    ],
    classic: group.classic && describeClassic(group, group.classic),
  };
}

/** The native protocol takes 64 characters. A classic group's clients choose the name freely. */
const shortName = (assignor: string): string =>
  assignor.slice(0, 64).replace(/[\ud800-\udbff]$/, "");

type MemberDescription = GroupDescription["members"][number];

function describeMember(group: Group, memberId: string, { settings }: Member): MemberDescription {
  const holding = group.holdings.get(memberId);
  const session = group.sessions.get(memberId);
  return {
    memberId,
    clientId: session?.client.clientId ?? null,
    clientHost: session?.client.clientHost ?? null,
    isConnected: session?.isConnected ?? false,
    memberEpoch: holding?.epoch ?? 0,
    settings,
    partitions: withoutEpochs([...(holding?.partitions ?? []), ...(holding?.releasing ?? [])]),
    target: group.targets.get(memberId) ?? [],
    lastHeartbeat: holding?.heartbeat,
  };
}

const sorted = <Entry>(entries: ReadonlyMap<string, Entry>): readonly [string, Entry][] =>
  [...entries].sort(([a], [b]) => (a < b ? -1 : 1));

const typeOf = ({ classic, share }: Group): string =>
  share !== undefined ? "share" : classic === undefined ? "consumer" : "classic";

/** Only the clients understand the assignment from its leader. */
function describeClassicMember(
  group: Group,
  memberId: string,
  { instanceId, rebalanceTimeoutMs, sessionTimeoutMs }: ClassicMember,
): MemberDescription {
  const session = group.sessions.get(memberId);
  const times = { rebalanceTimeoutMs, sessionTimeoutMs };
  return {
    memberId,
    clientId: session?.client.clientId ?? null,
    clientHost: session?.client.clientHost ?? null,
    isConnected: session?.isConnected ?? false,
    memberEpoch: group.epoch,
    settings: { topics: [], pattern: null, instanceId, assignor: null, ...times },
    partitions: [],
    target: [],
  };
}

function describeClassic(
  { classicMembers }: Group,
  { protocol, protocolType }: ClassicRound,
): ClassicDescription {
  return {
    protocolType,
    protocolName: protocol,
    members: sorted(classicMembers).map(([memberId, member]) => ({
      memberId,
      instanceId: member.instanceId,
      metadata: metadataFor(member, protocol),
      assignment: member.assignment,
    })),
  };
}

function stateOf({ unassigned }: GroupState, groupId: string, group: Group): string {
  if (group.classic !== undefined) {
    return group.classic.phase;
  }
  if (group.members.size === 0) {
    return "empty";
  }
  if (group.share !== undefined) {
    return "stable";
  }
  if (unassigned.has(groupId)) {
    return "assigning";
  }
  return [...group.holdings].every(([memberId, holding]) =>
    isSettled(holding, group.targets.get(memberId) ?? []),
  )
    ? "stable"
    : "reconciling";
}
