// A partition's log during one leader epoch, as the requests by key see it. A read or a wait fails
// with a retriable error when the epoch ends, so no result mixes two logs.

import {
  type BatchHeader,
  batchHeaders,
  isMillraceError,
  MillraceError,
  type Offset,
  RECORD_BATCH_HEADER_BYTES,
  type RecordBatch,
  readBatch,
} from "@millrace/protocol";
import type { ServerRuntime } from "@millrace/runtime";
import { Budget, yieldToEventLoop } from "@millrace/runtime";
import { isCompacted } from "@millrace/storage";
import { DECOMPRESSED_BYTES_MAX } from "../../../partitions/appending/compressed-contents.js";
import type { Partition } from "../../../partitions/partition.js";
import type { WholeSlice } from "../../../partitions/whole-log.js";
import type { BatchFacts } from "./key-records.js";

/** A request waits this long for a transaction, the replicas or the index. Its client then repeats it. */
export const KEY_WAIT_TIMEOUT_MS = 4_000;
/** One step of a scan reads this much. */
export const SCAN_BYTES = new Budget("keys.scan.bytes", 256 * 1024);

export type OpenTransactions = Partition["log"]["producers"]["transactions"]["open"];

export interface ScanRange {
  readonly from: Offset;
  /** The scan visits no batch that begins here or later. */
  readonly to: Offset;
  readonly maxBytes: number;
}

/** @param batch valid only during the call; undefined if it has no records of users */
export type BatchVisitor = (facts: BatchFacts, batch: RecordBatch | undefined) => void;

export class LeaderLog {
  readonly partition: Partition;
  readonly runtime: Pick<ServerRuntime, "clock" | "compute">;
  readonly #leaderEpoch: number;
  readonly #hasKeyIndex: boolean | undefined;

  constructor(partition: Partition, runtime: LeaderLog["runtime"]) {
    this.partition = partition;
    this.runtime = runtime;
    this.#leaderEpoch = partition.leaderEpoch;
    this.#hasKeyIndex = partition.log.config.hasKeyIndex;
  }

  get isCurrent(): boolean {
    const { isLeading, isRemoved, leaderEpoch, log } = this.partition;
    const isSameIndex = log.config.hasKeyIndex === this.#hasKeyIndex;
    return isLeading && !isRemoved && leaderEpoch === this.#leaderEpoch && isSameIndex;
  }

  get openTransactions(): OpenTransactions {
    return this.partition.log.producers.transactions.open;
  }

  /** Whether the topic is compacted now. `KeySearch.mayHaveMissed` finds the gaps of an earlier time. */
  get isCompacted(): boolean {
    return isCompacted(this.partition.log.config);
  }

  /** This replica's cleaner can have removed records below this offset. */
  get compactedTo(): Offset {
    const { cleanedTo, logEndOffset } = this.partition.log;
    return this.isCompacted ? logEndOffset : cleanedTo;
  }

  /** @throws MillraceError `LEADER_NOT_AVAILABLE` */
  assertCurrent(): void {
    if (!this.isCurrent) {
      const message = "the partition's leader or its key.index has changed during the request";
      throw new MillraceError("LEADER_NOT_AVAILABLE", message);
    }
  }

  /** Whether the batch belongs to one of the open transactions. */
  isOpen(header: BatchHeader, open: OpenTransactions = this.openTransactions): boolean {
    const first = header.isTransactional ? open.get(header.producerId)?.firstOffset : undefined;
    return first !== undefined && first <= header.baseOffset;
  }

  isAborted({ aborted, header }: BatchFacts): boolean {
    const { baseOffset, isTransactional, producerId } = header;
    const { transactions } = this.partition.log.producers;
    return (
      isTransactional &&
      [...aborted, transactions.aborted].some((list) => list?.has(producerId, baseOffset))
    );
  }

  /** Visits the batches of one read, at least one, and resolves to the offset behind the last. */
  async scan(range: ScanRange, visit: BatchVisitor): Promise<Offset> {
    const abortedBefore = this.partition.log.producers.transactions.aborted;
    const slice = await this.#read(range);
    const aborted = [abortedBefore, slice.aborted];
    const options = { compute: this.runtime.compute, maxDecompressedBytes: DECOMPRESSED_BYTES_MAX };
    let next = range.from;
    let unpackedBytes = 0;
    try {
      for (const chunk of slice.chunks) {
        for (const { header, position } of batchHeaders(chunk)) {
          if (next >= range.to || unpackedBytes > range.maxBytes) {
            return next;
          }
          const hasRecords = header.recordCount > 0 && !header.isControl;
          const unpacking = hasRecords ? readBatch(chunk, position, options) : undefined;
          const batch = unpacking instanceof Promise ? await unpacking : unpacking;
          const headerBytes = new Uint8Array(
            chunk.subarray(position, position + RECORD_BATCH_HEADER_BYTES),
          );
          this.assertCurrent();
          visit({ header, headerBytes, aborted }, batch);
          unpackedBytes += batch?.payload.length ?? 0;
          next = header.lastOffset + 1;
        }
      }
      return next;
    } finally {
      slice.release?.();
    }
  }

  /** @throws MillraceError `KEY_PENDING` after the time limit */
  whenEnded(header: BatchHeader, timeoutMs: number): Promise<void> {
    const subject = `the open transaction of producer ${header.producerId}, which has written the key`;
    return this.#until(() => !this.isOpen(header), subject, timeoutMs);
  }

  /** Waits until the offset's record is committed, or rolled back because of a full disk. */
  whenSettled(offset: Offset): Promise<void> {
    const { partition } = this;
    const isSettled = (): boolean =>
      offset < partition.highWatermark || offset >= partition.log.logEndOffset;
    return this.#until(isSettled, "the replicas of the key's last record", KEY_WAIT_TIMEOUT_MS);
  }

  /** Lets other requests run. */
  nextTurn(): Promise<void> {
    return yieldToEventLoop(this.runtime.clock);
  }

  async #until(isDone: () => boolean, subject: string, timeoutMs: number): Promise<void> {
    if (!isDone() && this.isCurrent) {
      await new Promise<void>((resolve) => {
        const end = (): void => {
          timer.cancel();
          unwatch();
          resolve();
        };
        const timer = this.runtime.clock.setTimer(timeoutMs, end);
        const unwatch = this.partition.watch(() => (isDone() || !this.isCurrent) && end());
      });
    }
    this.assertCurrent();
    if (!isDone()) {
      throw new MillraceError("KEY_PENDING", `the leader waits for ${subject}`);
    }
  }

  async #read({ from: offset, maxBytes, to }: ScanRange): Promise<WholeSlice> {
    const { log, wholeLog } = this.partition;
    try {
      const slice = await wholeLog.read({
        offset,
        maxBytes,
        endOffset: log.logEndOffset,
        minOneBatch: true,
        isLookUp: to === offset + 1,
      });
      if (slice.sizeBytes > 0) {
        return slice;
      }
    } catch (error) {
      this.assertCurrent();
      if (!isMillraceError(error) || error.code !== "OFFSET_OUT_OF_RANGE") {
        throw error;
      }
    }
    throw log.damage === undefined
      ? new MillraceError("KEY_PENDING", `offset ${offset} has left the log during the request`)
      : new MillraceError("PARTITION_QUARANTINED", log.damage);
  }
}
