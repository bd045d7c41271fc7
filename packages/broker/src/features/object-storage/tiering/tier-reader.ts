// Reads tiered records. A miss starts a download, and its end wakes the partition's readers.

import { isMillraceError, MillraceError, type Offset } from "@millrace/protocol";
import { firstIndexWhere } from "@millrace/runtime";
import type { ReadOptions } from "@millrace/storage";
import { visibleSlice } from "@millrace/storage";
import type {
  DownloadKind,
  RemoteState,
  WholeLog,
  WholeSlice,
} from "../../../partitions/whole-log.js";
import { type PartitionFolder, withDamageEnd } from "../archive/archive.js";
import type { BlockLayouts } from "../archive/block-layouts.js";
import { BLOCK_BYTES, type OpenBlock, openBlock, type PlacedBlock } from "../archive/blocks.js";
import type { BackupContext } from "../uploads/uploader.js";
import { BlockCache, type CachedBlock } from "./block-cache.js";
import { LookUpWaits } from "./look-up-waits.js";
import { RANGES_PER_BLOCK, RangeReader } from "./range-reader.js";
import type { ReadFaults } from "./read-faults.js";
import { type BlockQuery, TierIndex } from "./tier-index.js";

const BLOCKS_AHEAD = 2;
/** A failed download is repeated after this time, if a reader still asks. */
const RETRY_MS = 1_000;
const FAILURE_KEPT_MS = 60_000;

/** The download for one offset. After a failure readers get the error until an attempt succeeds. */
type Load =
  | { readonly state: "loading"; readonly attempt: Promise<CachedBlock> }
  | { readonly state: "failed"; readonly error: unknown; readonly atMs: number }
  | { readonly state: "retrying"; readonly error: unknown };

const keyOf = ({ local }: WholeLog, offset: Offset): string =>
  `${local.topicId}-${local.partition}@${offset}`;

const folderOf = ({ copy, local }: WholeLog): PartitionFolder => ({
  generation: copy?.generation ?? "",
  topicId: local.topicId,
  partition: local.partition,
});

export class TierReader {
  readonly faults: ReadFaults;
  downloadedBytes = 0;
  readonly #context: BackupContext;
  readonly #cache: BlockCache;
  readonly #layouts: BlockLayouts;
  readonly #ranges: RangeReader;
  readonly #lookUps: LookUpWaits;
  readonly #index = new TierIndex();
  readonly #loads = new Map<string, Load>();
  /** The blocks that are requested, and have no place in the cache yet. */
  #requestCount = 0;

  constructor(context: BackupContext, faults: ReadFaults, layouts: BlockLayouts) {
    this.#context = context;
    this.#cache = new BlockCache(context.broker.runtime.clock, context.signal);
    this.#lookUps = new LookUpWaits(context.broker.runtime.clock);
    this.#layouts = layouts;
    this.#ranges = new RangeReader(context, layouts);
    this.faults = faults;
  }

  prepare(log: WholeLog, offset: Offset, kind: DownloadKind): RemoteState {
    const cached = this.#cache.find(log, offset);
    if (cached?.block !== undefined) {
      return "ready";
    }
    const isNew = cached === undefined && !this.#loads.has(keyOf(log, offset));
    if (isNew && kind === "prefetch" && !this.#hasSpareRoom(BLOCK_BYTES.limit)) {
      return "deferred";
    }
    return this.#load(log, offset, kind).state === "loading" ? "loading" : "failed";
  }

  read(log: WholeLog, options: ReadOptions): WholeSlice | Promise<WholeSlice> {
    const cached = this.#cache.find(log, options.offset);
    const slice = cached && this.#slice(cached, options);
    if (slice !== undefined) {
      return slice;
    }
    return options.isLookUp === true ? this.#lookUp(log, options) : this.#readBlock(log, options);
  }

  /** Returns the block at an offset. Unlike `read`, it makes a new attempt after a failure. */
  async block(log: WholeLog, offset: Offset): Promise<OpenBlock> {
    const entry = await this.#fetch(log, offset, "demand");
    entry.reservedUntilMs = 0;
    // This share is never released, so the caller may keep the block.
    const hold = entry.hold?.another();
    return await (hold === undefined ? this.block(log, offset) : entry.loaded);
  }

  /** Yields the tier's blocks that match, without downloading them. */
  async *blocks(log: WholeLog, query: BlockQuery): AsyncGenerator<PlacedBlock> {
    const read = { offset: query.fromOffset, manifest: log.copy?.manifest?.name };
    try {
      yield* this.#blocks(log, query);
    } catch (error) {
      throw await this.faults.failed(log, read, error);
    }
  }

  /** Frees the memory that no reader has used for a while. */
  sweep(): void {
    this.#cache.dropIdle();
    this.faults.review();
    for (const [key, load] of this.#loads) {
      if (load.state === "failed" && this.#nowMs - load.atMs > FAILURE_KEPT_MS) {
        this.#loads.delete(key);
      }
    }
  }

  get #nowMs(): number {
    return this.#context.broker.runtime.clock.monotonicMs();
  }

  #hasSpareRoom(bytes: number): boolean {
    return this.#cache.spareBytes - this.#requestCount * BLOCK_BYTES.limit >= bytes;
  }

  #readBlock(log: WholeLog, options: ReadOptions): Promise<WholeSlice> {
    const load = this.#load(log, options.offset, "demand");
    if (load.state !== "loading") {
      throw load.error;
    }
    return load.attempt.then((entry) => {
      return this.#slice(entry, options) ?? this.#readBlock(log, options);
    });
  }

  async #lookUp(log: WholeLog, { endOffset, offset }: ReadOptions): Promise<WholeSlice> {
    const oneBatch = { offset, endOffset, maxBytes: 1, minOneBatch: true, isLookUp: true };
    try {
      return await this.#lookUps.run(
        `${keyOf(log, offset)}/${log.leaderEpoch}`,
        async () =>
          (await this.#readRange(log, offset)) ?? detached(await this.#readBlock(log, oneBatch)),
      );
    } catch (error) {
      if (isMillraceError(error) && error.code === "KEY_PENDING") {
        this.faults.delayed(log);
      }
      throw error;
    }
  }

  /** Resolves to undefined if the look-up needs the whole block. */
  async #readRange(log: WholeLog, offset: Offset): Promise<WholeSlice | undefined> {
    // The block is on its way, or its read keeps a failure for the readers that ask again.
    if (this.#loads.has(keyOf(log, offset)) || this.#cache.find(log, offset) !== undefined) {
      return undefined;
    }
    const read = { offset, manifest: log.copy?.manifest?.name };
    try {
      const block = { ...folderOf(log), ...(await this.#blockAt(log, offset)) };
      return await this.#ranges.read(block, offset, (bytes) => this.#noteDownloaded(log, bytes));
    } catch (error) {
      throw await this.faults.failed(log, read, error);
    }
  }

  #noteDownloaded(log: WholeLog, bytes: number): void {
    this.downloadedBytes += bytes;
    this.faults.reached(log);
    this.#lookUps.noteDownloaded();
  }

  #load(log: WholeLog, offset: Offset, kind: DownloadKind): Load {
    const key = keyOf(log, offset);
    const known = this.#loads.get(key);
    if (known !== undefined && (known.state !== "failed" || this.#nowMs - known.atMs < RETRY_MS)) {
      return known;
    }
    const attempt = this.#fetch(log, offset, kind);
    const load: Load =
      known === undefined
        ? { state: "loading", attempt }
        : { state: "retrying", error: known.error };
    this.#loads.set(key, load);
    void attempt
      .then(
        () => this.#loads.delete(key),
        (error: unknown) => this.#loads.set(key, { state: "failed", error, atMs: this.#nowMs }),
      )
      .then(log.notify);
    return load;
  }

  /** Resolves when the offset's block is in the cache. */
  async #fetch(log: WholeLog, offset: Offset, kind: DownloadKind): Promise<CachedBlock> {
    const read = { offset, manifest: log.copy?.manifest?.name };
    try {
      const entry = this.#cache.find(log, offset) ?? (await this.#request(log, offset, kind));
      await entry.loaded;
      this.faults.succeeded(log, entry.place);
      return entry;
    } catch (error) {
      throw await this.faults.failed(log, read, error);
    }
  }

  async #request(log: WholeLog, offset: Offset, kind: DownloadKind): Promise<CachedBlock> {
    this.#requestCount++;
    try {
      const place = await this.#blockAt(log, offset);
      return await this.#cache.add(log, place, (into) => this.#download(log, place, into), kind);
    } finally {
      this.#requestCount--;
    }
  }

  async #blockAt(log: WholeLog, offset: Offset): Promise<PlacedBlock> {
    for await (const place of this.#blocks(log, { fromOffset: offset, toOffset: offset + 1 })) {
      return place;
    }
    throw new MillraceError("OFFSET_NOT_AVAILABLE", "the tier does not have the offset yet");
  }

  async *#blocks({ copy, local }: WholeLog, query: BlockQuery): AsyncGenerator<PlacedBlock> {
    if (copy !== undefined) {
      const place = { ...copy, topicId: local.topicId, partition: local.partition };
      const toOffset = Math.min(query.toOffset, copy.tier.endOffset);
      yield* this.#index.blocks(await this.#context.openArchive(), place, { ...query, toOffset });
    }
  }

  async #download(log: WholeLog, block: PlacedBlock, into: Uint8Array): Promise<OpenBlock> {
    const archive = await this.#context.openArchive();
    const part = { position: block.position, into };
    const bytes = await archive.read(folderOf(log), block, part).catch((error: unknown) => {
      throw withDamageEnd(error, block.endOffset);
    });
    this.#noteDownloaded(log, bytes.length);
    const opened = openBlock(block, bytes);
    if (log.local.config.hasKeyIndex === true) {
      this.#layouts.add(block, opened);
    }
    return opened;
  }

  async #prefetchAfter({ log, place: { endOffset } }: CachedBlock): Promise<void> {
    let count = 0;
    const query = { fromOffset: endOffset, toOffset: log.local.logStartOffset };
    for await (const place of this.#blocks(log, query)) {
      if (this.#hasSpareRoom(place.sizeBytes)) {
        this.#cache.prefetch(log, place, (into) => this.#download(log, place, into));
      }
      if (++count === BLOCKS_AHEAD) {
        return;
      }
    }
  }

  /** Returns undefined while the block is being downloaded, and after its eviction. */
  #slice(entry: CachedBlock, options: ReadOptions): WholeSlice | undefined {
    const { block, hold } = entry;
    if (block === undefined || hold === undefined) {
      return undefined;
    }
    const { endOffset, maxBytes, minOneBatch, offset, view = "batches" } = options;
    const { abortedOffsets, batches, ends } = block;
    const isSequential = !(options.isLookUp || options.isScattered) || noteLookUp(entry, offset);
    const readsAhead = isSequential && !entry.isFollowed;
    if (readsAhead && entry.place.endOffset < entry.log.local.logStartOffset) {
      entry.isFollowed = true;
      // A reader that reaches these blocks reports their failure.
      this.#prefetchAfter(entry).catch(() => undefined);
    }
    const indexWhere = (test: (end: OpenBlock["ends"][number]) => boolean): number =>
      firstIndexWhere(ends.length, (index) => test(ends[index] as OpenBlock["ends"][number]));
    const first = indexWhere((end) => end.offset > offset);
    const from = ends[first - 1]?.position ?? 0;
    const fitting = Math.max(
      indexWhere((end) => end.position - from > maxBytes),
      minOneBatch ? first + 1 : 0,
    );
    const count = Math.min(
      fitting,
      indexWhere((end) => end.offset > endOffset),
    );
    const last = count > first ? ends[count - 1] : undefined;
    if (last === undefined) {
      return { chunks: [], sizeBytes: 0, nextOffset: offset };
    }
    if (count === ends.length) {
      entry.reservedUntilMs = 0;
    }
    const aborted = { has: (_producerId: number, at: Offset) => abortedOffsets.has(at) };
    const chunks = [batches.subarray(from, last.position)];
    const share = hold.another();
    const release = (): void => share.release();
    const slice = {
      chunks,
      sizeBytes: last.position - from,
      nextOffset: last.offset,
      aborted,
      release,
    };
    const { compute } = this.#context.broker.runtime;
    return view === "batches"
      ? slice
      : visibleSlice(slice, { aborted: view === "committed" ? aborted : undefined, compute });
  }
}

/** Returns whether the look-ups walk through the block, as the read of a dense key does. */
function noteLookUp(entry: CachedBlock, offset: Offset): boolean {
  const { lookUps } = entry;
  lookUps.forwardCount = offset > lookUps.offset ? lookUps.forwardCount + 1 : 0;
  lookUps.offset = offset;
  entry.reservedUntilMs = 0;
  return lookUps.forwardCount >= RANGES_PER_BLOCK.limit;
}

/** Releases the slice, and returns a copy that needs no release. */
function detached({ release, ...slice }: WholeSlice): WholeSlice {
  const chunks = slice.chunks.map((chunk) => new Uint8Array(chunk));
  release?.();
  return { ...slice, chunks };
}
