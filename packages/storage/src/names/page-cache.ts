// Bounds the pages that the runs of a data directory keep in memory. The oldest page goes first. Pure.

import { PAGE_BYTES } from "./run-format.js";

interface CachedPage {
  readonly owner: CachedPages;
  readonly number: number;
}

export class PageCache {
  bytesMax: number;
  /** Oldest first. */
  readonly pages = new Set<CachedPage>();

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  get sizeBytes(): number {
    return this.pages.size * PAGE_BYTES;
  }
}

/** One file's share of a cache. */
export class CachedPages {
  readonly #cache: PageCache;
  readonly #pages = new Set<CachedPage>();
  /** By number. Every id that is sent looks here, and an array is quicker than a map. */
  #views: (DataView | undefined)[] = [];

  constructor(cache: PageCache) {
    this.#cache = cache;
  }

  get sizeBytes(): number {
    return this.#pages.size * PAGE_BYTES;
  }

  get(number: number): DataView | undefined {
    return this.#views[number];
  }

  add(number: number, view: DataView): void {
    if (this.#views[number] !== undefined) {
      return;
    }
    const cache = this.#cache;
    const page = { owner: this, number };
    this.#pages.add(page);
    this.#views[number] = view;
    cache.pages.add(page);
    for (const oldest of cache.pages) {
      if (cache.sizeBytes <= cache.bytesMax) {
        break;
      }
      cache.pages.delete(oldest);
      oldest.owner.#pages.delete(oldest);
      oldest.owner.#views[oldest.number] = undefined;
    }
  }

  clear(): void {
    for (const page of this.#pages) {
      this.#cache.pages.delete(page);
    }
    this.#pages.clear();
    this.#views = [];
  }
}
