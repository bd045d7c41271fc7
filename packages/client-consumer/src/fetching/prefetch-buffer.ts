// The prefetched batches: bounded in bytes, and read one batch per partition in turn. Pure
// accounting; reading the bytes is the batch reader's.

import type { BatchHeader } from "@millrace/protocol";
import type { FetchedChunk, PartitionState } from "../partitions/partition-state.js";

export interface PrefetchLimits {
  /** For all partitions together. */
  readonly maxPrefetchBytes: number;
}

/** The first batch that a partition still has, and those behind it. */
export interface Turn {
  readonly state: PartitionState;
  readonly chunk: FetchedChunk;
}

export class PrefetchBuffer {
  readonly #limits: PrefetchLimits;
  /** Partitions with chunks; the first is next. */
  readonly #turns = new Set<PartitionState>();
  #bytes = 0;

  constructor(limits: PrefetchLimits) {
    this.#limits = limits;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Bytes that may still be fetched. */
  get roomBytes(): number {
    return Math.max(0, this.#limits.maxPrefetchBytes - this.#bytes);
  }

  /** A partition with `maxPartitionBytes` unread is not fetched. */
  hasRoomFor(state: PartitionState, maxPartitionBytes: number): boolean {
    return this.roomBytes > 0 && state.bufferedBytes < maxPartitionBytes;
  }

  add(state: PartitionState, bytes: Uint8Array): void {
    state.chunks.push({ bytes, at: 0, openTo: 0, openEndOffset: -1 });
    this.#count(state, bytes.length);
    this.#turns.add(state);
  }

  /**
   * The partition whose turn it is, with its oldest chunk; undefined when there is nothing to hand
   * out.
   */
  peek(): Turn | undefined {
    for (const state of this.#turns) {
      if (!state.isPaused && !state.isCrowded) {
        const chunk = this.#unusedChunk(state);
        if (chunk !== undefined) {
          return { state, chunk };
        }
        this.#turns.delete(state);
      }
    }
    return undefined;
  }

  /**
   * The chunk's next batch is being handed out: there is room for others, and the next turn is
   * another partition's. The batch stays until the position has passed it, so that a loop may be
   * left in its middle.
   */
  open({ state, chunk }: Turn, { sizeBytes, lastOffset }: BatchHeader): void {
    this.#release(state, chunk, chunk.at + sizeBytes);
    chunk.openEndOffset = lastOffset + 1;
    this.#turns.delete(state);
    this.#turns.add(state);
  }

  /** The next `sizeBytes` of the chunk are of no use. */
  drop({ state, chunk }: Turn, sizeBytes: number): void {
    chunk.at += sizeBytes;
    this.#release(state, chunk, chunk.at);
  }

  #unusedChunk(state: PartitionState): FetchedChunk | undefined {
    for (;;) {
      const chunk = state.chunks[0];
      if (chunk === undefined) {
        return undefined;
      }
      if (state.position >= chunk.openEndOffset) {
        chunk.at = Math.max(chunk.at, chunk.openTo);
      }
      if (chunk.at < chunk.bytes.length) {
        return chunk;
      }
      state.chunks.shift();
    }
  }

  /** Frees what a partition holds; call before it is sent elsewhere or dropped. */
  discard(state: PartitionState): void {
    this.#bytes -= state.bufferedBytes;
    state.bufferedBytes = 0;
    state.chunks.length = 0;
    this.#turns.delete(state);
  }

  /** Counts the chunk's bytes up to `end` no more. */
  #release(state: PartitionState, chunk: FetchedChunk, end: number): void {
    if (end > chunk.openTo) {
      this.#count(state, chunk.openTo - end);
      chunk.openTo = end;
    }
  }

  #count(state: PartitionState, bytes: number): void {
    state.bufferedBytes += bytes;
    this.#bytes += bytes;
  }
}
