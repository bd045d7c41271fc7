// The sequences of a zstd block (RFC 8878, sections 3.1.1.3.2 and 3.1.1.4): a run of literals, then
// a match in the earlier output. Three alphabets, whose states share one bit stream.

import { ByteCopier } from "../byte-copier.js";
import { malformed } from "../codec-errors.js";
import { BackwardBits, ForwardBits } from "./zstd-bits.js";
import {
  createFseTable,
  type FseTable,
  nextState,
  readFseTable,
  runTable,
  symbolOf,
} from "./zstd-fse.js";
import type { Literals } from "./zstd-literals.js";

/** The meaning of each symbol: a base value, and the number of extra bits. */
interface Alphabet {
  readonly firsts: readonly number[];
  readonly bits: readonly number[];
  readonly logMax: number;
  readonly usual: FseTable;
}

/** `pairs`: a number of bits, and how many symbols in a row have them. */
function alphabet(
  first: number,
  pairs: readonly (readonly [bits: number, count: number])[],
  usual: { readonly log: number; readonly shares: readonly number[] },
): Alphabet {
  const bits = pairs.flatMap(([each, count]) => new Array<number>(count).fill(each));
  const firsts: number[] = [];
  let next = first;
  for (const each of bits) {
    firsts.push(next);
    next += 1 << each;
  }
  return { firsts, bits, logMax: 9, usual: createFseTable(usual.log, usual.shares) };
}

const ones = (count: number): number[] => new Array<number>(count).fill(1);
const twos = (count: number): number[] => new Array<number>(count).fill(2);
const belowOne = (count: number): number[] => new Array<number>(count).fill(-1);
const eachOnce = (from: number, to: number): [number, number][] =>
  Array.from({ length: to - from + 1 }, (_, index) => [from + index, 1]);

const literalLengths = alphabet(0, [[0, 16], [1, 4], [2, 2], [3, 2], [4, 1], ...eachOnce(6, 16)], {
  log: 6,
  shares: [4, 3, ...twos(11), ...ones(3), ...twos(9), 3, 2, ...ones(5), ...belowOne(4)],
});
const matchLengths = alphabet(
  3,
  [[0, 32], [1, 4], [2, 2], [3, 2], [4, 2], [5, 1], ...eachOnce(7, 16)],
  { log: 6, shares: [1, 4, 3, ...twos(6), ...ones(37), ...belowOne(7)] },
);
/** Its symbols are their own numbers of bits. */
const usualDistances = createFseTable(5, [...ones(6), ...twos(3), ...ones(15), ...belowOne(5)]);
const DISTANCES_LOG_MAX = 8;
const DISTANCE_BITS_MAX = 30;

/** The tables that a frame's next block may repeat. */
export interface SequenceTables {
  readonly literals: FseTable | undefined;
  readonly distances: FseTable | undefined;
  readonly matches: FseTable | undefined;
}

export interface BlockOutput {
  readonly bytes: Uint8Array;
  /** Where the frame begins: no match reaches further back. */
  readonly from: number;
  at: number;
  /** The block may give no more. */
  readonly end: number;
  readonly recent: RecentDistances;
}

/** The last three of a frame, the newest first. */
export interface RecentDistances {
  first: number;
  second: number;
  third: number;
}

/**
 * Writes what the block gives, whose literals are read already.
 * @returns the tables that it used @throws ComputeError `MALFORMED`
 */
export function runSequences(
  block: Uint8Array,
  { bytes: literals, end: at }: Literals,
  earlier: SequenceTables,
  output: BlockOutput,
): SequenceTables {
  const { count, end } = readCount(block, at);
  if (count === 0) {
    copyRest(literals, output);
    return earlier;
  }
  const modes = block[end] ?? 0;
  const bits = new ForwardBits(block, end + 1);
  const tables = {
    literals: readTable(bits, modes >> 6, literalLengths, earlier.literals),
    distances: readTable(
      bits,
      (modes >> 4) & 3,
      { usual: usualDistances, logMax: DISTANCES_LOG_MAX },
      earlier.distances,
    ),
    matches: readTable(bits, (modes >> 2) & 3, matchLengths, earlier.matches),
  };
  const stream = new BackwardBits(block, bits.end, block.length);
  const used = write(stream, count, tables, literals, output);
  copyRest(literals.subarray(used), output);
  return tables;
}

function readCount(
  block: Uint8Array,
  at: number,
): { readonly count: number; readonly end: number } {
  const first = block[at] ?? 0;
  const second = block[at + 1] ?? 0;
  if (first < 128) {
    return { count: first, end: at + 1 };
  }
  return first < 255
    ? { count: ((first - 128) << 8) + second, end: at + 2 }
    : { count: second + ((block[at + 2] ?? 0) << 8) + 0x7f00, end: at + 3 };
}

function readTable(
  bits: ForwardBits,
  mode: number,
  { usual, logMax }: Pick<Alphabet, "usual" | "logMax">,
  earlier: FseTable | undefined,
): FseTable {
  switch (mode) {
    case 0:
      return usual;
    case 1:
      return runTable(bits.read(8));
    case 2:
      return readFseTable(bits, logMax);
    default:
      if (earlier === undefined) {
        throw malformed("a zstd block repeats a table that does not exist");
      }
      return earlier;
  }
}

/** @returns how many of the literals were used */
function write(
  stream: BackwardBits,
  count: number,
  tables: { readonly [Name in keyof SequenceTables]-?: FseTable },
  literals: Uint8Array,
  output: BlockOutput,
): number {
  const { bytes, from, end, recent } = output;
  const literalStates = tables.literals.states;
  const distanceStates = tables.distances.states;
  const matchStates = tables.matches.states;
  let literalState = stream.read(tables.literals.log);
  let distanceState = stream.read(tables.distances.log);
  let matchState = stream.read(tables.matches.log);
  const copier = new ByteCopier(literals, bytes);
  let { at } = output;
  let used = 0;
  for (let left = count; left > 0; left--) {
    const literal = literalStates[literalState] ?? 0;
    const distant = distanceStates[distanceState] ?? 0;
    const match = matchStates[matchState] ?? 0;
    const value = distanceValue(symbolOf(distant), stream);
    const matchLength = lengthOf(matchLengths, symbolOf(match), stream);
    const literalLength = lengthOf(literalLengths, symbolOf(literal), stream);
    if (used + literalLength > literals.length || at + literalLength > end) {
      throw malformed("the literals of a zstd block do not fit");
    }
    copier.literals(used, at, literalLength);
    used += literalLength;
    at += literalLength;
    const distance = distanceOf(value, literalLength === 0, recent);
    if (distance > at - from || at + matchLength > end) {
      throw malformed("a match of a zstd block reaches beyond what there is");
    }
    copier.match(distance, at, matchLength);
    at += matchLength;
    if (left > 1) {
      literalState = nextState(literal, stream);
      matchState = nextState(match, stream);
      distanceState = nextState(distant, stream);
    }
  }
  if (stream.left !== 0) {
    throw malformed("the sequences of a zstd block do not end where they should");
  }
  output.at = at;
  return used;
}

function distanceValue(bits: number, stream: BackwardBits): number {
  if (bits > DISTANCE_BITS_MAX) {
    throw malformed("a match of a zstd block reaches back too far");
  }
  return (1 << bits) + stream.readLong(bits);
}

function lengthOf({ firsts, bits }: Alphabet, symbol: number, stream: BackwardBits): number {
  const first = firsts[symbol];
  if (first === undefined) {
    throw malformed("a length of a zstd block is unknown");
  }
  const more = bits[symbol] ?? 0;
  return more === 0 ? first : first + stream.read(more);
}

/**
 * The values 1 to 3 name recent distances; without literals the next ones, and the newest less 1.
 */
function distanceOf(value: number, isBare: boolean, recent: RecentDistances): number {
  const place = isBare ? value + 1 : value;
  if (value <= 3 && place === 1) {
    return recent.first;
  }
  let distance = value - 3;
  if (value <= 3) {
    distance = place === 2 ? recent.second : place === 3 ? recent.third : recent.first - 1;
  }
  if (distance < 1) {
    throw malformed("a match of a zstd block has no distance");
  }
  recent.third = value <= 3 && place === 2 ? recent.third : recent.second;
  recent.second = recent.first;
  recent.first = distance;
  return distance;
}

/** Copies the literals behind the last match. */
function copyRest(literals: Uint8Array, output: BlockOutput): void {
  if (output.at + literals.length > output.end) {
    throw malformed("the literals of a zstd block do not fit");
  }
  output.bytes.set(literals, output.at);
  output.at += literals.length;
}
