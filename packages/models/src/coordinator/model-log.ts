// A log in memory that does on request what real ones do in trouble: refuse, take back, commit
// late, change its leader.

import type {
  ReplicatedLog,
  ReplicatedLogEvents,
  ShardAppendOptions,
  ShardAppendOutcome,
} from "@millrace/coordinator";
import {
  type LeaderEpoch,
  MillraceError,
  type Offset,
  patchBatchPosition,
  readBatchHeader,
} from "@millrace/protocol";

export class ModelLog implements ReplicatedLog {
  /** While it is set, each append that may not use the reserve is refused with this error. */
  refusal: MillraceError | undefined;
  #epoch: LeaderEpoch = 0;
  #endOffset: Offset = 0;
  #committedOffset: Offset = 0;
  /** Where this leader's batches begin. */
  #inheritedOffset: Offset = 0;
  #batches: { readonly baseOffset: Offset; readonly bytes: Uint8Array }[] = [];
  #listeners = new Set<ReplicatedLogEvents>();

  get epoch(): LeaderEpoch {
    return this.#epoch;
  }

  get endOffset(): Offset {
    return this.#endOffset;
  }

  get committedOffset(): Offset {
    return this.#committedOffset;
  }

  /** Batches in the log, committed or not. */
  get batchCount(): number {
    return this.#batches.length;
  }

  append(
    batch: Uint8Array,
    { mayUseReserve }: ShardAppendOptions = { mayUseReserve: false },
  ): ShardAppendOutcome {
    if (this.refusal !== undefined && !mayUseReserve) {
      const { code, message } = this.refusal;
      return { ok: false, error: code as "STORAGE_FULL", message };
    }
    const baseOffset = this.#endOffset;
    patchBatchPosition(batch, 0, { baseOffset, leaderEpoch: this.#epoch });
    this.#batches.push({ baseOffset, bytes: batch });
    this.#endOffset = readBatchHeader(batch).lastOffset + 1;
    return { ok: true, baseOffset };
  }

  async *read(fromOffset: Offset): AsyncGenerator<Uint8Array> {
    for (const { baseOffset, bytes } of [...this.#batches]) {
      if (baseOffset >= fromOffset) {
        yield bytes;
      }
    }
  }

  subscribe(events: ReplicatedLogEvents): () => void {
    this.#listeners.add(events);
    return () => this.#listeners.delete(events);
  }

  /** Commits the oldest `batchCount` batches that are not committed; default all. */
  commit(batchCount: number = Number.POSITIVE_INFINITY): void {
    const open = this.#batches.filter(({ baseOffset }) => baseOffset >= this.#committedOffset);
    const next = open[batchCount];
    this.#committedOffset = next?.baseOffset ?? this.#endOffset;
    this.#tell((events) => events.onCommitted());
  }

  /**
   * Takes the newest batches back; the oldest `kept` of those that are not committed stay (default
   * 0), and so does what an earlier leader wrote.
   */
  takeBack(kept = 0, reason: MillraceError = new MillraceError("STORAGE_FULL")): void {
    const firstOffset = Math.max(this.#committedOffset, this.#inheritedOffset);
    const open = this.#batches.filter(({ baseOffset }) => baseOffset >= firstOffset);
    const first = open[kept];
    if (first !== undefined) {
      this.#cut(first.baseOffset);
      this.#tell((events) => events.onTakenBack(this.#endOffset, reason));
    }
  }

  /**
   * Another node leads from now on, under the next epoch. It has all that was committed and `kept`
   * of the batches that were not. The former leader's shard is notified that it lost the log; load
   * a new one.
   */
  changeLeader(kept = 0): void {
    const open = this.#batches.filter(({ baseOffset }) => baseOffset >= this.#committedOffset);
    this.#cut(open[kept]?.baseOffset ?? this.#endOffset);
    this.#inheritedOffset = this.#endOffset;
    this.#epoch++;
    this.#tell((events) => events.onLost());
    this.#listeners.clear();
  }

  #cut(endOffset: Offset): void {
    this.#batches = this.#batches.filter(({ baseOffset }) => baseOffset < endOffset);
    this.#endOffset = endOffset;
  }

  #tell(event: (events: ReplicatedLogEvents) => void): void {
    for (const listener of [...this.#listeners]) {
      event(listener);
    }
  }
}
