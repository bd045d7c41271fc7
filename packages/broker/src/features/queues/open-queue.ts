// The state that the parts of a loaded queue share: its deliveries, its locks and its parking.

import type { Offset, ResponseOf, TopicId } from "@millrace/protocol";
import type { ServerRuntime } from "@millrace/runtime";
import type { Isolation, Partition } from "../../partitions/partition.js";
import type { AttemptHistory } from "./jobs/attempt-history.js";
import type { QueueNotes } from "./jobs/job-notes.js";
import type { QueueHolder } from "./jobs/queue-holder.js";
import type { QueueWindow, Span } from "./jobs/queue-window.js";
import type { QueueGate } from "./settings/queue-gate.js";
import type { QueueSettings } from "./settings/queue-settings.js";
import type { QueueStore } from "./storage/queue-store.js";

/** The outcomes of records, as the broker's metrics count them. */
export const noCounts = {
  delivered: 0,
  accepted: 0,
  released: 0,
  postponed: 0,
  rejected: 0,
  lockExpired: 0,
  dropped: 0,
  deleted: 0,
  removed: 0,
};
export type QueueCounts = typeof noCounts;

/** Resolves to the delayed record that has the id, if any. */
export type FindDelayed = (
  topicId: TopicId,
  recordId: string,
) => Promise<ResponseOf<"findScheduled"> | undefined>;

/** The calls of a queue that concern other topics. */
export interface QueuePeers {
  readonly findDelayed: FindDelayed;
  /** Has the children of these removed jobs removed too. The removal is stored after the promise. */
  wakeRemoved(
    groupId: string,
    partition: Partition,
    spans: readonly Span[],
  ): Promise<unknown> | undefined;
}

export interface QueueResources extends QueuePeers {
  readonly runtime: ServerRuntime;
  readonly partition: Partition;
  readonly settings: QueueSettings;
  readonly gate: QueueGate;
  readonly store: QueueStore;
  readonly counts: QueueCounts;
  readonly attempts: AttemptHistory;
  readonly notes: QueueNotes;
}

export interface OpenQueue extends QueueResources {
  readonly window: QueueWindow<QueueHolder>;
  isolation(): Isolation;
  /** Whether the workers of the former leader may still claim their running jobs. */
  awaitsClaims(): boolean;
  /** Returns the time of locks and delays. The lease has the ordinary clock. */
  nowMs(): number;
  /** Wakes a waiting fetch, if there is work. */
  wake(): void;
  /** Looks for ended locks and delays at this time, or earlier. */
  wakeAt(atMs: number): void;
  /** Finishes the records that the log has deleted. */
  dropDeleted(): void;
  /** Reports removed jobs that may have started. Call it in the turn of their removal. */
  noteRemoved(spans: readonly Span[]): void;
  storeLater(): void;
  /** Resolves when all changes so far are durable. */
  storeNow(): Promise<void>;
  /** Resolves when the coordinator has confirmed this leader's claim since `neededMs`. */
  confirm(neededMs: number): Promise<void>;
  /** @throws MillraceError why the queue has closed */
  assertOpen(): void;
  warn(message: string, offset: Offset): void;
}
