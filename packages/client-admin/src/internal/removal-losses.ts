// Counts the records that topics would lose, and finds the groups that have not read them.

import type { ClusterClient } from "@millrace/client-core";
import type { AbortSignalLike } from "@millrace/runtime";
import { counted } from "@millrace/runtime";
import type { Admin } from "../admin.js";
import { mapBounded } from "../calls/map-bounded.js";
import type { GroupListing } from "../groups/groups.js";
import type { PartitionDescription, TopicDescription } from "../topics/topics.js";
import { userGroups } from "./cluster-figures.js";

export interface RemovalPlan {
  /** Stored records would go, or that cannot be ruled out. A person should confirm the action. */
  readonly losesRecords: boolean;
  /** Records would go that retention keeps for a holder, or that cannot be ruled out. A script must confirm that too. */
  readonly releasesHeld?: boolean;
  /** Whole sentences. Names in them are not escaped. */
  readonly lines: readonly string[];
}

export interface Planner {
  readonly admin: Admin;
  readonly client: ClusterClient;
  readonly options: { readonly signal: AbortSignalLike; readonly timeoutMs: number };
}

export interface TopicLoss {
  readonly topic: string;
  /** The offsets that go, without `to`. They include transaction markers and compacted records. */
  readonly ranges: readonly {
    readonly partition: number;
    readonly from: number;
    readonly to: number;
  }[];
  /** The number of partitions whose leader did not answer. */
  readonly unknownCount: number;
  /** Says which records go, as in "those older than 6 minutes". */
  readonly which?: string;
  /** Sentences about the space that the loss frees. */
  readonly space?: string;
  /** A sentence about the records that stay for unfinished jobs. */
  readonly kept?: string | undefined;
  readonly isDeleted?: boolean;
  readonly releasesHeld?: boolean;
}

export const NO_LOSS: RemovalPlan = { losesRecords: false, lines: [] };

const LISTED_MAX = 10;

export const sumOf = (counts: readonly number[]): number =>
  counts.reduce((sum, count) => sum + count, 0);

/** Shortens a list that has one line for each `noun`. */
export const shortened = (lines: readonly string[], noun: string): readonly string[] =>
  lines.length <= LISTED_MAX
    ? lines
    : [
        ...lines.slice(0, LISTED_MAX),
        `It affects ${counted(lines.length - LISTED_MAX, `more ${noun}`)}.`,
      ];

/** Describes these topics, or all of the users. The action itself reports one that is missing or forbidden. */
export async function visibleTopics(
  { admin, options }: Planner,
  names?: readonly string[],
): Promise<TopicDescription[]> {
  const results =
    names?.length === 0 ? [] : await admin.describeTopics(names && [...new Set(names)], options);
  return results.flatMap((result) => {
    if (
      !result.ok &&
      !/^UNKNOWN_TOPIC|^INVALID_TOPIC|AUTHORIZATION_FAILED$/.test(result.error.code)
    ) {
      throw result.error;
    }
    return result.ok ? [result] : [];
  });
}

/** @throws Error if ACLs may hide topics from the caller: brokers omit them without an error */
export async function demandAllTopics({ admin, options }: Planner): Promise<void> {
  // Only a rule for every name matches the name `*`.
  const question = {
    principal: null,
    operation: "describe",
    resourceType: "topic",
    name: "*",
  } as const;
  const { isAllowed, principal } = await admin.acls.check(question, options);
  if (!isAllowed) {
    throw new Error(`${principal} may not describe all topics`);
  }
}

/** @param keptFrom returns a partition's first offset that stays. By default none does. */
export function lossOf(
  { name, partitions }: TopicDescription,
  keptFrom: (partition: PartitionDescription) => number = ({ highWatermark }) => highWatermark,
): TopicLoss {
  const known = partitions.filter(({ highWatermark }) => highWatermark >= 0);
  const ranges = known.map((each) => ({
    partition: each.partition,
    from: each.logStartOffset,
    to: keptFrom(each),
  }));
  return {
    topic: name,
    ranges: ranges.filter(({ from, to }) => from < to),
    unknownCount: partitions.length - known.length,
  };
}

const recordsIn = ({ ranges }: TopicLoss): number => sumOf(ranges.map(({ from, to }) => to - from));

function lossText(loss: TopicLoss): string {
  const { space, topic, unknownCount, which } = loss;
  const unknown =
    unknownCount === 0
      ? ""
      : ` That leaves out ${counted(unknownCount, "partition")} that could not be counted.`;
  return `This deletes up to ${counted(recordsIn(loss), "record")} of ${topic}${which === undefined ? "" : `: ${which}`}.${unknown}${space === undefined ? "" : ` ${space}`}`;
}

async function readerLines(
  { admin, options }: Planner,
  { groupId, memberCount, type }: GroupListing,
  losses: readonly TopicLoss[],
): Promise<string[]> {
  const isQueue = type === "share";
  const positions = isQueue
    ? (await admin.describeQueue(groupId, options)).map((each) => ({
        ...each,
        offset: each.startOffset,
        unread: each.waiting + each.running + each.delayed,
      }))
    : (await admin.listGroupOffsets(groupId, options)).map((each) => ({
        ...each,
        unread: Number.POSITIVE_INFINITY,
      }));
  // A running group may not have committed yet.
  const members =
    memberCount > 0 && type === "consumer"
      ? (await admin.describeGroup(groupId, options)).members
      : [];
  const topics = new Set(
    [...positions, ...members.flatMap(({ partitions }) => partitions)].map(({ topic }) => topic),
  );
  const reader = `The ${isQueue ? "queue" : "group"} ${groupId}`;
  return losses
    .filter(({ topic }) => topics.has(topic))
    .flatMap(({ isDeleted, ranges, topic }) => {
      const own = new Map(
        positions.filter((each) => each.topic === topic).map((each) => [each.partition, each]),
      );
      const counts = ranges.map(({ from, partition, to }) => {
        const { offset = from, unread = to } = own.get(partition) ?? {};
        return Math.max(0, Math.min(unread, to - Math.max(from, offset)));
      });
      const count = sumOf(counts);
      return [
        ...(isDeleted && memberCount > 0 ? [`${reader} is reading ${topic}.`] : []),
        ...(count > 0
          ? [
              `${reader} has not ${isQueue ? "finished" : "read"} ${counted(count, "record")} of those in ${topic}.`,
            ]
          : []),
      ];
    });
}

async function describeReaders(
  planner: Planner,
  losses: readonly TopicLoss[],
): Promise<readonly string[]> {
  let isComplete = true;
  const skip = (): never[] => {
    isComplete = false;
    return [];
  };
  const groups = userGroups(await planner.admin.listGroups(planner.options).catch(skip));
  const found = await mapBounded(groups, (group) =>
    readerLines(planner, group, losses).catch(skip),
  );
  const lines = shortened(
    found
      .filter(({ length }) => length > 0)
      .map((sentences) => shortened(sentences, "topic").join(" ")),
    "group",
  );
  return isComplete ? lines : [...lines, "Some groups could not be checked."];
}

/** Returns a line for each of the largest losses, and their total. */
export function lossLines(losses: readonly TopicLoss[]): string[] {
  const largestFirst = losses.toSorted((one, other) => recordsIn(other) - recordsIn(one));
  const total = `That is up to ${counted(sumOf(losses.map(recordsIn)), "record")} in all.`;
  return [...shortened(largestFirst.map(lossText), "topic"), ...(losses.length > 1 ? [total] : [])];
}

export async function describeLosses(
  planner: Planner,
  losses: readonly TopicLoss[],
): Promise<RemovalPlan> {
  const real = losses.filter(({ ranges, unknownCount }) => ranges.length + unknownCount > 0);
  if (real.length === 0 && !losses.some(({ isDeleted }) => isDeleted)) {
    return NO_LOSS;
  }
  return {
    losesRecords: real.length > 0,
    lines: [...lossLines(real), ...(await describeReaders(planner, losses))],
  };
}
