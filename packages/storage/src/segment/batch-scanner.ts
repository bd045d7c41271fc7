// Walks over the batches of a segment file between two positions, reading large chunks and skipping
// the bodies that are not needed. Reports where the walk ended and why; what that means is the
// caller's decision.

import {
  type BatchHeader,
  isBatchCrcValid,
  isMillraceError,
  RECORD_BATCH_HEADER_BYTES,
  readBatchHeader,
} from "@millrace/protocol";
import type { Compute } from "@millrace/runtime";
import { CHUNK_BYTES, type ReadableFile } from "../files/files.js";
import type { BatchSequence } from "./batch-sequence.js";

export interface ScannedBatch {
  readonly header: BatchHeader;
  /** In the file. */
  readonly position: number;
  /** Where `window` holds the batch; its body only with `verifyCrc` or `wholeBatches`. */
  readonly windowAt: number;
  readonly window: Uint8Array;
}

export interface ScanOptions {
  readonly file: ReadableFile;
  readonly from: number;
  readonly to: number;
  /** Checks offsets and epochs from batch to batch. */
  readonly sequence?: BatchSequence | undefined;
  /** Verifies every batch's CRC. */
  readonly verifyCrc?: Pick<Compute, "crc32c"> | undefined;
  /** The visitor needs the bodies. */
  readonly wholeBatches?: boolean | undefined;
  /** Returning false ends the walk before this batch. The walk waits for a promise. */
  readonly visit: (batch: ScannedBatch) => Visited | Promise<Visited>;
}

type Visited = boolean | undefined;

export interface ScanEnd {
  /** End of the last good batch. */
  readonly position: number;
  /**
   * Why what follows is not a batch; undefined when the walk came to its end, or the visitor ended
   * it.
   */
  readonly problem: string | undefined;
}

/** Never throws for what the file holds, only for failed reads. */
export async function scanBatches(options: ScanOptions): Promise<ScanEnd> {
  const { to, visit } = options;
  const window = new ReadWindow(options.file, to);
  let position = options.from;
  while (position < to) {
    const found = await loadBatch(window, position, options);
    if (typeof found === "string") {
      return { position, problem: found };
    }
    const visited = visit({ position, window: window.bytes, ...found });
    if ((visited instanceof Promise ? await visited : visited) === false) {
      return { position, problem: undefined };
    }
    position += found.header.sizeBytes;
  }
  return { position, problem: undefined };
}

/** The batch at `position`, checked as far as the options ask; or why there is none. */
async function loadBatch(
  window: ReadWindow,
  position: number,
  { to, sequence, verifyCrc, wholeBatches }: ScanOptions,
): Promise<Pick<ScannedBatch, "header" | "windowAt"> | string> {
  let windowAt =
    window.find(position, RECORD_BATCH_HEADER_BYTES) ??
    (await window.load(position, RECORD_BATCH_HEADER_BYTES));
  if (windowAt === undefined) {
    return "it is cut off within its header";
  }
  const header = tryReadHeader(window.bytes, windowAt);
  if (typeof header === "string") {
    return header;
  }
  const { sizeBytes } = header;
  if (sizeBytes > to - position) {
    return `it claims ${sizeBytes} bytes, ${to - position} are there`;
  }
  if (verifyCrc !== undefined || wholeBatches === true) {
    windowAt = window.find(position, sizeBytes) ?? (await window.load(position, sizeBytes));
    if (windowAt === undefined) {
      return "its bytes cannot be read";
    }
  }
  if (verifyCrc !== undefined && !isBatchCrcValid(window.bytes, windowAt, verifyCrc)) {
    return "it does not have the CRC it claims";
  }
  return sequence?.accept(header) ?? { header, windowAt };
}

function tryReadHeader(bytes: Uint8Array, at: number): BatchHeader | string {
  try {
    return readBatchHeader(bytes, at);
  } catch (error) {
    if (isMillraceError(error)) {
      return "it is not a batch header";
    }
    throw error;
  }
}

/** A stretch of the file in memory that moves forward. */
class ReadWindow {
  bytes = new Uint8Array(0);
  #start = 0;
  readonly #file: ReadableFile;
  readonly #end: number;

  constructor(file: ReadableFile, end: number) {
    this.#file = file;
    this.#end = end;
  }

  /** Where these bytes are; undefined when they have to be loaded. */
  find(position: number, length: number): number | undefined {
    const at = position - this.#start;
    return at >= 0 && at + length <= this.bytes.length ? at : undefined;
  }

  /**
   * Reads `length` bytes at `position`, and more; returns where they are, undefined when the file
   * ends before.
   */
  async load(position: number, length: number): Promise<number | undefined> {
    const size = Math.min(Math.max(length, CHUNK_BYTES), this.#end - position);
    if (size < length) {
      return undefined;
    }
    const target = new Uint8Array(size);
    const count = await this.#file.read(target, position);
    this.bytes = target.subarray(0, count);
    this.#start = position;
    return count < length ? undefined : 0;
  }
}
