// The memory of batches that are done, for those to come. Fresh memory has to be cleared by the
// system, page by page, V8 marks its whole heap again for every few MiB of buffers that it believes
// alive, and each buffer, however small, is an allocation of the system's and work for the
// collector: with a thousand partitions that is one for each record or two. Kept by size, so that
// taking one is quick however many there are. Pure.

import { YoungMap } from "@millrace/runtime";

/** Smaller buffers are of no batch: its header alone takes 61 bytes. */
const WORTH_KEEPING_BYTES = 96;
/**
 * The number of buffer sizes per doubling. Sizes are rounded up, so that similar batches can reuse
 * each other's buffers.
 */
const STEPS = 4;
/** A buffer may be this many sizes larger than requested, or as large as a fresh one. */
const STEPS_LARGER_MAX = 2;
/** Buffers in this range are made in powers of two: a burst's batches vary so much that finer sizes rarely fit again. */
const COARSE_BYTES_MIN = 16 * 1024;
const COARSE_BYTES_MAX = 256 * 1024;
const KEPT_COUNT_MAX = 4_096;

/** The free buffers of one size. The one used last comes last: the processor may have it cached. */
interface Shelf {
  readonly buffers: Uint8Array[];
  /** For each buffer, how many were given back before it. */
  readonly ages: number[];
}

export class BatchBuffers {
  readonly #maxBytes: number;
  readonly #shelves = new YoungMap<number, Shelf>();
  #givenCount = 0;
  #keptCount = 0;
  #keptBytes = 0;

  /** Keeps at most `maxBytes` for later. */
  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  get keptBytes(): number {
    return this.#keptBytes;
  }

  /** A buffer of at least `minBytes`, with anything in it. */
  take(minBytes: number): Uint8Array {
    const size = sizeFor(minBytes);
    const isCoarse = minBytes > COARSE_BYTES_MIN && minBytes <= COARSE_BYTES_MAX;
    const freshSize = isCoarse ? Math.ceil(size / STEPS) * STEPS : size;
    for (let larger = size; larger <= Math.max(freshSize, size + STEPS_LARGER_MAX); larger++) {
      const shelf = this.#shelves.get(larger);
      const buffer = shelf?.buffers.at(-1);
      if (buffer !== undefined && buffer.length < 2 * minBytes) {
        shelf?.buffers.pop();
        shelf?.ages.pop();
        this.#keptCount--;
        this.#keptBytes -= buffer.length;
        return buffer;
      }
    }
    return new Uint8Array(minBytes < WORTH_KEEPING_BYTES ? minBytes : bytesOf(freshSize));
  }

  /** Returns an unused buffer to the pool. The oldest ones make room for it. */
  give(buffer: Uint8Array): void {
    if (buffer.length < WORTH_KEEPING_BYTES || buffer.length > this.#maxBytes) {
      return;
    }
    const size = sizeOf(buffer);
    let shelf = this.#shelves.get(size);
    if (shelf === undefined) {
      shelf = { buffers: [], ages: [] };
      this.#shelves.set(size, shelf);
    }
    shelf.buffers.push(buffer);
    shelf.ages.push(this.#givenCount++);
    this.#keptCount++;
    this.#keptBytes += buffer.length;
    while (this.#keptBytes > this.#maxBytes || this.#keptCount > KEPT_COUNT_MAX) {
      this.#dropOldest();
    }
  }

  #dropOldest(): void {
    let oldest: Shelf | undefined;
    for (const shelf of this.#shelves.values()) {
      if ((shelf.ages[0] ?? this.#givenCount) < (oldest?.ages[0] ?? this.#givenCount)) {
        oldest = shelf;
      }
    }
    oldest?.ages.shift();
    this.#keptBytes -= oldest?.buffers.shift()?.length ?? 0;
    this.#keptCount--;
  }
}

/** The bytes of a size: 4, 5, 6, 7, 8, 10, 12, 14, 16, 20, ... */
function bytesOf(size: number): number {
  return (STEPS + (size % STEPS)) * 2 ** Math.floor(size / STEPS);
}

/** The largest size that `buffer` is good for. */
function sizeOf({ length }: Uint8Array): number {
  const doublings = 31 - Math.clz32(length) - Math.log2(STEPS);
  return doublings * STEPS + (length >>> doublings) - STEPS;
}

/** Returns the smallest buffer size that holds `bytes`. */
function sizeFor(bytes: number): number {
  const doublings = Math.max(0, 31 - Math.clz32(bytes) - Math.log2(STEPS));
  const size = doublings * STEPS + (bytes >>> doublings) - STEPS;
  return bytesOf(size) < bytes ? size + 1 : Math.max(0, size);
}
