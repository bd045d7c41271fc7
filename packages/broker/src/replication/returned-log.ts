// A replica can be taken from a broker that is down, and given back before the broker learns of it.
// No replica has kept tombstones for its log meanwhile. The same holds for a disk that was set back.
// In both cases the metadata no longer lists the log, although it has records. A new log that was
// never listed shows no such change, so there it counts whether the broker has seen every state.

import type { PartitionImage } from "@millrace/controller";
import { batchHeaders, type NodeId, type Offset } from "@millrace/protocol";
import { isCompacted, type Log } from "@millrace/storage";

export class ReturnedLog {
  readonly #log: Log;
  readonly #nodeId: NodeId | undefined;
  /** The metadata has listed the log, or the log is older than this process. */
  #wasListed = true;
  #partitionEpoch = Number.POSITIVE_INFINITY;
  #isReturned = false;

  constructor(log: Log, nodeId: NodeId | undefined) {
    this.#log = log;
    this.#nodeId = nodeId;
  }

  /** Whether the log may have records whose tombstones it can no longer get. */
  get mayBeStale(): boolean {
    return this.#isReturned && isCompacted(this.#log.config);
  }

  update({ eligibleLeaderReplicas, isr, partitionEpoch, replicasWithLog }: PartitionImage): void {
    const nodeId = this.#nodeId;
    if (nodeId === undefined) {
      return;
    }
    const isCountedOn = isr.includes(nodeId) || eligibleLeaderReplicas.includes(nodeId);
    const isListed = isCountedOn || replicasWithLog.includes(nodeId);
    // Taking a replica away and giving it back are two changes.
    const mayHaveLeft = this.#wasListed || partitionEpoch > this.#partitionEpoch + 1;
    this.#isReturned = !isListed && (this.#isReturned || (mayHaveLeft && this.#hasRecords));
    this.#partitionEpoch = partitionEpoch;
    this.#wasListed = isListed;
  }

  /** The log is empty again. */
  cleared(): void {
    this.#isReturned = false;
  }

  /** Whether compaction has removed records that the log would have got next. */
  missesRecords(fetched: Uint8Array, leaderHighWatermark: Offset): boolean {
    const { config, logEndOffset } = this.#log;
    if (logEndOffset >= leaderHighWatermark || !isCompacted(config) || !this.#hasRecords) {
      return false;
    }
    for (const { header } of batchHeaders(fetched)) {
      if (header.recordCount <= header.lastOffsetDelta) {
        return true;
      }
    }
    return false;
  }

  get #hasRecords(): boolean {
    return this.#log.logEndOffset > this.#log.logStartOffset;
  }
}
