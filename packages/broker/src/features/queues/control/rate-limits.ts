// The token buckets of the queues that this node coordinates. They are not stored: a new coordinator
// begins with empty ones, so that a failover or a restart adds no burst.

import { CONSUMER_OFFSETS_TOPIC } from "@millrace/controller";
import { MillraceError, type RequestOf, type ResponseOf } from "@millrace/protocol";
import { jobClock } from "@millrace/runtime/internal";
import type { Needs } from "../../../broker-services.js";
import { TokenBucket } from "./token-bucket.js";

type Services = Needs<"groups" | "partitions" | "runtime">;

/** This node's leadership of one partition of `__consumer_offsets`. */
interface Term {
  readonly sinceMs: number;
  /** By group. Only groups with a configuration get one, and the controller bounds their number. */
  readonly buckets: Map<string, TokenBucket>;
}

export class RateLimits {
  readonly #services: Services;
  readonly #terms = new Map<number, Term>();
  readonly #led: { close(): void };

  constructor(services: Services) {
    this.#services = services;
    this.#led = services.partitions.whileLeading(
      ({ topic }) => topic === CONSUMER_OFFSETS_TOPIC,
      ({ partition }) => {
        const sinceMs = jobClock(services.runtime.clock).monotonicMs();
        this.#terms.set(partition, { sinceMs, buckets: new Map() });
        return { stop: () => void this.#terms.delete(partition) };
      },
    );
  }

  /** @throws MillraceError `NOT_COORDINATOR` */
  grant({ groupId, ...demand }: RequestOf<"queuePermits">): ResponseOf<"queuePermits"> {
    const term = this.#termOf(groupId);
    if (term === undefined) {
      throw new MillraceError("NOT_COORDINATOR");
    }
    const bucket = term.buckets.get(groupId) ?? new TokenBucket(term.sinceMs);
    term.buckets.set(groupId, bucket);
    return bucket.take(demand, jobClock(this.#services.runtime.clock).monotonicMs());
  }

  /** Gives a group that had no limit a full bucket, so that its first job does not wait. */
  begin(groupId: string): void {
    const buckets = this.#termOf(groupId)?.buckets;
    if (buckets?.has(groupId) === false) {
      buckets.set(groupId, new TokenBucket(Number.NEGATIVE_INFINITY));
    }
  }

  forget(groupId: string): void {
    this.#termOf(groupId)?.buckets.delete(groupId);
  }

  close(): void {
    this.#led.close();
  }

  #termOf(groupId: string): Term | undefined {
    return this.#terms.get(this.#services.groups.partitionOf(groupId));
  }
}
