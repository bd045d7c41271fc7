// Bounds what the loaded indexes of sealed segments take, over all logs: the ones used longest ago
// are dropped and loaded again when needed. So are their file handles closed, which bounds the open
// files as well.

import { Budget } from "@millrace/runtime";
import type { Segment } from "../segment/segment.js";

/** Sealed segments whose files and indexes are kept open at most. */
const SEGMENTS_MAX = new Budget("index.cache.segments", 512);

export class IndexCache {
  readonly #maxBytes: number;
  readonly #maxFiles: number;
  /** Least recently used first. */
  readonly #segments = new Map<Segment, number>();
  #sizeBytes = 0;

  constructor(maxBytes: number, maxFiles: number = Number.POSITIVE_INFINITY) {
    this.#maxBytes = maxBytes;
    this.#maxFiles = maxFiles;
  }

  /** A sealed segment was used. */
  touch(segment: Segment): void {
    this.forget(segment);
    const bytes = segment.indexBytes;
    this.#segments.set(segment, bytes);
    this.#sizeBytes += bytes;
    for (const oldest of this.#segments.keys()) {
      const isWithin =
        this.#sizeBytes <= this.#maxBytes &&
        this.#segments.size <= Math.min(SEGMENTS_MAX.limit, this.#maxFiles);
      if (isWithin || oldest === segment) {
        return;
      }
      this.forget(oldest);
      oldest.rest();
    }
  }

  forget(segment: Segment): void {
    this.#sizeBytes -= this.#segments.get(segment) ?? 0;
    this.#segments.delete(segment);
  }
}
