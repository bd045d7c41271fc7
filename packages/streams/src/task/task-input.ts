// One input partition of a task: its queued records, its position and its event time.

import type { LateCount } from "@millrace/protocol";
import type { ConsumerRecord } from "millrace";
import { NO_TIME } from "../state/operator-state.js";
import type { Input } from "../topology/graph.js";
import { firstWatermarks, type Progress, type Watermark } from "./event-time.js";
import type { Misfits } from "./placement.js";

/** The durable part of an input. */
export interface InputCheckpoint extends Readonly<Misfits> {
  readonly offset: number;
  /** These two tie the offset to the history of its log. An earlier release keeps neither. */
  readonly leaderEpoch?: number;
  readonly stamp?: string | undefined;
  readonly time: number;
  readonly watermarks: readonly Watermark[];
  /** A table has read every tombstone that was written before this time. */
  readonly upToDateAtMs?: number | undefined;
  /** Present while a table may hold rows whose tombstones it has missed. */
  readonly isStale?: true | undefined;
  /** The greatest timestamp that was ahead of the brokers' clock, until `time` has followed it. */
  readonly earlyTime?: number | undefined;
  readonly late?: LateCount | undefined;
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
  readonly misfits: Misfits;
  /** The newest watermark of each writer of a `keyBy` topic. */
  readonly watermarks: Watermark[];
  /** The failed attempts of the first queued record. */
  attempts = 0;
  /** The records from this offset on wait for the tables that they are joined with. */
  heldFrom = Number.POSITIVE_INFINITY;
  earlyTime: number | undefined;
  late: LateCount | undefined;
  upToDateAtMs: number | undefined;
  /** The steps of a table from missed tombstones back to `"complete"`; see table-repair.ts. */
  tombstones: "complete" | "missed" | "comparing" | "deleting";
  /** The stand-ins for missed tombstones, which go before the queued records. */
  #deletions: Iterator<ConsumerRecord> | undefined;
  #deletion: ConsumerRecord | undefined;
  /** The table has missed tombstones that its present comparison may not cover. */
  #hasMissedMore = false;
  readonly #batches: Iterator<ConsumerRecord>[] = [];
  #first: ConsumerRecord | undefined;
  /** The monotonic time up to which the event time accounts for the silence. */
  #quietSinceMs: number;

  constructor(definition: Input, writers: number, start: Partial<InputCheckpoint>, nowMs: number) {
    this.definition = definition;
    this.position = start.offset ?? 0;
    this.leaderEpoch = start.leaderEpoch ?? -1;
    this.stamp = start.stamp;
    // The application itself places the keys of a `keyBy` topic, by murmur2.
    const isOutsideCrc32 = definition.role === "keyBy" || start.isOutsideCrc32;
    this.misfits = { isMisplaced: start.isMisplaced, isOutsideCrc32 };
    this.earlyTime = start.earlyTime;
    this.late = start.late;
    this.upToDateAtMs = start.upToDateAtMs;
    this.tombstones = start.isStale ? "missed" : "complete";
    this.time = start.time ?? NO_TIME;
    this.watermarks = [...(start.watermarks ?? firstWatermarks(writers))];
    this.#quietSinceMs = nowMs;
  }

  get checkpoint(): InputCheckpoint {
    const { leaderEpoch, misfits, position: offset, stamp, time, watermarks } = this;
    const { earlyTime, late } = this;
    const ofTable = { upToDateAtMs: this.upToDateAtMs, isStale: this.isStale || undefined };
    return {
      offset,
      leaderEpoch,
      stamp,
      time,
      watermarks,
      ...misfits,
      earlyTime,
      late,
      ...ofTable,
    };
  }

  get isStale(): boolean {
    return this.tombstones !== "complete";
  }

  /** The first queued record waits for a table. A watermark never does. */
  get isHeld(): boolean {
    const record = this.peek();
    return (
      record !== undefined &&
      record.offset >= this.heldFrom &&
      (this.definition.role !== "keyBy" || record.key !== null)
    );
  }

  /** The input fills a table, so the task reads it before its streams. */
  get isTable(): boolean {
    return this.definition.role === "table" || this.definition.copiesTable !== undefined;
  }

  /** @param ends the end of the partition, or of each partition of the table that the topic moves */
  hasRead(ends: readonly number[]): boolean {
    return this.definition.copiesTable === undefined
      ? this.position >= (ends[0] as number)
      : this.watermarks.every(({ offset = 0, task }) => offset >= (ends[task] ?? 0));
  }

  add(records: Iterable<ConsumerRecord>, nowMs: number): void {
    this.#batches.push(records[Symbol.iterator]());
    this.restartSilence(nowMs);
  }

  noteMissedTombstones(): void {
    if (this.tombstones === "complete") {
      this.tombstones = "missed";
    } else {
      this.#hasMissedMore ||= this.tombstones !== "missed";
    }
  }

  /** Ends a comparison with the tombstones that it has found. */
  deleteFirst(tombstones: Iterator<ConsumerRecord>): void {
    this.tombstones = "deleting";
    this.#deletions = tombstones;
    this.#takeDeletion();
  }

  /** Returns the record to process next, unless the input has to wait. */
  next(): ConsumerRecord | undefined {
    return this.isHeld || this.tombstones === "comparing" ? undefined : this.peek();
  }

  peek(): ConsumerRecord | undefined {
    if (this.#deletion !== undefined) {
      return this.#deletion;
    }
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
    this.attempts = 0;
    if (this.#deletion === undefined) {
      this.position = offset + 1;
      this.#first = undefined;
    } else {
      this.#takeDeletion();
    }
  }

  #takeDeletion(): void {
    this.#deletion = this.#deletions?.next().value;
    if (this.#deletion === undefined) {
      this.#deletions = undefined;
      this.tombstones = this.#hasMissedMore ? "missed" : "complete";
      this.#hasMissedMore = false;
    }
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
