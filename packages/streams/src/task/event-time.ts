// Event time. An input has the time of its newest record, and an operator has the least time of
// its inputs. A `keyBy` topic mixes the records of several tasks, so each task writes its time into
// the topic as a watermark, and the reader takes the least. A slow task thus makes no record late.

import { NO_TIME } from "../state/operator-state.js";

export interface Progress {
  time: number;
  /** An idle input does not hold back the inputs that have records. */
  isIdle: boolean;
}

/** The event time of one task that writes a `keyBy` topic. */
export interface Watermark extends Readonly<Progress> {
  readonly task: number;
  /** The writer's wall clock. */
  readonly atMs: number;
  /** The writer's position in the table that the topic moves. */
  readonly offset?: number | undefined;
}

/** The first record of a task that starts. It repeats the task's last watermark, or only its time. */
export interface Link extends Watermark {
  readonly repeats: "watermark" | "time";
}

/** Returns whether the writer continues after the watermark that the reader has read last. */
export const continues = ({ atMs, repeats, time }: Link, last: Watermark): boolean =>
  time === last.time && (repeats === "time" || atMs === last.atMs);

/** An idle task repeats its watermark at this interval, while a reader's timer waits for it. */
export const idleIntervalMs = (idleMs: number): number => idleMs / 6;

/** Sets `target` to the least time of the active sources, or else to the greatest of all. */
export function combine(target: Progress, sources: readonly Readonly<Progress>[]): void {
  let least = Number.POSITIVE_INFINITY;
  let greatest = NO_TIME;
  for (const { time, isIdle } of sources) {
    least = isIdle ? least : Math.min(least, time);
    greatest = Math.max(greatest, time);
  }
  target.isIdle = least === Number.POSITIVE_INFINITY;
  target.time = target.isIdle ? greatest : least;
}

/**
 * Combines the newest watermark of each writer. An idle writer that stopped repeating its watermark
 * may have died with unread records, so it counts as active.
 */
export function combineWatermarks(
  target: Progress,
  watermarks: readonly Watermark[],
  idleMs: number,
): void {
  const newestMs = watermarks.reduce((newest, { atMs }) => Math.max(newest, atMs), 0);
  const freshAfterMs = newestMs - Math.max(3 * idleIntervalMs(idleMs), 2_000);
  combine(
    target,
    watermarks.map(({ time, isIdle, atMs }) => ({ time, isIdle: isIdle && atMs >= freshAfterMs })),
  );
}

export const firstWatermark = (task: number): Watermark => ({
  task,
  time: NO_TIME,
  isIdle: false,
  atMs: 0,
});

export const firstWatermarks = (writers: number): Watermark[] =>
  Array.from({ length: writers }, (_, task) => firstWatermark(task));

/** @throws Error for text that is no watermark of one of `writers` tasks */
export function parseWatermark(text: string | null, writers: number): Watermark | Link {
  const { task, time, isIdle, atMs, offset, repeats } = Object(JSON.parse(text ?? ""));
  if (![task, time, atMs].every(Number.isSafeInteger) || task < 0 || task >= writers) {
    throw new Error("a record without a key must be a watermark of the application");
  }
  const watermark = { task, time, isIdle: isIdle === true, atMs, offset };
  return repeats === "watermark" || repeats === "time" ? { ...watermark, repeats } : watermark;
}
