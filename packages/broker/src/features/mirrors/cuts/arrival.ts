// Decides whether the copies have all records of a source's cut, and translates it to their ids.

import type { StoredCut, StoredTopic } from "../../../cuts/stored-cut.js";
import type { CutState, CutTopic } from "../sources/remote-cut.js";
import type { OwnTopic } from "../topics.js";
import { isCompared, type Pass } from "../workers/pass.js";

/** A copy with its partitions at the cut. */
interface ArrivedTopic extends OwnTopic {
  /** Undefined if the source no longer has the topic: the copy then counts as it is. */
  readonly sourceTopicId: string | undefined;
  readonly partitions: StoredTopic["partitions"];
}
export type Arrival = readonly ArrivedTopic[];

/** Needs the pass's progress. Returns undefined while a topic or a record is missing. */
export function arrivalOf(pass: Pass, topics: readonly CutTopic[]): Arrival | undefined {
  // A topic whose name is taken here never arrives, and is a problem of the mirror already.
  if (topics.some(({ name }) => !pass.image.topicsByName.has(name))) {
    return undefined;
  }
  const sources = new Map(topics.map((topic) => [topic.topicId, topic]));
  const arrival: ArrivedTopic[] = [];
  for (const own of pass.topics("copying")) {
    const { partitions, topicId } = own.topic;
    const source = sources.get(own.entry.sourceTopicId);
    const ends = partitions.map(({ partition }) => pass.progressOf(topicId, partition)?.endOffset);
    const points =
      source?.partitions.map(({ endOffset, stableOffset, startOffset }) => ({
        startOffset,
        stableOffset,
        endOffset,
      })) ?? ends.map((end = 0) => ({ startOffset: 0, stableOffset: end, endOffset: end }));
    const isWhole = points.every(
      ({ endOffset }, partition) => (ends[partition] ?? -1) >= endOffset,
    );
    // A copy is also long enough if it has records that the source has lost.
    const agrees = (
      { leaderEpoch = -1 }: CutTopic["partitions"][number],
      partition: number,
    ): boolean =>
      own.entry.divergence === null && isCompared(pass.progressOf(topicId, partition), leaderEpoch);
    if (!isWhole || source?.partitions.every(agrees) === false) {
      return undefined;
    }
    arrival.push({ ...own, sourceTopicId: source?.topicId, partitions: points });
  }
  return arrival;
}

/** Returns the id of each source topic's copy. */
export const copyIdsOf = (arrival: Arrival): Map<string, string> =>
  new Map(
    arrival.flatMap((it) => (it.sourceTopicId ? [[it.sourceTopicId, it.topic.topicId]] : [])),
  );

/** @param groupIds the groups that existed here before the cut was taken */
export function describeCut(
  arrival: Arrival,
  { committing, positions, undecided }: CutState,
  groupIds: readonly string[],
): Pick<StoredCut, "committing" | "ownGroups" | "positions" | "topics"> {
  const copyIds = copyIdsOf(arrival);
  const followed = new Set(positions.map(({ groupId }) => groupId));
  return {
    topics: arrival.map(({ entry, partitions, sourceTopicId, topic }) => ({
      topicId: topic.topicId,
      generation: entry.generation,
      partitions,
      undecided: undecided.filter(({ topicId }) => topicId === sourceTopicId),
    })),
    committing,
    positions: positions.flatMap((position) => {
      const topicId = copyIds.get(position.topicId);
      return topicId === undefined ? [] : [{ ...position, topicId }];
    }),
    ownGroups: groupIds.filter((groupId) => !followed.has(groupId)).sort(),
  };
}
