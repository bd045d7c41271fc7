// Asks a partition's leader whether a kept position is still in the log's history (ADR 30).

import type { ClusterClient } from "@millrace/client-core";
import { MillraceError, type TopicPartition } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";

/** The stamp of a position from before every restore and promotion. */
export const FIRST_STAMP = "0";

export interface KeptPosition {
  readonly offset: number;
  /** The leader epoch of the record before `offset`; -1 or undefined if it is unknown. */
  readonly leaderEpoch?: number | undefined;
  /** Without a stamp, only the log's end is checked. */
  readonly stamp?: string | undefined;
}

/** The position at which to continue. Its offset is lower if the kept one lies behind a fork. */
export interface CheckedPosition {
  readonly offset: number;
  readonly leaderEpoch: number;
  readonly stamp: string;
  /** The topic's ids in the clusters that it was copied from. */
  readonly formerTopicIds: readonly string[];
}

/** Returns whether the stamp's log came through a restore or a promotion. */
export const hasBranches = (stamp: string | undefined): boolean => stamp?.includes("-") === true;

export async function checkPosition(
  client: ClusterClient,
  { partition, topic }: TopicPartition,
  { leaderEpoch = -1, offset, stamp }: KeptPosition,
  signal: AbortSignalLike,
): Promise<CheckedPosition | undefined> {
  const attempt = async (): Promise<CheckedPosition | undefined> => {
    const { partitions, topicId } = await client.metadata.topic(topic, { signal });
    const nodeId = partitions[partition]?.leaderId ?? -1;
    if (nodeId < 0) {
      throw new MillraceError("LEADER_NOT_AVAILABLE", `${topic}-${partition} has no leader`);
    }
    const positions = [{ partition, offset, leaderEpoch, stamp: stamp ?? null }];
    const request = { topicId, positions };
    const { body } = await client.request({ nodeId }, "checkPositions", request, { signal });
    const [checked] = body.positions;
    return checked && { ...checked, formerTopicIds: body.formerTopicIds };
  };
  return await client.retry(attempt, { signal, operation: `checking ${topic}-${partition}` });
}
