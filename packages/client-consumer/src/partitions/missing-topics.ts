// The named topics of a group's member that were deleted. Their partitions just leave the
// assignment, so the member would otherwise look healthy while it reads nothing.

import { isMillraceError, MillraceError } from "@millrace/protocol";
import type { ClusterPort } from "../cluster-port.js";
import { type PartitionHealth, stalled } from "./consumer-health.js";

/** A member that has no partition of an existing topic asks for it at most this often. */
const CHECK_INTERVAL_MS = 5_000;

/** Returns the error with which every kind of reader reports the deletion of its topic. */
export const topicDeletedError = (topic: string): MillraceError =>
  new MillraceError("UNKNOWN_TOPIC_OR_PARTITION", `the topic ${topic} was deleted`, {
    details: { topic },
  });

/** Returns whether an error says that a whole topic does not exist. */
export const isTopicGone = (error: unknown): error is MillraceError =>
  isMillraceError(error) &&
  error.code === "UNKNOWN_TOPIC_OR_PARTITION" &&
  error.details["topic"] !== undefined &&
  error.details["partition"] === undefined;

export class MissingTopics {
  readonly #client: Pick<ClusterPort, "metadata" | "runtime">;
  readonly #group: string;
  readonly #onDeleted: (error: MillraceError) => void;
  /** Since when each is missing, by the monotonic clock. */
  readonly #sinceMs = new Map<string, number>();
  #checkedAtMs = Number.NEGATIVE_INFINITY;

  constructor(
    client: Pick<ClusterPort, "metadata" | "runtime">,
    group: string,
    onDeleted: (error: MillraceError) => void,
  ) {
    this.#client = client;
    this.#group = group;
    this.#onDeleted = onDeleted;
  }

  /** Call it after each heartbeat, with the named topics and those that have assigned partitions. */
  update(named: readonly string[], assigned: readonly string[]): void {
    const nowMs = this.#client.runtime.clock.monotonicMs();
    const present = new Set(assigned);
    for (const topic of this.#sinceMs.keys()) {
      if (present.has(topic)) {
        this.#found(topic);
      }
    }
    const unassigned = named.filter((topic) => !present.has(topic));
    if (unassigned.length > 0 && nowMs - this.#checkedAtMs >= CHECK_INTERVAL_MS) {
      this.#checkedAtMs = nowMs;
      // A broker that cannot be reached shows in the heartbeats.
      this.#check(unassigned).catch(() => undefined);
    }
  }

  /** Returns the partitions, with one stalled entry in place of each missing topic's. */
  addTo(partitions: readonly PartitionHealth[]): readonly PartitionHealth[] {
    const nowMs = this.#client.runtime.clock.monotonicMs();
    const missing = Array.from(this.#sinceMs, ([topic, sinceMs]) => {
      const reason = `the topic ${topic} was deleted; reading goes on when it is created again`;
      const error = new MillraceError("UNKNOWN_TOPIC_OR_PARTITION", reason);
      return { topic, partition: null, ...stalled({ error, forMs: nowMs - sinceMs }) };
    });
    return [...partitions.filter(({ topic }) => !this.#sinceMs.has(topic)), ...missing];
  }

  async #check(topics: readonly string[]): Promise<void> {
    const { metadata, runtime } = this.#client;
    await metadata.refresh(topics);
    for (const topic of topics) {
      try {
        await metadata.topic(topic);
        this.#found(topic);
      } catch (error) {
        const isDeleted = isMillraceError(error) && error.code === "UNKNOWN_TOPIC_OR_PARTITION";
        if (isDeleted && !this.#sinceMs.has(topic)) {
          this.#sinceMs.set(topic, runtime.clock.monotonicMs());
          runtime.logger.warn(
            { topic, group: this.#group },
            "the topic was deleted; the consumer waits until it is created again",
          );
          this.#onDeleted(topicDeletedError(topic));
        }
      }
    }
  }

  #found(topic: string): void {
    if (this.#sinceMs.delete(topic)) {
      const fields = { topic, group: this.#group };
      this.#client.runtime.logger.info(fields, "the deleted topic exists again");
    }
  }
}
