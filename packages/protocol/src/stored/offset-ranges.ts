// Sets of offsets as lists of ranges, and their stored form in a progress. Pure.

import { firstIndexWhere } from "@millrace/runtime";
import type { Offset } from "../ids.js";

/** The offsets from `from` to just before `to`. */
export interface OffsetRange {
  readonly from: Offset;
  readonly to: Offset;
}

/** Ranges in order, which do not overlap. */
type Ranges = readonly OffsetRange[];

/** The stored form of a range: the offsets since the previous range, and then its own. */
interface Lengths {
  readonly open: number;
  readonly done: number;
}

const COUNT_MAX = 0x7fffffff;

/** Returns the offsets of any ranges: in order, and neither overlapping nor adjacent. */
export function mergeRanges(ranges: readonly OffsetRange[]): OffsetRange[] {
  const merged: OffsetRange[] = [];
  for (const range of [...ranges].sort((one, other) => one.from - other.from)) {
    const last = merged.at(-1);
    if (last !== undefined && range.from <= last.to) {
      merged[merged.length - 1] = { from: last.from, to: Math.max(last.to, range.to) };
    } else {
      merged.push(range);
    }
  }
  return merged;
}

export const rangesAt = (offsets: readonly Offset[]): OffsetRange[] =>
  mergeRanges(offsets.map((from) => ({ from, to: from + 1 })));

/** Returns the range that has the offset, or else the next one. */
export const rangeFrom = (ranges: Ranges, offset: Offset): OffsetRange | undefined =>
  ranges[firstIndexWhere(ranges.length, (at) => (ranges[at] as OffsetRange).to > offset)];

export const hasOffset = (ranges: Ranges | undefined, offset: Offset): boolean =>
  (rangeFrom(ranges ?? [], offset)?.from ?? Number.POSITIVE_INFINITY) <= offset;

/** Returns the offsets that both lists have. */
export function commonRanges(some: Ranges, others: Ranges): OffsetRange[] {
  const common: OffsetRange[] = [];
  for (let [at, otherAt] = [0, 0]; at < some.length && otherAt < others.length;) {
    const [one, other] = [some[at], others[otherAt]] as [OffsetRange, OffsetRange];
    const range = { from: Math.max(one.from, other.from), to: Math.min(one.to, other.to) };
    if (range.from < range.to) {
      common.push(range);
    }
    [at, otherAt] = one.to < other.to ? [at + 1, otherAt] : [at, otherAt + 1];
  }
  return common;
}

/** Returns the parts of `whole` that lie outside the ranges. */
export function rangesOutside(ranges: Ranges, whole: OffsetRange): OffsetRange[] {
  const last = { from: whole.to, to: whole.to };
  const gaps = [...ranges, last].map(({ from }, at) => ({
    from: ranges[at - 1]?.to ?? 0,
    to: from,
  }));
  return commonRanges(gaps, [whole]);
}

/** @param start the offset from which the first range's `open` counts */
export function decodeRanges(start: Offset, stored: readonly Lengths[]): OffsetRange[] {
  let to = start;
  return stored.map(({ done, open }) => {
    to += open + done;
    return { from: to - done, to };
  });
}

/** Splits a range whose lengths exceed the protocol's counts. No range may begin before `start`. */
export function encodeRanges(start: Offset, ranges: Ranges): Lengths[] {
  return ranges.flatMap(({ from, to }, at) => {
    const parts: Lengths[] = [];
    let [open, done] = [from - (ranges[at - 1]?.to ?? start), to - from];
    do {
      const part = {
        open: Math.min(open, COUNT_MAX),
        done: open > COUNT_MAX ? 0 : Math.min(done, COUNT_MAX),
      };
      parts.push(part);
      [open, done] = [open - part.open, done - part.done];
    } while (open + done > 0);
    return parts;
  });
}
