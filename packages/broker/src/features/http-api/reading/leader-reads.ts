// Reads committed records from a partition's leader, which may be this node. These reads have a
// node's permissions, because readers share them: each reader checks its own.

import {
  errorName,
  LATEST_TIMESTAMP,
  MillraceError,
  type NodeId,
  type Offset,
  plainFetch,
  type RequestOf,
  type ResponseOf,
  type TopicId,
} from "@millrace/protocol";
import type { FetchedPartition } from "../../../fetching/fetch-session.js";
import { COMMITTED, UNCOMMITTED } from "../../../partitions/partition.js";
import type { HttpApiBroker } from "../services.js";
import type { Position } from "./cursor.js";
import { unseenBefore } from "./cursor-witnesses.js";

export interface LeaderPositions {
  readonly leader: NodeId;
  readonly topicId: TopicId;
  readonly positions: readonly Position[];
}

export interface Fetched {
  readonly answer: FetchedPartition;
  readonly batches: Uint8Array;
}

/** The time that another node may take beyond the wait that it was asked for. */
export const TRAVEL_MS = 3_000;
/** The clock of the leader may be this far ahead. */
const CLOCK_SLACK_MS = 1_000;
const AT_ONCE = { channel: "clients", timeoutMs: TRAVEL_MS } as const;

/**
 * Returns one entry for each position, in order.
 * @throws MillraceError as `NodeRequests.request`
 */
export async function fetchAt(
  broker: HttpApiBroker,
  { leader, positions, topicId }: LeaderPositions,
  { maxBytes, maxWaitMs }: { readonly maxBytes: number; readonly maxWaitMs: number },
): Promise<Fetched[]> {
  const wanted = positions.map(({ epoch, offset, partition }) => ({
    topicId,
    partition,
    fetchOffset: offset,
    lastFetchedEpoch: epoch,
  }));
  const request = plainFetch({ maxBytes, maxWaitMs, isolationLevel: COMMITTED }, wanted);
  const { body, records } = await broker.nodes.request(leader, "fetch", request, {
    channel: maxWaitMs === 0 ? "clients" : "client-waits",
    timeoutMs: maxWaitMs + TRAVEL_MS,
  });
  let end = 0;
  return body.partitions.map((answer) => {
    end += answer.recordsLength;
    return { answer, batches: records.subarray(end - answer.recordsLength, end) };
  });
}

/**
 * Returns the positions at which to continue: a lower one for each that lies behind a fork. A new position gets a witness.
 * @throws MillraceError as `NodeRequests.request`
 */
export async function checkAt(
  broker: HttpApiBroker,
  { leader, positions, topicId }: LeaderPositions,
  stampOf: (partition: number) => string | null,
): Promise<readonly Position[]> {
  const request = {
    topicId,
    positions: positions.map(({ epoch: leaderEpoch, offset, partition }) => ({
      partition,
      offset,
      leaderEpoch,
      stamp: stampOf(partition),
    })),
    witnesses: positions.some(({ witness }) => witness)
      ? positions.map(({ witness }) => witness ?? null)
      : undefined,
  };
  const { body } = await broker.nodes.request(leader, "checkPositions", request, AT_ONCE);
  const nowMs = Math.ceil(broker.runtime.clock.nowMs()) + CLOCK_SLACK_MS;
  return body.positions.map(({ futureTimestamp = 0, leaderEpoch: epoch, offset, partition }) => {
    const witness = unseenBefore(offset, Math.max(nowMs, futureTimestamp));
    return { partition, offset, epoch, ...(stampOf(partition) === null && { witness }) };
  });
}

type LedPartitions = Omit<LeaderPositions, "positions"> & {
  readonly partitions: readonly number[];
};

/** The view of a reader that waits for the open transactions. */
const PAST_TRANSACTIONS = { isolationLevel: UNCOMMITTED, isReadEnd: true } as const;

/**
 * Returns the earliest or the latest position of each partition, or that at a time.
 * @throws MillraceError the error of the first partition that has one
 */
export async function listAt(
  broker: HttpApiBroker,
  led: LedPartitions,
  timestamp: number,
  passesTransactions: boolean,
): Promise<Position[]> {
  const view = passesTransactions ? PAST_TRANSACTIONS : { isolationLevel: COMMITTED };
  const answers = await askOffsets(broker, led, timestamp, view);
  return answers.map(({ errorCode, errorMessage, offset, partition }) => {
    if (errorCode !== 0) {
      throw new MillraceError(errorName(errorCode), errorMessage ?? undefined);
    }
    return { partition, offset, epoch: -1 };
  });
}

/**
 * Returns the ends that the leader confirms, by partition.
 * @throws MillraceError as `NodeRequests.request`
 */
export async function confirmedEndsAt(
  broker: HttpApiBroker,
  led: LedPartitions,
): Promise<Map<number, Offset>> {
  const answers = await askOffsets(broker, led, LATEST_TIMESTAMP, PAST_TRANSACTIONS);
  const confirmed = answers.filter((it) => it.errorCode === 0 && it.isUnconfirmed !== true);
  return new Map(confirmed.map(({ offset, partition }) => [partition, offset]));
}

async function askOffsets(
  broker: HttpApiBroker,
  { leader, partitions, topicId }: LedPartitions,
  timestamp: number,
  view: Omit<RequestOf<"listOffsets">, "partitions">,
): Promise<ResponseOf<"listOffsets">["partitions"]> {
  const request = {
    ...view,
    partitions: partitions.map((partition) => ({
      topicId,
      partition,
      timestamp,
      currentLeaderEpoch: -1,
    })),
  };
  const { body } = await broker.nodes.request(leader, "listOffsets", request, AT_ONCE);
  return body.partitions;
}
