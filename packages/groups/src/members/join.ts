// A new member. One with an instance id takes the place of the member that had it before, and with
// it the partitions: a restart moves nothing.

import type { Moment } from "@millrace/coordinator";
import {
  type CommandOf,
  type GroupDecision,
  type MemberName,
  type Refusal,
  refused,
} from "../command.js";
import { merged } from "../partitions.js";
import { EMPTY_GROUP_ID, groupFull, MEMORY_FULL, newGroupRefusal } from "../refusals.js";
import { groupRecord, type StateRecord } from "../state/apply.js";
import type { Group, GroupState, Holding, Member } from "../state/group-state.js";
import { freeBytes, GROUP_BYTES, sizeOfMember } from "../state/size.js";
import { settleTimer } from "../timers.js";
import { renewSession } from "./heard.js";
import { memberWithInstance, sessionTimeoutMs, timeoutsOf } from "./membership.js";
import { forget } from "./removal.js";
import { settingsProblem } from "./settings.js";
import { holdingRecord } from "./settle.js";

export function join(
  state: GroupState,
  { client, request }: CommandOf<"heartbeat">,
  at: Moment,
): GroupDecision<"heartbeat"> {
  const { groupId, memberId, settings } = request;
  if (settings === null) {
    return refused("UNKNOWN_MEMBER_ID", `${groupId} has no member ${memberId}; join with settings`);
  }
  const group = state.groups.get(groupId);
  const name = { groupId, memberId };
  const member = { settings, ...(request.regex && { regex: request.regex }) };
  const former = group && memberWithInstance(group, settings.instanceId);
  const problem =
    nameProblem(name) ??
    classicProblem(group) ??
    settingsProblem(settings, state.config) ??
    (former === undefined ? roomProblem(state, group, member) : instanceProblem(group, former));
  if (problem !== undefined) {
    return problem;
  }
  const holding = firstHolding(group, former);
  const target = former === undefined ? undefined : group?.targets.get(former);
  const forgotten = forget(groupId, former === undefined ? [] : [former]);
  const endMs = at.submittedMs + sessionTimeoutMs(member, state.config);
  const { volatile, timers = [] } = renewSession(state, name, client, endMs);
  const records: StateRecord[] = [
    ...(group === undefined || group.classic !== undefined
      ? [groupRecord(groupId, group?.epoch ?? 0, request.share)]
      : []),
    ...forgotten.records,
    { kind: "member", ...name, body: member },
    ...(target === undefined
      ? []
      : [{ kind: "target", ...name, body: { partitions: target } } as const]),
    holdingRecord(name, holding),
  ];
  return {
    answer: {
      memberEpoch: holding.epoch,
      partitions: holding.partitions,
      ...timeoutsOf(member, state.config),
    },
    records,
    volatile,
    timers: [...forgotten.timers, ...timers, settleTimer(groupId, at.monotonicMs)],
  };
}

/**
 * Returns an empty holding, or the former member's partitions under a new epoch. The former member's
 * commits are refused because its id is forgotten, and for their old epoch if that id joins again.
 */
function firstHolding(
  group: Group | undefined,
  former: string | undefined,
): Omit<Holding, "heartbeat"> {
  const epoch = (group?.epoch ?? 0) + 1;
  const before = former === undefined ? undefined : group?.holdings.get(former);
  const partitions = merged((before?.partitions ?? []).map((list) => ({ ...list, epoch })));
  return { epoch, partitions, releasing: [] };
}

function nameProblem({ groupId, memberId }: MemberName): Refusal | undefined {
  if (groupId === "") {
    return EMPTY_GROUP_ID;
  }
  return memberId === ""
    ? refused("INVALID_REQUEST", "a member id has at least one character; draw a UUID")
    : undefined;
}

function classicProblem(group: Group | undefined): Refusal | undefined {
  return (group?.classicMembers.size ?? 0) === 0
    ? undefined
    : refused(
        "INCONSISTENT_GROUP_PROTOCOL",
        "the group's members speak Kafka's classic protocol; stop them first, or name another group",
      );
}

function roomProblem(
  state: GroupState,
  group: Group | undefined,
  member: Member,
): Refusal | undefined {
  if ((group?.members.size ?? 0) >= state.config.groupSizeMax) {
    return groupFull(state.config);
  }
  const growth = sizeOfMember(member) + (group === undefined ? GROUP_BYTES : 0);
  if (growth > freeBytes(state)) {
    return MEMORY_FULL;
  }
  return group === undefined ? newGroupRefusal(state) : undefined;
}

function instanceProblem(group: Group | undefined, former: string): Refusal | undefined {
  const session = group?.sessions.get(former);
  return session?.isConnected === true
    ? refused(
        "UNRELEASED_INSTANCE_ID",
        `the member ${former} at ${session.client.clientHost} uses this group.instance.id and is connected; stop it first`,
      )
    : undefined;
}
