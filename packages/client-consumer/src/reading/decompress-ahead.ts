// Decompresses the next batches while the current one is handed out, since gzip and zstd may run on
// other threads. This is only a head start: a batch is checked when its turn comes, and one that
// failed here is read again then, so every error appears at its own offset.

import {
  type BatchHeader,
  isMillraceError,
  type ReadBatchOptions,
  type RecordBatch,
  readBatch,
  readBatchHeader,
} from "@millrace/protocol";
import type { NextChunk } from "../fetching/prefetch-buffer.js";
import type { FetchedChunk } from "../partitions/partition-state.js";

/** With the current batch, these leave one of the four threads of Node's pool to others. */
const BATCHES_MAX = 2;
/** A batch that expands to more waits for its turn. */
const DECOMPRESSED_BYTES_MAX = 4 * 1024 * 1024;
/** A smaller batch is not worth another thread. */
const COMPRESSED_BYTES_MIN = 16 * 1024;

/** Resolves with undefined for a batch that could not be read ahead. */
type Attempt = Promise<RecordBatch | undefined>;

export const isWorthDecompressingAhead = ({ codec, sizeBytes }: BatchHeader): boolean =>
  (codec === "gzip" || codec === "zstd") && sizeBytes >= COMPRESSED_BYTES_MIN;

export class DecompressAhead {
  readonly #options: ReadBatchOptions;
  /** By chunk and position in it. A seek or a revocation discards the chunk, and so its entries. */
  #attempts = new WeakMap<FetchedChunk, Map<number, Attempt>>();

  constructor(options: ReadBatchOptions) {
    this.#options = options;
  }

  /** Reads the chunk's current batch, as `readBatch` does. */
  read(chunk: FetchedChunk): RecordBatch | Promise<RecordBatch> {
    const { bytes, at } = chunk;
    const attempts = this.#attempts.get(chunk);
    const attempt = attempts?.get(at);
    attempts?.delete(at);
    return attempt === undefined
      ? readBatch(bytes, at, this.#options)
      : attempt.then((batch) => batch ?? readBatch(bytes, at, this.#options));
  }

  /** Starts on the unopened batches of the `next` turn, and forgets all others. */
  start(next: NextChunk | undefined, current: NextChunk): void {
    const earlier = this.#attempts;
    this.#attempts = new WeakMap();
    // Partitions take turns, so another partition's second batch is a whole round away.
    const count = next?.state === current.state ? BATCHES_MAX : 1;
    for (const { chunk, at } of unopenedBatches(next?.state.chunks ?? [], count)) {
      const attempt = earlier.get(chunk)?.get(at) ?? this.#attempt(chunk.bytes, at);
      this.#attempts.set(chunk, (this.#attempts.get(chunk) ?? new Map()).set(at, attempt));
    }
  }

  async #attempt(bytes: Uint8Array, at: number): Attempt {
    const { compute } = this.#options;
    const maxDecompressedBytes = Math.min(
      this.#options.maxDecompressedBytes,
      DECOMPRESSED_BYTES_MAX,
    );
    try {
      return await readBatch(bytes, at, { compute, maxDecompressedBytes });
    } catch {
      // `read` repeats the work, and reports its failure.
      return undefined;
    }
  }
}

/** Yields the places of those among the next `count` batches that are worth the head start. */
function* unopenedBatches(
  chunks: readonly FetchedChunk[],
  count: number,
): Iterable<{ readonly chunk: FetchedChunk; readonly at: number }> {
  let left = count;
  for (const chunk of chunks) {
    for (let at = chunk.openTo; at < chunk.bytes.length;) {
      const header = left-- > 0 ? headerAt(chunk.bytes, at) : undefined;
      if (header === undefined) {
        return;
      }
      if (isWorthDecompressingAhead(header)) {
        yield { chunk, at };
      }
      at += header.sizeBytes;
    }
  }
}

/** Returns undefined for a truncated or damaged header, which the reader handles in its turn. */
function headerAt(bytes: Uint8Array, at: number): BatchHeader | undefined {
  try {
    return readBatchHeader(bytes, at);
  } catch (error) {
    if (isMillraceError(error)) {
      return undefined;
    }
    throw error;
  }
}
