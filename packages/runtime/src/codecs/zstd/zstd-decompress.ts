// Decompresses zstd frames (RFC 8878). Work and memory grow with the input and with what comes out
// of it, whatever the frames' headers ask for.

import { malformed, tooLarge } from "../codec-errors.js";
import type { Steps } from "../steps.js";
import { xxh64 } from "./xxh64.js";
import {
  BLOCK_BYTES_MAX,
  RUN,
  readBlockHeader,
  type ZstdFrame,
  zstdFrames,
} from "./zstd-frames.js";
import type { HuffmanTable } from "./zstd-huffman.js";
import { readLiterals } from "./zstd-literals.js";
import { type RecentDistances, runSequences, type SequenceTables } from "./zstd-sequences.js";

/** One frame or several, one after the other. @throws ComputeError `MALFORMED`, `TOO_LARGE` */
export function* decompressZstd(bytes: Uint8Array, maxBytes: number): Steps<Uint8Array> {
  const frames = [...zstdFrames(bytes)];
  const declared = frames.reduce((sum, { contentBytes = 0 }) => sum + contentBytes, 0);
  if (declared > maxBytes) {
    throw tooLarge(maxBytes);
  }
  const most = frames.reduce((sum, frame) => sum + mostOf(frame), 0);
  // The limit is checked after each block, so the output has room for one more.
  const output = new Uint8Array(Math.min(most, maxBytes + BLOCK_BYTES_MAX));
  let length = 0;
  for (const frame of frames) {
    const end = yield* readFrame(frame, output, { from: length, maxBytes });
    if (frame.contentBytes !== undefined && frame.contentBytes !== end - length) {
      throw malformed("a zstd frame does not hold as much as it declares");
    }
    if (frame.checksum !== undefined) {
      const hash = yield* xxh64(output.subarray(length, end));
      if (Number(BigInt.asUintN(32, hash)) !== frame.checksum) {
        throw malformed("the content of a zstd frame does not match its checksum");
      }
    }
    length = end;
  }
  // A view keeps all of its memory.
  return length * 2 < output.length ? output.slice(0, length) : output.subarray(0, length);
}

function mostOf({ contentBytes, contentBytesMax }: ZstdFrame): number {
  if (contentBytes !== undefined && contentBytes > contentBytesMax) {
    throw malformed("a zstd frame declares more than it can give");
  }
  return contentBytes ?? contentBytesMax;
}

/** @returns where its content ends in `output` */
function* readFrame(
  frame: ZstdFrame,
  output: Uint8Array,
  { from, maxBytes }: { readonly from: number; readonly maxBytes: number },
): Steps<number> {
  const { bytes } = frame;
  const decoder = new BlockDecoder(output, from);
  let at = frame.blocksAt;
  for (let isLast = false; !isLast;) {
    const header = readBlockHeader(bytes, at);
    const content = bytes.subarray(at + 3, at + 3 + header.takes);
    if (header.kind === RUN) {
      decoder.run(content[0] ?? 0, header.size);
    } else if (header.kind === 0) {
      decoder.copy(content);
    } else {
      decoder.decompress(content);
    }
    if (decoder.at > maxBytes) {
      throw tooLarge(maxBytes);
    }
    at += 3 + header.takes;
    isLast = header.isLast;
    yield;
  }
  return decoder.at;
}

/** The blocks of one frame, which share tables and distances. */
class BlockDecoder {
  readonly #output: Uint8Array;
  readonly #from: number;
  readonly #recent: RecentDistances = { first: 1, second: 4, third: 8 };
  #huffman: HuffmanTable | undefined;
  #tables: SequenceTables = { literals: undefined, distances: undefined, matches: undefined };
  at: number;

  constructor(output: Uint8Array, from: number) {
    this.#output = output;
    this.#from = from;
    this.at = from;
  }

  run(byte: number, length: number): void {
    this.#assertRoom(length);
    this.#output.fill(byte, this.at, this.at + length);
    this.at += length;
  }

  copy(content: Uint8Array): void {
    this.#assertRoom(content.length);
    this.#output.set(content, this.at);
    this.at += content.length;
  }

  decompress(block: Uint8Array): void {
    const literals = readLiterals(block, this.#huffman);
    this.#huffman = literals.table;
    const target = {
      bytes: this.#output,
      from: this.#from,
      at: this.at,
      end: Math.min(this.#output.length, this.at + BLOCK_BYTES_MAX),
      recent: this.#recent,
    };
    this.#tables = runSequences(block, literals, this.#tables, target);
    this.at = target.at;
  }

  #assertRoom(length: number): void {
    if (this.at + length > this.#output.length) {
      throw malformed("a zstd frame gives more than it declares");
    }
  }
}
