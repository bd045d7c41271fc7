// How far a group is, and where it would be moved to: committed offsets beside the ends of the
// partitions.

import type { Offset } from "@millrace/protocol";
import { countMove } from "@millrace/protocol";
import {
  type AdminContext,
  type CallOptions,
  call,
  currentTopic,
  type StepOptions,
} from "../calls/call.js";
import { listOffsets, type OffsetSpec } from "../topics/partition-offsets.js";
import { describeGroup, type GroupOffset, listCommits } from "./groups.js";
import { describeQueue, type QueuePartition } from "./queues.js";

/** How far a group is behind in one partition. */
export interface GroupLag {
  readonly topic: string;
  readonly partition: number;
  /** The offset of the next record to process; null if the group never read the partition. */
  readonly committedOffset: Offset | null;
  readonly endOffset: Offset;
  /** Records between the two that are still there. */
  readonly lag: number;
  /** The offsets that were deleted before the group had read them. Absent if there is none, and for a queue. */
  readonly deleted?: number;
  /** The member that owns the partition; null if none does. */
  readonly memberId: string | null;
  /** The metadata that the consumer committed with the offset; null for none. */
  readonly metadata: string | null;
  /**
   * Set with `allowOffline`: the partition has no leader, so `endOffset` and `lag` are lower
   * bounds.
   */
  readonly isOffline?: true;
  /** The figures of a queue, whose `lag` counts only unfinished records. */
  readonly queue?: QueuePartition;
}

/** Options of `Admin.groupLag`. */
export interface GroupLagOptions extends CallOptions {
  /**
   * Marks partitions without a leader as `isOffline`. By default the call waits for their leaders.
   */
  readonly allowOffline?: boolean | undefined;
}

/** Where to move a group. `{ by }`: this many records back (negative) or on from where it is. */
export type GroupTarget = OffsetSpec | { readonly offset: Offset } | { readonly by: number };

/** Which part of a group to move. */
export interface GroupMoveOptions extends CallOptions {
  /** Default: all that the group has read. */
  readonly topic?: string | undefined;
  /** Default: all. */
  readonly partitions?: readonly number[] | undefined;
}

/** Where a group is in one partition, and where it would be. */
export interface GroupMove {
  readonly topic: string;
  readonly partition: number;
  /** null: the group never read it. */
  readonly oldOffset: Offset | null;
  readonly newOffset: Offset;
  /** The log does not have what was asked for: becomes the log's start or end. */
  readonly isCut: boolean;
  /** The offsets that the group passes over without having finished them. It can be too high for a move that ends among a queue's parked jobs. */
  readonly skipped?: number;
  /** The finished offsets that it processes again, also those beyond its old offset. */
  readonly repeated?: number;
}

export async function groupLag(
  context: AdminContext,
  groupId: string,
  options: GroupLagOptions,
): Promise<readonly GroupLag[]> {
  const group = await describeGroup(context, groupId, options);
  const offsets = await listCommits(context, { groupId }, options);
  const owners = new Map<string, string>();
  for (const { memberId, partitions } of group.members) {
    for (const { partitions: numbers, topic } of partitions) {
      for (const partition of numbers) {
        owners.set(`${topic}-${partition}`, memberId);
      }
    }
  }
  const topics = new Set([
    ...offsets.map(({ topic }) => topic),
    ...group.members.flatMap(({ partitions }) => partitions.map(({ topic }) => topic)),
  ]);
  const findRanges = options.allowOffline === true ? rangesWithOffline : rangesOf;
  const rows: GroupLag[] = [];
  for (const topic of [...topics].sort()) {
    for (const range of await findRanges(context, { topic, offsets }, options)) {
      const { partition } = range;
      const known = offsets.find((each) => each.topic === topic && each.partition === partition);
      const memberId = owners.get(`${topic}-${partition}`) ?? null;
      if (known !== undefined || memberId !== null) {
        const metadata = known?.metadata ?? null;
        rows.push({
          topic,
          partition,
          ...lagIn(range, known?.offset ?? null),
          memberId,
          metadata,
        });
      }
    }
  }
  return group.type === "share"
    ? withQueue(rows, await describeQueue(context, groupId, options))
    : rows;
}

/** A queue finishes records out of order, and stores its leader's claim in place of metadata. */
function withQueue(rows: readonly GroupLag[], partitions: readonly QueuePartition[]): GroupLag[] {
  const byName = new Map(partitions.map((each) => [`${each.topic}-${each.partition}`, each]));
  return rows.map(({ deleted: _deleted, ...row }) => {
    const queue = byName.get(`${row.topic}-${row.partition}`);
    const figures = queue && { queue, lag: queue.waiting + queue.running + queue.delayed };
    return { ...row, metadata: null, ...figures };
  });
}

function lagIn(
  { end, isOffline, start }: PartitionRange,
  committedOffset: Offset | null,
): Pick<GroupLag, "committedOffset" | "deleted" | "endOffset" | "lag" | "isOffline"> {
  if (isOffline) {
    return { committedOffset, endOffset: committedOffset ?? 0, lag: 0, isOffline };
  }
  const lag = Math.max(0, end - Math.max(start, committedOffset ?? start));
  const deleted = Math.min(start, end) - (committedOffset ?? start);
  return { committedOffset, endOffset: end, lag, ...(deleted > 0 && { deleted }) };
}

export async function planGroupMove(
  context: AdminContext,
  { groupId, to }: { readonly groupId: string; readonly to: GroupTarget },
  options: GroupMoveOptions,
): Promise<readonly GroupMove[]> {
  const { partitions, topic: onlyTopic } = options;
  const query = { groupId, withProgress: true };
  const offsets = await listCommits(context, query, options);
  const progress = new Map(
    offsets.map((it) => [`${it.topic}-${it.partition}@${it.offset}`, it.progress]),
  );
  const topics = onlyTopic === undefined ? offsets.map(({ topic }) => topic) : [onlyTopic];
  const moves: GroupMove[] = [];
  for (const topic of new Set(topics)) {
    const ranges = await rangesOf(context, { topic, partitions, offsets }, options);
    const at = typeof to === "object" && "timestamp" in to ? to : undefined;
    const times = at && (await listOffsets(context, { topic, at, partitions }, options));
    for (const [index, { end, partition, start }] of ranges.entries()) {
      const old = offsets.find((each) => each.topic === topic && each.partition === partition);
      // Behind the last record of that time there is only the end.
      const wanted =
        times === undefined ? offsetFor(to, { start, end }, old) : times[index]?.offset;
      const newOffset = Math.min(end, Math.max(start, wanted ?? end));
      const isCut = wanted !== undefined && wanted !== null && wanted !== newOffset;
      const offset = old?.offset ?? newOffset;
      const counts = countMove(
        { offset, progress: progress.get(`${topic}-${partition}@${offset}`) ?? null },
        newOffset,
      );
      moves.push({ topic, partition, oldOffset: old?.offset ?? null, newOffset, isCut, ...counts });
    }
  }
  return moves;
}

interface RangeQuery {
  readonly topic: string;
  readonly partitions?: readonly number[] | undefined;
  /** The group's committed offsets. */
  readonly offsets: readonly GroupOffset[];
}

interface PartitionRange {
  readonly partition: number;
  readonly start: Offset;
  readonly end: Offset;
  /** The partition has no leader; `start` and `end` are 0. */
  readonly isOffline?: true;
}

/**
 * A leader that has just died is still in the metadata. Each further attempt waits twice as long.
 */
const FIRST_ATTEMPT_MS = 1_000;

/** Asks only the partitions that have a leader. */
function rangesWithOffline(
  context: AdminContext,
  { offsets, topic }: RangeQuery,
  options: StepOptions,
): Promise<readonly PartitionRange[]> {
  return call(context, options, async (attempt) => {
    const { partitions: all } = await currentTopic(context, topic, attempt);
    const partitions = all.filter(({ leaderId }) => leaderId >= 0).map((led) => led.partition);
    const timeoutMs = Math.min(attempt.timeoutMs, FIRST_ATTEMPT_MS * 2 ** attempt.number);
    const limit = { signal: options.signal, timeoutMs, deadlineMs: options.deadlineMs };
    const ranges = await rangesOf(context, { topic, partitions, offsets }, limit);
    const found = new Map(ranges.map((range) => [range.partition, range]));
    return all.map(
      ({ partition }) => found.get(partition) ?? { partition, start: 0, end: 0, isOffline: true },
    );
  });
}

/**
 * A group that has passed the transaction markers behind the last record is at the end, so its
 * offset counts as the end. An offset beyond the log does not.
 */
async function rangesOf(
  context: AdminContext,
  { offsets, partitions, topic }: RangeQuery,
  options: CallOptions,
): Promise<readonly PartitionRange[]> {
  const starts = await listOffsets(context, { topic, partitions, at: "earliest" }, options);
  const ends = await listOffsets(context, { topic, partitions, at: "latest" }, options);
  const committed = new Map(
    offsets
      .filter((each) => each.topic === topic)
      .map(({ offset, partition }) => [partition, offset]),
  );
  const isAhead = ends.some(
    ({ offset, partition }) => (committed.get(partition) ?? 0) > (offset ?? 0),
  );
  const logEnds = isAhead
    ? await listOffsets(context, { topic, partitions, at: "latest", isUncommitted: true }, options)
    : ends;
  return ends.map(({ offset, partition }, index) => {
    const own = committed.get(partition) ?? 0;
    const passed = own <= (logEnds[index]?.offset ?? 0) ? own : 0;
    return { partition, start: starts[index]?.offset ?? 0, end: Math.max(offset ?? 0, passed) };
  });
}

function offsetFor(
  to: GroupTarget,
  { end, start }: { readonly start: Offset; readonly end: Offset },
  old: GroupOffset | undefined,
): Offset {
  if (typeof to === "object") {
    return "by" in to ? (old?.offset ?? start) + to.by : "offset" in to ? to.offset : end;
  }
  return to === "earliest" ? start : end;
}
