// The downloaded blocks of all tiered logs of a broker, within a fixed amount of memory.
// That memory is reused, because fresh megabytes for each block cause full garbage collections.

import type { Offset } from "@millrace/protocol";
import { type AbortSignalLike, Budget, BufferPool, type Clock, Mutex } from "@millrace/runtime";
import { Hold } from "@millrace/storage";
import type { DownloadKind, WholeLog } from "../../../partitions/whole-log.js";
import type { OpenBlock, PlacedBlock } from "../archive/blocks.js";

const CAPACITY_BYTES = new Budget("tier.cache.bytes", 64 * 1024 * 1024);
/** The memory of evicted blocks that is kept for the next downloads. */
const FREE_BYTES_MAX = 12 * 1024 * 1024;
/** A smaller block counts as this size, which bounds the number of entries. */
const WEIGHT_MIN = 256 * 1024;
/** A new block stays until it is read, at most this long. More readers than blocks take turns. */
const RESERVED_MS = 2_000;
const ROOM_POLL_MS = 5;
const IDLE_MS = 60_000;

export interface CachedBlock {
  readonly log: WholeLog;
  /** A new leadership may have other records at the same offsets. */
  readonly leaderEpoch: number;
  readonly place: PlacedBlock;
  /** Rejects if the download fails. */
  readonly loaded: Promise<OpenBlock>;
  block: OpenBlock | undefined;
  /** The cache's share in the block's memory, until the eviction. Each reader takes another. */
  hold: Hold | undefined;
  /** It is 0 once a reader has reached the block's end. */
  reservedUntilMs: number;
  usedMs: number;
  /** The blocks after this one were requested. */
  isFollowed: boolean;
  /** The last look-up in this block, and how many in a row have moved forward. */
  readonly lookUps: { offset: Offset; forwardCount: number };
}

type Download = (into: Uint8Array) => Promise<OpenBlock>;

const weightOf = ({ sizeBytes }: PlacedBlock): number => Math.max(WEIGHT_MIN, sizeBytes);

const isRead = ({ reservedUntilMs }: CachedBlock): boolean => reservedUntilMs === 0;

export class BlockCache {
  readonly #clock: Clock;
  readonly #buffers = new BufferPool({ maxFreeBytes: FREE_BYTES_MAX });
  readonly #signal: AbortSignalLike;
  readonly #entries = new Set<CachedBlock>();
  /** Orders the downloads that wait for memory. */
  readonly #waiting = new Mutex();

  constructor(clock: Clock, signal: AbortSignalLike) {
    this.#clock = clock;
    this.#signal = signal;
  }

  /** The memory that a download can take without displacing an unread block. */
  get spareBytes(): number {
    let bytes = CAPACITY_BYTES.limit;
    for (const entry of this.#entries) {
      bytes -= isRead(entry) ? 0 : weightOf(entry.place);
    }
    return bytes;
  }

  /** Returns the entry that covers the offset; its download may be in progress. */
  find(log: WholeLog, offset: Offset): CachedBlock | undefined {
    for (const entry of this.#entries) {
      const { endOffset, startOffset } = entry.place;
      const covers = entry.log === log && startOffset <= offset && offset < endOffset;
      if (covers && entry.leaderEpoch === log.leaderEpoch) {
        entry.usedMs = this.#clock.monotonicMs();
        return entry;
      }
    }
    return undefined;
  }

  /** Starts the download when there is memory for it. */
  add(
    log: WholeLog,
    place: PlacedBlock,
    download: Download,
    kind: DownloadKind = "demand",
  ): Promise<CachedBlock> {
    return this.#waiting.run(async () => {
      for (;;) {
        const entry = this.#admit(log, place, download, kind);
        if (entry !== undefined) {
          return entry;
        }
        await this.#clock.sleep(ROOM_POLL_MS, this.#signal);
      }
    });
  }

  /** Starts the download only if no reader waits for memory. */
  prefetch(log: WholeLog, place: PlacedBlock, download: Download): void {
    if (!this.#waiting.isTaken) {
      this.#admit(log, place, download, "prefetch");
    }
  }

  dropIdle(): void {
    const idleSinceMs = this.#clock.monotonicMs() - IDLE_MS;
    for (const entry of this.#entries) {
      if (entry.block !== undefined && entry.usedMs < idleSinceMs) {
        this.#evict(entry);
      }
    }
  }

  #admit(
    log: WholeLog,
    place: PlacedBlock,
    download: Download,
    kind: DownloadKind,
  ): CachedBlock | undefined {
    const known = this.find(log, place.endOffset - 1);
    if (known?.place.name === place.name) {
      return known;
    }
    if (!this.#makeRoom(weightOf(place), kind)) {
      return undefined;
    }
    const buffer = this.#buffers.take(place.sizeBytes);
    const entry: CachedBlock = {
      log,
      leaderEpoch: log.leaderEpoch,
      place,
      loaded: download(buffer.bytes),
      block: undefined,
      hold: Hold.of(buffer),
      reservedUntilMs: Number.POSITIVE_INFINITY,
      usedMs: this.#clock.monotonicMs(),
      isFollowed: false,
      lookUps: { offset: -1, forwardCount: 0 },
    };
    this.#entries.add(entry);
    entry.loaded.then(
      (block) => {
        entry.block = block;
        entry.reservedUntilMs = this.#clock.monotonicMs() + RESERVED_MS;
      },
      // The reader reports the failure. The store may still write to the memory, so it is not reused.
      () => this.#entries.delete(entry),
    );
    return entry;
  }

  #evict(entry: CachedBlock): void {
    this.#entries.delete(entry);
    entry.hold?.release();
    entry.hold = undefined;
  }

  /**
   * Evicts the least recently used blocks. A prefetch begins with those that were read to their end.
   * A demand does not, and so frees the blocks of readers that have left. An empty cache takes a
   * block of any size.
   */
  #makeRoom(bytes: number, kind: DownloadKind): boolean {
    const nowMs = this.#clock.monotonicMs();
    const rankOf = (entry: CachedBlock): number => Number(kind === "prefetch" && !isRead(entry));
    const entries = [...this.#entries].sort(
      (one, other) => rankOf(one) - rankOf(other) || one.usedMs - other.usedMs,
    );
    let neededBytes = entries.reduce((sum, { place }) => sum + weightOf(place), bytes);
    for (const entry of entries) {
      if (neededBytes > CAPACITY_BYTES.limit && entry.reservedUntilMs <= nowMs) {
        this.#evict(entry);
        neededBytes -= weightOf(entry.place);
      }
    }
    return neededBytes <= CAPACITY_BYTES.limit || this.#entries.size === 0;
  }
}
