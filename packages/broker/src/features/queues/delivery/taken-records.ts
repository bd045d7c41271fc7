// Collects the records that one fetch locks in one partition, and builds their batches.

import { cutBatch, RECORD_BATCH_HEADER_BYTES } from "@millrace/protocol";
import type { Compute } from "@millrace/runtime";
import type { OpenBatch } from "../../../partitions/batch-cursor.js";

export interface AcquiredRange {
  readonly first: number;
  last: number;
  /** The delivery count, with this delivery. */
  readonly attempt: number;
  readonly interruptions: number;
}

interface Cut {
  readonly batch: OpenBatch;
  readonly parts: Uint8Array[];
  recordCount: number;
  /** The size of a batch with just these records, uncompressed. */
  sizeBytes: number;
}

/** The records of a batch from index `from` up to `to`, whose offsets have no gap. */
interface Part {
  readonly from: number;
  readonly to: number;
}

export class TakenRecords {
  /** In the order of their offsets. */
  readonly acquired: AcquiredRange[] = [];
  recordCount = 0;
  /** The size of the records, uncompressed. */
  sizeBytes = 0;
  /** The size of the batches in the response. */
  responseBytes = 0;
  readonly #cuts: Cut[] = [];
  readonly #skipsOthers: boolean;

  /** @param skipsOthers whether the client skips the records that it has not locked */
  constructor(skipsOthers: boolean) {
    this.#skipsOthers = skipsOthers;
  }

  /** The last offset so far; -1 before the first. */
  get lastOffset(): number {
    return this.acquired.at(-1)?.last ?? -1;
  }

  /** Returns `responseBytes` as it would be after `add`. */
  responseBytesWith(batch: OpenBatch, { from, to }: Part): number {
    const cut = this.#cutOf(batch);
    const grown = {
      batch,
      recordCount: (cut?.recordCount ?? 0) + to - from,
      sizeBytes: (cut?.sizeBytes ?? RECORD_BATCH_HEADER_BYTES) + batch.cut(from, to).length,
    };
    return this.responseBytes - (cut ? this.#bytesOf(cut) : 0) + this.#bytesOf(grown);
  }

  add(
    batch: OpenBatch,
    { from, to }: Part,
    { attempt, interruptions }: Omit<AcquiredRange, "first" | "last">,
  ): void {
    this.responseBytes = this.responseBytesWith(batch, { from, to });
    const first = batch.offsets[from] as number;
    const last = first + to - from - 1;
    const previous = this.acquired.at(-1);
    if (
      previous?.last === first - 1 &&
      previous.attempt === attempt &&
      previous.interruptions === interruptions
    ) {
      previous.last = last;
    } else {
      this.acquired.push({ first, last, attempt, interruptions });
    }
    let cut = this.#cutOf(batch);
    if (cut === undefined) {
      cut = { batch, parts: [], recordCount: 0, sizeBytes: RECORD_BATCH_HEADER_BYTES };
      this.#cuts.push(cut);
      this.sizeBytes += RECORD_BATCH_HEADER_BYTES;
    }
    const part = batch.cut(from, to);
    cut.parts.push(part);
    cut.recordCount += to - from;
    cut.sizeBytes += part.length;
    this.recordCount += to - from;
    this.sizeBytes += part.length;
  }

  batches(compute: Compute): Uint8Array[] {
    return this.#cuts.map((cut) =>
      this.#isSentWhole(cut) ? cut.batch.bytes : cutBatch(cut.batch.bytes, cut, compute),
    );
  }

  #cutOf({ header }: OpenBatch): Cut | undefined {
    const cut = this.#cuts.at(-1);
    return cut?.batch.header.baseOffset === header.baseOffset ? cut : undefined;
  }

  /** A cut is not compressed, so it can be much larger than the stored batch. */
  #isSentWhole({ batch, recordCount, sizeBytes }: Omit<Cut, "parts">): boolean {
    const isSmaller = this.#skipsOthers && batch.bytes.length < sizeBytes;
    return isSmaller || recordCount === batch.header.recordCount;
  }

  #bytesOf(cut: Omit<Cut, "parts">): number {
    return this.#isSentWhole(cut) ? cut.batch.bytes.length : cut.sizeBytes;
  }
}
