// Moves partitions towards the target, one step at a time: a member is told to give up what it
// shall not have, and a partition without a member goes to the one that shall have it. Partitions
// that a member owns and keeps are not touched.

import type { Moment, TimerChange } from "@millrace/coordinator";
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
const STEP_PARTITIONS_MAX = 20_000;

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
    if (partitionCount > STEP_PARTITIONS_MAX) {
      timers.push(settleTimer(groupId, monotonicMs));
      break;
    }
    partitionCount += countOf(after.partitions) + countOf(after.releasing);
    records.push(holdingRecord({ groupId, memberId }, after));
    if (without(after.releasing, before.releasing).length > 0) {
      const endMs = monotonicMs + rebalanceTimeoutMs(member, config);
      timers.push(rebalanceTimer({ groupId, memberId }, endMs));
    }
  }
  return { answer: undefined, records, timers };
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
