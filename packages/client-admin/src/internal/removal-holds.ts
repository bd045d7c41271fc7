// Counts the expired records that retention deletes once a hold has ended.

import { type HeldPartition, isMillraceError } from "@millrace/protocol";
import type { TopicDescription } from "../topics/topics.js";
import {
  demandAllTopics,
  lossLines,
  NO_LOSS,
  type Planner,
  type RemovalPlan,
  type TopicLoss,
  visibleTopics,
} from "./removal-losses.js";

export type Holder = HeldPartition["holders"][number];

export interface GroupPosition {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
}

/**
 * Resolves to each topic's partitions with expired records, and their holders.
 * @param group a holder that is listed even if another one is further behind
 */
export async function heldIn(
  { client, options }: Planner,
  topics: readonly TopicDescription[],
  group = "",
): Promise<(topic: TopicDescription) => HeldPartition[]> {
  const places = topics.flatMap(({ name, partitions }) =>
    partitions.flatMap(({ leaderId }) => (leaderId < 0 ? [] : { name, leaderId })),
  );
  const answers = new Map<string, readonly HeldPartition[] | undefined>();
  await Promise.allSettled(
    Array.from(
      Map.groupBy(places, ({ leaderId }) => leaderId),
      async ([nodeId, led]) => {
        const request = { topics: [...new Set(led.map(({ name }) => name))], holdsBeside: group };
        const { body } = await client.request({ nodeId }, "describeTopics", request, options);
        for (const { held, name } of body.topics) {
          answers.set(`${nodeId} ${name}`, held);
        }
      },
    ),
  );
  return ({ name, partitions }) =>
    partitions.flatMap(({ highWatermark, hold, leaderId, partition }) => {
      const held = answers.get(`${leaderId} ${name}`);
      if (held !== undefined) {
        return held.find((each) => each.partition === partition) ?? [];
      }
      // Without an answer, only the lowest holder of the last pass is known.
      return hold && !hold.isOfTombstones
        ? { partition, expiredOffset: highWatermark, holders: [hold] }
        : [];
    });
}

/** Returns the first offset that these holders keep. Those of a silent coordinator may keep none. */
export const keptFrom = (holders: readonly Holder[]): number =>
  Math.min(...holders.map(({ kind, offset }) => (kind === "unanswered" ? Infinity : offset)));

/** Returns the held offsets that go if only the holders that `after` returns are left. */
export const releasedRanges = (
  held: readonly HeldPartition[],
  after: (holders: readonly Holder[], partition: number) => readonly Holder[],
): TopicLoss["ranges"] =>
  held.flatMap(({ expiredOffset, holders, partition }) => {
    const from = Math.min(...holders.map(({ offset }) => offset));
    const to = Math.min(expiredOffset, keptFrom(after(holders, partition)));
    return from < to ? { partition, from, to } : [];
  });

async function topicsReadBy(planner: Planner, group: string): Promise<string[]> {
  const { admin, options } = planner;
  try {
    const { type } = await admin.describeGroup(group, options);
    const positions = await (type === "share"
      ? admin.describeQueue(group, options)
      : admin.listGroupOffsets(group, options));
    if (positions.length === 0 && type === "share") {
      await demandAllTopics(planner);
    }
    return positions.map(({ topic }) => topic);
  } catch (error) {
    if (isMillraceError(error) && error.code === "GROUP_ID_NOT_FOUND") {
      return [];
    }
    throw error;
  }
}

/** Plans the end of a group's holds, in one topic or in all, or with `offsets` their move. */
export async function planRelease(
  planner: Planner,
  group: string,
  change: { readonly topic?: string | undefined; readonly offsets?: readonly GroupPosition[] },
): Promise<RemovalPlan> {
  const { offsets, topic: only } = change;
  const names = offsets?.map(({ topic }) => topic) ?? (await topicsReadBy(planner, group));
  const topics = await visibleTopics(
    planner,
    names.filter((name) => name === (only ?? name)),
  );
  const heldOf = await heldIn(planner, topics, group);
  const moves = new Map(offsets?.map((it) => [`${it.partition} ${it.topic}`, it.offset]));
  const losses = topics.flatMap((topic): TopicLoss[] => {
    const { name, partitions } = topic;
    const movedTo = (partition: number, present: number): number =>
      offsets === undefined ? Infinity : (moves.get(`${partition} ${name}`) ?? present);
    const expired = releasedRanges(heldOf(topic), (holders, partition) =>
      holders.map((it) =>
        it.holder === group ? { ...it, offset: movedTo(partition, it.offset) } : it,
      ),
    );
    const withTombstones = partitions.flatMap(({ highWatermark, hold, partition }) => {
      const from = hold?.isOfTombstones && hold.holder === group ? hold.offset : highWatermark;
      const to = Math.min(highWatermark, movedTo(partition, from));
      return from < to ? { partition, from, to } : [];
    });
    const loss = { topic: name, unknownCount: 0 };
    return [
      { ...loss, ranges: expired, which: `the expired ones that retention keeps for ${group}` },
      { ...loss, ranges: withTombstones, which: `the expired tombstones that stay for ${group}` },
    ].filter(({ ranges }) => ranges.length > 0);
  });
  return losses.length === 0
    ? NO_LOSS
    : { losesRecords: true, releasesHeld: true, lines: lossLines(losses) };
}
