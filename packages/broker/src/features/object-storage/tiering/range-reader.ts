// Downloads single batches of the blocks whose layout is known. Neighbours that are wanted together share a GET.

import { batchHeaders, type Offset } from "@millrace/protocol";
import { Budget } from "@millrace/runtime";
import type { WholeSlice } from "../../../partitions/whole-log.js";
import { KeyedSemaphore } from "../../../util/keyed-semaphore.js";
import type { PartitionFolder } from "../archive/archive.js";
import { type BatchRange, type BlockLayouts, blockKey } from "../archive/block-layouts.js";
import type { PlacedBlock } from "../archive/blocks.js";
import { SizedCache } from "../archive/sized-cache.js";
import type { BackupContext } from "../uploads/uploader.js";

/** The append that follows a read, and the repeat of a request, find their ranges in memory. */
const CACHE_BYTES = new Budget("tier.ranges.bytes", 8 * 1024 * 1024);
const DOWNLOADS_AT_ONCE = new Budget("tier.ranges.downloads", 64);
/**
 * A reader gets this many ranges in one round trip. Beyond them the whole block is quicker, because
 * it takes one round trip too, and the next blocks can be fetched meanwhile.
 */
export const RANGES_PER_BLOCK = new Budget("tier.ranges.per.block", 8);
const PERIOD_MS = 5_000;

/** Adjacent ranges of a block, whose download has not begun. */
interface JoinedRange {
  start: number;
  end: number;
  readonly bytes: Promise<Uint8Array>;
}

export class RangeReader {
  readonly #layouts: BlockLayouts;
  readonly #context: BackupContext;
  readonly #cache = new SizedCache<Uint8Array>(CACHE_BYTES, ({ length }) => length);
  readonly #downloads = new Map<string, Promise<Uint8Array | undefined>>();
  /** By block. */
  readonly #unsent = new Map<string, Set<JoinedRange>>();
  readonly #slots = new KeyedSemaphore<"store">(DOWNLOADS_AT_ONCE.limit);
  /** The downloads from each block since `#countedSinceMs`. */
  readonly #counts = new Map<string, number>();
  #countedSinceMs = 0;

  constructor(context: BackupContext, layouts: BlockLayouts) {
    this.#context = context;
    this.#layouts = layouts;
  }

  /**
   * Resolves to the verified batch with the offset, or to undefined if the caller must read the
   * whole block. That read also reports any damage.
   * @throws ObjectStoreError
   */
  async read(
    block: PartitionFolder & PlacedBlock,
    offset: Offset,
    onDownloaded: (bytes: number) => void,
  ): Promise<WholeSlice | undefined> {
    const range = this.#layouts.rangeAt(block, offset);
    if (range === undefined) {
      return undefined;
    }
    const key = `${blockKey(block)}+${range.position}+${range.length}`;
    const cached = this.#cache.get(key);
    if (cached === undefined && !this.#downloads.has(key) && this.#admits(block)) {
      const download = this.#download(block, range, onDownloaded).finally(() =>
        this.#downloads.delete(key),
      );
      this.#downloads.set(key, download);
    }
    const bytes = cached ?? (await this.#downloads.get(key));
    if (bytes === undefined) {
      return undefined;
    }
    this.#cache.set(key, bytes);
    return batchAt(bytes, offset, range);
  }

  /** Counts a download, and returns whether the block is still read in ranges. */
  #admits(block: PlacedBlock): boolean {
    const nowMs = this.#context.broker.runtime.clock.monotonicMs();
    if (nowMs - this.#countedSinceMs >= PERIOD_MS) {
      this.#countedSinceMs = nowMs;
      this.#counts.clear();
    }
    const count = (this.#counts.get(blockKey(block)) ?? 0) + 1;
    this.#counts.set(blockKey(block), count);
    return count <= RANGES_PER_BLOCK.limit;
  }

  /** Returns the download that brings these bytes. It waits for one turn of the event loop, and for a slot. */
  #join(block: PartitionFolder & PlacedBlock, start: number, end: number): JoinedRange {
    const key = blockKey(block);
    const unsent = this.#unsent.get(key) ?? new Set();
    const neighbour = [...unsent].find((other) => start <= other.end && other.start <= end);
    if (neighbour !== undefined) {
      neighbour.start = Math.min(neighbour.start, start);
      neighbour.end = Math.max(neighbour.end, end);
      return neighbour;
    }
    const send = async (): Promise<Uint8Array> => {
      unsent.delete(joined);
      if (unsent.size === 0) {
        this.#unsent.delete(key);
      }
      const length = joined.end - joined.start;
      const part = {
        position: block.position + joined.start,
        length,
        into: new Uint8Array(length),
      };
      return await (await this.#context.openArchive()).readUnverified(block, block.name, part);
    };
    const turn = new Promise<void>((resolve) => this.#context.broker.runtime.clock.defer(resolve));
    const joined: JoinedRange = {
      start,
      end,
      bytes: turn.then(() => this.#slots.run("store", send)),
    };
    this.#unsent.set(key, unsent.add(joined));
    return joined;
  }

  async #download(
    block: PartitionFolder & PlacedBlock,
    { crcAfter, crcBefore, length, position }: BatchRange,
    onDownloaded: (bytes: number) => void,
  ): Promise<Uint8Array | undefined> {
    const joined = this.#join(block, position, position + length);
    const all = await joined.bytes;
    // The cache counts each range by itself, so it gets a copy.
    const bytes = all.slice(position - joined.start, position - joined.start + length);
    const archive = await this.#context.openArchive();
    if (bytes.length !== length || (await archive.crc(bytes, crcBefore)) !== crcAfter) {
      this.#layouts.forget(block);
      return undefined;
    }
    onDownloaded(length);
    return bytes;
  }
}

function batchAt(
  bytes: Uint8Array,
  offset: Offset,
  { abortedOffsets }: BatchRange,
): WholeSlice | undefined {
  for (const { header, position } of batchHeaders(bytes)) {
    const { lastOffset, sizeBytes } = header;
    if (lastOffset >= offset) {
      return {
        chunks: [bytes.subarray(position, position + sizeBytes)],
        sizeBytes,
        nextOffset: lastOffset + 1,
        aborted: { has: (_producerId, at) => abortedOffsets.has(at) },
      };
    }
  }
  return undefined;
}
