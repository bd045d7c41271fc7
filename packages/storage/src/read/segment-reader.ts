// Reads whole batches from a segment's file: one positional read, every batch verified before it is
// handed out. The bytes come back as they are on disk; damage comes back as `SegmentDamage`.

import {
  type BatchHeader,
  isBatchCrcValid,
  isMillraceError,
  RECORD_BATCH_HEADER_BYTES,
  readBatchHeader,
} from "@millrace/protocol";
import type { BufferPool, Compute, PooledBuffer } from "@millrace/runtime";
import type { LogSlice } from "../log-types.js";
import { BatchSequence } from "../segment/batch-sequence.js";
import type { LeaderEpochs } from "../segment/leader-epochs.js";
import type { Segment } from "../segment/segment.js";
import { SegmentDamage } from "../segment/segment-damage.js";

export interface SegmentReadOptions {
  readonly segment: Segment;
  readonly offset: number;
  readonly maxBytes: number;
  /** Exclusive. */
  readonly endOffset: number;
  readonly minOneBatch: boolean;
  /** The read may happen in the event loop. */
  readonly isLookUp?: boolean | undefined;
  /** Where the batch with `offset` begins, or one before it. */
  readonly from: number;
  /** Base offset of the batch at `from`; undefined when only its place is known. */
  readonly fromOffset: number | undefined;
  /** Last offset of the batch at `from`, where the index provides it. */
  readonly fromLastOffset?: number | undefined;
  /** Bytes that may lie between `from` and the batch with `offset`. */
  readonly slackBytes: number;
  /** Where undamaged batches end; undefined: with the file. */
  readonly endPosition?: number | undefined;
  readonly epochs: LeaderEpochs;
  readonly compute: Pick<Compute, "crc32c">;
  readonly buffers: BufferPool;
}

export interface SegmentSlice extends LogSlice {
  /** Where the next read begins in the file. */
  readonly nextPosition: number;
  /** The size of the batch at `nextPosition`, if the read saw its header; otherwise 0. */
  readonly nextBatchBytes: number;
}

/** @throws SegmentDamage */
export async function readSegment(options: SegmentReadOptions): Promise<SegmentSlice> {
  const { segment } = options;
  let position = options.from;
  let expectedOffset = options.fromOffset;
  let lengthWanted = Math.max(options.maxBytes, RECORD_BATCH_HEADER_BYTES) + options.slackBytes;
  const endPosition = options.endPosition ?? segment.sizeBytes;
  while (position < endPosition) {
    const length = Math.min(lengthWanted, endPosition - position);
    const buffer = await readInto(options.buffers.take(length), options, position);
    const found = collectFrom(
      buffer,
      Object.assign({ bytes: buffer.bytes, position, expectedOffset }, options),
    );
    if (found.slice !== undefined) {
      return found.slice;
    }
    if (found.passedBytes === 0 && buffer.bytes.length >= endPosition - position) {
      throw new SegmentDamage(segment.path, position, "it is longer than the file");
    }
    // The batch asked for begins behind these bytes, or does not fit into them.
    position += found.passedBytes;
    expectedOffset = found.nextOffset;
    lengthWanted = Math.max(lengthWanted, found.neededBytes);
  }
  const nextOffset = options.offset;
  return { chunks: [], sizeBytes: 0, nextOffset, nextPosition: position, nextBatchBytes: 0 };
}

/** Fills the whole buffer; it is released when that fails. */
async function readInto(
  buffer: PooledBuffer,
  { isLookUp = false, segment }: SegmentReadOptions,
  position: number,
): Promise<PooledBuffer> {
  try {
    const file = await segment.file();
    if ((await file.read(buffer.bytes, position, { mayBlock: isLookUp })) < buffer.bytes.length) {
      throw new SegmentDamage(segment.path, position, "the file is shorter than it was");
    }
    return buffer;
  } catch (error) {
    buffer.release();
    throw error;
  }
}

/** The buffer goes with the slice, when there is one with records; else it is released. */
function collectFrom(buffer: PooledBuffer, options: CollectOptions): Collected {
  let isKept = false;
  try {
    const found = collect(options);
    isKept = (found.slice?.sizeBytes ?? 0) > 0;
    return isKept && found.slice !== undefined
      ? { ...found, slice: Object.assign(found.slice, { release: buffer.release }) }
      : found;
  } finally {
    if (!isKept) {
      buffer.release();
    }
  }
}

interface CollectOptions extends SegmentReadOptions {
  readonly bytes: Uint8Array;
  readonly position: number;
  readonly expectedOffset: number | undefined;
}

interface Collected {
  /** Undefined: read again, further on or more. */
  readonly slice: SegmentSlice | undefined;
  readonly passedBytes: number;
  readonly nextOffset: number | undefined;
  readonly neededBytes: number;
}

/** Records before the corruption are served; the next read meets it. */
function collect(options: CollectOptions): Collected {
  const { bytes, position, offset } = options;
  const walk = new Walk(options);
  let start = 0;
  let end = 0;
  let nextOffset = offset;
  for (;;) {
    const header = walk.peekBehind(end - start);
    const isPartial = header === undefined || end + header.sizeBytes > bytes.length;
    if (isPartial && start === end && !isTooLarge(header, options)) {
      return {
        slice: undefined,
        passedBytes: start,
        nextOffset: walk.expectedOffset,
        neededBytes: header?.sizeBytes ?? RECORD_BATCH_HEADER_BYTES,
      };
    }
    if (isPartial) {
      break;
    }
    if (header.lastOffset >= options.endOffset) {
      walk.verifyCrcIf(start === end);
      break;
    }
    if (header.lastOffset < offset) {
      walk.take(header, false);
      start = walk.at;
      end = walk.at;
      continue;
    }
    const isFirst = start === end;
    const fits = end + header.sizeBytes - start <= options.maxBytes;
    if (isFirst ? !fits && !options.minOneBatch : !fits || !walk.isGenuine()) {
      break;
    }
    walk.take(header, isFirst);
    end = walk.at;
    nextOffset = header.lastOffset + 1;
  }
  const slice = {
    chunks: end === start ? [] : [bytes.subarray(start, end)],
    sizeBytes: end - start,
    nextOffset,
    nextPosition: position + end,
    nextBatchBytes: walk.peekedBytes,
  };
  return { slice, passedBytes: 0, nextOffset, neededBytes: 0 };
}

/** Whether the batch asked for is there but may not be returned: it alone exceeds `maxBytes`. */
function isTooLarge(header: BatchHeader | undefined, options: CollectOptions): boolean {
  return (
    header !== undefined &&
    header.lastOffset >= options.offset &&
    header.sizeBytes > options.maxBytes &&
    !options.minOneBatch
  );
}

/** Steps from batch to batch through the bytes read, checking each. */
class Walk {
  at = 0;
  /** The size of the batch at the current place, once `peek` has seen its header; otherwise 0. */
  peekedBytes = 0;
  readonly #options: CollectOptions;
  #sequence: BatchSequence | undefined;

  constructor(options: CollectOptions) {
    this.#options = options;
    const { expectedOffset, epochs } = options;
    this.#sequence =
      expectedOffset === undefined ? undefined : new BatchSequence(expectedOffset, epochs);
  }

  get expectedOffset(): number | undefined {
    return this.#sequence?.nextOffset;
  }

  /** The header at the current place; undefined when it is not all there. */
  peek(): BatchHeader | undefined {
    const { bytes } = this.#options;
    if (bytes.length - this.at < RECORD_BATCH_HEADER_BYTES) {
      return undefined;
    }
    const header = this.#readHeader();
    const problem = this.#sequence?.problemWith(header) ?? this.#entryProblem(header);
    if (problem !== undefined) {
      throw this.#damage(problem);
    }
    this.peekedBytes = header.sizeBytes;
    return header;
  }

  /**
   * Like `peek`; but with something to return already, damage is as good as the end of the bytes.
   */
  peekBehind(foundBytes: number): BatchHeader | undefined {
    try {
      return this.peek();
    } catch (error) {
      if (foundBytes > 0 && error instanceof SegmentDamage) {
        return undefined;
      }
      throw error;
    }
  }

  /** Whether the batch at the current place has the CRC it claims. */
  isGenuine(): boolean {
    return isBatchCrcValid(this.#options.bytes, this.at, this.#options.compute);
  }

  /** Goes past the batch that `peek` returned. */
  take(header: BatchHeader, verifyCrc: boolean): void {
    const { epochs } = this.#options;
    this.#sequence ??= new BatchSequence(header.baseOffset, epochs);
    this.#sequence.accept(header);
    if (verifyCrc) {
      this.verifyCrc();
    }
    this.at += header.sizeBytes;
    this.peekedBytes = 0;
  }

  /** When nothing will be returned on a header's word alone, it must be genuine. */
  verifyCrcIf(isNeeded: boolean): void {
    if (isNeeded) {
      this.verifyCrc();
    }
  }

  verifyCrc(): void {
    if (!this.isGenuine()) {
      throw this.#damage("it does not have the CRC it claims");
    }
  }

  /**
   * The first batch, where only the index identifies it: a wrong offset there may not end the read
   * as if it were later.
   */
  #entryProblem(header: BatchHeader): string | undefined {
    const { epochs, fromLastOffset } = this.#options;
    if (this.#sequence !== undefined || fromLastOffset === undefined) {
      return undefined;
    }
    return header.lastOffset === fromLastOffset
      ? new BatchSequence(header.baseOffset, epochs).problemWith(header)
      : `it ends at offset ${header.lastOffset}, not at ${fromLastOffset}`;
  }

  #readHeader(): BatchHeader {
    try {
      return readBatchHeader(this.#options.bytes, this.at);
    } catch (error) {
      throw isMillraceError(error) ? this.#damage("it is not a batch header") : error;
    }
  }

  #damage(problem: string): SegmentDamage {
    return new SegmentDamage(this.#options.segment.path, this.#options.position + this.at, problem);
  }
}
