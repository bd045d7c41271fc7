// A set of a partition's offsets, which is known only for the ranges that were read. The class is pure.

import type { Offset } from "@millrace/protocol";
import { firstIndexWhere } from "@millrace/runtime";

/** Neighbouring ranges are joined up to this size, or to any size if they lack no offset. */
const JOINED_OFFSETS_MAX = 8_192;

/** The offsets from `from` to just before `to`. */
interface Span {
  readonly from: Offset;
  readonly to: Offset;
  readonly count: number;
  /** One bit for each offset; undefined if the set has all of them. */
  readonly bits: Uint8Array | undefined;
}

const has = ({ bits, from }: Span, offset: Offset): boolean =>
  bits === undefined ||
  ((bits[(offset - from) >> 3] as number) & (1 << ((offset - from) & 7))) !== 0;

function spanOf(from: Offset, to: Offset, offsets: readonly Offset[]): Span {
  if (offsets.length === to - from) {
    return { from, to, count: offsets.length, bits: undefined };
  }
  const bits = new Uint8Array(Math.ceil((to - from) / 8));
  for (const offset of offsets) {
    const at = offset - from;
    bits[at >> 3] = (bits[at >> 3] as number) | (1 << (at & 7));
  }
  return { from, to, count: offsets.length, bits };
}

function offsetsOf(span: Span, from = span.from, to = span.to): Offset[] {
  const offsets: Offset[] = [];
  for (let offset = from; offset < to; offset++) {
    if (has(span, offset)) {
      offsets.push(offset);
    }
  }
  return offsets;
}

function joined(first: Span, second: Span): Span | undefined {
  if (first.to !== second.from) {
    return undefined;
  }
  if (first.bits === undefined && second.bits === undefined) {
    return { ...first, to: second.to, count: first.count + second.count };
  }
  return second.to - first.from <= JOINED_OFFSETS_MAX
    ? spanOf(first.from, second.to, [...offsetsOf(first), ...offsetsOf(second)])
    : undefined;
}

export class OffsetSet {
  /** In the order of their offsets, without overlaps. */
  readonly #spans: Span[] = [];

  /** Counts from `from` on, up to `end` at most. Returns undefined if `from` is not known. */
  count(from: Offset, end: Offset): { readonly count: number; readonly to: Offset } | undefined {
    const span = this.#spans[this.#indexOf(from)];
    if (span === undefined || span.from > from) {
      return undefined;
    }
    const to = Math.min(end, span.to);
    if (span.bits === undefined) {
      return { count: to - from, to };
    }
    const isWhole = from === span.from && to === span.to;
    return { count: isWhole ? span.count : offsetsOf(span, from, to).length, to };
  }

  /** Returns the first known offset behind an unknown one. */
  nextKnown(offset: Offset): Offset {
    return this.#spans[this.#indexOf(offset)]?.from ?? Number.POSITIVE_INFINITY;
  }

  /** Notes the offsets of a range, unless a part of it is known already. */
  add(from: Offset, to: Offset, offsets: readonly Offset[]): void {
    const index = this.#indexOf(from);
    if ((this.#spans[index]?.from ?? to) >= to) {
      const span = spanOf(from, to, offsets);
      const previous = this.#spans[index - 1];
      const both = previous && joined(previous, span);
      this.#spans.splice(both ? index - 1 : index, both ? 1 : 0, both ?? span);
    }
  }

  forgetBefore(offset: Offset): void {
    this.#spans.splice(0, this.#indexOf(offset));
  }

  #indexOf(offset: Offset): number {
    const spans = this.#spans;
    return firstIndexWhere(spans.length, (at) => (spans[at] as Span).to > offset);
  }
}
