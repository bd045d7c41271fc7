// A led partition as the log below a coordinator: what every replica in sync has is committed.

import { readAll } from "@millrace/controller";
import type {
  ReplicatedLog,
  ReplicatedLogEvents,
  ShardAppendOptions,
  ShardAppendOutcome,
} from "@millrace/coordinator";
import { isMillraceError, type LeaderEpoch, MillraceError, type Offset } from "@millrace/protocol";
import type { FlushWaiter } from "@millrace/storage";
import type { Partition } from "../partitions/partition.js";
import { InternalProducer } from "../partitions/producers/internal-producer.js";

export class PartitionLog implements ReplicatedLog {
  readonly isCompacted: boolean;
  readonly epoch: LeaderEpoch;
  readonly #partition: Partition;
  readonly #listeners = new Set<ReplicatedLogEvents>();
  readonly #waiter: FlushWaiter = {
    flushed: () => this.#tell((events) => events.onCommitted()),
    failed: (error) => this.#failed(error),
  };
  /** Where the log ends as far as the listeners know. */
  #endOffset: Offset;

  constructor(partition: Partition, { replaysAll }: { readonly replaysAll?: boolean } = {}) {
    this.isCompacted = replaysAll !== true;
    this.epoch = partition.leaderEpoch;
    this.#partition = partition;
    this.#endOffset = this.endOffset;
  }

  get endOffset(): Offset {
    return this.#partition.log.logEndOffset;
  }

  get committedOffset(): Offset {
    return this.#partition.highWatermark;
  }

  /**
   * Resolves when the log takes nothing back any more of what it holds: an earlier leader's records
   * may not be written yet. Listeners are notified when all of it is committed.
   */
  async whenFlushed(): Promise<void> {
    const { log } = this.#partition;
    while (log.flushedOffset < log.logEndOffset && log.state === "online") {
      // A write that a full disk rolls back never counted.
      await log.whenFlushed(log.logEndOffset - 1).catch(() => undefined);
    }
    this.#endOffset = this.endOffset;
    if (this.committedOffset < this.endOffset) {
      this.#partition.awaitDurability(this.endOffset - 1, -1, this.#waiter);
    }
  }

  append(bytes: Uint8Array, { mayUseReserve }: ShardAppendOptions): ShardAppendOutcome {
    const options = { leaderEpoch: this.epoch, mayUseReserve, waiter: this.#waiter };
    const outcome = InternalProducer.append(this.#partition, bytes, options);
    if (outcome.ok) {
      this.#endOffset = this.endOffset;
    }
    return outcome;
  }

  /** If the log is damaged and another replica takes over, clients are sent to look for that one. */
  async *read(fromOffset: Offset): AsyncGenerator<Uint8Array, void, undefined> {
    try {
      yield* readAll(this.#partition.log, fromOffset);
    } catch (cause) {
      const message = "the coordinator's log is damaged, and another broker takes over";
      const isReplaced = this.#partition.leader?.handsOver() === true;
      throw isReplaced ? new MillraceError("NOT_COORDINATOR", message, { cause }) : cause;
    }
  }

  subscribe(events: ReplicatedLogEvents): () => void {
    this.#listeners.add(events);
    return () => this.#listeners.delete(events);
  }

  /** This node leads no more, or under another epoch. */
  lose(reason?: MillraceError): void {
    this.#tell((events) => events.onLost(reason));
    this.#listeners.clear();
  }

  #failed(cause: Error): void {
    const { log, isLeading, leaderEpoch } = this.#partition;
    if (!isLeading || leaderEpoch !== this.epoch) {
      this.lose();
    } else if (log.state !== "online") {
      const message = `the log ${log.topic}-${log.partition} failed`;
      this.lose(new MillraceError("KAFKA_STORAGE_ERROR", message, { cause }));
    } else if (this.endOffset < this.#endOffset) {
      // The first rolled-back batch determines the end offset.
      this.#endOffset = this.endOffset;
      const reason = isMillraceError(cause)
        ? cause
        : new MillraceError("KAFKA_STORAGE_ERROR", cause.message, { cause });
      this.#tell((events) => events.onTakenBack(this.endOffset, reason));
    }
  }

  #tell(event: (events: ReplicatedLogEvents) => void): void {
    for (const listener of [...this.#listeners]) {
      event(listener);
    }
  }
}
