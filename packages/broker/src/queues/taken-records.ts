// Collects the records that one fetch locks in one partition, and builds their batches.

import { RECORD_BATCH_HEADER_BYTES } from "@millrace/protocol";
import { cutBatch } from "@millrace/protocol/internal";
import type { Compute } from "@millrace/runtime";
import type { OpenBatch } from "../partitions/batch-cursor.js";

export interface AcquiredRange {
  readonly first: number;
  last: number;
  /** The delivery count, with this delivery. */
  readonly attempt: number;
}

interface Cut {
  readonly batch: OpenBatch;
  readonly parts: Uint8Array[];
  recordCount: number;
}

export class TakenRecords {
  /** In the order of their offsets. */
  readonly acquired: AcquiredRange[] = [];
  recordCount = 0;
  /** The size of the records, uncompressed. */
  sizeBytes = 0;
  readonly #cuts: Cut[] = [];

  /** The last offset so far; -1 before the first. */
  get lastOffset(): number {
    return this.acquired.at(-1)?.last ?? -1;
  }

  /** Adds the batch's records from index `from` up to `to`, whose offsets have no gap. */
  add(batch: OpenBatch, { from, to }: { from: number; to: number }, attempt: number): void {
    const first = batch.offsets[from] as number;
    const last = first + to - from - 1;
    const previous = this.acquired.at(-1);
    if (previous?.last === first - 1 && previous.attempt === attempt) {
      previous.last = last;
    } else {
      this.acquired.push({ first, last, attempt });
    }
    let cut = this.#cuts.at(-1);
    if (cut?.batch.header.baseOffset !== batch.header.baseOffset) {
      cut = { batch, parts: [], recordCount: 0 };
      this.#cuts.push(cut);
      this.sizeBytes += RECORD_BATCH_HEADER_BYTES;
    }
    const part = batch.cut(from, to);
    cut.parts.push(part);
    cut.recordCount += to - from;
    this.recordCount += to - from;
    this.sizeBytes += part.length;
  }

  /** Returns a batch as it is stored if all of its records were taken, and else a cut of it. */
  batches(compute: Compute): Uint8Array[] {
    return this.#cuts.map((cut) => {
      const { bytes, header } = cut.batch;
      return cut.recordCount === header.recordCount ? bytes : cutBatch(bytes, cut, compute);
    });
  }
}
