// A worker's membership in its share group. Nothing is ever revoked: heartbeats only keep the
// member listed, and bring the partitions of its topics.

import { AbortSource } from "@millrace/client-core";
import type { MillraceError, ResponseOf } from "@millrace/protocol";
import { retry } from "@millrace/runtime";
import { isolationLevels } from "../consumer-config.js";
import { CoordinatorLink } from "../groups/coordinator-link.js";
import { FetchHealth } from "../partitions/contact.js";
import { asMillraceError } from "../partitions/partition-failure.js";
import type { QueueLink } from "./queue-link.js";
import type { QueuePartition } from "./queue-record.js";

/** A heartbeat waits this long for news, unless the connection allows an idle poll. */
const SHORT_WAIT_MS = 2_000;
const LEAVE_TIMEOUT_MS = 2_000;

export interface MemberListener {
  onAssigned(assignedPartitions: readonly QueuePartition[]): void;
  isPaused(): boolean;
  /** Whether the reader gets expired jobs, or makes dead letters of them. */
  keepsExpired(): boolean;
  onFatal(error: MillraceError): void;
}

export class QueueMember {
  readonly health = new FetchHealth();
  readonly #link: QueueLink;
  readonly #coordinator: CoordinatorLink;
  readonly #listener: MemberListener;
  readonly #stop = new AbortSource();
  /** One object per partition, because the other parts use them as keys. */
  readonly #assignedPartitions = new Map<string, QueuePartition>();
  #epoch = 0;
  /** False after a failure, because a former coordinator may have dropped a setting that it did not know. */
  #hasSentSettings = false;
  #hasAllTopics = false;

  constructor(link: QueueLink, listener: MemberListener) {
    this.#link = link;
    this.#coordinator = new CoordinatorLink(link.client, link.name.groupId, link.number);
    this.#listener = listener;
  }

  /** Sends heartbeats until `leave` or a fatal error. Never rejects. */
  async run(): Promise<void> {
    const { backoff, client, name } = this.#link;
    const { signal } = this.#stop;
    const work = { operation: "joining a queue", group: name.groupId };
    const options = {
      clock: client.runtime.clock,
      signal,
      isOver: () => signal.aborted,
      pause: backoff,
      isRetriable: (cause: unknown) => {
        const { code, retriable } = asMillraceError(cause);
        return retriable && code !== "UNKNOWN_MEMBER_ID";
      },
      report: {
        retrying: (error: unknown) => this.health.retrying(error, client.runtime, work),
        resolved: () => this.health.succeeded(),
      },
    };
    while (!signal.aborted) {
      try {
        await retry(options, () => this.#heartbeat());
      } catch (cause) {
        const error = asMillraceError(cause);
        if (error.code !== "UNKNOWN_MEMBER_ID") {
          this.#listener.onFatal(error);
          return;
        }
        this.#epoch = 0;
      }
    }
  }

  async leave(): Promise<void> {
    const { groupId, memberId } = this.#link.name;
    this.#stop.abort("the consumer is closed");
    // The coordinator may have taken a join whose response will not be read.
    if (this.#epoch > 0 || this.#coordinator.isFound) {
      const request = { groupId, members: [{ memberId, instanceId: null }], isRestarting: false };
      // Without this request the member goes when its connection or its session ends.
      await this.#coordinator
        .request("leaveGroup", request, { timeoutMs: LEAVE_TIMEOUT_MS })
        .catch(() => undefined);
    }
  }

  async #heartbeat(): Promise<void> {
    const { client, config, name } = this.#link;
    const { pattern, sessionTimeoutMs, startTimestamp, topics } = config;
    const { signal } = this.#stop;
    const isJoining = this.#epoch === 0;
    if (this.#assignedPartitions.size === 0) {
      // A misspelt topic fails at once.
      await Promise.all(topics.map((topic) => client.metadata.topic(topic, { signal })));
    }
    const unused = { instanceId: null, assignor: null, rebalanceTimeoutMs: 0 };
    const settings = { topics, pattern, sessionTimeoutMs, claimsLocks: true, ...unused };
    // Only a response ends the report of a failure, and repeats the search for a missing topic.
    const isCalm = this.#hasSentSettings && this.#hasAllTopics;
    const waitMs = (isCalm ? this.#coordinator.idleWaitMs : undefined) ?? SHORT_WAIT_MS;
    const request = {
      ...name,
      memberEpoch: this.#epoch,
      maxWaitMs: isJoining ? 0 : waitMs,
      settings: isJoining || !this.#hasSentSettings ? settings : null,
      startTimestamp,
      isolationLevel: isolationLevels[config.isolation],
      isPaused: this.#listener.isPaused(),
      keepsExpired: this.#listener.keepsExpired() || undefined,
    };
    const options = { signal, timeoutMs: waitMs + config.requestTimeoutMs };
    this.#hasSentSettings = false;
    const response = await this.#coordinator.request("queueHeartbeat", request, options);
    this.#hasSentSettings = true;
    this.#epoch = response.memberEpoch;
    const assigned = new Set(response.topics.map((topic) => topic.name));
    this.#hasAllTopics = topics.every((topic) => assigned.has(topic));
    const assignedPartitions = response.topics.flatMap((topic) => this.#partitionsOf(topic));
    const unknown = assignedPartitions.filter(
      (assignedPartition) => this.#link.leaderOf(assignedPartition) < 0,
    );
    if (unknown.length > 0) {
      await this.#link.refresh(unknown);
    }
    this.#listener.onAssigned(assignedPartitions);
  }

  #partitionsOf(assigned: ResponseOf<"queueHeartbeat">["topics"][number]): QueuePartition[] {
    const { name: topic, partitions, topicId } = assigned;
    return partitions.map((partition) => {
      const key = `${topicId}/${partition}`;
      const assignedPartition = this.#assignedPartitions.get(key) ?? { topic, topicId, partition };
      this.#assignedPartitions.set(key, assignedPartition);
      return assignedPartition;
    });
  }
}
