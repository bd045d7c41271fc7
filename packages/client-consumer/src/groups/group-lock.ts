// A lock among programs. Its holder is a group's member with a fixed instance id, which the coordinator
// refuses to all others while that member is connected. A holder that dies or goes silent loses it.

import { AbortSource, type ClusterClient } from "@millrace/client-core";
import { isMillraceError, MillraceError } from "@millrace/protocol";
import { type AbortSignalLike, randomUuid } from "@millrace/runtime";
import { sharedLink } from "./coordinator-link.js";

const HEARTBEAT_MS = 2_000;
/** A session can end after this time without a heartbeat. */
const LOCK_EXPIRY_MS = 3 * HEARTBEAT_MS;
/** Longer than the session of a silent holder, and than the delivery of a living one's records. */
const ACQUIRE_TIMEOUT_MS = 180_000;

const settings = {
  topics: [],
  pattern: null,
  instanceId: "lock",
  assignor: null,
  sessionTimeoutMs: 0,
  rebalanceTimeoutMs: 0,
};

const ignore = (): void => {};

export interface GroupLockOptions {
  readonly groupId: string;
  readonly signal: AbortSignalLike | undefined;
  /** Called after the work if a heartbeat has failed or was late, so another may have held the lock. */
  readonly onLapsed: () => void;
}

/** A caller without the right to the group works without the lock. */
export async function withGroupLock<T>(
  client: ClusterClient,
  { groupId, onLapsed, signal }: GroupLockOptions,
  work: (isLocked: boolean) => Promise<T>,
): Promise<T> {
  const { clock, random } = client.runtime;
  const link = sharedLink(client, groupId);
  const memberId = randomUuid(random);
  const request = { groupId, memberId, memberEpoch: 0, partitions: [], maxWaitMs: 0, settings };
  const heartbeat = (): Promise<unknown> =>
    link.request("consumerGroupHeartbeat", request).catch(throwAsRetriable);
  try {
    await client.retry(heartbeat, {
      signal,
      timeoutMs: ACQUIRE_TIMEOUT_MS,
      operation: `taking the lock ${groupId}`,
    });
  } catch (error) {
    if (!isMillraceError(error) || error.code !== "GROUP_AUTHORIZATION_FAILED") {
      throw error;
    }
    return await work(false);
  }
  const done = new AbortSource();
  let renewedMs = clock.monotonicMs();
  let hasLapsed = false;
  const noteRenewal = (isRenewed: boolean): void => {
    hasLapsed ||= !isRenewed || clock.monotonicMs() - renewedMs >= LOCK_EXPIRY_MS;
    renewedMs = clock.monotonicMs();
  };
  const keepAlive = async (): Promise<void> => {
    for (;;) {
      await clock.sleep(HEARTBEAT_MS, done.signal);
      noteRenewal(
        await heartbeat().then(
          () => true,
          () => false,
        ),
      );
    }
  };
  const keeping = keepAlive().catch(ignore);
  try {
    return await work(true);
  } finally {
    done.abort("the work has ended");
    await keeping;
    if (hasLapsed || clock.monotonicMs() - renewedMs >= LOCK_EXPIRY_MS) {
      onLapsed();
    }
    // If this fails, the lock ends with its connection or its session.
    const members = [{ memberId, instanceId: null }];
    await link.request("leaveGroup", { groupId, members, isRestarting: false }).catch(ignore);
  }
}

function throwAsRetriable(error: unknown): never {
  throw isMillraceError(error) && error.code === "UNRELEASED_INSTANCE_ID"
    ? new MillraceError(error.code, "another program holds the lock; wait for its end", {
        retriable: true,
        fatal: false,
      })
    : error;
}
