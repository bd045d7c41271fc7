// The long poll that all of a client's waits for one queue's results share. The broker remembers the
// waits, so a request has only the changes. It also ends the request before it, so none has to wait.

import type { JobWait, WaitListener, WaitTransport } from "@millrace/client-admin/internal";
import type { ClusterClient } from "@millrace/client-core";
import { MillraceError, type NodeId } from "@millrace/protocol";
import { JOB_WAITS_MAX, resultsTopicOf } from "@millrace/protocol/internal";
import { isMissing } from "./queue-setup.js";

const POLL_MS = 2_000;
/** A broker that is silent, or ends no wait, for this long may have been replaced. */
const SILENCE_MS = 10_000;

/** The number of sessions that each client has begun. */
const sessionCounts = new WeakMap<ClusterClient, number>();

function takeSome<T>(items: Map<number, T>): T[] {
  const taken: T[] = [];
  for (const [key, item] of items) {
    items.delete(key);
    if (taken.push(item) === JOB_WAITS_MAX) {
      break;
    }
  }
  return taken;
}

export class ResultSession implements WaitTransport {
  readonly #queue: string;
  readonly #cluster: ClusterClient;
  readonly #listener: WaitListener;
  readonly #sessionId: number;
  /** The changes that are not sent yet, by `waitId`. */
  readonly #added = new Map<number, JobWait>();
  readonly #dropped = new Map<number, number>();
  /** The waits that the broker has. */
  readonly #sent = new Set<number>();
  #nodeId: NodeId | undefined;
  /** When the broker last ended a wait, or was checked. */
  #trustedAtMs = 0;
  #requestCount = 0;
  #isSendDue = false;
  #isClosed = false;

  /** @param isRenewed an earlier session has failed, so the cached metadata may be wrong */
  constructor(queue: string, cluster: ClusterClient, listener: WaitListener, isRenewed: boolean) {
    this.#queue = queue;
    this.#cluster = cluster;
    this.#listener = listener;
    this.#sessionId = sessionCounts.get(cluster) ?? 0;
    sessionCounts.set(cluster, this.#sessionId + 1);
    this.#findBroker(isRenewed).then(
      (nodeId) => {
        this.#nodeId = nodeId;
        this.#sendSoon();
      },
      (error: unknown) => this.#fail(error),
    );
  }

  add(wait: JobWait): void {
    this.#added.set(wait.waitId, wait);
    this.#sendSoon();
  }

  drop(waitId: number): void {
    this.#added.delete(waitId);
    if (this.#sent.delete(waitId)) {
      this.#dropped.set(waitId, waitId);
      this.#sendSoon();
    }
  }

  close(): void {
    this.#isClosed = true;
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
  async #checkBroker(): Promise<void> {
    if ((await this.#findBroker(true).catch(() => this.#nodeId)) !== this.#nodeId) {
      this.#fail(new MillraceError("NOT_LEADER_OR_FOLLOWER"));
    }
  }

  #sendSoon(): void {
    if (!this.#isSendDue) {
      this.#isSendDue = true;
      this.#cluster.runtime.clock.defer(() => {
        this.#isSendDue = false;
        const hasChanges = this.#added.size + this.#dropped.size > 0;
        const isNeeded = hasChanges
          ? this.#requestCount < 2
          : this.#requestCount === 0 && this.#sent.size > 0;
        if (isNeeded && this.#nodeId !== undefined && !this.#isClosed) {
          this.#send(this.#nodeId).catch((error: unknown) => this.#fail(error));
        }
      });
    }
  }

  async #send(nodeId: NodeId): Promise<void> {
    // The broker forgets an idle session.
    const isFirst = this.#sent.size === 0 && this.#requestCount === 0;
    const added = takeSome(this.#added);
    const dropped = takeSome(this.#dropped);
    for (const { waitId } of added) {
      this.#sent.add(waitId);
    }
    const maxWaitMs = this.#added.size + this.#dropped.size > 0 ? 0 : POLL_MS;
    const request = {
      queue: this.#queue,
      sessionId: this.#sessionId,
      isFirst,
      added,
      dropped,
      maxWaitMs,
    };
    this.#requestCount += 1;
    const options = { timeoutMs: SILENCE_MS, isIdleTimeout: true };
    const { body } = await this.#cluster.request({ nodeId }, "awaitJobs", request, options);
    this.#requestCount -= 1;
    for (const { waitId } of body.ended) {
      this.#sent.delete(waitId);
    }
    const nowMs = this.#cluster.runtime.clock.monotonicMs();
    if (isFirst || body.ended.length > 0) {
      this.#trustedAtMs = nowMs;
    } else if (nowMs - this.#trustedAtMs >= SILENCE_MS) {
      this.#trustedAtMs = nowMs;
      void this.#checkBroker();
    }
    if (!this.#isClosed) {
      this.#listener.onResponse(body);
      this.#sendSoon();
    }
  }

  #fail(error: unknown): void {
    if (!this.#isClosed) {
      this.#listener.onFailure(error);
    }
  }
}
