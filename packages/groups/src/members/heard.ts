// Every request of a member also shows that it is alive, and on which connection.

import type { Effects, Moment } from "@millrace/coordinator";
import type { CommandOf, GroupCommand, GroupDecision, MemberName } from "../command.js";
import type { StateRecord } from "../state/apply.js";
import type { ClientInfo, GroupState, Session } from "../state/group-state.js";
import { sessionTimer } from "../timers.js";
import { connectionProblem, membershipOf, sessionTimeoutMs } from "./membership.js";

export function heard(
  state: GroupState,
  { groupId, memberId, client, held }: CommandOf<"heard">,
  at: Moment,
): GroupDecision<"heard"> {
  const membership = membershipOf(state, { groupId, memberId });
  if (membership === undefined || connectionProblem(membership, client) !== undefined) {
    return { answer: undefined };
  }
  const endMs = at.submittedMs + sessionTimeoutMs(membership.member, state.config);
  return { answer: undefined, ...renewSession(state, { groupId, memberId, held }, client, endMs) };
}

/** Writes nothing: a full disk ends no session. */
export function renewSession(
  { groups }: GroupState,
  { groupId, held, memberId }: MemberName & Pick<Session, "held">,
  client: ClientInfo,
  endMs: number,
): Effects<StateRecord, GroupCommand> {
  const known = groups.get(groupId)?.sessions.get(memberId);
  const isSameReport = held === undefined || (held.length === 0 && known?.held?.length === 0);
  const isNews =
    known?.isConnected !== true || known.client.connection !== client.connection || !isSameReport;
  const session = { client, isConnected: true, held: held ?? known?.held };
  return {
    volatile: isNews ? [{ kind: "session", groupId, memberId, session }] : [],
    timers: [sessionTimer({ groupId, memberId }, endMs)],
  };
}
