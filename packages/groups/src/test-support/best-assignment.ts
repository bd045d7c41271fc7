// The best assignment the slow way: by trying all of them.

import type { TopicId } from "@millrace/protocol";
import type { Assignment, AssignorInput } from "../assignors/assignor.js";
import type { TopicPartitions } from "../partitions.js";

/** Lower is better. Each field counts only where those before it are equal. */
export interface Cost {
  /** The sum of the squares of the loads. */
  readonly unevenness: number;
  readonly moves: number;
  /** The sum of the squares of what each member has of each topic. */
  readonly clumping: number;
}

/** The partitions of one number in a bundle. */
interface Unit {
  readonly topicId: TopicId;
  readonly partition: number;
  readonly candidates: readonly string[];
  /** Who had it and may keep it. */
  readonly had: string | undefined;
}

type Owners = readonly (string | undefined)[];

const has = (
  lists: readonly TopicPartitions[],
  { topicId, partition }: Pick<Unit, "topicId" | "partition">,
): boolean => lists.some((list) => list.topicId === topicId && list.partitions.includes(partition));

function unitsOf({ members, topics, bundles = [] }: AssignorInput): readonly Unit[] {
  const alone = topics.filter(({ topicId }) => !bundles.some((ids) => ids.includes(topicId)));
  const together = bundles.map((ids) => topics.filter(({ topicId }) => ids.includes(topicId)));
  return [...together, ...alone.map((topic) => [topic])].flatMap((bundle) => {
    const size = Math.max(0, ...bundle.map(({ partitionCount }) => partitionCount));
    const topicId = bundle.find(({ partitionCount }) => partitionCount === size)?.topicId;
    if (topicId === undefined) {
      return [];
    }
    const subscribers = members.filter(({ topicIds }) =>
      bundle.every((topic) => topicIds.has(topic.topicId)),
    );
    return Array.from({ length: size }, (_, partition) => ({
      topicId,
      partition,
      candidates: subscribers.map(({ id }) => id),
      had: subscribers.find(({ partitions }) => has(partitions, { topicId, partition }))?.id,
    }));
  });
}

function costOf(units: readonly Unit[], owners: Owners): Cost {
  const loads = new Map<string, number>();
  const shares = new Map<string, number>();
  let moves = 0;
  for (const [index, owner] of owners.entries()) {
    if (owner !== undefined) {
      loads.set(owner, (loads.get(owner) ?? 0) + 1);
      const share = `${owner} ${units[index]?.topicId}`;
      shares.set(share, (shares.get(share) ?? 0) + 1);
      const had = units[index]?.had;
      moves += had === undefined || had === owner ? 0 : 1;
    }
  }
  return { unevenness: squaresOf(loads), moves, clumping: squaresOf(shares) };
}

const squaresOf = (counts: ReadonlyMap<string, number>): number =>
  counts.values().reduce((sum, count) => sum + count * count, 0);

const isLess = (a: Cost, b: Cost): boolean =>
  (a.unevenness - b.unevenness || a.moves - b.moves || a.clumping - b.clumping) < 0;

export function leastCost(input: AssignorInput): Cost {
  const units = unitsOf(input);
  let least: Cost = { unevenness: Number.POSITIVE_INFINITY, moves: 0, clumping: 0 };
  const tryAll = (owners: Owners): void => {
    const unit = units[owners.length];
    if (unit === undefined) {
      const cost = costOf(units, owners);
      least = isLess(cost, least) ? cost : least;
      return;
    }
    for (const owner of unit.candidates.length > 0 ? unit.candidates : [undefined]) {
      tryAll([...owners, owner]);
    }
  };
  tryAll([]);
  return least;
}

export function costOfAssignment(input: AssignorInput, assignment: Assignment): Cost {
  const units = unitsOf(input);
  const owners = units.map(
    (unit) => [...assignment].find(([, partitions]) => has(partitions, unit))?.[0],
  );
  return costOf(units, owners);
}
