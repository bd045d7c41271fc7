// A partition's chunks, as its manifest lists them. Old chunks move to pages, so that an upload
// reads and writes about the same few objects however long the history is.

import { emptyTier, type PartitionCopy, type Tier } from "@millrace/controller";
import type { Offset } from "@millrace/protocol";
import { Budget } from "@millrace/runtime";
import type { Archive, PartitionFolder } from "./archive.js";
import { hasBlocks, largest } from "./blocks.js";
import { cutChunk } from "./cut-chunk.js";
import {
  type Chunk,
  decodeDocument,
  encodeDocument,
  type Manifest,
  manifestFormat,
  type ObjectRef,
  type Page,
} from "./formats.js";

const PAGE_CHUNKS = new Budget("backup.page.chunks", 256);

const sum = <T>(items: readonly T[], measure: (item: T) => number): number =>
  items.reduce((total, item) => total + measure(item), 0);

export const bytesOf = (chunks: readonly Chunk[]): number => sum(chunks, (it) => it.sizeBytes);

export async function readManifest(
  archive: Archive,
  place: PartitionFolder,
  ref: ObjectRef,
): Promise<Manifest> {
  const stored = { key: archive.keyOf(place, ref.name), document: await archive.read(place, ref) };
  return decodeDocument(manifestFormat, stored, archive.runtime.compute);
}

/**
 * Yields the chunks in order. `onManifest` receives each manifest object on the way.
 * @throws MillraceError `CORRUPT_MESSAGE`
 */
export async function* chunksOf(
  archive: Archive,
  place: PartitionFolder & { readonly manifest: ObjectRef | null },
  onManifest?: (manifest: ObjectRef) => void,
): AsyncGenerator<Chunk> {
  if (place.manifest !== null) {
    onManifest?.(place.manifest);
    const { chunks, pages } = await readManifest(archive, place, place.manifest);
    for (const manifest of pages) {
      yield* chunksOf(archive, { ...place, manifest }, onManifest);
    }
    yield* chunks;
  }
}

const timesOf = (entries: readonly (Chunk | Page)[]) => ({
  maxTimestamp: largest(entries.map(({ maxTimestamp }) => maxTimestamp)),
  newestMs: largest(entries.map(({ newestMs }) => newestMs)),
});

/**
 * A manifest that is being changed. Its methods throw `CORRUPT_MESSAGE` for a damaged page.
 *
 * A tiered list has chunks with blocks, then plain chunks for the records whose transactions may
 * be open. The plain chunks and the last chunk with blocks are never in a page.
 */
export class ChunkList {
  /** The chunks after the pages. The list is empty only if there are no pages. */
  recent: Chunk[] = [];
  #pages: Page[] = [];
  readonly #archive: Archive;
  readonly #place: PartitionFolder;
  /** The number of the commit that the new objects belong to. */
  #commit: number;
  readonly #isTiered: boolean;
  /** The first chunk of a tiered list's first page, if it is known. */
  #oldest: Tier["oldest"] = null;

  constructor(
    archive: Archive,
    place: PartitionFolder,
    { commit, isTiered }: { commit: number; isTiered: boolean },
  ) {
    this.#isTiered = isTiered;
    this.#archive = archive;
    this.#place = place;
    this.#commit = commit;
  }

  get endOffset(): Offset | undefined {
    return this.recent.at(-1)?.endOffset;
  }

  get sizeBytes(): number {
    return sum(this.#pages, (page) => page.chunkBytes) + bytesOf(this.recent);
  }

  async load({ manifest, tier }: PartitionCopy): Promise<void> {
    if (manifest === null) {
      return;
    }
    const { chunks, pages } = await readManifest(this.#archive, this.#place, manifest);
    this.#oldest = tier?.oldest ?? null;
    this.#pages = [...pages];
    this.recent = [...chunks];
  }

  clear(): void {
    this.#pages = [];
    this.recent = [];
  }

  /** Removes the chunks that end at or before the offset. */
  async dropBefore(offset: Offset): Promise<void> {
    const remains = ({ endOffset }: Chunk | Page): boolean => endOffset > offset;
    this.#pages = this.#pages.filter(remains);
    this.recent = this.recent.filter(remains);
    const [first] = this.#pages;
    if (first !== undefined && first.firstEndOffset <= offset) {
      this.#pages[0] = await this.#writePage((await this.#readPage(first)).filter(remains));
    }
  }

  /** Replaces the first chunk by one without the batches before the offset. Call `dropBefore` first. */
  async trimFirst(offset: Offset): Promise<void> {
    const [page] = this.#pages;
    if ((page ?? this.recent[0] ?? { startOffset: offset }).startOffset >= offset) {
      return;
    }
    const chunks = page === undefined ? this.recent : await this.#readPage(page);
    const first = chunks[0] as Chunk;
    const store = { archive: this.#archive, place: this.#place };
    const kept = await cutChunk(store, first, ({ lastOffset }) => lastOffset >= offset);
    if (kept !== undefined && kept.fields.startOffset > first.startOffset) {
      chunks[0] = { ...(await this.#write("log", kept.bytes)), ...kept.fields };
      this.#oldest = null;
      if (page !== undefined) {
        this.#pages[0] = await this.#writePage(chunks);
      }
    }
  }

  /** Removes the last chunk while it meets the condition. */
  async dropLastWhile(condition: (chunk: Chunk) => boolean): Promise<void> {
    while (this.recent.length > 0 && condition(this.recent.at(-1) as Chunk)) {
      this.recent.pop();
      if (this.recent.length === 0 && this.#pages.length > 0) {
        this.recent = await this.#readPage(this.#pages.pop() as Page);
      }
    }
  }

  async append(bytes: Uint8Array, fields: Omit<Chunk, keyof ObjectRef>): Promise<Chunk> {
    const chunk = { ...(await this.#write("log", bytes)), ...fields };
    await this.adopt(chunk);
    return chunk;
  }

  /** Appends a chunk that the store has already. */
  async adopt(chunk: Chunk): Promise<void> {
    this.recent.push(chunk);
    if (this.recent.length >= 2 * PAGE_CHUNKS.limit && (!this.#isTiered || hasBlocks(chunk))) {
      this.#pages.push(await this.#writePage(this.recent.splice(0, PAGE_CHUNKS.limit)));
    }
  }

  /** Stores the manifest, and returns the copy to commit. Later objects belong to the next one. */
  async save(startOffset: Offset): Promise<PartitionCopy> {
    const [pages, chunks] = [this.#pages, this.recent];
    const last = chunks.at(-1);
    const tier = this.#isTiered ? await this.#tier(startOffset) : undefined;
    const manifest = last === undefined ? null : await this.#writeManifest({ pages, chunks });
    return {
      generation: this.#place.generation,
      commit: this.#commit++,
      startOffset,
      endOffset: last?.endOffset ?? startOffset,
      lastEpoch: last?.lastEpoch ?? -1,
      sizeBytes: this.sizeBytes,
      objectCount: sum(pages, (page) => page.chunkCount + 1) + chunks.length + (last ? 1 : 0),
      manifest,
      tier,
      isOwn: undefined,
    };
  }

  async #tier(startOffset: Offset): Promise<Tier> {
    const chunks = this.recent.filter(hasBlocks);
    const last = chunks.at(-1);
    if (last === undefined) {
      return emptyTier(startOffset);
    }
    const [page] = this.#pages;
    if (page === undefined || page.firstEndOffset !== this.#oldest?.endOffset) {
      const [first = last] = page === undefined ? chunks : await this.#readPage(page);
      const { endOffset, newestMs, sizeBytes } = first;
      this.#oldest = { endOffset, sizeBytes, newestMs };
    }
    return {
      endOffset: last.endOffset,
      // Placeholders do not prove which epoch wrote their offsets.
      lastEpoch: last.newestMs < 0 ? -1 : last.lastEpoch,
      sizeBytes: sum(this.#pages, (it) => it.chunkBytes) + bytesOf(chunks),
      ...timesOf([...this.#pages, ...chunks]),
      oldest: this.#oldest,
      // Only the log knows them: see `withEpochs`.
      epochs: [],
    };
  }

  async #readPage(page: Page): Promise<Chunk[]> {
    return [...(await readManifest(this.#archive, this.#place, page)).chunks];
  }

  async #writePage(chunks: readonly Chunk[]): Promise<Page> {
    const [first, last] = [chunks[0] as Chunk, chunks.at(-1) as Chunk];
    return {
      ...(await this.#writeManifest({ pages: [], chunks })),
      startOffset: first.startOffset,
      firstEndOffset: first.endOffset,
      endOffset: last.endOffset,
      chunkCount: chunks.length,
      chunkBytes: bytesOf(chunks),
      ...timesOf(chunks),
    };
  }

  #writeManifest(manifest: Manifest): Promise<ObjectRef> {
    const { compute } = this.#archive.runtime;
    return this.#write("manifest", encodeDocument(manifestFormat, manifest, compute));
  }

  #write(extension: "log" | "manifest", bytes: Uint8Array): Promise<ObjectRef> {
    return this.#archive.write({ ...this.#place, commit: this.#commit }, extension, bytes);
  }
}
