// A connection closed. Its members keep their partitions for a short while: most come back on
// another one. Those of Kafka's clients keep them as long as their sessions.

import type { Moment, TimerChange } from "@millrace/coordinator";
import type { CommandOf, GroupCommand, GroupDecision } from "../command.js";
import type { StateRecord } from "../state/apply.js";
import type { GroupState } from "../state/group-state.js";
import { sessionTimer } from "../timers.js";
import { disconnection } from "./membership.js";

export function disconnected(
  { config, groups }: GroupState,
  { connection }: CommandOf<"disconnected">,
  { monotonicMs }: Moment,
): GroupDecision<"disconnected"> {
  const volatile: StateRecord[] = [];
  const timers: TimerChange<GroupCommand>[] = [];
  for (const [groupId, { members, sessions }] of groups) {
    for (const [memberId, session] of sessions) {
      if (session.client.connection === connection && session.isConnected) {
        volatile.push(disconnection({ groupId, memberId }, session));
        // A member with an instance id is expected back: its session goes on.
        const isExpected = members.get(memberId)?.settings.instanceId !== null;
        if (!isExpected && session.client.keepsSessions !== true) {
          const endMs = monotonicMs + config.disconnectGraceMs;
          timers.push(sessionTimer({ groupId, memberId }, endMs));
        }
      }
    }
  }
  return { answer: undefined, volatile, timers };
}
