// Offsets of partitions: finding them by time, and deleting what lies before them. Each partition
// is asked at its leader; leaders that moved are found again.

import type { Moment, TopicMetadata } from "@millrace/client-core";
import {
  BY_OFFSET_TIMESTAMP,
  EARLIEST_TIMESTAMP,
  LATEST_TIMESTAMP,
  type LeaderEpoch,
  MAX_TIMESTAMP,
  MillraceError,
  OFFSET_LOOKUPS_MAX,
  type Offset,
  type ResponseOf,
  type TimestampMs,
} from "@millrace/protocol";
import {
  type AdminContext,
  type Attempt,
  type CallOptions,
  call,
  currentTopic,
  knownTopic,
} from "../calls/call.js";
import {
  callForEach,
  type Outcome,
  outcomeOf,
  requireValue,
  unanswered,
} from "../calls/item-outcomes.js";

/**
 * `"earliest"`: the log start; `"latest"`: the end as consumers see it; `"maxTimestamp"`: the
 * record with the largest timestamp; `{ timestamp }`: the first record not older than that.
 */
export type OffsetSpec = "earliest" | "latest" | "maxTimestamp" | { readonly timestamp: Moment };

/** The result of `listOffsets` for one partition. */
export interface PartitionOffset {
  readonly partition: number;
  /** null when no record matches. */
  readonly offset: Offset | null;
  /** The timestamp of the record found; null for the ends of the log. */
  readonly timestamp: TimestampMs | null;
  readonly leaderEpoch: LeaderEpoch;
  /** Present if the broker cannot confirm that it still leads, so another may have newer records. */
  readonly isUnconfirmed?: boolean;
}

/** Up to where one partition shall be emptied. */
export interface RecordDeletion {
  readonly partition: number;
  /** The first offset to keep; `"highWatermark"`: everything readable goes. */
  readonly beforeOffset: Offset | "highWatermark";
}

/** The state of a partition after records were deleted. */
export interface DeletedRecords {
  readonly partition: number;
  /** The partition's first offset from now on. */
  readonly lowWatermark: Offset;
}

const TO_HIGH_WATERMARK = -1;
const UNCOMMITTED = 0;
/** A consumer that has read all committed records is at the end. */
const COMMITTED = 1;

/** The first committed record from each partition's offset on. */
interface ByOffset {
  readonly offsets: ReadonlyMap<number, Offset>;
}

export async function listOffsets(
  context: AdminContext,
  request: {
    readonly topic: string;
    readonly at: OffsetSpec | ByOffset;
    /** The latest offset is the high watermark, behind any markers and uncommitted records. */
    readonly isUncommitted?: boolean;
    readonly partitions?: readonly number[] | undefined;
  },
  options: CallOptions,
): Promise<readonly PartitionOffset[]> {
  const { at } = request;
  const timestamp = wireTimestamp(at);
  const offsets = timestamp === BY_OFFSET_TIMESTAMP ? (at as ByOffset).offsets : undefined;
  return atLeaders<number, PartitionOffset>(context, {
    topic: request.topic,
    items: request.partitions ?? (await allPartitions(context, request.topic, options)),
    partitionOf: (partition) => partition,
    options,
    send: async (nodeId, topic, partitions, attempt) => {
      const outcomes = new Map<number, Outcome<PartitionOffset>>();
      for (let from = 0; from < partitions.length; from += OFFSET_LOOKUPS_MAX) {
        const body = {
          isolationLevel: request.isUncommitted === true ? UNCOMMITTED : COMMITTED,
          partitions: partitions.slice(from, from + OFFSET_LOOKUPS_MAX).map((partition) => ({
            topicId: topic.topicId,
            partition,
            timestamp,
            currentLeaderEpoch: topic.partitions[partition]?.leaderEpoch ?? -1,
            ...(offsets && { fromOffset: offsets.get(partition) }),
          })),
        };
        const answer = await context.client.request({ nodeId }, "listOffsets", body, attempt);
        for (const found of answer.body.partitions) {
          const details = { topic: request.topic, partition: found.partition };
          outcomes.set(
            found.partition,
            outcomeOf(found, details, () => offsetOf(found)),
          );
        }
      }
      return outcomes;
    },
  });
}

function offsetOf(found: ResponseOf<"listOffsets">["partitions"][number]): PartitionOffset {
  return {
    partition: found.partition,
    offset: found.offset < 0 ? null : found.offset,
    timestamp: found.timestamp < 0 ? null : found.timestamp,
    leaderEpoch: found.leaderEpoch,
    ...(found.isUnconfirmed === true && { isUnconfirmed: true }),
  };
}

export async function deleteRecords(
  context: AdminContext,
  request: { readonly topic: string; readonly deletions: readonly RecordDeletion[] },
  options: CallOptions,
): Promise<readonly DeletedRecords[]> {
  return atLeaders<RecordDeletion, DeletedRecords>(context, {
    topic: request.topic,
    items: request.deletions,
    partitionOf: ({ partition }) => partition,
    options,
    send: async (nodeId, topic, deletions, attempt) => {
      const body = {
        partitions: deletions.map(({ partition, beforeOffset }) => ({
          topicId: topic.topicId,
          partition,
          beforeOffset: beforeOffset === "highWatermark" ? TO_HIGH_WATERMARK : beforeOffset,
        })),
        timeoutMs: Math.ceil(attempt.timeoutMs),
      };
      const answer = await context.client.request({ nodeId }, "deleteRecords", body, attempt);
      return new Map(
        answer.body.partitions.map((deleted) => [
          deleted.partition,
          outcomeOf(deleted, { topic: request.topic, partition: deleted.partition }, () => ({
            partition: deleted.partition,
            lowWatermark: deleted.lowWatermark,
          })),
        ]),
      );
    },
  });
}

function wireTimestamp(at: OffsetSpec | ByOffset): number {
  if (typeof at === "object") {
    return "timestamp" in at ? Number(at.timestamp) : BY_OFFSET_TIMESTAMP;
  }
  switch (at) {
    case "earliest":
      return EARLIEST_TIMESTAMP;
    case "latest":
      return LATEST_TIMESTAMP;
    case "maxTimestamp":
      return MAX_TIMESTAMP;
  }
}

interface LeaderRequest<Item, Value> {
  readonly topic: string;
  readonly items: readonly Item[];
  readonly options: CallOptions;
  partitionOf(item: Item): number;
  /** One request to one leader; outcomes by partition number. */
  send(
    nodeId: number,
    topic: TopicMetadata,
    items: readonly Item[],
    attempt: Attempt,
  ): Promise<ReadonlyMap<number, Outcome<Value>>>;
}

/** The values in the order of the items; throws the first error. */
async function atLeaders<Item, Value>(
  context: AdminContext,
  request: LeaderRequest<Item, Value>,
): Promise<readonly Value[]> {
  const { items, options } = request;
  const outcomes = await callForEach<Item, Value>(context, {
    items,
    options,
    send: async (open, attempt) => {
      let topic = await knownTopic(context, request.topic, attempt);
      if (open.some((item) => request.partitionOf(item) >= topic.partitions.length)) {
        // The partition may be newer than the cached metadata.
        topic = await currentTopic(context, request.topic, attempt);
      }
      const [known, groups] = groupByLeader(request, topic, open);
      const answers = await Promise.all(
        [...groups].map(async ([nodeId, group]) => {
          const answered = await request.send(nodeId, topic, group, attempt);
          return group.map((item): [Item, Outcome<Value>] => {
            const partition = request.partitionOf(item);
            const outcome = answered.get(partition) ?? unanswered(`partition ${partition}`);
            return [item, attempt.number === 0 ? retriedWhenRecreated(outcome) : outcome];
          });
        }),
      );
      return new Map([...known, ...answers.flat()]);
    },
  });
  return items.map((item) => requireValue(outcomes.get(item)));
}

async function allPartitions(
  context: AdminContext,
  name: string,
  options: CallOptions,
): Promise<readonly number[]> {
  const topic = await call(context, options, (attempt) => currentTopic(context, name, attempt));
  return topic.partitions.map(({ partition }) => partition);
}

/** Errors that need no request, and the items by leader. */
function groupByLeader<Item, Value>(
  request: LeaderRequest<Item, Value>,
  topic: TopicMetadata,
  items: readonly Item[],
): readonly [ReadonlyMap<Item, Outcome<Value>>, ReadonlyMap<number, Item[]>] {
  const known = new Map<Item, Outcome<Value>>();
  const groups = new Map<number, Item[]>();
  for (const item of items) {
    const partition = request.partitionOf(item);
    const leaderId = topic.partitions[partition]?.leaderId;
    if (leaderId === undefined || leaderId < 0) {
      known.set(item, { ok: false, error: leaderError(topic, partition, leaderId) });
      continue;
    }
    const group = groups.get(leaderId) ?? [];
    group.push(item);
    groups.set(leaderId, group);
  }
  return [known, groups];
}

function leaderError(
  topic: TopicMetadata,
  partition: number,
  leaderId: number | undefined,
): MillraceError {
  const details = { topic: topic.name, partition };
  return leaderId === undefined
    ? new MillraceError(
        "UNKNOWN_TOPIC_OR_PARTITION",
        `topic ${topic.name} has ${topic.partitions.length} partitions; there is no partition ${partition}`,
        { details },
      )
    : new MillraceError("LEADER_NOT_AVAILABLE", undefined, { details });
}

/**
 * The topic was deleted and created again since its id was cached: the name is asked for once more.
 */
function retriedWhenRecreated<Value>(outcome: Outcome<Value>): Outcome<Value> {
  if (outcome.ok || outcome.error.code !== "UNKNOWN_TOPIC_ID") {
    return outcome;
  }
  const { details } = outcome.error;
  return {
    ok: false,
    error: new MillraceError("UNKNOWN_TOPIC_ID", undefined, {
      cause: outcome.error,
      retriable: true,
      details,
    }),
  };
}
