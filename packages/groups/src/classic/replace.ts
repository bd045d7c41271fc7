// A static member restarts: it comes with a new member id and its old instance id. Nothing has
// changed for the other members, so no rebalance is needed.

import type { Moment } from "@millrace/coordinator";
import type { CommandOf, GroupDecision } from "../command.js";
import type { ClassicMember, Group } from "../state/group-state.js";
import { sessionTimer } from "../timers.js";
import { chooseProtocol, metadataFor } from "./members.js";
import { namesOtherTopics } from "./subscription.js";
import { stableRecord } from "./sync.js";

/** Undefined when the members have to meet all the same. */
export function replaceMember(
  { former, group }: { readonly former: string; readonly group: Group },
  { client, request }: CommandOf<"joinClassic">,
  at: Moment,
): GroupDecision<"joinClassic"> | undefined {
  const { classic, classicMembers, epoch } = group;
  const before = classicMembers.get(former);
  const { groupId, memberId, protocols, rebalanceTimeoutMs, sessionTimeoutMs } = request;
  if (classic?.phase !== "stable" || before === undefined) {
    return undefined;
  }
  const member: ClassicMember = { ...before, protocols, rebalanceTimeoutMs, sessionTimeoutMs };
  const { leader, protocol, protocolType } = classic;
  const members = [...classicMembers].filter(([id]) => id !== former);
  const isResubscribed =
    protocolType === "consumer" &&
    namesOtherTopics(metadataFor(before, protocol), metadataFor(member, protocol));
  if (isResubscribed || chooseProtocol([...members.map(([, each]) => each), member]) !== protocol) {
    return undefined;
  }
  const all = [...members, [memberId, member] as const];
  // A leader that cannot skip the assignment is not told that it leads: it would assign partitions
  // that no member waits for. The others go on to watch the topics' metadata (KIP-814).
  const leads = leader === former && request.canSkipAssignment === true;
  const round = { ...classic, leader: leader === former ? memberId : leader };
  return {
    answer: {
      generationId: epoch,
      protocolType,
      protocolName: protocol,
      leaderId: leads ? memberId : leader,
      memberId,
      skipsAssignment: leads,
      members: (leads ? all : []).map(([id, each]) => ({
        memberId: id,
        instanceId: each.instanceId,
        metadata: metadataFor(each, protocol),
      })),
    },
    records: [stableRecord({ groupId, epoch, round }, all)],
    volatile: [
      { kind: "classicMember", groupId, memberId, member },
      { kind: "session", groupId, memberId, session: { client, isConnected: true } },
    ],
    timers: [
      sessionTimer({ groupId, memberId: former }, null),
      sessionTimer({ groupId, memberId }, at.monotonicMs + sessionTimeoutMs),
    ],
  };
}
