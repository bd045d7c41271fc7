// Finds the blocks of a tier by offset and by time. It reads only the pages that can hold them.

import type { TieredCopy } from "@millrace/controller";
import type { Offset } from "@millrace/protocol";
import { Budget } from "@millrace/runtime";
import { setNewest } from "../../../util/set-newest.js";
import { type Archive, type PartitionFolder, withDamageEnd } from "../archive/archive.js";
import { blocksOf, type PlacedBlock } from "../archive/blocks.js";
import { readManifest } from "../archive/chunk-list.js";
import type { Manifest, ObjectRef } from "../archive/formats.js";

/** The number of manifests and pages in memory, however long the histories are. */
const DOCUMENTS_MAX = new Budget("tier.index.documents", 32);

export interface BlockQuery {
  readonly fromOffset: Offset;
  readonly toOffset: Offset;
  /** Leaves out the blocks whose records are all older. */
  readonly fromTimestamp?: number;
}

export class TierIndex {
  /** By key, least recently used first. */
  readonly #documents = new Map<string, Promise<Manifest>>();

  /**
   * Yields the blocks that overlap the range, in order.
   * @throws MillraceError `CORRUPT_MESSAGE`, ObjectStoreError
   */
  async *blocks(
    archive: Archive,
    place: PartitionFolder & Pick<TieredCopy, "manifest">,
    query: BlockQuery,
  ): AsyncGenerator<PlacedBlock> {
    const { fromOffset, fromTimestamp = -1, toOffset } = query;
    const matches = (it: Pick<PlacedBlock, "startOffset" | "endOffset" | "maxTimestamp">) =>
      it.endOffset > fromOffset && it.startOffset < toOffset && it.maxTimestamp >= fromTimestamp;
    if (place.manifest !== null) {
      const { chunks, pages } = await this.#read(archive, place, place.manifest);
      for (const manifest of pages.filter(matches)) {
        try {
          yield* this.blocks(archive, { ...place, manifest }, query);
        } catch (error) {
          throw withDamageEnd(error, manifest.endOffset);
        }
      }
      for (const chunk of chunks.filter(matches)) {
        yield* [...blocksOf(chunk)].filter(matches);
      }
    }
  }

  #read(archive: Archive, place: PartitionFolder, ref: ObjectRef): Promise<Manifest> {
    const key = archive.keyOf(place, ref.name);
    let document = this.#documents.get(key);
    if (document === undefined) {
      document = readManifest(archive, place, ref);
      document.catch(() => this.#documents.delete(key));
    }
    setNewest(this.#documents, { key, value: document, max: DOCUMENTS_MAX.limit });
    return document;
  }
}
