// zstd's finite state entropy (RFC 8878, section 4.1): a table per alphabet, in which each state
// gives a symbol and the way to read the next state.

import { malformed } from "../codec-errors.js";
import { type BackwardBits, type ForwardBits, highestBit } from "./zstd-bits.js";

const SYMBOLS_MAX = 256;

export interface FseTable {
  /** Bits of a state. */
  readonly log: number;
  /**
   * By state: the symbol; above 8 bits how many bits the next state adds to its base; above 16 that
   * base.
   */
  readonly states: Uint32Array;
}

/** A table of one symbol, which takes no bits. */
export function runTable(symbol: number): FseTable {
  return { log: 0, states: Uint32Array.of(symbol) };
}

/** @param entry the present state's in `states` */
export const symbolOf = (entry: number): number => entry & 0xff;

/** @param entry the present state's in `states` */
export const nextState = (entry: number, stream: BackwardBits): number =>
  (entry >>> 16) + stream.read((entry >>> 8) & 0xff);

/** Reads whole bytes. @throws ComputeError `MALFORMED` */
export function readFseTable(stream: ForwardBits, logMax: number): FseTable {
  const log = 5 + stream.read(4);
  if (log > logMax) {
    throw malformed("a zstd table is larger than it may be");
  }
  const shares: number[] = [];
  let left = 1 << log;
  while (left > 0 && shares.length < SYMBOLS_MAX) {
    const share = readShare(stream, left);
    left -= Math.abs(share);
    shares.push(share);
    if (share === 0) {
      skipZeros(stream, shares);
    }
  }
  if (left !== 0 || shares.length > SYMBOLS_MAX) {
    throw malformed("the shares of a zstd table do not add up");
  }
  stream.align();
  return createFseTable(log, shares);
}

/** Small values take a bit less. -1 is a share below one. */
function readShare(stream: ForwardBits, left: number): number {
  const bits = highestBit(left + 1) + 1;
  const half = (1 << (bits - 1)) - 1;
  const short = (1 << bits) - 1 - (left + 1);
  const value = stream.peek(bits);
  const isShort = (value & half) < short;
  stream.read(isShort ? bits - 1 : bits);
  return (isShort ? value & half : value > half ? value - short : value) - 1;
}

function skipZeros(stream: ForwardBits, shares: number[]): void {
  let count = 3;
  while (count === 3 && shares.length <= SYMBOLS_MAX) {
    count = stream.read(2);
    for (let index = 0; index < count; index++) {
      shares.push(0);
    }
  }
}

/** @param shares of the table's 2^`log` states, by symbol @throws ComputeError `MALFORMED` */
export function createFseTable(log: number, shares: readonly number[]): FseTable {
  const size = 1 << log;
  const symbols = spread(size, shares);
  const states = new Uint32Array(size);
  const seen = shares.map((share) => Math.abs(share));
  for (let state = 0; state < size; state++) {
    const symbol = symbols[state] ?? 0;
    const number = seen[symbol] ?? 1;
    seen[symbol] = number + 1;
    const bits = log - highestBit(number);
    states[state] = symbol | (bits << 8) | (((number << bits) - size) << 16);
  }
  return { log, states };
}

/**
 * The symbols' places in the table: those with a share below one at its end, the others in steps
 * over the rest.
 */
function spread(size: number, shares: readonly number[]): Uint8Array {
  const symbols = new Uint8Array(size);
  let end = size;
  for (const [symbol, share] of shares.entries()) {
    if (share < 0) {
      symbols[--end] = symbol;
    }
  }
  const step = (size >> 1) + (size >> 3) + 3;
  let at = 0;
  for (const [symbol, share] of shares.entries()) {
    for (let index = 0; index < share; index++) {
      symbols[at] = symbol;
      do {
        at = (at + step) & (size - 1);
      } while (at >= end);
    }
  }
  if (at !== 0) {
    throw malformed("the symbols of a zstd table do not fill it");
  }
  return symbols;
}
