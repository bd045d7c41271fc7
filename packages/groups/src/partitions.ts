// Partitions as they stand in records and messages: lists by topic. All lists here are ascending.

import type { GroupRecordBody, TopicId } from "@millrace/protocol";

export type TopicPartitions = GroupRecordBody<"target">["partitions"][number];
/** With the epoch since which a member has them. */
export type OwnedPartitions = GroupRecordBody<"current">["partitions"][number];

/** Values by topic and partition. */
export class PartitionMap<Value> {
  readonly #topics = new Map<TopicId, Map<number, Value>>();

  get(topicId: TopicId, partition: number): Value | undefined {
    return this.#topics.get(topicId)?.get(partition);
  }

  /** One value for all partitions of the list. */
  setAll({ topicId, partitions }: TopicPartitions, value: Value): void {
    const topic = this.#topics.getOrInsertComputed(topicId, () => new Map());
    for (const partition of partitions) {
      topic.set(partition, value);
    }
  }

  deleteAll({ topicId, partitions }: TopicPartitions): void {
    const topic = this.#topics.get(topicId);
    if (topic !== undefined) {
      for (const partition of partitions) {
        topic.delete(partition);
      }
    }
  }
}

export function countOf(lists: readonly TopicPartitions[]): number {
  return lists.reduce((sum, { partitions }) => sum + partitions.length, 0);
}

/** Returns the partitions that are also in `others`. */
export function common<List extends TopicPartitions>(
  lists: readonly List[],
  others: readonly TopicPartitions[],
): readonly List[] {
  return split(lists, others, true);
}

/** Returns the partitions that are not in `others`. */
export function without<List extends TopicPartitions>(
  lists: readonly List[],
  others: readonly TopicPartitions[],
): readonly List[] {
  return split(lists, others, false);
}

function split<List extends TopicPartitions>(
  lists: readonly List[],
  others: readonly TopicPartitions[],
  isCommon: boolean,
): readonly List[] {
  const byTopic = new Map<TopicId, readonly number[]>();
  for (const { topicId, partitions } of lists.length === 0 ? [] : others) {
    const known = byTopic.get(topicId);
    byTopic.set(topicId, known === undefined ? partitions : ascending([...known, ...partitions]));
  }
  return lists.flatMap((list) => {
    const others = byTopic.get(list.topicId) ?? [];
    let at = 0;
    const partitions = list.partitions.filter((partition) => {
      while (at < others.length && (others[at] as number) < partition) {
        at++;
      }
      return (others[at] === partition) === isCommon;
    });
    return partitions.length === 0 ? [] : [{ ...list, partitions }];
  });
}

const ascending = (numbers: readonly number[]): readonly number[] =>
  [...numbers].sort((a, b) => a - b);

/** One list for each topic and epoch: the same partitions make the same lists. */
export function merged(lists: readonly OwnedPartitions[]): readonly OwnedPartitions[] {
  const sorted = [...lists].sort((a, b) =>
    a.topicId === b.topicId ? a.epoch - b.epoch : a.topicId < b.topicId ? -1 : 1,
  );
  const result: OwnedPartitions[] = [];
  for (const list of sorted) {
    const last = result.at(-1);
    if (last?.topicId === list.topicId && last.epoch === list.epoch) {
      const partitions = ascending([...last.partitions, ...list.partitions]);
      result[result.length - 1] = { ...last, partitions };
    } else {
      result.push(list);
    }
  }
  return result;
}

/** One list for each topic. */
export function withoutEpochs(lists: readonly OwnedPartitions[]): readonly TopicPartitions[] {
  return merged(lists.map((list) => ({ ...list, epoch: 0 }))).map(({ topicId, partitions }) => ({
    topicId,
    partitions,
  }));
}

/** Whether both have the same partitions in the same order. */
export function isSame(a: readonly TopicPartitions[], b: readonly TopicPartitions[]): boolean {
  return (
    a.length === b.length &&
    a.every(({ topicId, partitions }, index) => {
      const other = b[index] as TopicPartitions;
      return (
        topicId === other.topicId &&
        partitions.length === other.partitions.length &&
        partitions.every((partition, at) => partition === other.partitions[at])
      );
    })
  );
}
