// `listOffsets` for many partitions: one request to each leader, several when they are more than
// one may ask for.

import { errorFromItem } from "@millrace/client-core";
import {
  LATEST_TIMESTAMP,
  MillraceError,
  OFFSET_LOOKUPS_MAX,
  type Offset,
  type ResponseOf,
  type TopicId,
  type TopicPartition,
} from "@millrace/protocol";
import type { ClusterPort } from "../cluster-port.js";
import { type ConsumerConfig, isolationLevels } from "../consumer-config.js";
import { type PartitionState, partitionKey } from "./partition-state.js";
import type { KeptPosition } from "./start-lookup.js";

export interface QueryOptions
  extends Pick<ConsumerConfig, "isIdleTimeout" | "isolation" | "requestTimeoutMs"> {
  /** The latest offset is the bound of a read of committed records, which lies behind the open transactions. */
  readonly isReadEnd?: true;
}

/** Returns the options that look up the bound of a read to the end. */
export const forReadEnds = <Options extends QueryOptions>(options: Options): Options =>
  options.isolation === "committed"
    ? { ...options, isolation: "uncommitted", isReadEnd: true }
    : options;

export interface OffsetQuery {
  readonly state: PartitionState;
  /** Milliseconds, or one of the protocol's negative numbers. */
  readonly timestamp: number;
}

/** An offset of one partition. */
export interface PartitionOffset extends TopicPartition {
  /** The topic's: another one once the topic was deleted and created again. */
  readonly topicId?: TopicId;
  readonly offset: Offset;
}

/** A position that a consumer can resume from. Keep all its fields. */
export interface SavedPosition extends TopicPartition, KeptPosition {}

/** The end of one partition. */
export interface EndOffset extends Required<PartitionOffset> {
  /** Present if the broker cannot confirm that it still leads; see `onUnconfirmedEnd`. */
  readonly isUnconfirmed?: boolean;
}

/** How far a consumer is behind in one partition. */
export interface PartitionLag extends TopicPartition {
  /** The next record to be handed out. */
  readonly position: Offset;
  /** As `endOffsets()` gives it. */
  readonly endOffset: Offset;
  /** Offsets between the two. */
  readonly lag: number;
}

export function lagOf(end: PartitionOffset, position: Offset): PartitionLag {
  const { topic, partition, offset: endOffset } = end;
  return { topic, partition, position, endOffset, lag: Math.max(0, endOffset - position) };
}

export type OffsetResponse = ResponseOf<"listOffsets">["partitions"][number];
export type OpenTransaction = NonNullable<ResponseOf<"listOffsets">["openTransactions"]>[number];

/** The items whose partitions one node leads, by that node. */
export function byLeader<Item>(
  items: readonly Item[],
  stateOf: (item: Item) => PartitionState,
): ReadonlyMap<number, readonly Item[]> {
  const groups = new Map<number, Item[]>();
  for (const item of items) {
    const { leaderId } = stateOf(item);
    const own = groups.get(leaderId);
    if (own === undefined) {
      groups.set(leaderId, [item]);
    } else {
      own.push(item);
    }
  }
  return groups;
}

/**
 * Asks the leaders of the queries' partitions and hands each response to `onAnswer`.
 * @throws MillraceError what a request throws, or `onAnswer`; answers of other leaders count
 *   nevertheless.
 */
export async function queryOffsets<Query extends OffsetQuery>(
  client: ClusterPort,
  options: QueryOptions,
  queries: readonly Query[],
  onAnswer: (query: Query, answer: OffsetResponse, open: OpenTransaction | undefined) => void,
): Promise<void> {
  const leaders = byLeader(queries, ({ state }) => state);
  const requests = [...leaders].map(async ([nodeId, own]) => {
    for (let from = 0; from < own.length; from += OFFSET_LOOKUPS_MAX) {
      const part = own.slice(from, from + OFFSET_LOOKUPS_MAX);
      const byKey = new Map(part.map((query) => [query.state.key, query]));
      const { openTransactions = [], partitions } = await askLeader(client, nodeId, options, part);
      const open = new Map(
        openTransactions.map((it) => [partitionKey(it.topicId, it.partition), it]),
      );
      for (const answer of partitions) {
        const query = byKey.get(partitionKey(answer.topicId, answer.partition));
        if (query !== undefined) {
          onAnswer(query, answer, open.get(query.state.key));
        }
      }
    }
  });
  const outcomes = await Promise.allSettled(requests);
  for (const outcome of outcomes) {
    if (outcome.status === "rejected") {
      throw outcome.reason;
    }
  }
}

/**
 * Where these partitions end.
 * @throws MillraceError what a request throws, or the error in a partition's response
 */
export async function queryEndOffsets(
  client: ClusterPort,
  options: QueryOptions,
  states: readonly PartitionState[],
): Promise<EndOffset[]> {
  const queries = states.map((state) => ({ state, timestamp: LATEST_TIMESTAMP }));
  const offsets: EndOffset[] = [];
  await queryOffsets(client, options, queries, ({ state }, answer) => {
    if (answer.errorCode !== 0) {
      const { code, reason } = errorFromItem(answer);
      throw new MillraceError(code, reason, { fatal: false });
    }
    const { topic, topicId, partition } = state;
    const { isUnconfirmed, offset } = answer;
    offsets.push({
      topic,
      topicId,
      partition,
      offset,
      ...(isUnconfirmed === true && { isUnconfirmed }),
    });
  });
  return offsets;
}

async function askLeader(
  client: ClusterPort,
  nodeId: number,
  { isIdleTimeout, isolation, isReadEnd, requestTimeoutMs: timeoutMs }: QueryOptions,
  queries: readonly OffsetQuery[],
): Promise<ResponseOf<"listOffsets">> {
  const partitions = queries.map(({ state, timestamp }) => ({
    topicId: state.topicId,
    partition: state.partition,
    timestamp,
    currentLeaderEpoch: state.leaderEpoch,
  }));
  const body = { isolationLevel: isolationLevels[isolation], isReadEnd, partitions };
  const answer = await client.request({ nodeId }, "listOffsets", body, {
    timeoutMs,
    isIdleTimeout,
  });
  return answer.body;
}
