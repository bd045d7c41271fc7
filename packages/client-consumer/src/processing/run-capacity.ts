// How many records a run takes in before others are done. Records of slow lanes, one of which had
// to be tried again, have room of their own, so that they keep no others out. A partition that
// fills its room waits. Pure.

import type { PartitionState } from "../partitions/partition-state.js";
import type { PartitionProgress, RunTask } from "./run-task.js";

export interface RunRoomOptions {
  /** Records taken in and not done, without those of lanes that are slow. */
  readonly maxPendingRecords: number;
  /** Bytes of their keys and values; one record always fits. */
  readonly maxPendingBytes: number;
}

/** Slow lanes may hold this many times as much as the others. Then their partitions wait. */
const SLOW_SHARE = 16;
/**
 * Open records of one partition. The finished ranges between them take up to 44,000 bytes of a
 * commit.
 */
const OPEN_RECORDS_MAX = 4_000;

export class RunCapacity {
  readonly #options: RunRoomOptions;
  readonly #progress: ReadonlyMap<PartitionState, PartitionProgress>;
  readonly #crowded = new Set<PartitionState>();

  constructor(options: RunRoomOptions, progress: ReadonlyMap<PartitionState, PartitionProgress>) {
    this.#options = options;
    this.#progress = progress;
  }

  /**
   * For another record. Records of a paused partition do not count, nor do those from before a
   * seek.
   */
  get isThere(): boolean {
    let records = 0;
    let bytes = 0;
    for (const [state, progress] of this.#progress) {
      if (!state.isPaused && progress.generation === state.generation) {
        records += progress.pendingRecords - progress.slowRecords;
        bytes += progress.pendingBytes - progress.slowBytes;
      }
    }
    const { maxPendingRecords, maxPendingBytes } = this.#options;
    return records < maxPendingRecords && bytes < maxPendingBytes;
  }

  /** The record was taken in. */
  take(task: RunTask, { pendingRecords }: PartitionProgress): void {
    const { lane, place } = task;
    if (lane.isSlow) {
      this.countSlow(task, 1);
    }
    if (pendingRecords >= OPEN_RECORDS_MAX || (lane.isSlow && !this.#isThereForSlowLanes())) {
      place.isCrowded = true;
      this.#crowded.add(place);
    }
  }

  /** The record is one of a slow lane now, or (-1) no longer. */
  countSlow({ place, generation, bytes }: RunTask, sign: 1 | -1): void {
    const progress = this.#progress.get(place);
    if (progress?.generation === generation) {
      progress.slowRecords += sign;
      progress.slowBytes += sign * bytes;
    }
  }

  /** Some record is done. Returns whether a partition may be read on that had to wait. */
  makeAgain(): boolean {
    if (this.#crowded.size === 0) {
      return false;
    }
    const isThereForSlowLanes = this.#isThereForSlowLanes();
    let isAnyFree = false;
    for (const state of this.#crowded) {
      const progress = this.#progress.get(state);
      if (progress?.generation !== state.generation) {
        // The consumer was sent elsewhere, and the state is not crowded any more.
        this.#crowded.delete(state);
        continue;
      }
      const { pendingRecords, slowRecords } = progress;
      if (pendingRecords <= OPEN_RECORDS_MAX / 2 && (isThereForSlowLanes || slowRecords === 0)) {
        this.#crowded.delete(state);
        state.isCrowded = false;
        isAnyFree = true;
      }
    }
    return isAnyFree;
  }

  #isThereForSlowLanes(): boolean {
    const { maxPendingRecords, maxPendingBytes } = this.#options;
    let records = 0;
    let bytes = 0;
    for (const { slowRecords, slowBytes } of this.#progress.values()) {
      records += slowRecords;
      bytes += slowBytes;
    }
    return records < maxPendingRecords * SLOW_SHARE && bytes < maxPendingBytes * SLOW_SHARE;
  }
}
