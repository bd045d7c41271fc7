// The rate limit of one queue, as its coordinator shares it among the leaders. Pure: times come in
// as arguments, by the monotonic clock.

import type { RequestOf, ResponseOf } from "@millrace/protocol";

export type Demand = Omit<RequestOf<"queuePermits">, "groupId">;

/** The bucket holds this share of the limit, which makes up for leaders that ask late. */
const BURST_SHARE = 1 / 20;
/** At high rates, permits are collected for this long to save requests. */
const WAIT_MS_MIN = 2;
/** A node confirms its place in the line this often. */
const WAIT_MS_MAX = 500;
/** A node that is this late has no more work, and loses its place. */
const GRACE_MS = 100;

type Limit = Demand["rateLimit"];

export const capacityOf = ({ max }: Limit): number => Math.ceil(max * BURST_SHARE);

/** A full bucket and the tokens that arrive within one period add up to the limit. */
export const tokensPerMsOf = (limit: Limit): number =>
  (limit.max - capacityOf(limit) + 1) / limit.perMs;

export class TokenBucket {
  /** The nodes that got less than they wanted, longest wait first, with the end of their places. */
  readonly #line = new Map<number, number>();
  #tokens = 0;
  #filledAtMs: number;

  /** @param emptyAtMs the last time at which another coordinator may have granted permits */
  constructor(emptyAtMs: number) {
    this.#filledAtMs = emptyAtMs;
  }

  take({ nodeId, rateLimit, returned, wanted }: Demand, nowMs: number): ResponseOf<"queuePermits"> {
    const tokensPerMs = tokensPerMsOf(rateLimit);
    const added = returned + (nowMs - this.#filledAtMs) * tokensPerMs;
    this.#tokens = Math.min(capacityOf(rateLimit), this.#tokens + added);
    this.#filledAtMs = nowMs;
    if (wanted === 0) {
      return { granted: 0, waitMs: 0 };
    }
    this.#dropAbsent(nodeId, nowMs);
    const granted = Math.min(wanted, Math.floor(this.#tokens / this.#positionOf(nodeId)));
    this.#tokens -= granted;
    if (granted > 0) {
      this.#line.delete(nodeId);
    }
    if (granted === wanted) {
      return { granted, waitMs: 0 };
    }
    const turnInMs = Math.ceil((this.#positionOf(nodeId) - this.#tokens) / tokensPerMs);
    const waitMs = Math.min(Math.max(turnInMs, WAIT_MS_MIN), WAIT_MS_MAX);
    this.#line.set(nodeId, nowMs + waitMs + GRACE_MS);
    return { granted, waitMs };
  }

  /** Returns the `emptyAtMs` with which a new bucket would hold as many tokens. */
  emptyAtMs(limit: Limit): number {
    return this.#filledAtMs - this.#tokens / tokensPerMsOf(limit);
  }

  /** Returns the node's place in the line, from 1. A new node comes last. */
  #positionOf(nodeId: number): number {
    return [...this.#line.keys(), nodeId].indexOf(nodeId) + 1;
  }

  #dropAbsent(askingId: number, nowMs: number): void {
    for (const [nodeId, untilMs] of this.#line) {
      if (nodeId !== askingId && untilMs < nowMs) {
        this.#line.delete(nodeId);
      }
    }
  }
}
