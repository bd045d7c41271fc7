// Assigning partitions, seen from the state: which group is next, and what its members shall have.
// The assignor itself runs outside (assignment-runner.ts), because it may take long.

import type { Moment } from "@millrace/coordinator";
import type { CommandOf, GroupDecision } from "../command.js";
import { isSame } from "../partitions.js";
import type { StateRecord } from "../state/apply.js";
import { type GroupState, NEWS } from "../state/group-state.js";
import { settleTimer } from "../timers.js";
import { reads } from "./topics.js";

/** How long `dueAssignments` waits when no group changes. */
const IDLE_MS = 3_600_000;

export function dueAssignments(
  { config, groups, unassigned }: GroupState,
  _: CommandOf<"dueAssignments">,
  { monotonicMs, submittedMs }: Moment,
): GroupDecision<"dueAssignments"> {
  const due: { readonly groupId: string; readonly change: number }[] = [];
  let untilMs = submittedMs + IDLE_MS;
  for (const [groupId, change] of unassigned) {
    const group = groups.get(groupId);
    const dueMs = (group?.assignedAtMs ?? untilMs) + config.assignmentIntervalMs;
    if (dueMs <= monotonicMs) {
      due.push({ groupId, change });
    }
    untilMs = Math.min(untilMs, dueMs);
  }
  return due.length === 0 && monotonicMs < untilMs
    ? { waitFor: unassigned.changeOf(NEWS), untilMs }
    : {
        answer: due,
        volatile: due.map(({ groupId }) => ({ kind: "assigning", groupId, atMs: monotonicMs })),
      };
}

export function assign(
  { groups }: GroupState,
  { groupId, change, targets, isLast }: CommandOf<"assign">,
  { monotonicMs }: Moment,
): GroupDecision<"assign"> {
  const group = groups.get(groupId);
  const records = targets
    .filter(([memberId]) => group?.members.has(memberId) === true)
    .filter(([memberId, partitions]) => !isSame(group?.targets.get(memberId) ?? [], partitions))
    .map(
      ([memberId, partitions]): StateRecord => ({
        kind: "target",
        groupId,
        memberId,
        body: { partitions },
      }),
    );
  return {
    answer: undefined,
    records,
    volatile: isLast ? [{ kind: "assigned", groupId, change }] : [],
    timers: isLast ? [settleTimer(groupId, monotonicMs)] : [],
  };
}

export function topicsChanged(
  { groups }: GroupState,
  { topics }: CommandOf<"topicsChanged">,
): GroupDecision<"topicsChanged"> {
  const affected = [...groups].filter(([, { members }]) =>
    [...members.values()].some((member) => topics.some((topic) => reads(member, topic))),
  );
  // A share group stores no assignment, so no new epoch would end its members' waiting heartbeats.
  const news = affected
    .filter(([, { share }]) => share !== undefined)
    .flatMap(([groupId, { members }]) =>
      Array.from(
        members.keys(),
        (memberId): StateRecord => ({ kind: "topicNews", groupId, memberId, hasTopicNews: true }),
      ),
    );
  const unassigned = affected.map(([groupId]): StateRecord => ({ kind: "unassigned", groupId }));
  return { answer: undefined, volatile: [...unassigned, ...news] };
}
