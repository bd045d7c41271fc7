// Heartbeats, commits and goodbyes of members of classic groups.

import type { Moment } from "@millrace/coordinator";
import { errorCode } from "@millrace/protocol";
import type { ClassicMemberName } from "../classic-requests.js";
import {
  type CommandOf,
  type GroupDecision,
  type MemberName,
  type Refusal,
  refused,
} from "../command.js";
import { renewSession } from "../members/heard.js";
import type { ClientInfo, Group, GroupState } from "../state/group-state.js";
import { sessionTimer } from "../timers.js";
import { classicMembershipOf, membershipProblem, withInstance } from "./members.js";
import { removeClassic } from "./round.js";

/** The member is alive, whatever becomes of the request. */
export function heardClassic(
  state: GroupState,
  { client, ...name }: MemberName & { readonly client: ClientInfo },
  at: Moment,
): GroupDecision<"heard"> {
  const membership = classicMembershipOf(state, name);
  if (membership === undefined) {
    return { answer: undefined };
  }
  const endMs = at.submittedMs + membership.member.sessionTimeoutMs;
  return { answer: undefined, ...renewSession(state, name, client, endMs) };
}

export function heartbeatClassic(
  state: GroupState,
  { request }: CommandOf<"heartbeatClassic">,
): GroupDecision<"heartbeatClassic"> {
  const { groupId } = request;
  const problem = membershipProblem(state, request);
  if (problem !== undefined) {
    return problem;
  }
  return state.groups.get(groupId)?.classic?.phase === "preparing"
    ? refused("REBALANCE_IN_PROGRESS", `the members of ${groupId} are meeting; join again`)
    : { answer: undefined };
}

/**
 * Why the member may not commit, if it may not. While the members meet, they still commit what they
 * did before.
 */
export function classicCommitProblem(
  state: GroupState,
  name: ClassicMemberName,
  isInTransaction: boolean,
): Refusal | undefined {
  return (
    membershipProblem(state, name) ??
    // Java's producer takes REBALANCE_IN_PROGRESS for a fatal error.
    (state.groups.get(name.groupId)?.classic?.phase === "completing" && !isInTransaction
      ? refused("REBALANCE_IN_PROGRESS", "the leader is assigning the partitions; ask for yours")
      : undefined)
  );
}

export function leaveClassic(
  state: GroupState,
  { request }: CommandOf<"leave">,
  at: Moment,
): GroupDecision<"leave"> {
  const { groupId } = request;
  const group = state.groups.get(groupId) as Group;
  const found = request.members.map(({ instanceId, memberId }) => {
    const owner = withInstance(group, instanceId);
    if (memberId === null || memberId === "") {
      return { memberId: owner };
    }
    return owner !== undefined && owner !== memberId
      ? { error: "FENCED_INSTANCE_ID" as const }
      : { memberId: group.classicMembers.has(memberId) ? memberId : undefined };
  });
  const memberIds = [...new Set(found.flatMap(({ memberId }) => memberId ?? []))];
  return {
    answer: {
      members: request.members.map((named, index) => {
        const { error, memberId } = found[index] ?? {};
        const name = error ?? (memberId === undefined ? "UNKNOWN_MEMBER_ID" : "NONE");
        const errorMessage = name === "NONE" ? null : "the group has no such member";
        return { ...named, errorCode: errorCode(name), errorMessage };
      }),
    },
    ...(memberIds.length === 0 ? {} : removeClassic(state, { group, groupId, memberIds }, at)),
  };
}

/** One that waits for the others is alive as long as its connection stands. */
export function classicSessionOver(
  state: GroupState,
  name: MemberName,
  at: Moment,
): GroupDecision<"sessionOver"> {
  const membership = classicMembershipOf(state, name);
  if (membership === undefined) {
    return { answer: undefined };
  }
  const { group, groupId, member, memberId, round } = membership;
  const isSyncing = member.sync > member.join;
  // Members that waited for their assignment learned of the next rebalance when it began, and could
  // send nothing before.
  const isTold = isSyncing && at.monotonicMs < round.startedAtMs + member.sessionTimeoutMs;
  const isWaiting =
    round.phase === "preparing"
      ? member.round === round.round || isTold
      : round.phase === "completing" && isSyncing;
  const isAlive = isWaiting && group.sessions.get(memberId)?.isConnected === true;
  return {
    answer: undefined,
    ...(isAlive
      ? { timers: [sessionTimer(name, at.monotonicMs + member.sessionTimeoutMs)] }
      : removeClassic(state, { group, groupId, memberIds: [memberId] }, at)),
  };
}
