// A replica's log: records in memory, with the marks of a real one. What is appended is pending until it is written, and may
// be taken back; what is written and not flushed may be lost in a crash.

import type { ComparedLog } from "@millrace/broker";
import { type EpochEnd, LeaderEpochs, planEpochTruncation } from "@millrace/storage";

export interface Entry {
  readonly epoch: number;
  readonly id: number;
}

export class ModelLog implements ComparedLog {
  startOffset = 0;
  writtenOffset = 0;
  flushedOffset = 0;
  /** By offset; those before `startOffset` are gone. */
  #entries: Entry[] = [];
  #epochs = new LeaderEpochs();

  get logEndOffset(): number {
    return this.#entries.length;
  }

  get leaderEpochs(): LeaderEpochs["entries"] {
    return this.#epochs.entries;
  }

  get latestEpoch(): number {
    return this.#epochs.latestEpoch;
  }

  endOffsetForEpoch(epoch: number): EpochEnd {
    return this.#epochs.endOffsetFor(epoch, this.logEndOffset);
  }

  at(offset: number): Entry | undefined {
    return offset < this.startOffset ? undefined : this.#entries[offset];
  }

  slice(fromOffset: number, endOffset: number): readonly Entry[] {
    return this.#entries.slice(fromOffset, endOffset);
  }

  append(entries: readonly Entry[]): void {
    for (const entry of entries) {
      this.#epochs.assign(entry.epoch, this.logEndOffset);
      this.#entries.push(entry);
    }
  }

  write(count: number): void {
    this.writtenOffset = Math.min(this.logEndOffset, this.writtenOffset + count);
  }

  flush(): void {
    this.flushedOffset = this.writtenOffset;
  }

  /** A full disk, or a truncation that begins. */
  takeBackPending(): void {
    this.#cut(this.writtenOffset);
  }

  /** Only what is flushed survives for sure. */
  crash(keptOffset: number): void {
    this.#cut(Math.max(this.flushedOffset, Math.min(keptOffset, this.writtenOffset)));
    this.flushedOffset = this.writtenOffset;
  }

  truncateTo(offset: number): void {
    this.#cut(offset);
  }

  truncateToEpochEnd(leaderEnd: EpochEnd): void {
    const own = { epochs: this.#epochs, endOffset: this.logEndOffset };
    const { offset } = planEpochTruncation(own, leaderEnd);
    // As a real log does it.
    this.takeBackPending();
    this.#cut(offset);
  }

  startAgainAt(offset: number): void {
    this.#entries = new Array<Entry>(offset);
    this.#epochs = new LeaderEpochs();
    this.startOffset = offset;
    this.writtenOffset = offset;
    this.flushedOffset = offset;
  }

  deleteBefore(offset: number): void {
    if (offset > this.startOffset) {
      this.startOffset = offset;
      this.#epochs.truncateFromStart(offset);
    }
  }

  #cut(endOffset: number): void {
    this.#entries.length = Math.min(this.#entries.length, endOffset);
    this.#epochs.truncateFromEnd(endOffset);
    this.writtenOffset = Math.min(this.writtenOffset, endOffset);
    this.flushedOffset = Math.min(this.flushedOffset, endOffset);
    this.startOffset = Math.min(this.startOffset, endOffset);
  }
}
