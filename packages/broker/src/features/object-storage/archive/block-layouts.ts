// Remembers where the batches of tiered blocks lie, so that a look-up downloads only its own batch.
// The store has no such index: a layout comes from a block that the broker has uploaded or verified.
//
// A layout has the block's running CRC at each boundary. So any range between two boundaries can be
// verified, and a layout can give up boundaries to save memory.

import type { Offset } from "@millrace/protocol";
import type { Compute } from "@millrace/runtime";
import { Budget, firstIndexWhere } from "@millrace/runtime";
import type { OpenBlock, PlacedBlock } from "./blocks.js";
import { SizedCache } from "./sized-cache.js";

/** The memory of the layouts that have every boundary. */
const EXACT_BYTES = new Budget("tier.layouts.exact.bytes", 8 * 1024 * 1024);
/** The memory of the older ones, which describe about 15 GB of records. */
const SPARSE_BYTES = new Budget("tier.layouts.sparse.bytes", 8 * 1024 * 1024);
/** A range of a sparse layout has at most this size, or one batch. */
const SPARSE_RANGE_BYTES = 64 * 1024;
const BOUNDARY_BYTES = 16;
const ABORTED_OFFSET_BYTES = 32;

/** Whole batches of a block. */
export interface BatchRange {
  /** Counts from the block's start. */
  readonly position: number;
  readonly length: number;
  readonly crcBefore: number;
  readonly crcAfter: number;
  readonly abortedOffsets: ReadonlySet<Offset>;
}

/** The three arrays describe the end of each range. */
interface Layout {
  readonly offsets: Float64Array;
  readonly positions: Uint32Array;
  readonly crcs: Uint32Array;
  readonly abortedOffsets: ReadonlySet<Offset>;
}

/** An object's name is unique, and its bytes never change. */
export const blockKey = ({ name, position }: PlacedBlock): string => `${name}@${position}`;

const sizeOf = ({ abortedOffsets, offsets }: Layout): number =>
  offsets.length * BOUNDARY_BYTES + abortedOffsets.size * ABORTED_OFFSET_BYTES;

export class BlockLayouts {
  readonly #compute: Pick<Compute, "crc32c">;
  readonly #sparse = new SizedCache<Layout>(SPARSE_BYTES, sizeOf);
  readonly #exact = new SizedCache<Layout>(EXACT_BYTES, sizeOf, (key, layout) =>
    this.#sparse.set(key, toSparse(layout)),
  );

  constructor(compute: Pick<Compute, "crc32c">) {
    this.#compute = compute;
  }

  add(place: PlacedBlock, { abortedOffsets, batches, ends }: OpenBlock): void {
    const key = blockKey(place);
    if (this.#exact.get(key) !== undefined) {
      return;
    }
    const offsets = Float64Array.from(ends, ({ offset }) => offset);
    const positions = Uint32Array.from(ends, ({ position }) => position);
    let crc = 0;
    const crcs = positions.map((end, index) => {
      crc = this.#compute.crc32c(batches.subarray(positions[index - 1] ?? 0, end), crc);
      return crc;
    });
    this.#sparse.delete(key);
    this.#exact.set(key, { offsets, positions, crcs, abortedOffsets });
  }

  /** Returns the smallest known range with the offset; undefined without the block's layout. */
  rangeAt(place: PlacedBlock, offset: Offset): BatchRange | undefined {
    const key = blockKey(place);
    const layout = this.#exact.get(key) ?? this.#sparse.get(key);
    if (layout === undefined) {
      return undefined;
    }
    const { abortedOffsets, crcs, offsets, positions } = layout;
    const index = firstIndexWhere(offsets.length, (at) => (offsets[at] as Offset) > offset);
    const position = positions[index - 1] ?? 0;
    return {
      position,
      length: (positions[index] as number) - position,
      crcBefore: crcs[index - 1] ?? 0,
      crcAfter: crcs[index] as number,
      abortedOffsets,
    };
  }

  forget(place: PlacedBlock): void {
    this.#exact.delete(blockKey(place));
    this.#sparse.delete(blockKey(place));
  }
}

function toSparse({ abortedOffsets, crcs, offsets, positions }: Layout): Layout {
  const kept = new Set<number>();
  let start = 0;
  for (const [index, end] of positions.entries()) {
    if ((positions[index + 1] ?? Number.POSITIVE_INFINITY) - start > SPARSE_RANGE_BYTES) {
      kept.add(index);
      start = end;
    }
  }
  const isKept = (_value: number, index: number): boolean => kept.has(index);
  return {
    offsets: offsets.filter(isKept),
    positions: positions.filter(isKept),
    crcs: crcs.filter(isKept),
    abortedOffsets,
  };
}
