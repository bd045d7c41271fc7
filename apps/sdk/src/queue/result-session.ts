// The long poll that all of a client's waits for one queue's results share.

import type { JobWait, WaitListener } from "@millrace/client-admin";
import type { ClusterClient } from "@millrace/client-core";
import { LongPoll, type PollChanges } from "@millrace/client-core";
import { JOB_WAITS_MAX, MillraceError, type NodeId, resultsTopicOf } from "@millrace/protocol";
import { isMissing } from "./error-codes.js";

/** Each queue has its own long poll, and those of many queues must not hold up sends. */
const CHANNEL = "results";
/** The wait of a request, unless the connection allows an idle poll. */
const SHORT_WAIT_MS = 2_000;
/** A broker that is silent, or ends no wait, for this long may have been replaced. */
const BROKER_IDLE_TIMEOUT_MS = 10_000;

/** The number of sessions that each client has begun. */
const sessionCounts = new WeakMap<ClusterClient, number>();

export class ResultSession {
  readonly #queue: string;
  readonly #cluster: ClusterClient;
  readonly #listener: WaitListener;
  readonly #sessionId: number;
  readonly #poll: LongPoll<JobWait>;
  readonly #nodeId: Promise<NodeId>;
  /** When the broker last ended a wait, or was checked. */
  #trustedAtMs = 0;

  /** @param isRenewed an earlier session has failed, so the cached metadata may be wrong */
  constructor(queue: string, cluster: ClusterClient, listener: WaitListener, isRenewed: boolean) {
    this.#queue = queue;
    this.#cluster = cluster;
    this.#listener = listener;
    this.#sessionId = sessionCounts.get(cluster) ?? 0;
    sessionCounts.set(cluster, this.#sessionId + 1);
    this.#poll = new LongPoll({
      clock: cluster.runtime.clock,
      changesPerRequest: JOB_WAITS_MAX,
      send: (changes) => this.#send(changes),
      onFailure: (error) => listener.onFailure(error),
    });
    this.#nodeId = this.#findBroker(isRenewed);
    this.#nodeId.catch((error: unknown) => this.#poll.fail(error));
  }

  add(wait: JobWait): void {
    this.#poll.add(wait.waitId, wait);
  }

  drop(waitId: number): void {
    this.#poll.drop(waitId);
  }

  close(): void {
    this.#poll.close();
  }

  /** The session lives at the leader of the results. Until their topic exists, any broker will do. */
  async #findBroker(refreshes: boolean): Promise<NodeId> {
    const { metadata } = this.#cluster;
    const results = resultsTopicOf(this.#queue);
    if (refreshes) {
      await metadata.refresh([results, this.#queue]);
    }
    const { name, partitions } = await metadata
      .topic(results)
      .catch((error: unknown) =>
        isMissing(error) ? metadata.topic(this.#queue) : Promise.reject(error),
      );
    const nodeId = partitions[0]?.leaderId ?? -1;
    if (nodeId < 0) {
      throw new MillraceError("LEADER_NOT_AVAILABLE", `${name}-0 has no leader`);
    }
    return nodeId;
  }

  /** A broker that is cut off from the others may not know that it was replaced. Never rejects. */
  async #checkBroker(nodeId: NodeId): Promise<void> {
    const hasOthers = this.#cluster.metadata.brokers.length > 1;
    if (hasOthers && (await this.#findBroker(true).catch(() => nodeId)) !== nodeId) {
      this.#poll.fail(new MillraceError("NOT_LEADER_OR_FOLLOWER"));
    }
  }

  async #send({ added, dropped, hasMore, wasIdle: isFirst }: PollChanges<JobWait>): Promise<void> {
    const nodeId = await this.#nodeId;
    const hasChanges = added.length + dropped.length > 0;
    const idleWaitMs = hasChanges ? undefined : this.#cluster.idlePolls?.waitMs(nodeId, CHANNEL);
    const maxWaitMs = hasMore ? 0 : (idleWaitMs ?? SHORT_WAIT_MS);
    const request = {
      queue: this.#queue,
      sessionId: this.#sessionId,
      isFirst,
      added,
      dropped,
      maxWaitMs,
    };
    const options = {
      channel: CHANNEL,
      timeoutMs: (idleWaitMs ?? 0) + BROKER_IDLE_TIMEOUT_MS,
      isIdleTimeout: true,
      isIdlePoll: idleWaitMs !== undefined,
    };
    const { body } = await this.#cluster.request({ nodeId }, "awaitJobs", request, options);
    for (const { waitId } of body.ended) {
      this.#poll.ended(waitId);
    }
    const nowMs = this.#cluster.runtime.clock.monotonicMs();
    if (isFirst || body.ended.length > 0) {
      this.#trustedAtMs = nowMs;
    } else if (nowMs - this.#trustedAtMs >= BROKER_IDLE_TIMEOUT_MS) {
      this.#trustedAtMs = nowMs;
      void this.#checkBroker(nodeId);
    }
    if (!this.#poll.isClosed) {
      this.#listener.onResponse(body);
    }
  }
}
