// Reads the new records of a topic of results that this node leads, once for all sessions that wait there.

import type { DecodedRecord, Offset } from "@millrace/protocol";
import { JOB_ERROR_HEADER, JOB_RECORD_HEADER } from "@millrace/protocol";
import { Budget, type Compute, createTextDecoder } from "@millrace/runtime";
import { BatchCursor } from "../../../../partitions/batch-cursor.js";
import { COMMITTED, type Partition } from "../../../../partitions/partition.js";
import { headerText } from "../../../../util/header-text.js";

const READ_BYTES = new Budget("results.read.bytes", 256 * 1024);

const decoder = createTextDecoder();

export interface FeedResult {
  readonly jobId: string;
  /** The job's record, in the form of `jobIdAt`. */
  readonly recordName: string;
  /** A view of the batch. */
  readonly value: Uint8Array | null;
  /** Whether the record notes a failed job. Such a record has no value. */
  readonly isFailure: boolean;
}

export interface FeedListener {
  onResult(result: FeedResult): void;
  /** The feed has passed over records that it could not read. */
  onGap(): void;
}

export class ResultFeed {
  readonly listeners = new Set<FeedListener>();
  readonly stop: () => void;
  readonly #partition: Partition;
  readonly #compute: Compute;
  #next: Offset;
  #isReading = false;

  constructor(partition: Partition, compute: Compute) {
    this.#partition = partition;
    this.#compute = compute;
    this.#next = partition.readableEnd(COMMITTED);
    this.stop = partition.watch(() => {
      if (!this.#isReading && this.#isBehind) {
        void this.#read();
      }
    });
  }

  get #isBehind(): boolean {
    return this.listeners.size > 0 && this.#next < this.#partition.readableEnd(COMMITTED);
  }

  async #read(): Promise<void> {
    this.#isReading = true;
    const cursor = new BatchCursor(this.#partition, this.#compute, READ_BYTES.limit);
    try {
      while (this.#isBehind) {
        const batch = await cursor.get(this.#next, COMMITTED);
        for (const offset of batch.offsets) {
          this.#tell(batch.record(offset) as DecodedRecord);
        }
        this.#next = batch.header.lastOffset + 1;
      }
    } catch {
      // The waits' own look-ups meet the same cause, and report it to their clients.
      this.#next = this.#partition.readableEnd(COMMITTED);
      for (const listener of this.listeners) {
        listener.onGap();
      }
    }
    this.#isReading = false;
  }

  #tell({ headers, key, value }: DecodedRecord): void {
    const recordName = headerText(headers, JOB_RECORD_HEADER);
    if (recordName !== undefined && key) {
      const isFailure = headers.some((header) => header.key === JOB_ERROR_HEADER);
      const result = { jobId: decoder.decode(key), recordName, value, isFailure };
      for (const listener of this.listeners) {
        listener.onResult(result);
      }
    }
  }
}
