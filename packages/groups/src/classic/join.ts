// JoinGroup: the response waits until all members have joined, or were missed for too long.

import type { Moment } from "@millrace/coordinator";
import type { ClassicJoin, ClassicJoined } from "../classic-requests.js";
import { type CommandOf, type GroupDecision, type Refusal, refused } from "../command.js";
import { kindProblem } from "../members/membership.js";
import {
  EMPTY_GROUP_ID,
  groupFull,
  MEMORY_FULL,
  newGroupRefusal,
  sessionTimeoutProblem,
} from "../refusals.js";
import type { StateRecord } from "../state/apply.js";
import type { ClassicMember, Group, GroupState } from "../state/group-state.js";
import { freeBytes, GROUP_BYTES, sizeOfClassicMember } from "../state/size.js";
import { sessionTimer } from "../timers.js";
import {
  type ClassicMembership,
  classicMembershipOf,
  hasSameProtocols,
  isShared,
  metadataFor,
  withInstance,
} from "./members.js";
import { replaceMember } from "./replace.js";
import { beginRound, joinPhaseTimer } from "./round.js";

type Join = CommandOf<"joinClassic">;
type Joining = GroupDecision<"joinClassic">;

/** The rounds have ends of their own. */
const WAIT_MS = 24 * 3_600_000;

export function joinClassic(state: GroupState, command: Join, at: Moment): Joining {
  const { client, isNew, request } = command;
  const { groupId, memberId, instanceId } = request;
  const group = state.groups.get(groupId);
  const membership = classicMembershipOf(state, request);
  if (at.commandId <= (state.joins.get("newest") ?? 0)) {
    return joinAgain(state, { membership, request }, at);
  }
  const former = withInstance(group, instanceId);
  const problem =
    kindProblem(state, request.groupId, false) ?? joinProblem(state, { request, isNew, former });
  if (problem !== undefined) {
    return problem;
  }
  if (isNew && instanceId === null && request.requiresKnownMember) {
    return { answer: { ...nothing, error: "MEMBER_ID_REQUIRED", memberId } };
  }
  if (membership !== undefined && isUpToDate(membership, request)) {
    return { answer: joinedAnswer(membership) };
  }
  const replaced =
    group === undefined || former === undefined || former === memberId
      ? undefined
      : replaceMember({ group, former }, command, at);
  if (replaced !== undefined) {
    return replaced;
  }
  const { round, volatile } = beginRound(group, request, at);
  const member = memberOf(request, { round: round.round, join: at.commandId });
  const session = { client, isConnected: true };
  return {
    waitFor: state.groups.changeOf(groupId),
    untilMs: at.submittedMs + WAIT_MS,
    volatile: [
      ...volatile,
      ...(former === undefined || former === memberId
        ? []
        : [{ kind: "classicMember", groupId, memberId: former, member: null } as const]),
      { kind: "classicMember", groupId, memberId, member },
      { kind: "session", groupId, memberId, session },
      { kind: "classicJoin", commandId: at.commandId },
    ],
    timers: [
      ...(former === undefined || former === memberId
        ? []
        : [sessionTimer({ groupId, memberId: former }, null)]),
      sessionTimer({ groupId, memberId }, at.monotonicMs + request.sessionTimeoutMs),
      joinPhaseTimer(state, { groupId, round }, at),
    ],
  };
}

const nothing: ClassicJoined = {
  generationId: -1,
  protocolType: "",
  protocolName: "",
  leaderId: "",
  memberId: "",
  members: [],
};

/** The request has waited. */
function joinAgain(
  state: GroupState,
  {
    membership,
    request,
  }: { readonly membership: ClassicMembership | undefined; readonly request: ClassicJoin },
  at: Moment,
): Joining {
  const { groupId, instanceId, memberId } = request;
  if (membership === undefined) {
    return withInstance(state.groups.get(groupId), instanceId) === undefined
      ? refused("UNKNOWN_MEMBER_ID", `${memberId} has left ${groupId}; join again`)
      : refused("FENCED_INSTANCE_ID", `another process has the instance id ${instanceId} now`);
  }
  const { member, round } = membership;
  if (member.join !== at.commandId) {
    return refused("REBALANCE_IN_PROGRESS", `${memberId} has joined again since`);
  }
  if (round.phase !== "preparing") {
    return { answer: joinedAnswer(membership) };
  }
  const wait = { waitFor: state.groups.changeOf(groupId), untilMs: at.submittedMs + WAIT_MS };
  if (member.round === round.round) {
    return wait;
  }
  // The next round began before this one was told: the member is here already.
  const again: StateRecord = {
    kind: "classicMember",
    groupId,
    memberId,
    member: { ...member, round: round.round },
  };
  return { ...wait, volatile: [again], timers: [joinPhaseTimer(state, { groupId, round }, at)] };
}

/**
 * The member has lost a response or restarted; nothing has changed for the others. Only the leader
 * may call them together.
 */
function isUpToDate({ member, memberId, round }: ClassicMembership, request: ClassicJoin): boolean {
  const hasJoined = round.phase === "completing" && member.round === round.round;
  const isFollower = round.phase === "stable" && round.leader !== memberId;
  return (hasJoined || isFollower) && hasSameProtocols(member, request);
}

export function joinedAnswer({ group, memberId, round }: ClassicMembership): ClassicJoined {
  const members = round.leader === memberId ? [...group.classicMembers] : [];
  return {
    generationId: group.epoch,
    protocolType: round.protocolType,
    protocolName: round.protocol,
    leaderId: round.leader,
    memberId,
    members: members
      .sort(([one], [other]) => (one < other ? -1 : 1))
      .map(([id, member]) => ({
        memberId: id,
        instanceId: member.instanceId,
        metadata: metadataFor(member, round.protocol),
      })),
  };
}

export function memberOf(
  { instanceId, protocols, rebalanceTimeoutMs, sessionTimeoutMs }: ClassicJoin,
  { join, round }: Pick<ClassicMember, "join" | "round">,
): ClassicMember {
  const assignment = new Uint8Array();
  const rest = { instanceId, rebalanceTimeoutMs, sessionTimeoutMs, protocols };
  return { ...rest, assignment, round, join, sync: 0 };
}

function joinProblem(
  state: GroupState,
  {
    former,
    isNew,
    request,
  }: {
    readonly former: string | undefined;
    readonly isNew: boolean;
    readonly request: ClassicJoin;
  },
): Refusal | undefined {
  const { groupId, instanceId, memberId, protocolType, protocols, sessionTimeoutMs } = request;
  const group = state.groups.get(groupId);
  if (groupId === "") {
    return EMPTY_GROUP_ID;
  }
  const badTimeout = sessionTimeoutProblem(sessionTimeoutMs, state.config);
  if (badTimeout !== undefined) {
    return badTimeout;
  }
  if (former !== undefined && former !== memberId && !isNew) {
    return refused("FENCED_INSTANCE_ID", `${former} has the instance id ${instanceId} now`);
  }
  const members: ReadonlyMap<string, ClassicMember> = group?.classicMembers ?? new Map();
  const own = new Set([memberId, former]);
  const otherCount = [...own].reduce(
    (count, id) => count - (members.has(id ?? "") ? 1 : 0),
    members.size,
  );
  const isKnown = protocols.some(({ name }) => isShared(name, members, own));
  const isOtherType = otherCount > 0 && group?.classic?.protocolType !== protocolType;
  if ((group?.members.size ?? 0) > 0 || isOtherType || !isKnown) {
    return refused(
      "INCONSISTENT_GROUP_PROTOCOL",
      `the members of ${groupId} speak another protocol, or have no assignor in common with this one`,
    );
  }
  if (otherCount >= state.config.groupSizeMax) {
    return groupFull(state.config);
  }
  return roomProblem(state, group, request);
}

function roomProblem(
  state: GroupState,
  group: Group | undefined,
  request: ClassicJoin,
): Refusal | undefined {
  const size = sizeOfClassicMember(memberOf(request, { join: 0, round: 0 }));
  const known = group?.classicMembers.get(request.memberId);
  const growth = size - (known === undefined ? 0 : sizeOfClassicMember(known));
  if (growth > 0 && growth + (group === undefined ? GROUP_BYTES : 0) > freeBytes(state)) {
    return MEMORY_FULL;
  }
  return group === undefined ? newGroupRefusal(state) : undefined;
}
