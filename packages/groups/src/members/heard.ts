// Every request of a member also shows that it is alive, and on which connection.

import type { Effects, Moment } from "@millrace/coordinator";
import type { CommandOf, GroupCommand, GroupDecision, MemberName } from "../command.js";
import { countOf } from "../partitions.js";
import type { StateRecord } from "../state/apply.js";
import type { ClientInfo, GroupState, Session } from "../state/group-state.js";
import { sessionTimer } from "../timers.js";
import { connectionProblem, membershipOf, sessionTimeoutMs } from "./membership.js";

/** A running handler, a failed record, and an overdue commit. */
const WAITS_PER_PARTITION = 3;

export function heard(
  state: GroupState,
  { groupId, memberId, client, held, isPaused, waits }: CommandOf<"heard">,
  at: Moment,
): GroupDecision<"heard"> {
  const membership = membershipOf(state, { groupId, memberId });
  if (membership === undefined || connectionProblem(membership, client) !== undefined) {
    return { answer: undefined };
  }
  const endMs = at.submittedMs + sessionTimeoutMs(membership.member, state.config);
  const atMs = at.monotonicMs;
  const firstAtMs = membership.group.sessions.get(memberId)?.stated?.firstAtMs ?? atMs;
  // The limit on the groups' memory does not count reports, so the member's partitions bound them.
  const ownedCount = countOf(membership.holding.partitions) + countOf(membership.holding.releasing);
  const stated = waits && {
    waits: waits.slice(0, WAITS_PER_PARTITION * ownedCount),
    atMs,
    firstAtMs,
  };
  const report = { groupId, memberId, held: held?.slice(0, ownedCount), isPaused, stated };
  return { answer: undefined, ...renewSession(state, report, client, endMs) };
}

/** Writes nothing: a full disk ends no session. */
export function renewSession(
  { groups }: GroupState,
  { groupId, memberId, ...report }: MemberName & Pick<Session, "held" | "isPaused" | "stated">,
  client: ClientInfo,
  endMs: number,
): Effects<StateRecord, GroupCommand> {
  const known = groups.get(groupId)?.sessions.get(memberId);
  const { held = known?.held, isPaused = known?.isPaused, stated = known?.stated } = report;
  const isSameHeld = held === known?.held || (held?.length === 0 && known?.held?.length === 0);
  const isSameReport = isSameHeld && isPaused === known?.isPaused && stated === known?.stated;
  const isNews =
    known?.isConnected !== true || known.client.connection !== client.connection || !isSameReport;
  const session = { client, isConnected: true, held, isPaused, stated };
  return {
    volatile: isNews ? [{ kind: "session", groupId, memberId, session }] : [],
    timers: [sessionTimer({ groupId, memberId }, endMs)],
  };
}
