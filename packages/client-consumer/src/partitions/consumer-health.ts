// The consumer's health: each partition is being fetched, or is paused or stalled for a stated
// reason. Plain data, ready for JSON.

import type { ErrorName } from "@millrace/protocol";
import type { FetchProblem } from "./contact.js";

/** Whether a consumer gets what it is to read. */
export interface ConsumerHealth {
  /**
   * For how many milliseconds the partition that has been stalled longest could not be read; 0:
   * none is stalled.
   */
  readonly stalledMs: number;
  /**
   * For how many milliseconds a handler or a loop's body has been at work on its records, the
   * longest of all; 0: none is.
   */
  readonly busyMs: number;
  /** The number of handlers that still run after their `timeoutMs`; absent if none does. */
  readonly overdueHandlers?: number;
  /** For people: the option or limit that holds back a backlog of `run`; absent if none does. */
  readonly advice?: string;
  readonly partitions: readonly PartitionHealth[];
}

/** One partition of a consumer, and what it waits for. */
export type PartitionHealth = {
  readonly topic: string;
  /** null: the topic's partitions are not known yet. */
  readonly partition: number | null;
} & PartitionActivity &
  Work;

/** The state of the records in `run` or in a loop. */
export interface Work {
  /** For how many milliseconds a handler or a loop's body has been at work on one of them; absent: none is. */
  readonly busyMs?: number;
  /**
   * Why none of its records runs although some are ready. `"handler"`: other partitions occupy all
   * handlers. `"retry"`: a failed record waits for its next attempt. `"commit"`: a transactional
   * run must commit its results first.
   */
  readonly waitsFor?: "handler" | "retry" | "commit";
}

/** The state of a partition: fetching, paused, or stalled with a reason. */
export type PartitionActivity = FetchingPartition | PausedPartition | StalledPartition;

/** Its leader was asked for what comes next. */
export interface FetchingPartition {
  readonly state: "fetching";
}

/** It is not asked for, and that is as it should be. */
export interface PausedPartition {
  readonly state: "paused";
  /**
   * `"user"`: `pause()` was called. `"no-loop"`: no loop or `run` asks for records. `"starting"`:
   * where to begin is being looked up. `"read-ahead"`: enough was fetched, the loop is busy with
   * it. `"closed"`: the consumer is. In a group, `"joining"` means that no assignment has arrived
   * yet. `"revoked"`: the partition goes to another member.
   */
  readonly reason:
    | "user"
    | "no-loop"
    | "starting"
    | "read-ahead"
    | "closed"
    | "joining"
    | "revoked";
}

/**
 * It cannot be read at the moment. The consumer goes on trying, unless the loop has ended with this
 * error.
 */
export interface StalledPartition {
  readonly state: "stalled";
  readonly code: ErrorName;
  /** For people: the error's text without its code. */
  readonly reason: string;
  readonly stalledMs: number;
}

export const fetching: FetchingPartition = { state: "fetching" };

export function paused(reason: PausedPartition["reason"]): PausedPartition {
  return { state: "paused", reason };
}

export function stalled({ error, forMs }: FetchProblem): StalledPartition {
  const { code, reason } = error;
  return { state: "stalled", code, reason, stalledMs: Math.max(0, Math.round(forMs)) };
}

export function summarize(
  partitions: readonly PartitionHealth[],
  overdueHandlers = 0,
  advice?: string,
): ConsumerHealth {
  const times = partitions.map((entry) => (entry.state === "stalled" ? entry.stalledMs : 0));
  return {
    stalledMs: most(times),
    busyMs: most(partitions.map(({ busyMs = 0 }) => busyMs)),
    ...(overdueHandlers > 0 && { overdueHandlers }),
    ...(advice !== undefined && { advice }),
    partitions,
  };
}

const most = (times: readonly number[]): number =>
  times.reduce((longest, each) => Math.max(longest, each), 0);
