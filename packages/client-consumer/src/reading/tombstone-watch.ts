// Notices a reader that may have missed the deletion of a key in a compacted topic.
//
// Compaction removes a tombstone `delete.retention.ms` after it has removed the key's earlier values.
// A reader that got such a value, and reaches the tombstone's offset too late, keeps a deleted key.
// That needs both of these: the reader passes offsets whose records are gone, and it has been behind
// for longer than `delete.retention.ms`. A reader that starts from the beginning is not behind yet,
// because it cannot get a value whose tombstone is already gone.

import { brokersNowMs } from "@millrace/client-core";
import type { BatchHeader } from "@millrace/protocol";
import type { ClusterPort } from "../cluster-port.js";
import type { PartitionState } from "../partitions/partition-state.js";

export interface TombstoneWatchOptions {
  readonly client: Pick<ClusterPort, "brokerClock" | "metadata" | "runtime">;
  /** Returns when the group committed the offset at which it has continued, if it has. */
  committedAtMs(state: PartitionState): number | undefined;
  /**
   * Returns whether the reader repairs itself, and so hears of every such batch. Otherwise it is
   * called once, until the reader has reached the partition's end again.
   */
  onMissed(state: PartitionState): boolean;
}

export class TombstoneWatch {
  readonly #options: TombstoneWatchOptions;
  readonly #reported = new WeakSet<PartitionState>();

  constructor(options: TombstoneWatchOptions) {
    this.#options = options;
  }

  /** Call it with each batch, before the position moves into the batch. */
  observe(state: PartitionState, header: BatchHeader): void {
    const { client, committedAtMs } = this.#options;
    const retentionMs = client.metadata.cachedTopic(state.topic)?.deleteRetentionMs;
    if (retentionMs === undefined || header.lastOffset < state.position) {
      return;
    }
    const nowMs = brokersNowMs(client);
    const sinceMs = state.upToDateAtMs ?? committedAtMs(state) ?? nowMs;
    if (nowMs - sinceMs > retentionMs && lacksRecords(header, state.position)) {
      this.#report(state, retentionMs);
    }
    const isAtEnd = header.lastOffset + 1 >= state.highWatermark;
    // Every later tombstone was written after this batch.
    state.upToDateAtMs = isAtEnd ? nowMs : Math.max(sinceMs, Math.min(header.maxTimestamp, nowMs));
    if (isAtEnd) {
      this.#reported.delete(state);
    }
  }

  #report(state: PartitionState, retentionMs: number): void {
    if (this.#reported.has(state) || this.#options.onMissed(state)) {
      return;
    }
    this.#reported.add(state);
    const { partition, position: offset, topic } = state;
    this.#options.client.runtime.logger.warn(
      { topic, partition, offset, deleteRetentionMs: retentionMs },
      "the consumer was behind for longer than the topic's delete.retention.ms, so it may have missed deleted keys: rebuild what it has stored from the start of the topic, and raise that setting",
    );
  }
}

/** Whether an offset from the position to the batch's end has no record. */
const lacksRecords = (
  { baseOffset, lastOffset, recordCount }: BatchHeader,
  position: number,
): boolean => baseOffset > position || recordCount <= lastOffset - baseOffset;
