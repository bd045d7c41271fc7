// One input partition of a task: its queued records, its position and its event time.

import type { ConsumerRecord } from "millrace";
import { NO_TIME } from "../state/operator-state.js";
import type { Input } from "../topology/graph.js";
import { firstWatermarks, type Progress, type Watermark } from "./event-time.js";

/** The durable part of an input. */
export interface InputCheckpoint {
  readonly offset: number;
  /** These two tie the offset to the history of its log. An earlier release keeps neither. */
  readonly leaderEpoch?: number;
  readonly stamp?: string | undefined;
  readonly time: number;
  readonly watermarks: readonly Watermark[];
  /** Present once a key outside its murmur2 partition has reached a store. */
  readonly isMisplaced?: true | undefined;
}

export class TaskInput implements Progress {
  readonly definition: Input;
  /** The offset of the next record to process. */
  position: number;
  /** The leader epoch of the record before `position`, as of the last commit; -1 if unknown. */
  leaderEpoch: number;
  stamp: string | undefined;
  time: number;
  isIdle = false;
  isMisplaced: true | undefined;
  /** The newest watermark of each writer of a `keyBy` topic. */
  readonly watermarks: Watermark[];
  /** The failed attempts of the first queued record. */
  attempts = 0;
  readonly #batches: Iterator<ConsumerRecord>[] = [];
  #first: ConsumerRecord | undefined;
  /** The monotonic time up to which the event time accounts for the silence. */
  #quietSinceMs: number;

  constructor(definition: Input, writers: number, start: Partial<InputCheckpoint>, nowMs: number) {
    this.definition = definition;
    this.position = start.offset ?? 0;
    this.leaderEpoch = start.leaderEpoch ?? -1;
    this.stamp = start.stamp;
    this.isMisplaced = start.isMisplaced;
    this.time = start.time ?? NO_TIME;
    this.watermarks = [...(start.watermarks ?? firstWatermarks(writers))];
    this.#quietSinceMs = nowMs;
  }

  get checkpoint(): InputCheckpoint {
    const { isMisplaced, leaderEpoch, position: offset, stamp, time, watermarks } = this;
    return { offset, leaderEpoch, stamp, time, watermarks, isMisplaced };
  }

  /** The input fills a table, so the task reads it before its streams. */
  get isTable(): boolean {
    return this.definition.role === "table" || this.definition.copiesTable !== undefined;
  }

  /** @param ends the end of each partition of the table's topic */
  hasLoaded(ends: readonly number[], partition: number): boolean {
    return this.definition.role === "table"
      ? this.position >= (ends[partition] ?? 0)
      : this.watermarks.every(({ offset = 0, task }) => offset >= (ends[task] ?? 0));
  }

  add(records: Iterable<ConsumerRecord>, nowMs: number): void {
    this.#batches.push(records[Symbol.iterator]());
    this.restartSilence(nowMs);
  }

  peek(): ConsumerRecord | undefined {
    while (this.#first === undefined && this.#batches[0] !== undefined) {
      this.#first = this.#batches[0].next().value;
      if (this.#first === undefined) {
        this.#batches.shift();
      }
    }
    return this.#first;
  }

  /** Moves past the record that `peek` returned. */
  pop({ offset }: ConsumerRecord): void {
    this.position = offset + 1;
    this.#first = undefined;
    this.attempts = 0;
  }

  /** Returns the input's time, or that of its foremost writer if all have followed the clock. */
  greatestTimeAt(wallClockMs: number): number {
    return this.watermarks.reduce(
      (greatest, { atMs, time }) =>
        time === NO_TIME ? greatest : Math.max(greatest, time + Math.max(0, wallClockMs - atMs)),
      this.time,
    );
  }

  restartSilence(nowMs: number): void {
    this.#quietSinceMs = nowMs;
    // The watermarks decide whether a `keyBy` topic is idle.
    this.isIdle &&= this.definition.role === "keyBy";
  }

  /** Returns whether the input has been silent for long enough to follow the wall clock. */
  isQuiet(nowMs: number, idleMs: number): boolean {
    const isSilent = this.isIdle || nowMs - this.#quietSinceMs >= idleMs;
    return isSilent && this.definition.role !== "keyBy" && this.peek() === undefined;
  }

  followClock(nowMs: number): void {
    const elapsedMs = Math.floor(nowMs - this.#quietSinceMs);
    this.#quietSinceMs += elapsedMs;
    this.time += this.time === NO_TIME ? 0 : elapsedMs;
    this.isIdle = true;
  }
}
