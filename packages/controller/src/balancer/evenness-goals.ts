// The planner's goals that even out the load: replicas, bytes and leaders. Each change lowers the
// variance of its own figure and keeps that of the goals before it, so the planner comes to rest.
// Pure.

import { least } from "../partitions/placement.js";
import type { Layout, LayoutBroker, LayoutPartition, Steps, Transfer } from "./layout.js";

/** Two brokers' bytes may differ by this share of the mean. */
const BYTES_TOLERANCE = 0.2;
/** An exchange must gain this share of the larger replica's size to be worth the copies. */
const GAIN_MIN = 0.25;
/** A choice compares this many partitions, which keeps the cost of a plan linear in its moves. */
const SAMPLE_SIZE = 128;

type Counted = "replicas" | "leaders";

interface Goal {
  readonly loadOf: (broker: LayoutBroker) => number;
  /** Two brokers whose loads differ by at most this are even. */
  readonly gap: number;
  /** Shifts some load, and returns whether that was possible. */
  readonly shift: (transfer: Transfer) => boolean;
}

/** @param tolerance the share of the mean by which two brokers may differ before anything moves */
export function* evenReplicas(layout: Layout, tolerance: number): Steps {
  yield* evenCounts(layout, { kind: "replicas", tolerance }, (transfer) => {
    const partition = bestReplica(layout, transfer);
    if (partition !== undefined) {
      layout.move(partition, transfer, "replicas");
    }
    return partition !== undefined;
  });
}

/** Exchanges large replicas for small ones, which keeps the counts. */
export function* evenBytes(layout: Layout, gapBytes: number): Steps {
  const loadOf = ({ bytes }: LayoutBroker): number => bytes;
  const gap = Math.max(gapBytes, BYTES_TOLERANCE * meanOf(layout, loadOf));
  yield* evenOut(layout, { loadOf, gap, shift: (transfer) => exchange(layout, transfer) });
}

/** Changes only the order of replicas, so no data moves. */
export function* evenLeaders(layout: Layout, tolerance: number): Steps {
  const counts = { kind: "leaders", tolerance } as const;
  yield* evenCounts(layout, counts, (transfer) => handOver(layout, transfer));
  yield* evenCounts(layout, counts, (transfer) => {
    const chain = leaderChain(layout, transfer);
    return chain.length > 0 && chain.every((link) => handOver(layout, link));
  });
}

/**
 * Evens out the leaders within each topic, and keeps the brokers' totals as even as they are. It
 * starts no plan of its own, because a change of leaders disturbs clients.
 */
export function* evenTopicLeaders(layout: Layout): Steps {
  const ready = new Set(layout.ready);
  for (let hasShifted = layout.changed.length > 0; hasShifted;) {
    hasShifted = false;
    for (const partition of layout.partitions.filter(({ isMovable }) => isMovable)) {
      const [source, ...followers] = partition.brokers;
      if (source !== undefined && ready.has(source)) {
        const targets = followers.filter((broker) => ready.has(broker));
        const isShifted = targets.some((target) => spread(layout, partition, { source, target }));
        hasShifted ||= isShifted;
      }
      yield;
    }
  }
}

/** Hands a partition over if that evens out its topic. The target gives one back if the totals need it. */
function spread(layout: Layout, partition: LayoutPartition, transfer: Transfer): boolean {
  const { source, target } = transfer;
  if (topicGain(partition, "leaders", transfer) <= 0) {
    return false;
  }
  if (source.leaders.size <= target.leaders.size) {
    const back = { source: target, target: source };
    const returned = sample(target.leaders, () => true).find(
      (other) =>
        other.isMovable && other.brokers.includes(source) && topicGain(other, "leaders", back) >= 0,
    );
    if (returned === undefined) {
      return false;
    }
    layout.lead(returned, source);
  }
  layout.lead(partition, target);
  return true;
}

const meanOf = ({ ready }: Layout, loadOf: Goal["loadOf"]): number =>
  ready.reduce((sum, broker) => sum + loadOf(broker), 0) / Math.max(1, ready.length);

/** A plan that moves anything goes on until the counts are exact. */
function* evenCounts(
  layout: Layout,
  { kind, tolerance }: { readonly kind: Counted; readonly tolerance: number },
  shift: Goal["shift"],
): Steps {
  const loadOf = (broker: LayoutBroker): number => broker[kind].size;
  yield* evenOut(layout, { loadOf, shift, gap: Math.max(1, tolerance * meanOf(layout, loadOf)) });
  if (layout.changed.length > 0) {
    yield* evenOut(layout, { loadOf, shift, gap: 1 });
  }
}

/** Shifts load from the fullest broker to the emptiest, until no uneven pair can shift any. */
function* evenOut(layout: Layout, goal: Goal): Steps {
  for (let hasShifted = true; hasShifted;) {
    hasShifted = false;
    const blocked = new Set<number>();
    while (yield* shiftOnce(layout, goal, blocked)) {
      hasShifted = true;
    }
  }
}

/** @param blocked the pairs that have failed in this pass */
function* shiftOnce(layout: Layout, goal: Goal, blocked: Set<number>): Steps<boolean> {
  const { gap, loadOf, shift } = goal;
  const emptiestFirst = layout.ready.toSorted((one, other) => loadOf(one) - loadOf(other));
  const fullestFirst = emptiestFirst.toReversed();
  for (const target of emptiestFirst) {
    for (const source of fullestFirst) {
      const pair = source.index * layout.brokers.length + target.index;
      if (loadOf(source) - loadOf(target) > gap && !blocked.has(pair)) {
        yield;
        if (shift({ source, target })) {
          return true;
        }
        blocked.add(pair);
      }
    }
  }
  return false;
}

/** Returns how much a transfer evens out the partition's topic, relative to the topic's size. */
function topicGain({ topic }: LayoutPartition, kind: Counted, transfer: Transfer): number {
  const atSource = topic[kind][transfer.source.index] ?? 0;
  const atTarget = topic[kind][transfer.target.index] ?? 0;
  return (atSource - atTarget - 1) / Math.max(1, atSource + atTarget);
}

/** Takes the first partitions that fit, and puts them last, so that the next sample has others. */
function sample(
  partitions: Set<LayoutPartition>,
  fits: (partition: LayoutPartition) => boolean,
): LayoutPartition[] {
  const taken: LayoutPartition[] = [];
  for (const partition of partitions) {
    if (fits(partition) && taken.push(partition) === SAMPLE_SIZE) {
      break;
    }
  }
  for (const partition of taken) {
    partitions.delete(partition);
    partitions.add(partition);
  }
  return taken;
}

const movableReplicas = (layout: Layout, transfer: Transfer): LayoutPartition[] =>
  [...transfer.source.replicas].filter((partition) => layout.mayMove(partition, transfer));

/** Chooses the replica whose move also evens out its topic, the leaders and the bytes. */
function bestReplica(layout: Layout, transfer: Transfer): LayoutPartition | undefined {
  const { source, target } = transfer;
  const candidates = sample(source.replicas, (partition) => layout.mayMove(partition, transfer));
  if (candidates.length === 0) {
    return undefined;
  }
  const idealBytes = (source.bytes - target.bytes) / (source.replicas.size - target.replicas.size);
  const needsLeader = (partition: LayoutPartition): boolean =>
    source.leaders.size > target.leaders.size + 1 && topicGain(partition, "leaders", transfer) >= 0;
  return least(candidates, [
    // A replica that this plan has moved already costs no further copy.
    ({ from }) => Number(from.includes(source.nodeId)) - Number(from.includes(target.nodeId)),
    (partition) => -topicGain(partition, "replicas", transfer),
    (partition) => Number((partition.brokers[0] === source) !== needsLeader(partition)),
    ({ bytes }) => Math.abs(bytes - idealBytes),
  ]);
}

function exchange(layout: Layout, transfer: Transfer): boolean {
  const { source, target } = transfer;
  if (source.disk === undefined || target.disk === undefined || source.disk === target.disk) {
    return false;
  }
  const back = { source: target, target: source };
  const [offered, returned] = [movableReplicas(layout, transfer), movableReplicas(layout, back)];
  if (offered.length === 0 || returned.length === 0) {
    return false;
  }
  const small = least(returned, [({ bytes }) => bytes]);
  const gainOf = ({ bytes }: LayoutPartition): number =>
    Math.min(bytes - small.bytes, source.bytes - target.bytes - (bytes - small.bytes));
  const large = least(offered, [(partition) => -gainOf(partition)]);
  if (gainOf(large) <= GAIN_MIN * large.bytes) {
    return false;
  }
  layout.move(large, transfer, "bytes");
  layout.move(small, back, "bytes");
  return true;
}

function handOver(layout: Layout, transfer: Transfer): boolean {
  const { source, target } = transfer;
  const candidates = sample(
    source.leaders,
    ({ brokers, isMovable }) => isMovable && brokers.includes(target),
  );
  if (candidates.length === 0) {
    return false;
  }
  const best = least(candidates, [
    (partition) => -topicGain(partition, "leaders", transfer),
    ({ reason }) => Number(reason === undefined),
  ]);
  layout.lead(best, target);
  return true;
}

/** Finds the shortest chain of hand-overs between brokers without a common partition, last first. */
function leaderChain(layout: Layout, { source, target }: Transfer): Transfer[] {
  const unvisited = new Set(layout.ready.filter((broker) => broker !== source));
  const chains = new Map<LayoutBroker, Transfer[]>([[source, []]]);
  for (const [leader, chain] of chains) {
    for (const { brokers, isMovable } of leader.leaders) {
      for (const follower of isMovable ? brokers : []) {
        if (unvisited.delete(follower)) {
          chains.set(follower, [{ source: leader, target: follower }, ...chain]);
        }
      }
    }
    if (chains.has(target)) {
      break;
    }
  }
  return chains.get(target) ?? [];
}
