// The name indexes of one data directory, with one bound on their memory. A log has no index until
// its owner opens one.

import { uuidToBytes } from "@millrace/protocol";
import { Mutex } from "@millrace/runtime";
import type { Log } from "../log/log.js";
import type { StorageRuntime } from "../storage-config.js";
import { demandRoom } from "./derived-files.js";
import { NameHash } from "./entries.js";
import type { IndexContext, IndexLimits } from "./index-context.js";
import { NameIndex } from "./name-index.js";
import type { NameSource } from "./name-types.js";
import { PageCache } from "./page-cache.js";

const MIB = 1024 * 1024;
/** A name's share of a filter and of the fences, with room for the runs that are partly older. */
const CACHED_BYTES_PER_NAME = 5;

export class NameIndexes {
  readonly hash: NameHash;
  /** A table's capacity is a power of two, and its last batch should still fit. */
  readonly limits: IndexLimits = { tableEntries: 60_000, tableBytes: 16 * MIB };
  readonly filterCache: PageCache = new PageCache(8 * MIB);
  readonly entryCache: PageCache = new PageCache(2 * MIB);
  readonly #context: IndexContext;
  readonly #indexes = new Map<Log, NameIndex>();
  #flushing: Promise<void> | undefined;

  /** @param directoryId random and lasting, so it serves as the hash's seed */
  constructor(
    runtime: StorageRuntime,
    directoryId: string,
    hasDiskRoom: () => boolean,
    openFilesMax?: number,
  ) {
    this.hash = new NameHash(uuidToBytes(directoryId));
    this.#context = {
      runtime,
      hash: this.hash,
      limits: this.limits,
      tableBytes: 0,
      filterCache: this.filterCache,
      entryCache: this.entryCache,
      openFiles: new Set(),
      openFilesMax,
      locks: { reading: new Mutex(), storing: new Mutex(), merging: new Mutex() },
      hasDiskRoom,
      flushLargestTables: () => this.#flushLargestTables(),
    };
  }

  /** The memory of all indexes. */
  get sizeBytes(): number {
    const { entryCache, filterCache, tableBytes } = this.#context;
    return tableBytes + filterCache.sizeBytes + entryCache.sizeBytes;
  }

  /** Lets the cache grow until it holds the filters of this many names. */
  cacheFiltersOf(names: number): void {
    const { filterCache } = this.#context;
    filterCache.bytesMax = Math.max(filterCache.bytesMax, names * CACHED_BYTES_PER_NAME);
  }

  /** For another file that is derived from the log. @throws MillraceError `STORAGE_FULL` */
  demandRoom(log: Log, bytes: number): Promise<void> {
    return demandRoom(this.#context, log, bytes);
  }

  /** Returns the log's index. It reads nothing before its first use. */
  open(log: Log, source: NameSource): NameIndex {
    let index = this.#indexes.get(log);
    if (index === undefined) {
      index = new NameIndex(log, source, this.#context);
      this.#indexes.set(log, index);
      log.attach(index);
    }
    return index;
  }

  /** The owner calls it about once a second, and need not wait for it. Never rejects. */
  async maintain(): Promise<void> {
    for (const file of this.#context.openFiles) {
      file.closeIfIdle();
    }
    for (const [log, index] of this.#indexes) {
      if (index.isClosed) {
        this.#indexes.delete(log);
      }
    }
    await Promise.all(this.#usable().map((index) => index.maintain()));
  }

  #usable(): NameIndex[] {
    return [...this.#indexes].flatMap(([log, index]) =>
      log.state === "offline" || index.isClosed ? [] : index,
    );
  }

  #flushLargestTables(): Promise<void> {
    if (this.#flushing === undefined) {
      this.#flushing = this.#storeLargest().finally(() => {
        this.#flushing = undefined;
      });
      // Each index reports its own failure.
      this.#flushing.catch(() => undefined);
    }
    return this.#flushing;
  }

  /** Stores the largest tables. An index that fails is passed over, as long as the others make room. */
  async #storeLargest(): Promise<void> {
    const isRelieved = (): boolean => this.#context.tableBytes <= this.limits.tableBytes;
    const bySize = this.#usable()
      .map((index) => ({ index, bytes: index.tableBytes }))
      .filter(({ bytes }) => bytes > 0)
      .sort((one, other) => other.bytes - one.bytes);
    const failures: unknown[] = [];
    for (const { index } of bySize) {
      await index.storeTables().catch((error: unknown) => failures.push(error));
      if (isRelieved()) {
        return;
      }
    }
    if (failures.length > 0) {
      throw failures[0];
    }
  }
}
