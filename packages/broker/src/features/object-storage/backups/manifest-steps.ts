// Proves from their manifests that one copy of a partition builds on another.

import { type Archive, isDamage, type PartitionFolder } from "../archive/archive.js";
import { readManifest } from "../archive/chunk-list.js";
import type { ObjectRef, Page } from "../archive/formats.js";
import type { PlacedCopy } from "../archive/rebuild-manifest.js";

interface Listed {
  readonly pages: readonly Page[];
  readonly chunkNames: readonly string[];
}

/** Compares the successive copies of one folder, and reads each manifest once. */
export class ManifestSteps {
  readonly #archive: Archive;
  #latest: (Listed & { readonly name: string }) | undefined;

  constructor(archive: Archive) {
    this.#archive = archive;
  }

  /** Whether each object of `after` is newer than `before`, or part of it. A damaged manifest proves nothing. */
  async buildsOn(before: PlacedCopy, after: PlacedCopy): Promise<boolean> {
    try {
      const earlier = await this.#read(before, before.manifest);
      const later = await this.#read(after, after.manifest);
      const known = new Set(await this.#namesIn(before, earlier, later));
      return (await this.#namesIn(after, later, earlier)).every(
        (name) => Number.parseInt(name, 10) > before.commit || known.has(name),
      );
    } catch (error) {
      if (!isDamage(error)) {
        throw error;
      }
      return false;
    }
  }

  /** Leaves out the pages that `other` shares. */
  async #namesIn(place: PartitionFolder, own: Listed, other: Listed): Promise<string[]> {
    const shared = new Set(other.pages.map(({ name }) => name));
    const names = [...own.chunkNames];
    for (const page of own.pages.filter(({ name }) => !shared.has(name))) {
      const { chunks } = await readManifest(this.#archive, place, page);
      names.push(page.name, ...chunks.map(({ name }) => name));
    }
    return names;
  }

  async #read(place: PartitionFolder, ref: ObjectRef | null): Promise<Listed> {
    if (ref === null) {
      return { pages: [], chunkNames: [] };
    }
    if (this.#latest?.name !== ref.name) {
      const { chunks, pages } = await readManifest(this.#archive, place, ref);
      this.#latest = { name: ref.name, pages, chunkNames: chunks.map(({ name }) => name) };
    }
    return this.#latest;
  }
}
