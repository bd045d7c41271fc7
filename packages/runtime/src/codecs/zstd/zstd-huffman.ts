// zstd's Huffman codes (RFC 8878, section 4.2): literals in one stream or four, read backwards.

import { viewOf } from "../byte-copier.js";
import { malformed } from "../codec-errors.js";
import { readUint32 } from "../little-endian.js";
import { BackwardBits, ForwardBits, highestBit } from "./zstd-bits.js";
import { nextState, readFseTable, symbolOf } from "./zstd-fse.js";

const CODE_BITS_MAX = 11;
const WEIGHTS_MAX = 255;
const WEIGHTS_LOG_MAX = 6;

export interface HuffmanTable {
  /** Bits of the longest code: what is looked up. */
  readonly log: number;
  /** For what the next `log` bits are: the symbol, and above it how many of them are its code. */
  readonly codes: Uint16Array;
}

/** @returns the table that begins at `at`, and where it ends @throws ComputeError `MALFORMED` */
export function readHuffmanTable(
  bytes: Uint8Array,
  at: number,
): { readonly table: HuffmanTable; readonly end: number } {
  const size = bytes[at] ?? 0;
  const isPlain = size > 127;
  const end = at + 1 + (isPlain ? (size - 126) >> 1 : size);
  if (end > bytes.length) {
    throw malformed("a Huffman table of zstd runs past the end");
  }
  const weights = isPlain
    ? Array.from({ length: size - 127 }, (_, index) => {
        const pair = bytes[at + 1 + (index >> 1)] ?? 0;
        return index % 2 === 0 ? pair >> 4 : pair & 15;
      })
    : readWeights(bytes, at + 1, end);
  return { table: createTable(weights), end };
}

/** Two states take turns, until there are no bits left for the next one. */
function readWeights(bytes: Uint8Array, at: number, end: number): number[] {
  const header = new ForwardBits(bytes, at);
  const table = readFseTable(header, WEIGHTS_LOG_MAX);
  const stream = new BackwardBits(bytes, header.end, end);
  const weights: number[] = [];
  let state = stream.read(table.log);
  let other = stream.read(table.log);
  while (weights.length < WEIGHTS_MAX) {
    const entry = table.states[state] ?? 0;
    weights.push(symbolOf(entry));
    const next = nextState(entry, stream);
    if (stream.left < 0) {
      weights.push(symbolOf(table.states[other] ?? 0));
      return weights;
    }
    state = other;
    other = next;
  }
  throw malformed("a Huffman table of zstd has too many symbols");
}

/**
 * A weight is how many bits less than the longest code a symbol's has, plus 1; 0: it has none. The
 * last is left out.
 */
function createTable(weights: number[]): HuffmanTable {
  const filled = weights.reduce((sum, weight) => sum + ((1 << weight) >> 1), 0);
  const log = filled === 0 ? 0 : highestBit(filled) + 1;
  const rest = (1 << log) - filled;
  if (log === 0 || log > CODE_BITS_MAX || (rest & (rest - 1)) !== 0) {
    throw malformed("the codes of a Huffman table of zstd do not add up");
  }
  weights.push(highestBit(rest) + 1);
  const codes = new Uint16Array(1 << log);
  let at = 0;
  for (let weight = 1; weight <= log; weight++) {
    for (let symbol = 0; symbol < weights.length; symbol++) {
      if (weights[symbol] === weight) {
        const end = at + (1 << (weight - 1));
        codes.fill(symbol | ((log + 1 - weight) << 8), at, end);
        at = end;
      }
    }
  }
  return { log, codes };
}

/**
 * Fills `output` from one stream, which must hold that much and no more.
 * @throws ComputeError `MALFORMED`
 */
export function readHuffmanStream(
  { log, codes }: HuffmanTable,
  bytes: Uint8Array,
  range: { readonly from: number; readonly to: number },
  output: Uint8Array,
): void {
  const { from } = range;
  let { left } = new BackwardBits(bytes, from, range.to);
  const mask = (1 << log) - 1;
  const view = viewOf(bytes);
  const lastWordBit = (bytes.length - from - 4) * 8 + 7;
  let index = 0;
  for (; index < output.length && left > 0; index++) {
    const at = left - log;
    let looked: number;
    if (at < 0) {
      looked = (readUint32(bytes, from) & ((1 << left) - 1)) << -at;
    } else if (at <= lastWordBit) {
      looked = view.getInt32(from + (at >>> 3), true) >> (at & 7);
    } else {
      looked = readUint32(bytes, from + (at >>> 3)) >> (at & 7);
    }
    const code = codes[looked & mask] as number;
    output[index] = code;
    left -= code >> 8;
  }
  if (index < output.length || left !== 0) {
    throw malformed("a Huffman stream of zstd does not hold what it should");
  }
}
