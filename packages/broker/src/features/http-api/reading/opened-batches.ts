// Decompresses batches for HTTP readers. A large batch takes a reader several steps, and many
// readers may want it, so the newest ones are kept.

import {
  type BatchAt,
  isBatchCrcValid,
  MAX_MESSAGE_BYTES_DEFAULT,
  MillraceError,
  type RecordBatch,
  readBatch,
} from "@millrace/protocol";
import type { Compute } from "@millrace/runtime";
import { DECOMPRESSED_BYTES_MAX } from "../../../partitions/appending/compressed-contents.js";

/** The cache has room for the largest batch. */
const KEPT_BYTES_MAX = DECOMPRESSED_BYTES_MAX;
const KEPT_MAX = 1_000;

export class OpenedBatches {
  readonly #compute: Compute;
  /** The oldest batch comes first. */
  readonly #kept = new Map<string, RecordBatch>();
  #keptBytes = 0;

  constructor(compute: Compute) {
    this.#compute = compute;
  }

  /**
   * @param partition identifies the batch's topic and partition
   * @throws MillraceError `CORRUPT_MESSAGE`
   */
  async open(
    partition: string,
    bytes: Uint8Array,
    { header, position }: BatchAt,
  ): Promise<RecordBatch> {
    const key = `${partition} ${header.baseOffset} ${header.leaderEpoch} ${header.crc}`;
    const known = this.#kept.get(key);
    if (known !== undefined) {
      return known;
    }
    const compute = this.#compute;
    if (!isBatchCrcValid(bytes, position, compute)) {
      throw new MillraceError(
        "CORRUPT_MESSAGE",
        `the batch at offset ${header.baseOffset} fails its checksum`,
      );
    }
    const options = { compute, maxDecompressedBytes: DECOMPRESSED_BYTES_MAX };
    const batch = await readBatch(bytes, position, options);
    const isWorthKeeping = header.codec !== "none" || header.sizeBytes > MAX_MESSAGE_BYTES_DEFAULT;
    if (isWorthKeeping && !this.#kept.has(key)) {
      this.#keep(key, batch);
    }
    return batch;
  }

  /** Frees the memory of all kept batches. */
  clear(): void {
    this.#kept.clear();
    this.#keptBytes = 0;
  }

  #keep(key: string, batch: RecordBatch): void {
    this.#kept.set(key, batch);
    this.#keptBytes += batch.payload.length;
    for (const [oldest, { payload }] of this.#kept) {
      if (this.#keptBytes <= KEPT_BYTES_MAX && this.#kept.size <= KEPT_MAX) {
        return;
      }
      this.#kept.delete(oldest);
      this.#keptBytes -= payload.length;
    }
  }
}
