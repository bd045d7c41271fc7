// Repeats a request at the leader of a key's partition until it succeeds or fails permanently.

import {
  AbortSource,
  abortedError,
  type ClusterClient,
  onAbort,
  type RetryOptions,
  throwForKeys,
  throwIfAborted,
} from "@millrace/client-core";
import {
  isMillraceError,
  MillraceError,
  type NodeId,
  partitionForKey,
  type TopicId,
} from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";

/** Requests that wait for a transaction must not use up the credits that its commit needs. */
export const KEYS_CHANNEL = "keys";

export interface NamedKey {
  readonly topic: string;
  readonly key: Uint8Array;
}

export interface KeyLeader {
  readonly topic: string;
  readonly topicId: TopicId;
  readonly partition: number;
  readonly nodeId: NodeId;
}

export function atKeyLeader<T>(
  cluster: ClusterClient,
  { key, topic }: NamedKey,
  options: RetryOptions,
  attempt: (leader: KeyLeader) => Promise<T>,
): Promise<T> {
  const { metadata } = cluster;
  const { signal } = options;
  return cluster.retry(async () => {
    const { partitions, topicId } = await metadata.topic(topic, { signal }).catch(throwForKeys);
    const partition = partitionForKey(key, partitions.length);
    const nodeId = partitions[partition]?.leaderId ?? -1;
    if (nodeId < 0) {
      throw new MillraceError("LEADER_NOT_AVAILABLE", `${topic}-${partition} has no leader`);
    }
    try {
      return await attempt({ topic, topicId, partition, nodeId });
    } catch (error) {
      if (isMillraceError(error) && error.code === "UNKNOWN_TOPIC_ID") {
        // The next attempt finds out whether the topic is new, recreated or deleted.
        await metadata.refresh([topic], { signal });
        throw new MillraceError(error.code, error.reason, { retriable: true });
      }
      throw error;
    }
  }, options);
}

/**
 * Runs a call with a signal that also aborts after `timeoutMs`, whatever the call waits for.
 * @throws MillraceError `REQUEST_TIMED_OUT`
 */
export async function withDeadline<T>(
  { runtime }: ClusterClient,
  { signal, timeoutMs }: Deadline,
  call: (signal: AbortSignalLike) => Promise<T>,
): Promise<T> {
  throwIfAborted(signal);
  const source = new AbortSource();
  const stopListening = onAbort(signal, () => signal && source.abort(abortedError(signal)));
  const timer = runtime.clock.setTimer(timeoutMs, () =>
    source.abort(
      new MillraceError(
        "REQUEST_TIMED_OUT",
        `no result within ${timeoutMs} ms, because the key's leader is unavailable, or waits for a transaction or its index`,
      ),
    ),
  );
  try {
    return await call(source.signal);
  } catch (error) {
    throw source.signal.aborted ? source.signal.reason : error;
  } finally {
    timer.cancel();
    stopListening();
  }
}

export interface Deadline {
  readonly signal: AbortSignalLike | undefined;
  readonly timeoutMs: number;
}
