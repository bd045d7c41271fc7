// Bounds the time since a record was appended. The log stores only the producer's timestamp, which may be
// the time of an old event. The broker therefore notes a partition's end whenever it looks at its readers.

import type { Clock } from "@millrace/runtime";
import { jobClock } from "@millrace/runtime";
import type { Partition } from "./partition.js";

/** No record from `end` on was readable at `atMs`. */
interface Sample {
  readonly end: number;
  readonly atMs: number;
}

/** A sample is dropped if that makes an age too high by less than this share. */
const TOLERANCE = 1 / 8;

type Observed = Pick<Partition, "lastStableOffset">;

export class Arrivals {
  readonly #clock: Clock;
  /** The oldest comes first. */
  readonly #samples = new WeakMap<Observed, Sample[]>();

  constructor(clock: Clock) {
    this.#clock = jobClock(clock);
  }

  note(partition: Observed): void {
    const [end, nowMs] = [partition.lastStableOffset, this.#clock.monotonicMs()];
    const earlier = (this.#samples.get(partition) ?? []).filter((sample) => sample.end < end);
    const kept: Sample[] = [];
    for (const [index, sample] of earlier.entries()) {
      const nextMs = earlier[index + 1]?.atMs ?? nowMs;
      const gapMs = nextMs - (kept.at(-1)?.atMs ?? Number.NEGATIVE_INFINITY);
      if (gapMs >= (nowMs - nextMs) * TOLERANCE) {
        kept.push(sample);
      }
    }
    this.#samples.set(partition, [...kept, { end, atMs: nowMs }]);
  }

  /** Returns for how long a record has been readable. The timestamp decides for one from before the first sample. */
  ageMs(partition: Observed, offset: number, timestamp: number): number {
    const before = this.#samples.get(partition)?.findLast(({ end }) => end <= offset);
    const boundMs = this.#clock.monotonicMs() - (before?.atMs ?? Number.NEGATIVE_INFINITY);
    return Math.max(0, Math.round(Math.min(this.#clock.nowMs() - timestamp, boundMs)));
  }
}
