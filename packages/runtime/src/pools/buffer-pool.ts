// Memory that is used again: a fresh megabyte for every read or message costs page faults and the
// collector's attention. A caller may release a buffer once it is no longer read. A buffer that is
// never released is garbage-collected. Keeps what was given back, within a bound; how much is out
// is the takers' concern.

import type { Clock } from "../clock.js";

/** Buffers are whole multiples of this, so that requests of about the same size share them. */
const GRAIN_BYTES = 8 * 1024;
/** Larger buffers have a larger grain: there are this many sizes for each doubling. */
const SIZES_PER_DOUBLING = 8;
/** Less is few bytes of garbage, and a buffer for it would be mostly waste. */
const LEAST_BYTES = 2 * GRAIN_BYTES;
/**
 * A free buffer may be so much larger than asked for; one that was made for that length always
 * fits.
 */
const WASTE_MAX = 1.5;
/** A free buffer is dropped after this many releases of others: the load has no use for it. */
const IDLE_RELEASES_MAX = 2_048;
/** With a clock, a buffer is also dropped once it has been free for this long, or up to twice as long. */
const IDLE_MS = 3_000;
/** No byte of a record batch's magic, no length and no text. */
const SPOILED = 0xdb;

export interface PooledBuffer {
  /** As long as asked for; holds whatever was put into it last. */
  readonly bytes: Uint8Array;
  /**
   * Returns the memory to the pool. `bytes` must not be read afterwards. A second call does
   * nothing.
   */
  readonly release: () => void;
}

export interface BufferPoolOptions {
  /** The limit for released buffers. 0: nothing is reused. */
  readonly maxFreeBytes: number;
  /**
   * For tests: a buffer of any size is overwritten when it is given back, and not used again. This
   * exposes a use after release. Default false.
   */
  readonly spoils?: boolean | undefined;
  /** Lets an idle pool drop its buffers. */
  readonly clock?: Pick<Clock, "setTimer"> | undefined;
}

interface FreeBuffer {
  readonly memory: ArrayBuffer;
  /** The memory's length, so that a search need not touch each buffer. */
  readonly sizeBytes: number;
  readonly releaseNumber: number;
}

function roundedUp(length: number): number {
  const grain = Math.max(GRAIN_BYTES, 2 ** Math.floor(Math.log2(length)) / SIZES_PER_DOUBLING);
  return Math.ceil(length / grain) * grain;
}

export class BufferPool {
  readonly #maxFreeBytes: number;
  readonly #spoils: boolean;
  readonly #clock: BufferPoolOptions["clock"];
  /** Oldest first. */
  readonly #free: FreeBuffer[] = [];
  #releaseCount = 0;
  #freeBytes = 0;
  #takenBytes = 0;
  #isExpiryPlanned = false;

  constructor({ clock, maxFreeBytes, spoils = false }: BufferPoolOptions) {
    this.#clock = clock;
    this.#maxFreeBytes = maxFreeBytes;
    this.#spoils = spoils;
  }

  get freeBytes(): number {
    return this.#freeBytes;
  }

  /** The bytes of unreleased buffers, including those that never will be released. */
  get takenBytes(): number {
    return this.#takenBytes;
  }

  /** Whether buffers of this length are kept. */
  keeps(length: number): boolean {
    return length >= LEAST_BYTES && this.#maxFreeBytes > 0 && !this.#spoils;
  }

  take(length: number): PooledBuffer {
    if (!this.keeps(length)) {
      return this.#lend(new ArrayBuffer(length), length);
    }
    return this.takeFree(length) ?? this.#lend(new ArrayBuffer(roundedUp(length)), length);
  }

  /**
   * Returns the most recently used free buffer of a fitting size: its pages are mapped, and perhaps
   * in the processor's cache.
   */
  takeFree(length: number): PooledBuffer | undefined {
    const found = this.#free.findLastIndex(
      ({ sizeBytes }) => sizeBytes >= length && sizeBytes <= length * WASTE_MAX,
    );
    const memory = found < 0 ? undefined : this.#free.splice(found, 1)[0]?.memory;
    if (memory === undefined) {
      return undefined;
    }
    this.#freeBytes -= memory.byteLength;
    return this.#lend(memory, length);
  }

  #lend(memory: ArrayBuffer, length: number): PooledBuffer {
    this.#takenBytes += memory.byteLength;
    let isOut = true;
    return {
      bytes: new Uint8Array(memory, 0, length),
      release: () => {
        if (isOut) {
          isOut = false;
          this.#takenBytes -= memory.byteLength;
          this.#takeBack(memory, length);
        }
      },
    };
  }

  #takeBack(memory: ArrayBuffer, length: number): void {
    if (this.#spoils) {
      new Uint8Array(memory).fill(SPOILED);
    } else if (this.keeps(length)) {
      this.#free.push({
        memory,
        sizeBytes: memory.byteLength,
        releaseNumber: ++this.#releaseCount,
      });
      this.#freeBytes += memory.byteLength;
      this.#trim(this.#releaseCount - IDLE_RELEASES_MAX);
    }
  }

  /** Drops the oldest buffers: those beyond the limit, and those from before the release with this number. */
  #trim(keptFrom: number): void {
    while (
      this.#freeBytes > this.#maxFreeBytes ||
      (this.#free[0]?.releaseNumber ?? keptFrom) < keptFrom
    ) {
      this.#freeBytes -= this.#free.shift()?.sizeBytes ?? 0;
    }
    if (this.#clock !== undefined && this.#freeBytes > 0 && !this.#isExpiryPlanned) {
      const nextRelease = this.#releaseCount + 1;
      this.#isExpiryPlanned = true;
      this.#clock.setTimer(IDLE_MS, () => {
        this.#isExpiryPlanned = false;
        this.#trim(nextRelease);
      });
    }
  }
}
