// SyncGroup: the leader sends the assignment, and the others wait for it. Now the group is written.

import type { Moment } from "@millrace/coordinator";
import type { ClassicSynced } from "../classic-requests.js";
import { type CommandOf, type GroupDecision, refused } from "../command.js";
import type { StateRecord } from "../state/apply.js";
import type { ClassicMember, ClassicRound, GroupState } from "../state/group-state.js";
import { syncTimer } from "../timers.js";
import {
  type ClassicMembership,
  classicMembershipOf,
  membershipProblem,
  metadataFor,
} from "./members.js";
import { removeClassic } from "./round.js";

/** The rounds have ends of their own. */
const WAIT_MS = 24 * 3_600_000;

export function syncClassic(
  state: GroupState,
  { request }: CommandOf<"syncClassic">,
  at: Moment,
): GroupDecision<"syncClassic"> {
  const problem = membershipProblem(state, request);
  const membership = classicMembershipOf(state, request);
  if (problem !== undefined || membership === undefined) {
    return problem ?? refused("UNKNOWN_MEMBER_ID", "join again");
  }
  const { group, groupId, member, memberId, round } = membership;
  const { protocolName, protocolType } = request;
  if (
    (protocolType ?? round.protocolType) !== round.protocolType ||
    (protocolName ?? round.protocol) !== round.protocol
  ) {
    return refused("INCONSISTENT_GROUP_PROTOCOL", `${groupId} uses another protocol; join again`);
  }
  if (round.phase === "stable") {
    return { answer: syncedAnswer(membership, member.assignment) };
  }
  if (round.phase !== "completing") {
    return refused("REBALANCE_IN_PROGRESS", `the members of ${groupId} are meeting; join again`);
  }
  if (round.leader === memberId) {
    const assignments = new Map(
      request.assignments.map(({ assignment, memberId: id }) => [id, assignment]),
    );
    const none = new Uint8Array();
    const members = [...group.classicMembers].map(
      ([id, each]) => [id, { ...each, assignment: assignments.get(id) ?? none }] as const,
    );
    return {
      answer: syncedAnswer(membership, assignments.get(memberId) ?? none),
      records: [stableRecord({ groupId, epoch: group.epoch, round }, members)],
      timers: [syncTimer(groupId, null)],
    };
  }
  const waiting = { ...member, sync: at.commandId };
  return {
    waitFor: state.groups.changeOf(groupId),
    untilMs: at.submittedMs + WAIT_MS,
    volatile:
      member.sync >= at.commandId
        ? []
        : [{ kind: "classicMember", groupId, memberId, member: waiting }],
  };
}

function syncedAnswer({ round }: ClassicMembership, assignment: Uint8Array): ClassicSynced {
  return { protocolType: round.protocolType, protocolName: round.protocol, assignment };
}

export function stableRecord(
  {
    epoch,
    groupId,
    round,
  }: { readonly groupId: string; readonly epoch: number; readonly round: ClassicRound },
  members: readonly (readonly [memberId: string, member: ClassicMember])[],
): StateRecord {
  const { leader, protocol, protocolType } = round;
  const entries = members.map(([memberId, member]) => {
    const { assignment, instanceId, rebalanceTimeoutMs, sessionTimeoutMs } = member;
    const metadata = metadataFor(member, protocol);
    return { memberId, instanceId, sessionTimeoutMs, rebalanceTimeoutMs, metadata, assignment };
  });
  const classic = { protocolType, protocol, leader, members: entries };
  return { kind: "group", groupId, body: { type: "classic", epoch, classic } };
}

/** Members that joined and never asked for their partitions are gone. */
export function syncOver(
  state: GroupState,
  { groupId }: CommandOf<"syncOver">,
  at: Moment,
): GroupDecision<"syncOver"> {
  const group = state.groups.get(groupId);
  if (group?.classic?.phase !== "completing") {
    return { answer: undefined };
  }
  const memberIds = [...group.classicMembers]
    .filter(([, { join, sync }]) => sync < join)
    .map(([memberId]) => memberId);
  return { answer: undefined, ...removeClassic(state, { group, groupId, memberIds }, at) };
}
