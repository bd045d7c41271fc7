// The file `<from>-<to>.names`: the sorted entries of a range of offsets. It consists of pages with
// a checksum each: the header, the filter, the entries, and the first entry of each page of entries
// (the fences). docs/internals/formats.md has the bytes. Pure.

import { type OffsetRange, uuidFromBytes, uuidToBytes } from "@millrace/protocol";
import type { Compute } from "@millrace/runtime";
import { segmentFileName } from "../files/segment-name.js";
import { HASH_END, KINDS } from "./entries.js";

export const PAGE_BYTES = 4096;
export const PAGE_ENTRIES = 255;
export const ENTRY_BYTES = 16;
/** The header counts each kind's names in this many equal periods. */
export const PERIODS = 64;

const MAGIC = 0x4d524e49;
const VERSION = 1;
const CRC_AT = PAGE_BYTES - 4;
const COUNTS_AT = 128;
const BLOCK_WORDS = 8;
const BLOCK_BYTES = 4 * BLOCK_WORDS;
const PAGE_BLOCKS = 127;
/** With these, a filter lets about 1 of 30,000 absent names pass. Each of those costs a read. */
const FILTER_BITS_PER_ENTRY = 32;
/** Odd, and 2^32 divided by the golden ratio. */
const MIXER = 0x9e3779b1;

type Checksum = Pick<Compute, "crc32c">;

/** Tells whether a log still has the records that a run was made from. */
export interface Fingerprint {
  readonly firstEpoch: number;
  readonly lastEpoch: number;
  /** The CRC of the batch with the last offset; 0 if that batch was not on this disk. */
  readonly lastBatchCrc: number;
}

export interface RunHeader extends OffsetRange, Fingerprint {
  readonly schemeId: number;
  readonly seed: Uint8Array;
  readonly topicId: string;
  readonly partition: number;
  /** Part of each page's checksum, so that a page of another file does not pass. */
  readonly salt: number;
  readonly count: number;
  readonly filterPages: number;
  readonly minSecond: number;
  readonly maxSecond: number;
  /** The number of entries, at `kind * PERIODS + period`. */
  readonly counts: Uint32Array;
}

export const runFileName = ({ from, to }: OffsetRange): string =>
  segmentFileName(from, `-${segmentFileName(to, ".names")}`);

export const viewOf = (bytes: Uint8Array): DataView =>
  new DataView(bytes.buffer, bytes.byteOffset, bytes.length);

export const pagesFor = (entries: number): number => Math.ceil(entries / PAGE_ENTRIES);

export const filterPagesFor = (entries: number): number =>
  Math.ceil((entries * FILTER_BITS_PER_ENTRY) / (8 * BLOCK_BYTES * PAGE_BLOCKS));

export const periodSeconds = (run: Pick<RunHeader, "minSecond" | "maxSecond">): number =>
  Math.max(1, Math.ceil((run.maxSecond - run.minSecond + 1) / PERIODS));

/** @param place the file's salt plus the page's number; 0 for the header */
const checksumOf = (page: Uint8Array, place: number, compute: Checksum): number =>
  (compute.crc32c(page.subarray(0, CRC_AT)) + place) >>> 0;

export function sealPage(page: Uint8Array, place: number, compute: Checksum): void {
  viewOf(page).setUint32(CRC_AT, checksumOf(page, place, compute));
}

export const isPageWhole = (page: Uint8Array, place: number, compute: Checksum): boolean =>
  viewOf(page).getUint32(CRC_AT) === checksumOf(page, place, compute);

const getUint48 = (view: DataView, at: number): number =>
  view.getUint16(at) * 2 ** 32 + view.getUint32(at + 2);

function setUint48(view: DataView, at: number, value: number): void {
  view.setUint16(at, value / 2 ** 32);
  view.setUint32(at + 2, value);
}

export const hashAt = (page: DataView, slot: number): number => getUint48(page, slot * ENTRY_BYTES);

/** Returns the entry's offset minus the run's first offset. */
export const deltaAt = (page: DataView, slot: number): number =>
  getUint48(page, slot * ENTRY_BYTES + 6);

export const secondAt = (page: DataView, slot: number): number =>
  page.getUint32(slot * ENTRY_BYTES + 12);

export function setEntry(page: DataView, slot: number, hash: number, delta: number): void {
  setUint48(page, slot * ENTRY_BYTES, hash);
  setUint48(page, slot * ENTRY_BYTES + 6, delta);
}

export function setSecond(page: DataView, slot: number, second: number): void {
  page.setUint32(slot * ENTRY_BYTES + 12, second);
}

/**
 * Returns the hash's block of a split-block Bloom filter, in which it sets one bit of each word.
 * The blocks rise with the hashes, so a filter is written in one pass.
 */
export const blockOf = (hash: number, filterPages: number): number =>
  ((hash / HASH_END) * (filterPages * PAGE_BLOCKS)) | 0;

export const pageOfBlock = (block: number): number => (block / PAGE_BLOCKS) | 0;

export function addToBlock(page: DataView, block: number, hash: number): void {
  const start = (block % PAGE_BLOCKS) * BLOCK_BYTES;
  let mixed = hash | 0;
  for (let at = start; at < start + BLOCK_BYTES; at += 4) {
    mixed = Math.imul(mixed, MIXER);
    page.setInt32(at, page.getInt32(at) | (1 << (mixed >>> 27)));
  }
}

/** Tests only a block's first word. Returns 0 if the hash is absent, and otherwise 1. */
export const firstBitOf = (page: DataView, block: number, hash: number): number =>
  (page.getInt32((block % PAGE_BLOCKS) * BLOCK_BYTES) >> (Math.imul(hash, MIXER) >>> 27)) & 1;

/** Tests all words of a block. An early exit would cost more, in mispredicted branches. */
export function mayBeInBlock(page: DataView, block: number, hash: number): boolean {
  const start = (block % PAGE_BLOCKS) * BLOCK_BYTES;
  let mixed = hash | 0;
  let bit = 1;
  for (let at = start; at < start + BLOCK_BYTES; at += 4) {
    mixed = Math.imul(mixed, MIXER);
    bit &= page.getInt32(at) >> (mixed >>> 27);
  }
  return bit === 1;
}

export function encodeRunHeader(header: RunHeader, compute: Checksum): Uint8Array {
  const page = new Uint8Array(PAGE_BYTES);
  const view = viewOf(page);
  view.setUint32(0, MAGIC);
  view.setUint16(4, VERSION);
  view.setUint16(6, header.schemeId);
  page.set(header.seed, 8);
  page.set(uuidToBytes(header.topicId), 24);
  view.setUint32(40, header.partition);
  view.setUint32(44, header.salt);
  view.setBigInt64(48, BigInt(header.from));
  view.setBigInt64(56, BigInt(header.to));
  view.setInt32(64, header.firstEpoch);
  view.setInt32(68, header.lastEpoch);
  view.setUint32(72, header.lastBatchCrc);
  view.setUint32(76, header.count);
  view.setUint32(80, header.filterPages);
  view.setUint32(84, header.minSecond);
  view.setUint32(88, header.maxSecond);
  for (const [index, count] of header.counts.entries()) {
    view.setUint32(COUNTS_AT + 4 * index, count);
  }
  sealPage(page, 0, compute);
  return page;
}

/** Returns undefined for a damaged page, and for another version. */
export function decodeRunHeader(page: Uint8Array, compute: Checksum): RunHeader | undefined {
  const view = viewOf(page);
  if (
    !isPageWhole(page, 0, compute) ||
    view.getUint32(0) !== MAGIC ||
    view.getUint16(4) !== VERSION
  ) {
    return undefined;
  }
  return {
    schemeId: view.getUint16(6),
    seed: page.slice(8, 24),
    topicId: uuidFromBytes(page.subarray(24, 40)),
    partition: view.getUint32(40),
    salt: view.getUint32(44),
    from: Number(view.getBigInt64(48)),
    to: Number(view.getBigInt64(56)),
    firstEpoch: view.getInt32(64),
    lastEpoch: view.getInt32(68),
    lastBatchCrc: view.getUint32(72),
    count: view.getUint32(76),
    filterPages: view.getUint32(80),
    minSecond: view.getUint32(84),
    maxSecond: view.getUint32(88),
    counts: new Uint32Array(KINDS * PERIODS).map((_, at) => view.getUint32(COUNTS_AT + 4 * at)),
  };
}
