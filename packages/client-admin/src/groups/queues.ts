// The state of a queue (share group), partition by partition.

import { errorFromItem } from "@millrace/client-core";
import type { Offset, TimestampMs } from "@millrace/protocol";
import type { AdminContext, CallOptions } from "../calls/call.js";
import { atCoordinator } from "./groups.js";

/** The unfinished records of a queue in one partition. */
export interface QueuePartition {
  readonly topic: string;
  readonly partition: number;
  /** All records before it are finished. */
  readonly startOffset: Offset;
  /** Records that a worker could take. */
  readonly waiting: number;
  /** Set if `waiting` may be too high, by up to this many offsets that the leader has not read. */
  readonly unreadWaiting?: number;
  /** Records that workers hold. */
  readonly running: number;
  /** Records that were released with a delay that is not over. */
  readonly delayed: number;
  /** The part of `delayed` that waits for a notification, a time or children. Absent if there is none. */
  readonly suspended?: number;
  /** Set if `suspended` may be too low by up to this many jobs, as after a change of leader. */
  readonly unreported?: number;
  /** The timestamp of the oldest unfinished record; null for none. */
  readonly oldestTimestamp: TimestampMs | null;
  /** The partition is at its limit of running and delayed records, and hands out no new one. */
  readonly isFull: boolean;
}

/** With `allowOffline`, partitions whose leader does not respond are left out. */
export function describeQueue(
  context: AdminContext,
  groupId: string,
  options: CallOptions & { readonly allowOffline?: boolean | undefined },
): Promise<readonly QueuePartition[]> {
  return atCoordinator(context, { groupId, options }, async (nodeId, attempt) => {
    const request = { groupId, partitions: null };
    const { body } = await context.client.request({ nodeId }, "describeQueue", request, attempt);
    const failed = body.partitions.find(({ errorCode }) => errorCode !== 0);
    if (failed !== undefined && options.allowOffline !== true) {
      throw errorFromItem(failed, { groupId });
    }
    return body.partitions
      .filter(({ errorCode }) => errorCode === 0)
      .map(
        ({
          errorCode: _code,
          errorMessage: _message,
          topicId: _id,
          waits: _waits,
          suspended,
          unreadWaiting,
          unreported,
          ...figures
        }) => ({
          ...figures,
          ...(unreadWaiting !== undefined && { unreadWaiting }),
          ...(suspended !== undefined && { suspended }),
          ...(unreported !== undefined && { unreported }),
          oldestTimestamp: figures.oldestTimestamp < 0 ? null : figures.oldestTimestamp,
        }),
      )
      .sort((a, b) =>
        a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1,
      );
  });
}

const DELETION_TIMEOUT_MS = 30_000;

/** Deletes a queue of `defineQueue` with these topics, its settings and its group. */
export async function deleteDefinedQueue(
  client: AdminContext["client"],
  request: { readonly queue: string; readonly topics: readonly string[] },
  options: CallOptions,
): Promise<void> {
  const context = { client, timeoutMs: DELETION_TIMEOUT_MS };
  await atCoordinator(context, { groupId: request.queue, options }, (nodeId, attempt) =>
    client.request({ nodeId }, "deleteQueue", request, attempt),
  );
}
