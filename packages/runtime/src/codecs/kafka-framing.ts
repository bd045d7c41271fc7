// Kafka's readers take less than the compression formats allow. A broker recompresses the rest when
// it is produced, because such a batch would stop every Java consumer. Millrace's readers take it,
// since logs and mirrors may hold it already.

import type { CompressionCodec } from "../compute.js";
import { type Block, type Frame, INDEPENDENT, readFrame } from "./lz4.js";
import { atOnce } from "./steps.js";
import { zstdFrames } from "./zstd/zstd-frames.js";

const LZ4_RESERVED_FLAG = 0x02;
const LZ4_RESERVED_OF_DESCRIPTOR = 0x0f;
const NIBBLE_MAX = 15;
const MATCH_BYTES_MIN = 4;
/** The end conditions of a block (github.com/lz4/lz4/blob/dev/doc/lz4_Block_format.md). */
const LAST_LITERALS_MIN = 5;
const LAST_MATCH_DISTANCE_MIN = 12;
/** A match's distance, the last token and the last literals. */
const BLOCK_TAIL_BYTES_MIN = 2 + 1 + LAST_LITERALS_MIN;
const ZSTD_WINDOW_BYTES_MAX = 2 ** 27;

/** Returns what Kafka cannot read in a payload that Millrace has decompressed without an error. */
export function kafkaFramingProblem(
  codec: CompressionCodec,
  payload: Uint8Array,
): string | undefined {
  if (codec === "zstd") {
    return [...zstdFrames(payload)].some(({ windowBytes }) => windowBytes > ZSTD_WINDOW_BYTES_MAX)
      ? "a zstd window above 128 MiB"
      : undefined;
  }
  return codec === "lz4" ? lz4Problem(payload) : undefined;
}

function lz4Problem(payload: Uint8Array): string | undefined {
  const frame = atOnce(readFrame(payload, 0));
  const { blocks, descriptor, flags } = frame;
  if ((flags & INDEPENDENT) === 0) {
    return "linked LZ4 blocks";
  }
  if ((flags & LZ4_RESERVED_FLAG) !== 0 || (descriptor & LZ4_RESERVED_OF_DESCRIPTOR) !== 0) {
    return "reserved bits in an LZ4 header";
  }
  // Kafka stops at the first empty block, and at the end of the first frame.
  const emptyAt = blocks.findIndex(isEmpty);
  if (emptyAt >= 0 && !blocks.slice(emptyAt).every(isEmpty)) {
    return "records behind an empty LZ4 block";
  }
  for (let at = frame.end; at < payload.length;) {
    const later = atOnce(readFrame(payload, at));
    if (!later.blocks.every(isEmpty)) {
      return "records in a second LZ4 frame";
    }
    at = later.end;
  }
  return blocks.every((block) => block.isRaw || endsInLiterals(payload, block, frame))
    ? undefined
    : "an LZ4 block with a match too near its end";
}

/** A compressed block without content is one token. */
const isEmpty = ({ from, isRaw, to }: Block): boolean => to - from === (isRaw ? 0 : 1);

/** Checks the end conditions as liblz4 does: against the input's end, and the largest block. */
function endsInLiterals(bytes: Uint8Array, { from, to }: Block, { maxBlockBytes }: Frame): boolean {
  let room = maxBlockBytes;
  for (let at = from; ;) {
    const token = bytes[at++] as number;
    let literals = token >> 4;
    for (let more = literals === NIBBLE_MAX ? 255 : 0; more === 255; literals += more) {
      more = bytes[at++] as number;
    }
    at += literals;
    room -= literals;
    if (at > to - BLOCK_TAIL_BYTES_MIN || room < LAST_MATCH_DISTANCE_MIN) {
      return at === to;
    }
    at += 2;
    let length = token & NIBBLE_MAX;
    // Long matches are common and irregular, so one further byte of length takes no branch.
    const lengthBytes = (length + 1) >> 4;
    const extra = (bytes[at] as number) & -lengthBytes;
    at += lengthBytes;
    length += extra;
    for (let more = extra; more === 255; length += more) {
      more = bytes[at++] as number;
    }
    room -= MATCH_BYTES_MIN + length;
    if (room < LAST_LITERALS_MIN || at > to - LAST_LITERALS_MIN) {
      return false;
    }
  }
}
