// The unit of assignment: bundles of topics, by partition number. A topic alone is a bundle of one.

import type { TopicId } from "@millrace/protocol";
import type { TopicPartitions } from "../partitions.js";
import type { Assignment, AssignorInput, AssignorMember, AssignorTopic } from "./assignor.js";

export interface Bundle {
  /** The one with most partitions first. */
  readonly topics: readonly AssignorTopic[];
  /** Indexes of the members that may get some of it, ascending. */
  readonly members: readonly number[];
  /** By partition number: the index of the member that has it, or -1. */
  readonly owners: Int32Array;
}

export interface Bundled {
  /** In the order of their names. */
  readonly members: readonly AssignorMember[];
  readonly bundles: readonly Bundle[];
}

const byName = (a: AssignorMember, b: AssignorMember): number =>
  a.name < b.name || (a.name === b.name && a.id < b.id) ? -1 : 1;

/** Nothing is handed out yet: all owners are -1. */
export function* bundlesOf(input: AssignorInput): Generator<void, Bundled, void> {
  const members = [...input.members].sort(byName);
  const bundles: Bundle[] = [];
  for (const topics of topicsInBundles(input)) {
    yield;
    const isForMember = ({ topicIds }: AssignorMember): boolean =>
      topics.every(({ topicId }) => topicIds.has(topicId));
    const indexes = [...members.keys()].filter((index) =>
      isForMember(members[index] as AssignorMember),
    );
    const owners = new Int32Array(topics[0]?.partitionCount ?? 0).fill(-1);
    bundles.push({ topics, members: indexes, owners });
  }
  return { members, bundles };
}

function topicsInBundles({ topics, bundles = [] }: AssignorInput): (readonly AssignorTopic[])[] {
  const alone = new Map(topics.map((topic) => [topic.topicId, topic]));
  const take = (topicId: TopicId): readonly AssignorTopic[] => {
    const topic = alone.get(topicId);
    alone.delete(topicId);
    return topic === undefined ? [] : [topic];
  };
  const together = bundles
    .map((bundle) => bundle.flatMap(take).sort((a, b) => b.partitionCount - a.partitionCount))
    .filter(({ length }) => length > 0);
  return [...together, ...[...alone.values()].map((topic) => [topic])];
}

export function* assignmentOf({ members, bundles }: Bundled): Generator<void, Assignment, void> {
  const assignment = new Map<string, TopicPartitions[]>(members.map(({ id }) => [id, []]));
  for (const { topics, owners } of bundles) {
    for (const { topicId, partitionCount } of topics) {
      yield;
      for (const [index, partitions] of partitionsByOwner(owners, partitionCount)) {
        const { id } = members[index] as AssignorMember;
        assignment.get(id)?.push({ topicId, partitions });
      }
    }
  }
  return assignment;
}

function partitionsByOwner(owners: Int32Array, partitionCount: number): Map<number, number[]> {
  const byOwner = new Map<number, number[]>();
  for (let partition = 0; partition < partitionCount; partition++) {
    const owner = owners[partition] as number;
    const partitions = byOwner.get(owner);
    if (partitions !== undefined) {
      partitions.push(partition);
    } else if (owner >= 0) {
      byOwner.set(owner, [partition]);
    }
  }
  return byOwner;
}
