// One broker's part of one cut: the points of the partitions that it leads, their pause, and their
// holds.

import type { ResponseOf } from "@millrace/protocol";
import type { Clock, Timer } from "@millrace/runtime";
import type { LogHold } from "../partitions/log-life/log-holds.js";
import type { Partition } from "../partitions/partition.js";
import { type CutScheduler, type UnfinishedWork, unfinishedWork } from "./unfinished-work.js";

export type CutPoint = ResponseOf<"takeCut">["marks"][number];

/** A broker ends its pause by itself after this time, and the cut fails. */
export const PAUSE_MS_MAX = 500;
/** The holds of a cut whose copy takes longer, or whose coordinator has died, break. */
const HOLD_MS_MAX = 600_000;

interface Part {
  readonly point: CutPoint;
  readonly hold: LogHold;
}

export interface LocalCutOptions {
  readonly clock: Clock;
  /** null: all topics, for a backup. */
  readonly topicIds: ReadonlySet<string> | null;
  readonly schedulers: readonly CutScheduler[];
}

export class LocalCut {
  /** Empty for a backup. */
  readonly unfinished: UnfinishedWork;
  readonly #topicIds: LocalCutOptions["topicIds"];
  readonly #parts = new Map<Partition, Part>();
  readonly #copied = new Set<Partition>();
  readonly #timers: readonly Timer[];
  #resumes: (() => void)[] | undefined;

  /** Begins the pause. */
  constructor(partitions: readonly Partition[], { clock, schedulers, topicIds }: LocalCutOptions) {
    this.#topicIds = topicIds;
    const { isBackup } = this;
    const loading = isBackup
      ? []
      : schedulers.filter((it) => !it.isLoaded).map((it) => it.partition);
    // A new leader's high watermark may be below what its predecessor has acknowledged.
    const led = partitions
      .filter((it) => this.hasTopic(it.topicId) && !loading.includes(it))
      .filter(({ isLeading, leader }) => isLeading && (leader?.isCaughtUp ?? true));
    this.unfinished = unfinishedWork(isBackup ? [] : led, schedulers);
    this.#resumes = led.map((partition) => partition.pause());
    for (const partition of led) {
      const point = pointOf(partition);
      this.#parts.set(partition, { point, hold: partition.holds.add(point.stableOffset) });
    }
    this.#timers = [
      clock.setTimer(PAUSE_MS_MAX, () => this.#resumes && this.abandon()),
      clock.setTimer(HOLD_MS_MAX, () => this.abandon()),
    ];
  }

  /** The partitions that this cut still holds or has held. */
  get partitions(): Iterable<Partition> {
    return this.#parts.keys();
  }

  get isBackup(): boolean {
    return this.#topicIds === null;
  }

  hasTopic(topicId: string): boolean {
    return this.#topicIds?.has(topicId) ?? true;
  }

  pointOf(partition: Partition): CutPoint | undefined {
    return this.#parts.get(partition)?.point;
  }

  /** Ends the pause. Returns the points, or none if the pause has not lasted until now. */
  resume(): CutPoint[] {
    const resumes = this.#resumes;
    this.#resumes = undefined;
    for (const resume of resumes ?? []) {
      resume();
    }
    return resumes === undefined ? [] : this.#intactPoints();
  }

  /** The partition's records of this cut are copied. */
  releasePartition(partition: Partition): void {
    this.#parts.get(partition)?.hold.release();
    this.#copied.add(partition);
  }

  /** Drops the point of a released partition, because its new copy may lack records of the cut. */
  beginUpload(partition: Partition): void {
    if (this.#copied.has(partition)) {
      this.#parts.delete(partition);
    }
  }

  /** Ends the cut. Returns the points of the logs that have kept its records. */
  release(): CutPoint[] {
    const points = this.#intactPoints();
    this.abandon();
    return points;
  }

  abandon(): void {
    this.resume();
    for (const timer of this.#timers) {
      timer.cancel();
    }
    for (const { hold } of this.#parts.values()) {
      hold.break();
    }
  }

  /** Another leader has no hold, and after an unclean election it has other records. */
  #intactPoints(): CutPoint[] {
    return [...this.#parts].flatMap(([{ isLeading, isRemoved, leaderEpoch }, { hold, point }]) => {
      const isLed = isLeading && !isRemoved && leaderEpoch === point.leaderEpoch;
      return isLed && !hold.isBroken ? [point] : [];
    });
  }
}

const pointOf = (partition: Partition): CutPoint => ({
  topicId: partition.topicId,
  partition: partition.partition,
  leaderEpoch: partition.leaderEpoch,
  startOffset: partition.logStartOffset,
  stableOffset: partition.lastStableOffset,
  endOffset: partition.highWatermark,
});
