// A log with a snapshot in memory, and everything that disks do to one: write late, sync late,
// refuse, forget.

import type { LeaderEpoch, Offset } from "@millrace/protocol";
import type {
  BatchFacts,
  EpochStart,
  LogState,
  SnapshotEnd,
  Voter,
  VotersEntry,
} from "@millrace/raft";
import { epochBefore } from "@millrace/raft";

export interface ModelBatch extends BatchFacts {
  readonly value: string;
  /** When it changes them. */
  readonly voters?: readonly Voter[] | undefined;
}

export interface ModelSnapshot extends SnapshotEnd {
  readonly voters: readonly Voter[];
  /** The state after the entries before its end. */
  readonly state: string;
}

const nothing: ModelSnapshot = { endOffset: 0, epoch: -1, voters: [], state: "" };

/** The state machine: what came before, and this entry. */
export function nextState(state: string, { epoch, value }: ModelBatch): string {
  let hash = 0x811c9dc5;
  for (const character of `${state} ${epoch} ${value}`) {
    hash = Math.imul(hash ^ (character.codePointAt(0) ?? 0), 0x01000193) >>> 0;
  }
  return hash.toString(16);
}

export class ModelLog {
  /** By directory id: how far that disk had the log, as this log says. */
  readonly storedOffsets: Map<string, number> = new Map();
  #snapshot: ModelSnapshot;
  #batches: readonly ModelBatch[] = [];
  #writtenOffset: Offset;
  #flushedOffset: Offset;
  #facts: LogState | undefined;

  constructor(snapshot: ModelSnapshot = nothing) {
    this.#snapshot = snapshot;
    this.#writtenOffset = snapshot.endOffset;
    this.#flushedOffset = snapshot.endOffset;
  }

  get snapshot(): ModelSnapshot {
    return this.#snapshot;
  }

  get batches(): readonly ModelBatch[] {
    return this.#batches;
  }

  get endOffset(): Offset {
    return this.#batches.at(-1)?.endOffset ?? this.#snapshot.endOffset;
  }

  get writtenOffset(): Offset {
    return this.#writtenOffset;
  }

  get flushedOffset(): Offset {
    return this.#flushedOffset;
  }

  /** The log's state as the core sees it. */
  get state(): LogState {
    this.#facts ??= this.#describe();
    return this.#facts;
  }

  /** Returns the epoch of the batch that ends there; undefined when there is none. */
  epochBefore(offset: Offset): LeaderEpoch | undefined {
    return epochBefore(this.state, offset);
  }

  append(batches: readonly ModelBatch[]): void {
    for (const batch of batches) {
      if (batch.baseOffset !== this.endOffset) {
        throw new Error(`a batch for ${batch.baseOffset} does not follow ${this.endOffset}`);
      }
      this.#change([...this.#batches, batch]);
    }
  }

  lead(epoch: LeaderEpoch, value: string, voters?: readonly Voter[]): ModelBatch {
    const baseOffset = this.endOffset;
    const batch = { baseOffset, endOffset: baseOffset + 1, epoch, value, voters };
    this.append([batch]);
    return batch;
  }

  /** Whole batches, at most this many. None when the log begins later by now. */
  read(fromOffset: Offset, toOffset: Offset, countMax: number): readonly ModelBatch[] {
    const first = this.#batches.findIndex(({ baseOffset }) => baseOffset === fromOffset);
    return this.#batches
      .slice(first, first + countMax)
      .filter(({ endOffset }) => first >= 0 && endOffset <= toOffset);
  }

  /** The next batches, as many of them as are named. */
  write(count = Number.POSITIVE_INFINITY): void {
    const pending = this.#batches.filter(({ endOffset }) => endOffset > this.#writtenOffset);
    const last = pending[Math.min(count, pending.length) - 1];
    this.#mark(last?.endOffset ?? this.#writtenOffset, this.#flushedOffset);
  }

  flush(): void {
    this.#mark(this.#writtenOffset, this.#writtenOffset);
  }

  /** The disk is full. */
  takeBackPending(): void {
    this.truncateTo(this.#writtenOffset);
  }

  truncateTo(offset: Offset): void {
    this.#change(this.#batches.filter(({ endOffset }) => endOffset <= offset));
    this.#mark(Math.min(this.#writtenOffset, offset), Math.min(this.#flushedOffset, offset));
  }

  install(snapshot: ModelSnapshot): void {
    this.#snapshot = snapshot;
    this.#change([]);
    this.#mark(snapshot.endOffset, snapshot.endOffset);
  }

  /** Moves the entries before the offset into the snapshot. */
  compact(endOffset: Offset, state: string): void {
    const last = this.#batches.find((batch) => batch.endOffset === endOffset);
    if (last === undefined) {
      return;
    }
    const voters = this.state.voters.findLast(({ offset }) => offset < endOffset)?.voters ?? [];
    this.#snapshot = { endOffset, epoch: last.epoch, voters, state };
    this.#change(this.#batches.filter(({ baseOffset }) => baseOffset >= endOffset));
  }

  #change(batches: readonly ModelBatch[]): void {
    this.#batches = batches;
    this.#facts = undefined;
  }

  #mark(writtenOffset: Offset, flushedOffset: Offset): void {
    this.#writtenOffset = writtenOffset;
    this.#flushedOffset = flushedOffset;
    this.#facts = undefined;
  }

  #describe(): LogState {
    const { endOffset: startOffset, epoch, voters } = this.#snapshot;
    const epochs: EpochStart[] = startOffset === 0 ? [] : [{ epoch, startOffset: startOffset - 1 }];
    const entries: VotersEntry[] = voters.length === 0 ? [] : [{ offset: startOffset - 1, voters }];
    for (const batch of this.#batches) {
      if (epochs.at(-1)?.epoch !== batch.epoch) {
        epochs.push({ epoch: batch.epoch, startOffset: batch.baseOffset });
      }
      if (batch.voters !== undefined) {
        entries.push({ offset: batch.baseOffset, voters: batch.voters });
      }
    }
    return {
      startOffset,
      endOffset: this.endOffset,
      writtenOffset: this.#writtenOffset,
      flushedOffset: this.#flushedOffset,
      epochs,
      voters: entries,
      storedOffsets: this.storedOffsets,
    };
  }
}
