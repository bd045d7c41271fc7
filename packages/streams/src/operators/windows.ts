// The kinds of windows, and the parts that their operators share.

import {
  type Duration,
  duration,
  integerFrom,
  readOptions,
  refusal,
  withDefault,
} from "@millrace/client-core";
import type { Push, TaskContext } from "../topology/graph.js";
import type { Aggregation } from "./tables.js";
import { type Sink, writerOf } from "./topics.js";

/** Windows of one size that start at multiples of `advanceMs` since 1970. */
export interface TimeWindows {
  readonly kind: "time";
  readonly sizeMs: number;
  readonly advanceMs: number;
  readonly graceMs: number;
}

/** Windows that last while a key's records are at most `gapMs` apart. */
export interface SessionWindows {
  readonly kind: "session";
  readonly gapMs: number;
  readonly graceMs: number;
}

/** The tolerance for records that arrive out of order. */
export interface GraceOptions {
  /** A record may be this far behind the event time without being late. Default 0. */
  readonly graceMs?: Duration | undefined;
}

/** The result of one key in one window. */
export interface WindowResult<Result> {
  /** The window's first millisecond. */
  readonly start: number;
  /** The first millisecond after a time window; the time of a session's last record. */
  readonly end: number;
  readonly result: Result;
}

const CENTURY_MS = 100 * 365 * 86_400_000;
/** Each record updates `sizeMs / advanceMs` windows. */
const OVERLAP_MAX = 10_000;
const length = duration(integerFrom(1, CENTURY_MS));
export const durationOrZero = duration(integerFrom(0, CENTURY_MS));
export const graceOption = withDefault(durationOrZero, 0);

/** Describes adjacent windows, so that each record is in one. */
export function tumbling(options: GraceOptions & { readonly sizeMs: Duration }): TimeWindows {
  const { sizeMs, graceMs } = readOptions(options, { sizeMs: length, graceMs: graceOption });
  return { kind: "time", sizeMs, advanceMs: sizeMs, graceMs };
}

/** Describes overlapping windows: one starts every `advanceMs`. */
export function hopping(
  options: GraceOptions & { readonly sizeMs: Duration; readonly advanceMs: Duration },
): TimeWindows {
  const given = readOptions(options, {
    sizeMs: length,
    advanceMs: length,
    graceMs: graceOption,
  });
  const { sizeMs, advanceMs } = given;
  if (advanceMs > sizeMs || sizeMs / advanceMs > OVERLAP_MAX) {
    const least = Math.ceil(sizeMs / OVERLAP_MAX);
    throw refusal(`advanceMs: expected ${least} to ${sizeMs} for this sizeMs, got ${advanceMs}`);
  }
  return { kind: "time", ...given };
}

/** Describes sessions, which end when a key has no record for more than `gapMs`. */
export function session(options: GraceOptions & { readonly gapMs: Duration }): SessionWindows {
  return { kind: "session", ...readOptions(options, { gapMs: length, graceMs: graceOption }) };
}

export interface WindowedAggregation extends Aggregation {
  readonly late: Sink | undefined;
  readKey(id: string): unknown;
}

/** Returns the function that counts a late record and writes it to its topic. */
export function lateWriterOf(task: TaskContext, sink: Sink | undefined): Push {
  const write = sink && writerOf(task, sink);
  return (record, id) => {
    write?.(record, id);
    task.countLate();
  };
}
