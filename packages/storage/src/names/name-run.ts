// The part of an index that one file holds. A query reads one page of the filter. Only if that lets
// the hash pass does it search the fences, and read the entries that they point to.

import { forEachBounded } from "../files/for-each-bounded.js";
import { FIELDS, HASH, kindOf, OFFSET, SECOND, type SortedEntries, secondOf } from "./entries.js";
import type { Matches, NameAge, NameQuery } from "./name-types.js";
import { CachedPages, type PageCache } from "./page-cache.js";
import { RunFile, type RunFiles } from "./run-file.js";
import {
  blockOf,
  deltaAt,
  firstBitOf,
  hashAt,
  mayBeInBlock,
  PAGE_BYTES,
  PAGE_ENTRIES,
  PERIODS,
  pageOfBlock,
  pagesFor,
  periodSeconds,
  type RunHeader,
  secondAt,
  viewOf,
} from "./run-format.js";

/** The size of a read in a merge, and of a read of the filter for many hashes. */
const CHUNK_PAGES = 32;
const READS_AT_ONCE = 4;
/** The candidates of the latest `find`, which uses them before it returns. */
const scratch = new Int32Array(4096);

export interface RunContext extends RunFiles {
  /** Caches the pages of filters and fences, which every query needs. */
  readonly filterCache: PageCache;
  readonly entryCache: PageCache;
}

export class NameRun {
  readonly header: RunHeader;
  readonly from: number;
  readonly to: number;
  readonly count: number;
  readonly maxSecond: number;
  readonly file: RunFile;
  readonly #filterPages: number;
  /** One bit for each kind that has entries. */
  readonly #kinds: number;
  readonly #filterCache: CachedPages;
  readonly #entryCache: CachedPages;

  constructor(context: RunContext, path: string, header: RunHeader) {
    this.header = header;
    this.from = header.from;
    this.to = header.to;
    this.count = header.count;
    this.maxSecond = header.maxSecond;
    this.file = new RunFile(context, path, header.salt);
    this.#filterPages = header.filterPages;
    this.#kinds = header.counts.reduce(
      (bits, count, at) => (count > 0 ? bits | (1 << Math.floor(at / PERIODS)) : bits),
      0,
    );
    this.#filterCache = new CachedPages(context.filterCache);
    this.#entryCache = new CachedPages(context.entryCache);
  }

  /** The bytes of memory that it takes. */
  get sizeBytes(): number {
    return this.#filterCache.sizeBytes + this.#entryCache.sizeBytes;
  }

  hasKind(kind: number): boolean {
    return (this.#kinds & (1 << kind)) !== 0;
  }

  /** Answers from memory: true also if the filter's page is not there. */
  mayHave(hash: number): boolean {
    if (!this.hasKind(kindOf(hash))) {
      return false;
    }
    const block = blockOf(hash, this.#filterPages);
    const page = this.#filterCache.get(1 + pageOfBlock(block));
    return page === undefined || mayBeInBlock(page, block, hash);
  }

  /** @throws RunDamage (as a rejection) */
  find(hashes: readonly number[], query: NameQuery): Matches | Promise<Matches> {
    const places: number[] = [];
    for (const place of this.#candidates(hashes)) {
      if (this.mayHave(hashes[place] as number)) {
        places.push(place);
      }
    }
    return places.length === 0 ? new Map() : this.#findAt(places, hashes, query);
  }

  /** @throws RunDamage */
  async findLast(hash: number, before: number): Promise<number | undefined> {
    this.file.enter();
    try {
      const [passes] = await this.passFilter([hash]);
      if (passes !== true) {
        return undefined;
      }
      const delta = before - this.from;
      const index = await this.#firstPageOf(hash, delta);
      const number = 1 + this.#filterPages + index;
      const page = this.#entryCache.get(number) ?? (await this.#load(this.#entryCache, number, 1));
      let slot = Math.min(PAGE_ENTRIES, this.count - index * PAGE_ENTRIES) - 1;
      while (slot >= 0 && !isBefore(page, slot, hash, delta)) {
        slot--;
      }
      return slot >= 0 && hashAt(page, slot) === hash ? this.from + deltaAt(page, slot) : undefined;
    } finally {
      this.file.leave();
    }
  }

  ages(kind: number): NameAge[] {
    const { counts, minSecond } = this.header;
    const seconds = periodSeconds(this.header);
    return Array.from(counts.subarray(kind * PERIODS, (kind + 1) * PERIODS), (count, period) => ({
      timeMs: (minSecond + period * seconds - 1) * 1000,
      count,
    })).filter(({ count }) => count > 0);
  }

  /**
   * Yields all entries.
   * @throws RunDamage
   */
  async *entries(): SortedEntries {
    const pageCount = pagesFor(this.count);
    const chunkPages = Math.min(CHUNK_PAGES, pageCount);
    const bytes = new Uint8Array(chunkPages * PAGE_BYTES);
    const entries = new Float64Array(chunkPages * PAGE_ENTRIES * FIELDS);
    for (let first = 0; first < pageCount; first += chunkPages) {
      const target = bytes.subarray(0, (pageCount - first) * PAGE_BYTES);
      this.file.enter();
      const pages = await this.file
        .read(1 + this.#filterPages + first, target)
        .finally(() => this.file.leave());
      this.#decode(pages, entries);
      yield entries.subarray(0, (this.count - first * PAGE_ENTRIES) * FIELDS);
    }
  }

  /** Waits for the last reader, and frees the memory. */
  async close(): Promise<void> {
    await this.file.close();
    this.#filterCache.clear();
    this.#entryCache.clear();
  }

  /**
   * Returns the places of the hashes that pass the filter's first word, about a fifth. No branch
   * depends on that word, so the processor fetches many of them from memory at once.
   */
  #candidates(hashes: readonly number[]): Int32Array {
    const places = hashes.length <= scratch.length ? scratch : new Int32Array(hashes.length);
    const [filterPages, cache] = [this.#filterPages, this.#filterCache];
    let count = 0;
    for (let place = 0; place < hashes.length; place++) {
      const hash = hashes[place] as number;
      if (this.hasKind(kindOf(hash))) {
        const block = blockOf(hash, filterPages);
        const page = cache.get(1 + pageOfBlock(block));
        places[count] = place;
        count += page === undefined ? 1 : firstBitOf(page, block, hash);
      }
    }
    return places.subarray(0, count);
  }

  #decode(pages: readonly Uint8Array[], entries: Float64Array): void {
    let at = 0;
    for (const page of pages.map(viewOf)) {
      for (let slot = 0; slot < PAGE_ENTRIES; slot++, at += FIELDS) {
        entries[at + HASH] = hashAt(page, slot);
        entries[at + OFFSET] = this.from + deltaAt(page, slot);
        entries[at + SECOND] = secondAt(page, slot);
      }
    }
  }

  async #findAt(places: number[], hashes: readonly number[], query: NameQuery): Promise<Matches> {
    const matches: Matches = new Map();
    const hashOf = (place: number): number => hashes[place] as number;
    this.file.enter();
    try {
      places.sort((one, other) => hashOf(one) - hashOf(other));
      const passes = await this.passFilter(places.map(hashOf));
      const passed = places.filter((_, index) => passes[index]);
      await forEachBounded(passed, READS_AT_ONCE, async (place) => {
        const offsets = await this.#offsetsOf(hashOf(place), query);
        if (offsets.length > 0) {
          matches.set(place, offsets);
        }
      });
    } finally {
      this.file.leave();
    }
    return matches;
  }

  /** Resolves to whether the filter lets each of the rising hashes pass. The caller has entered the file. */
  async passFilter(hashes: readonly number[]): Promise<boolean[]> {
    // If the hashes need many of the pages, few large reads are cheaper.
    const pagesPerRead = hashes.length * 8 > this.#filterPages ? CHUNK_PAGES : 1;
    const passes: boolean[] = [];
    for (const hash of hashes) {
      const block = blockOf(hash, this.#filterPages);
      const index = pageOfBlock(block);
      const count = Math.min(pagesPerRead, this.#filterPages - index);
      const page =
        this.#filterCache.get(1 + index) ?? (await this.#load(this.#filterCache, 1 + index, count));
      passes.push(mayBeInBlock(page, block, hash));
    }
    return passes;
  }

  async #offsetsOf(hash: number, { from, limit, sinceMs }: NameQuery): Promise<number[]> {
    const offsets: number[] = [];
    const since = secondOf(sinceMs);
    const delta = from - this.from;
    for (let index = await this.#firstPageOf(hash, delta); index < pagesFor(this.count); index++) {
      const number = 1 + this.#filterPages + index;
      const page = this.#entryCache.get(number) ?? (await this.#load(this.#entryCache, number, 1));
      const slots = Math.min(PAGE_ENTRIES, this.count - index * PAGE_ENTRIES);
      for (let slot = 0; slot < slots; slot++) {
        if (hashAt(page, slot) > hash || offsets.length === limit) {
          return offsets;
        }
        if (!isBefore(page, slot, hash, delta) && secondAt(page, slot) >= since) {
          offsets.push(this.from + deltaAt(page, slot));
        }
      }
    }
    return offsets;
  }

  /** Resolves to the last page of entries that begins before the wanted entry, or else to the first. */
  async #firstPageOf(hash: number, delta: number): Promise<number> {
    const entryPages = pagesFor(this.count);
    let [low, high] = [0, entryPages - 1];
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      const number = 1 + this.#filterPages + entryPages + Math.floor(middle / PAGE_ENTRIES);
      const page =
        this.#filterCache.get(number) ?? (await this.#load(this.#filterCache, number, 1));
      if (isBefore(page, middle % PAGE_ENTRIES, hash, delta)) {
        low = middle;
      } else {
        high = middle - 1;
      }
    }
    return low;
  }

  /** Reads pages into the cache, and resolves to the first. */
  async #load(cache: CachedPages, first: number, count: number): Promise<DataView> {
    const pages = await this.file.read(first, new Uint8Array(count * PAGE_BYTES));
    // A view of a larger read would keep all of it in memory.
    const views = pages.map((page) => viewOf(count === 1 ? page : page.slice()));
    for (const [index, view] of views.entries()) {
      cache.add(first + index, view);
    }
    return views[0] as DataView;
  }
}

function isBefore(page: DataView, slot: number, hash: number, delta: number): boolean {
  const own = hashAt(page, slot);
  return own < hash || (own === hash && deltaAt(page, slot) < delta);
}
