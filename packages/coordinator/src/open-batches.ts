// The records of one turn of the event loop, before they are appended to the log. They make one
// batch, unless it would be too large, or only some of them may use the log's reserve. The records
// of one command are never parted.

import { RecordBatchBuilder, type TimestampMs } from "@millrace/protocol";
import type { Compute } from "@millrace/runtime";
import type { EncodedRecord } from "./state-machine.js";

interface OpenBatch {
  readonly builder: RecordBatchBuilder;
  readonly mayUseReserve: boolean;
}

export interface ClosedBatch {
  readonly bytes: Uint8Array;
  readonly recordCount: number;
  readonly mayUseReserve: boolean;
}

export class OpenBatches {
  readonly #maxBatchBytes: number;
  readonly #compute: Pick<Compute, "crc32c">;
  #batches: OpenBatch[] = [];

  constructor(options: {
    readonly maxBatchBytes: number;
    readonly compute: Pick<Compute, "crc32c">;
  }) {
    this.#maxBatchBytes = options.maxBatchBytes;
    this.#compute = options.compute;
  }

  get isEmpty(): boolean {
    return this.#batches.length === 0;
  }

  /**
   * Adds the records of one command. False when they do not fit into one batch; nothing is added
   * then.
   */
  add(
    records: readonly EncodedRecord[],
    options: { readonly timestampMs: TimestampMs; readonly mayUseReserve: boolean },
  ): boolean {
    const timestamp = options.timestampMs;
    const inputs = records.map((record) => ({ timestamp, ...record }));
    const sizeBytes = inputs.reduce(
      (sum, input) => sum + RecordBatchBuilder.estimateBytes(input),
      0,
    );
    let last = this.#batches.at(-1);
    const { mayUseReserve } = options;
    const isNew =
      last === undefined ||
      last.mayUseReserve !== mayUseReserve ||
      last.builder.sizeBytes + sizeBytes > this.#maxBatchBytes;
    if (last === undefined || isNew) {
      last = { builder: new RecordBatchBuilder(), mayUseReserve };
    }
    for (const input of inputs) {
      last.builder.append(input);
    }
    if (last.builder.sizeBytes > this.#maxBatchBytes) {
      return false;
    }
    if (isNew) {
      this.#batches.push(last);
    }
    return true;
  }

  /** The oldest batch, finished. */
  take(): ClosedBatch | undefined {
    const batch = this.#batches.shift();
    return batch === undefined
      ? undefined
      : {
          recordCount: batch.builder.recordCount,
          bytes: batch.builder.build({ compute: this.#compute }),
          mayUseReserve: batch.mayUseReserve,
        };
  }

  clear(): void {
    this.#batches = [];
  }
}
