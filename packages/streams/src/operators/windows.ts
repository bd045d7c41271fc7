// The kinds of windows, and the parts that their operators share.

import {
  type Duration,
  duration,
  integerFrom,
  optional,
  type Rule,
  readOptions,
  refusal,
} from "@millrace/client-core";
import type { Push, TaskContext } from "../topology/graph.js";
import { DAY_MS, timeZoneRule } from "./local-days.js";
import type { Aggregation } from "./tables.js";
import { type Sink, writerOf } from "./topics.js";

/** Windows of one size that start at multiples of `advanceMs` since 1970, or the days of a time zone. */
export interface TimeWindows {
  readonly kind: "time";
  readonly sizeMs: number;
  readonly advanceMs: number;
  readonly graceMs: number;
  readonly timeZone?: string | undefined;
}

/** Windows that last while a key's records are at most `gapMs` apart. */
export interface SessionWindows {
  readonly kind: "session";
  readonly gapMs: number;
  readonly graceMs: number;
}

/** The tolerance for records that arrive out of order. */
export interface GraceOptions {
  /** A record may be this far behind the event time without being late. Final results wait as long. */
  readonly graceMs: Duration;
}

/** Options of `tumbling`. */
export interface TumblingOptions extends GraceOptions {
  /** The length of each window. */
  readonly sizeMs: Duration;
  /**
   * An IANA name such as `"Europe/Berlin"`, for a `sizeMs` of one day. Each window is then a
   * calendar day there, of 23 to 25 hours. Default: days begin at midnight UTC.
   */
  readonly timeZone?: string | undefined;
}

/** The result of one key in one window. */
export interface WindowResult<Result> {
  /** The window's first millisecond. */
  readonly start: number;
  /** The first millisecond after a time window; the time of a session's last record. */
  readonly end: number;
  readonly result: Result;
}

const CENTURY_MS = 100 * 365 * DAY_MS;
/** Each record updates `sizeMs / advanceMs` windows. */
const OVERLAP_MAX = 10_000;
const length = duration(integerFrom(1, CENTURY_MS));
export const durationOrZero = duration(integerFrom(0, CENTURY_MS));
export const graceOption: Rule<number> = (value, name) => {
  if (value === undefined) {
    throw refusal(
      `${name} is required: state how far a record may be out of order, such as "10s". Later records are left out. An application that has run without it keeps its state with graceMs: 0, which needs no reset`,
    );
  }
  return durationOrZero(value, name);
};

/** Describes adjacent windows, so that each record is in one. */
export function tumbling(options: TumblingOptions): TimeWindows {
  const { sizeMs, graceMs, timeZone } = readOptions(options, {
    sizeMs: length,
    graceMs: graceOption,
    timeZone: optional(timeZoneRule),
  });
  if (timeZone !== undefined && sizeMs !== DAY_MS) {
    throw refusal(`timeZone: only windows of one day take it; write sizeMs: "1d", or leave it out`);
  }
  return { kind: "time", sizeMs, advanceMs: sizeMs, graceMs, ...(timeZone && { timeZone }) };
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

/** Returns the function that reports a late record and writes it to its topic. */
export function lateWriterOf(task: TaskContext, store: string, sink: Sink | undefined): Push {
  const write = sink && writerOf(task, sink);
  return (record, id) => {
    write?.(record, id);
    task.noteLate({ store, timestamp: record.timestamp, keptIn: sink?.topic, isLeftOut: true });
  };
}
