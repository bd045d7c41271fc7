// Moves partitions between the members of a group, without stopping those that keep theirs.
//
// The assignor gives each member a *target*: the partitions that it should have. Its *holding* is what
// it has now. A partition whose target changes from member A to member B goes through four states:
//
//   owned by A      It is in A's `partitions`.
//   releasing at A  `settle` has moved it to A's `releasing`, under a new member epoch. A may still finish
//                   its records and commit. If the target changes back, A simply keeps it.
//   free            A heartbeat with that epoch no longer lists it (heartbeat.ts). Or A's rebalance
//                   timeout has passed, or A is gone. A's commits for it are refused from now on.
//   owned by B      `settle` has added it to B's `partitions`, and B's next heartbeat response says so.
//
// Each step is a record in the coordinator's log, so a new coordinator continues from there. A member
// hears of a step only when that log has committed it.
//
// After a timeout, a handler at A may still run while B begins: only A's commits are fenced. Groups of
// Kafka's classic protocol do not come here. One of their members assigns, unchecked (classic/sync.ts).
//
// Invariants:
//   1. A partition has at most one owner, and one that is releasing still has it. A member gains only
//      partitions from `freePartitions`.
//   2. A member's `partitions` and `releasing` are disjoint, and its epoch rises when `partitions`
//      changes. `assertStep` asserts both. `apply.ts` cannot, because it also reads compacted logs.

import type { Moment, TimerChange } from "@millrace/coordinator";
import { assertInvariant, Budget } from "@millrace/runtime";
import type { CommandOf, GroupCommand, GroupDecision, MemberName } from "../command.js";
import {
  common,
  countOf,
  merged,
  PartitionMap,
  type TopicPartitions,
  without,
} from "../partitions.js";
import type { StateRecord } from "../state/apply.js";
import type { Group, GroupState, Holding, Member } from "../state/group-state.js";
import { rebalanceTimer, settleTimer } from "../timers.js";
import { rebalanceTimeoutMs } from "./membership.js";

/** Partitions of changed members in one step: their records have to fit into one batch. */
const STEP_PARTITIONS_MAX = new Budget("group.step.partitions", 20_000);

export function settle(
  { config, groups }: GroupState,
  { groupId }: CommandOf<"settle">,
  { monotonicMs }: Moment,
): GroupDecision<"settle"> {
  const group = groups.get(groupId);
  const records: StateRecord[] = [];
  const timers: TimerChange<GroupCommand>[] = [];
  let partitionCount = 0;
  for (const { memberId, member, before, after } of group === undefined ? [] : steps(group)) {
    if (partitionCount > STEP_PARTITIONS_MAX.limit) {
      timers.push(settleTimer(groupId, monotonicMs));
      break;
    }
    assertStep({ groupId, memberId }, before, after);
    partitionCount += countOf(after.partitions) + countOf(after.releasing);
    records.push(holdingRecord({ groupId, memberId }, after));
    if (without(after.releasing, before.releasing).length > 0) {
      const endMs = monotonicMs + rebalanceTimeoutMs(member, config);
      timers.push(rebalanceTimer({ groupId, memberId }, endMs));
    }
  }
  return { answer: undefined, records, timers };
}

function assertStep(name: MemberName, before: Holding, after: Holding): void {
  assertInvariant(after.epoch > before.epoch, "a member's epoch rises with each change", name);
  const areDisjoint = common(after.releasing, after.partitions).length === 0;
  assertInvariant(areDisjoint, "a member does not keep a partition that it releases", name);
}

export function holdingRecord(name: MemberName, holding: Omit<Holding, "heartbeat">): StateRecord {
  const { epoch: memberEpoch, partitions, releasing } = holding;
  return { kind: "current", ...name, body: { memberEpoch, partitions, releasing } };
}

const NOTHING: Holding = { epoch: 0, partitions: [], releasing: [], heartbeat: 0 };

type Lists = readonly TopicPartitions[];

interface Step {
  readonly memberId: string;
  readonly member: Member;
  readonly before: Holding;
  readonly after: Holding;
}

function* steps(group: Group): Generator<Step, void, void> {
  const free = freePartitions(group);
  for (const [memberId, member] of group.members) {
    const before = group.holdings.get(memberId) ?? NOTHING;
    const target = group.targets.get(memberId) ?? [];
    if (!isSettled(before, target)) {
      const gained = target.flatMap(({ topicId, partitions }) => {
        const own = partitions.filter((partition) => free.get(topicId, partition) === memberId);
        return own.length === 0 ? [] : [{ topicId, partitions: own }];
      });
      const after = nextHolding(before, { target, gained, epoch: group.epoch + 1 });
      if (after !== before) {
        yield { memberId, member, before, after };
      }
    }
  }
}

/** Lists that were compared before, and had the same partitions. Neither is ever changed. */
const known = new WeakMap<readonly TopicPartitions[], readonly TopicPartitions[]>();

/** The member has all that it shall have, and nothing else. */
export function isSettled(
  { partitions, releasing }: Holding,
  target: readonly TopicPartitions[],
): boolean {
  if (releasing.length === 0 && known.get(partitions) !== target) {
    if (countOf(partitions) !== countOf(target) || without(partitions, target).length > 0) {
      return false;
    }
    known.set(partitions, target);
  }
  return releasing.length === 0;
}

/** Partitions that no member has, each with the one that shall have it. */
function freePartitions({ holdings, targets }: Group): PartitionMap<string> {
  const wanted = new PartitionMap<string>();
  let isAnyWanted = false;
  for (const [memberId, target] of targets) {
    const holding = holdings.get(memberId) ?? NOTHING;
    if (!isSettled(holding, target)) {
      for (const list of without(target, [...holding.partitions, ...holding.releasing])) {
        wanted.setAll(list, memberId);
        isAnyWanted = true;
      }
    }
  }
  for (const { partitions, releasing } of isAnyWanted ? holdings.values() : []) {
    partitions.forEach(wanted.deleteAll, wanted);
    releasing.forEach(wanted.deleteAll, wanted);
  }
  return wanted;
}

/** `before` itself when there is nothing to do. */
function nextHolding(
  before: Holding,
  step: { readonly target: Lists; readonly gained: Lists; readonly epoch: number },
): Holding {
  const { target, gained, epoch } = step;
  const regained = common(before.releasing, target);
  const told = without(before.partitions, target);
  if (gained.length + regained.length + told.length === 0) {
    return before;
  }
  return {
    ...before,
    epoch,
    partitions: merged([
      ...common(before.partitions, target),
      ...regained,
      ...gained.map((list) => ({ ...list, epoch })),
    ]),
    releasing: merged([...without(before.releasing, target), ...told]),
  };
}
