// The literals of a zstd block (RFC 8878, section 3.1.1.3.1): as they are, one byte again and
// again, or in Huffman codes.

import { malformed } from "../codec-errors.js";
import { readUint16, readUint32 } from "../little-endian.js";
import { type HuffmanTable, readHuffmanStream, readHuffmanTable } from "./zstd-huffman.js";

const RAW = 0;
const RUN = 1;
const WITH_TABLE = 2;
const LITERALS_MAX = 128 * 1024;

export interface Literals {
  readonly bytes: Uint8Array;
  /** Behind them in the block. */
  readonly end: number;
  /** For the next block that has none of its own. */
  readonly table: HuffmanTable | undefined;
}

/** @param table the last block's @throws ComputeError `MALFORMED` */
export function readLiterals(block: Uint8Array, table: HuffmanTable | undefined): Literals {
  const first = block[0] ?? 0;
  const kind = first & 3;
  const format = (first >> 2) & 3;
  if (kind > RUN) {
    return readCoded(block, { format, table: kind === WITH_TABLE ? undefined : table, kind });
  }
  const headerBytes = format === 1 ? 2 : format === 3 ? 3 : 1;
  const length =
    (readUint32(block, 0) & ((1 << (8 * headerBytes)) - 1)) >>> (headerBytes === 1 ? 3 : 4);
  const end = headerBytes + (kind === RAW ? length : 1);
  if (end > block.length || length > LITERALS_MAX) {
    throw malformed("the literals of a zstd block run past its end");
  }
  const bytes =
    kind === RAW
      ? block.subarray(headerBytes, end)
      : new Uint8Array(length).fill(block[headerBytes] ?? 0);
  return { bytes, end, table };
}

interface Coded {
  readonly kind: number;
  readonly format: number;
  readonly table: HuffmanTable | undefined;
}

function readCoded(block: Uint8Array, { kind, format, table: earlier }: Coded): Literals {
  const sizeBits = format < 2 ? 10 : format === 2 ? 14 : 18;
  const headerBytes = format < 2 ? 3 : format + 2;
  const mask = (1 << sizeBits) - 1;
  const length = (readUint32(block, 0) >>> 4) & mask;
  // Both sizes lie behind four bits; the second may begin within any byte.
  const sizeAt = 4 + sizeBits;
  const size = (readUint32(block, sizeAt >> 3) >>> (sizeAt & 7)) & mask;
  const end = headerBytes + size;
  if (end > block.length || length > LITERALS_MAX) {
    throw malformed("the literals of a zstd block run past its end");
  }
  const own = kind === WITH_TABLE ? readHuffmanTable(block, headerBytes) : undefined;
  const table = own?.table ?? earlier;
  const from = own?.end ?? headerBytes;
  if (table === undefined || from > end) {
    throw malformed("the literals of a zstd block have no Huffman table");
  }
  const bytes = new Uint8Array(length);
  if (format === 0) {
    readHuffmanStream(table, block, { from, to: end }, bytes);
  } else {
    readFourStreams(table, block, { from, to: end }, bytes);
  }
  return { bytes, end, table };
}

/** The sizes of the first three streams come first. Each of them gives a quarter, rounded up. */
function readFourStreams(
  table: HuffmanTable,
  block: Uint8Array,
  range: { readonly from: number; readonly to: number },
  output: Uint8Array,
): void {
  const quarter = (output.length + 3) >> 2;
  let from = range.from + 6;
  for (let stream = 0; stream < 4; stream++) {
    const to = stream === 3 ? range.to : from + readUint16(block, range.from + 2 * stream);
    if (to > range.to || from > to || quarter * 3 > output.length) {
      throw malformed("the four streams of a zstd block do not fit");
    }
    const part = output.subarray(
      stream * quarter,
      stream === 3 ? undefined : (stream + 1) * quarter,
    );
    readHuffmanStream(table, block, { from, to }, part);
    from = to;
  }
}
